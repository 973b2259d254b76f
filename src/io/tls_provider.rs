//! The cryptographic algorithms of all TLS and QUIC connections.

use std::sync::Arc;

use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::kx_group::{SECP256R1, SECP384R1, X25519};

/// The provider based on `ring`. It has no post-quantum key exchange. A client sends a key share only for the first group.
#[expect(deprecated, reason = "DNSSEC and TSIG need `ring`, so `aws-lc-rs` would be a second library for the same job")]
pub fn tls_provider() -> Arc<CryptoProvider> {
    Arc::new(CryptoProvider {
        kx_groups: vec![X25519, SECP256R1, SECP384R1],
        ..rustls::crypto::ring::default_provider()
    })
}

/// The same for servers, without key exchange by P-384. rustls would prefer it to the client's key share, which costs most clients
/// another round trip. Every client has P-256 (RFC 8446 §9.1).
pub fn tls_server_provider() -> Arc<CryptoProvider> {
    Arc::new(CryptoProvider { kx_groups: vec![X25519, SECP256R1], ..Arc::unwrap_or_clone(tls_provider()) })
}
