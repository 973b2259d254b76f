//! The cryptographic algorithms of all TLS and QUIC connections.

use std::sync::Arc;

use rustls::crypto::CryptoProvider;

/// The provider based on `ring`. It has no post-quantum key exchange.
#[expect(deprecated, reason = "DNSSEC and TSIG need `ring`, so `aws-lc-rs` would be a second library for the same job")]
pub fn tls_provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}
