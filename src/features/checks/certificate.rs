//! The TLS clients of HTTPS probes, one for each value of `verify=`.

use std::io;
use std::sync::{Arc, LazyLock};

use grapevine_dns::observation::ProbeFailure;
use grapevine_dns::zone::CertificateCheck;
use grapevine_io::certificate::validity;
use grapevine_io::resolver::client_config;
use rustls::client::Resumption;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, SignatureScheme};

const ALPN: &[u8] = b"http/1.1";

/// The client for one kind of check.
pub(super) fn tls_config(check: CertificateCheck) -> Arc<ClientConfig> {
    static NONE: LazyLock<Arc<ClientConfig>> = LazyLock::new(|| finish(unauthenticated(false)));
    static EXPIRY: LazyLock<Arc<ClientConfig>> = LazyLock::new(|| finish(unauthenticated(true)));
    static FULL: LazyLock<Arc<ClientConfig>> = LazyLock::new(|| finish(Arc::unwrap_or_clone(client_config(ALPN))));
    Arc::clone(match check {
        CertificateCheck::None => &NONE,
        CertificateCheck::Expiry => &EXPIRY,
        CertificateCheck::Full => &FULL,
    })
}

fn unauthenticated(checks_expiry: bool) -> ClientConfig {
    let builder = ClientConfig::builder_with_provider(grapevine_io::tls_provider::tls_provider())
        .with_safe_default_protocol_versions();
    let builder = builder.expect("the provider has cipher suites for every version").dangerous();
    builder.with_custom_certificate_verifier(Arc::new(AnyIssuer { checks_expiry })).with_no_client_auth()
}

fn finish(mut config: ClientConfig) -> Arc<ClientConfig> {
    // A resumed session would hide a certificate that has expired since.
    (config.alpn_protocols, config.resumption) = (vec![ALPN.to_vec()], Resumption::disabled());
    Arc::new(config)
}

/// The reason for a failed handshake.
pub(super) fn handshake_failure(error: &io::Error) -> ProbeFailure {
    error.get_ref().and_then(|inner| inner.downcast_ref()).map_or(ProbeFailure::Closed, failure_of)
}

fn failure_of(error: &rustls::Error) -> ProbeFailure {
    let rustls::Error::InvalidCertificate(error) = error else { return ProbeFailure::Tls };
    match error {
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => ProbeFailure::CertificateExpired,
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            ProbeFailure::CertificateNotYetValid
        }
        CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. } => {
            ProbeFailure::CertificateName
        }
        _ => ProbeFailure::CertificateUntrusted,
    }
}

/// Does not authenticate the server. A probe sends nothing secret, and uses only the status code of the response.
#[derive(Debug)]
struct AnyIssuer {
    checks_expiry: bool,
}

impl ServerCertVerifier for AnyIssuer {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        match validity(certificate).filter(|_| self.checks_expiry) {
            Some([first, _]) if now.as_secs() < first => Err(CertificateError::NotValidYet.into()),
            Some([_, last]) if now.as_secs() > last => Err(CertificateError::Expired.into()),
            _ => Ok(ServerCertVerified::assertion()),
        }
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        // No signature is verified, so the provider need not know the algorithm.
        let known = grapevine_io::tls_provider::tls_provider().signature_verification_algorithms.supported_schemes();
        [known, vec![SignatureScheme::ECDSA_NISTP521_SHA512, SignatureScheme::ED448]].concat()
    }
}
