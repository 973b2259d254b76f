//! TLS clients that trust the certificate authorities of the system. `SSL_CERT_FILE` can name others.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};

use super::clock_check;

/// The most certificates of a chain whose start is skipped to. Public chains have three.
const MAX_EARLY_CERTIFICATES: usize = 4;

static AUTHORITIES: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| {
    let mut authorities = RootCertStore::empty();
    let found = rustls_native_certs::load_native_certs();
    let (_, unusable) = authorities.add_parsable_certificates(found.certs);
    if authorities.is_empty() || unusable > 0 || !found.errors.is_empty() {
        let (number, errors) = (authorities.len(), found.errors);
        tracing::warn!(number, unusable, ?errors, "not all certificate authorities of the system can be used");
    }
    Arc::new(authorities)
});

/// A client for this application protocol.
pub fn client_config(alpn: &[u8]) -> Arc<ClientConfig> {
    let builder =
        ClientConfig::builder_with_provider(crate::tls_provider::tls_provider()).with_safe_default_protocol_versions();
    let builder = builder.expect("the provider has cipher suites for every version");
    let mut config = builder.with_root_certificates(Arc::clone(&AUTHORITIES)).with_no_client_auth();
    config.alpn_protocols = vec![alpn.to_vec()];
    Arc::new(config)
}

/// The same for one upstream, whose certificate need not be valid yet while the clock can be wrong.
pub(super) fn upstream_config(protocols: &[&[u8]]) -> Arc<ClientConfig> {
    let mut config = Arc::unwrap_or_clone(client_config(&[]));
    config.alpn_protocols = protocols.iter().map(|protocol| protocol.to_vec()).collect();
    let algorithms = config.crypto_provider().signature_verification_algorithms;
    config
        .dangerous()
        .set_certificate_verifier(Arc::new(UpstreamVerifier { algorithms, has_been_valid: false.into() }));
    Arc::new(config)
}

/// Checks a chain that is not yet valid at the time when it becomes valid. So issuer, name and expiry always count.
#[derive(Debug)]
struct UpstreamVerifier {
    algorithms: WebPkiSupportedAlgorithms,
    /// Whether the clock has been right for a certificate of this upstream. Without DNSSEC, nothing else shows that.
    has_been_valid: AtomicBool,
}

impl ServerCertVerifier for UpstreamVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let certificate = ParsedCertificate::try_from(end_entity)?;
        let verify_at = |time| {
            verify_server_cert_signed_by_trust_anchor(
                &certificate,
                &AUTHORITIES,
                intermediates,
                time,
                self.algorithms.all,
            )
        };
        let mut result = verify_at(now);
        let is_valid_now = result.is_ok();
        if !self.has_been_valid.load(Ordering::Relaxed) && !clock_check::has_been_right() {
            for _ in 0..MAX_EARLY_CERTIFICATES {
                if let Err(Error::InvalidCertificate(CertificateError::NotValidYetContext { not_before, .. })) = result
                {
                    result = verify_at(not_before);
                }
            }
        }
        result?;
        rustls::client::verify_server_name(&certificate, name)?;
        self.has_been_valid.fetch_or(is_valid_now, Ordering::Relaxed);
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
