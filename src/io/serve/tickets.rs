//! TLS session tickets that every node of the cluster accepts, so that a client resumes its session at any of them.
//!
//! A ticket is the session's state, encrypted with a key that is derived from the cluster's key and changes every day
//! ([`CookieRoots`]). An attacker with the cluster's key could also read recorded sessions of TLS 1.2 that were resumed.

use std::sync::Arc;

use chacha20poly1305::aead::Aead;
use chacha20poly1305::{KeyInit, XChaCha20Poly1305, XNonce};
use rustls::server::ProducesTickets;

use super::CookieRoots;
use crate::host::{random, unix_time};

/// How long clients may use a ticket, in seconds. The key of the day before is accepted too.
const LIFETIME_S: u32 = 12 * 3600;
/// The length of the nonce in front of each ticket.
const NONCE: usize = 24;

/// Encrypts and decrypts tickets.
#[derive(Debug)]
pub(super) struct SharedTickets(pub(super) Arc<CookieRoots>);

impl ProducesTickets for SharedTickets {
    fn enabled(&self) -> bool {
        true
    }

    fn lifetime(&self) -> u32 {
        LIFETIME_S
    }

    fn encrypt(&self, plain: &[u8]) -> Option<Vec<u8>> {
        let nonce: [u8; NONCE] = random();
        let current = self.0.at(unix_time().as_secs());
        let sealed = cipher(current.ticket_keys.first()?).encrypt(&XNonce::from(nonce), plain).ok()?;
        Some([&nonce[..], &sealed].concat())
    }

    fn decrypt(&self, ticket: &[u8]) -> Option<Vec<u8>> {
        let (nonce, sealed) = ticket.split_first_chunk::<NONCE>()?;
        let current = self.0.at(unix_time().as_secs());
        current.ticket_keys.iter().find_map(|key| cipher(key).decrypt(&XNonce::from(*nonce), sealed).ok())
    }
}

fn cipher(key: &[u8; 32]) -> XChaCha20Poly1305 {
    XChaCha20Poly1305::new(key.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tickets(roots: &[[u8; 32]]) -> SharedTickets {
        SharedTickets(Arc::new(CookieRoots::new(roots.to_vec()).expect("a root")))
    }

    #[test]
    fn nodes_with_a_common_key_accept_each_others_tickets() {
        let ticket = tickets(&[[1; 32]]).encrypt(b"session").expect("a ticket");
        assert_eq!(tickets(&[[1; 32]]).decrypt(&ticket).as_deref(), Some(&b"session"[..]));
        assert_eq!(tickets(&[[2; 32], [1; 32]]).decrypt(&ticket).as_deref(), Some(&b"session"[..]));
        assert_eq!(tickets(&[[2; 32]]).decrypt(&ticket), None);
        for length in 0..ticket.len() {
            assert_eq!(tickets(&[[1; 32]]).decrypt(&ticket[..length]), None);
        }
    }
}
