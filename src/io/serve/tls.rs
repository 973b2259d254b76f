//! The certificates and the configuration of DNS over TLS (RFC 7858).
//!
//! Only the handshake is special. [`super::connection`] handles the stream as over TCP, with the same limits.

use std::net::{IpAddr, SocketAddr, TcpListener};
use std::path::Path;
use std::sync::Arc;

use arc_swap::ArcSwap;
use rustls::ServerConfig;
use rustls::pki_types::pem::{Error as PemError, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio_rustls::TlsAcceptor;

use super::bind::bind_tcp;
use super::tickets::SharedTickets;
use super::{EncryptedConfig, ListenError, Listener, https};
use crate::certificate::MAX_BYTES;
use crate::named_file::read_soon;
use crate::resolver::EncryptedService;

/// The protocol within a TLS stream.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum TlsProtocol {
    /// DNS over TLS.
    Dns,
    /// DNS over HTTPS.
    Http,
}

impl TlsProtocol {
    /// Its names in the handshake (IANA's registry of ALPN ids), the preferred one first.
    fn alpn(self) -> &'static [&'static str] {
        match self {
            TlsProtocol::Dns => &["dot"],
            TlsProtocol::Http => &["h2", "http/1.1"],
        }
    }
}

/// Bound sockets with their TLS configuration.
pub(super) struct BoundTls {
    /// Non-blocking, listening, each with its address and real port.
    pub(super) listeners: Vec<(SocketAddr, TcpListener)>,
    pub(super) acceptor: TlsAcceptor,
    pub(super) protocol: TlsProtocol,
}

/// The server's certificate with its key. After a replacement, new connections get the new one.
#[derive(Debug)]
pub(super) struct Certificate(ArcSwap<CertifiedKey>);

impl Certificate {
    /// Reads a certificate chain and its key.
    pub(super) fn load(certificate: &Path, key: &Path) -> Result<Arc<Certificate>, ListenError> {
        Ok(Arc::new(Certificate(ArcSwap::from_pointee(load(certificate, key)?))))
    }

    /// Reads both files again. Returns whether they contain another certificate. After an error the present one stays
    /// in use.
    pub(super) fn reload(&self, certificate: &Path, key: &Path) -> Result<bool, ListenError> {
        let new = load(certificate, key)?;
        let is_new = new.cert != self.0.load().cert;
        self.0.store(Arc::new(new));
        Ok(is_new)
    }
}

impl ResolvesServerCert for Certificate {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.0.load_full())
    }
}

/// Opens the sockets for a protocol over TLS.
pub(super) fn bind(
    addresses: &[SocketAddr],
    certificate: Arc<Certificate>,
    tickets: Option<Arc<SharedTickets>>,
    protocol: TlsProtocol,
) -> Result<BoundTls, ListenError> {
    let listeners = addresses.iter().map(|&address| bind_tcp(Listener { address, shared: false }, "tls"));
    let listeners = listeners.collect::<Result<_, ListenError>>()?;
    let acceptor = TlsAcceptor::from(server_config(certificate, tickets, protocol.alpn()));
    Ok(BoundTls { listeners, acceptor, protocol })
}

/// The configuration for the protocols with these ALPN ids. Within QUIC, rustls accepts only TLS 1.3.
pub(super) fn server_config(
    certificate: Arc<Certificate>,
    tickets: Option<Arc<SharedTickets>>,
    alpn: &[&str],
) -> Arc<ServerConfig> {
    // RFC 7858 §3.2 requires TLS 1.2 or later. rustls supports no earlier version.
    let builder = ServerConfig::builder_with_provider(crate::tls_provider::tls_server_provider())
        .with_safe_default_protocol_versions()
        .expect("the provider has cipher suites for every version");
    let mut config = builder.with_no_client_auth().with_cert_resolver(certificate);
    config.alpn_protocols = alpn.iter().map(|id| id.as_bytes().to_vec()).collect();
    if let Some(tickets) = tickets {
        config.ticketer = tickets;
    }
    Arc::new(config)
}

/// The first name in a certificate that stands for one server, or else `dns` in place of its wildcard. Clients get the addresses
/// with the name.
pub(super) fn name_of(certificate: &Path) -> Option<String> {
    let der = CertificateDer::from_pem_slice(&read_soon(certificate, MAX_BYTES).ok()?).ok()?;
    let certificate = webpki::EndEntityCert::try_from(&der).ok()?;
    let name = certificate.valid_dns_names().min_by_key(|name| name.starts_with('*'))?;
    Some(name.strip_prefix("*.").map_or_else(|| name.to_owned(), |domain| format!("dns.{domain}")))
}

/// Reads a certificate chain and its key, and checks that they belong together.
fn load(certificate: &Path, key: &Path) -> Result<CertifiedKey, ListenError> {
    let bad = |path: &Path, reason: String| ListenError::Certificate { path: path.into(), reason };
    let explain = |path: &Path, what: &str, error: PemError| match error {
        PemError::NoItemsFound => bad(path, format!("there is no {what} in it; it must be PEM (`-----BEGIN …`)")),
        PemError::Io(error) => bad(path, format!("cannot be read: {error}")),
        error => bad(path, format!("is not valid PEM: {error}")),
    };
    let read = |path| read_soon(path, MAX_BYTES).map_err(PemError::Io);
    let chain = read(certificate)
        .and_then(|text| CertificateDer::pem_slice_iter(&text).collect::<Result<Vec<_>, PemError>>())
        .map_err(|error| explain(certificate, "certificate", error))?;
    if chain.is_empty() {
        return Err(explain(certificate, "certificate", PemError::NoItemsFound));
    }
    let private = read(key)
        .and_then(|text| PrivateKeyDer::from_pem_slice(&text))
        .map_err(|error| explain(key, "private key", error))?;
    let certified = CertifiedKey::from_der(chain, private, &crate::tls_provider::tls_provider());
    certified.map_err(|error| match error {
        rustls::Error::InconsistentKeys(_) => {
            bad(key, format!("is not the key of the certificate in {}", certificate.display()))
        }
        error => bad(key, format!("cannot be used with the certificate in {}: {error}", certificate.display())),
    })
}

impl EncryptedConfig {
    /// The service for clients that look for it. `None` if the certificate cannot be read or has no name.
    pub fn service(&self, shared: Vec<IpAddr>) -> Option<EncryptedService> {
        Some(EncryptedService {
            name: name_of(&self.certificate)?,
            https: self.https.clone(),
            https_path: https::PATH,
            tls: self.tls.clone(),
            quic: self.quic.clone(),
            shared,
        })
    }
}
