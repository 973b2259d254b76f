//! Encrypts the secrets in the cluster's configuration with keys that are derived from the cluster key.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};

use arc_swap::ArcSwap;
use chacha20poly1305::aead::Aead;
use chacha20poly1305::{KeyInit, XChaCha20Poly1305, XNonce};
use data_encoding::BASE64_NOPAD;

/// The length of the nonce in front of a ciphertext.
const NONCE: usize = 24;

/// Encrypts secrets for the metazone, which is on every disk and can be transferred. All nodes have the same root keys,
/// derived from the cluster's keys.
#[derive(Default)]
pub struct KeySealer {
    roots: ArcSwap<Vec<[u8; 32]>>,
    generation: AtomicU64,
}

impl fmt::Debug for KeySealer {
    /// Omits the keys.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KeySealer").field("generation", &self.generation).finish_non_exhaustive()
    }
}

impl KeySealer {
    /// The first root key encrypts, and all decrypt.
    pub fn new(roots: Vec<[u8; 32]>) -> KeySealer {
        KeySealer { roots: ArcSwap::from_pointee(roots), generation: AtomicU64::new(0) }
    }

    /// Replaces the root keys.
    pub fn rotate(&self, roots: Vec<[u8; 32]>) {
        self.roots.store(roots.into());
        self.generation.fetch_add(1, Ordering::Relaxed);
    }

    /// How often the root keys were replaced.
    pub fn generation(&self) -> u64 {
        self.generation.load(Ordering::Relaxed)
    }

    /// Encrypts a secret string, deterministically.
    pub fn seal_text(&self, plain: &str) -> Option<String> {
        let roots = self.roots.load();
        let root = roots.first()?;
        let nonce = *blake3::keyed_hash(root, plain.as_bytes()).as_bytes().first_chunk::<NONCE>()?;
        let sealed = cipher(root).encrypt(&XNonce::from(nonce), plain.as_bytes()).ok()?;
        Some(BASE64_NOPAD.encode(&[&nonce[..], &sealed].concat()))
    }

    /// Decrypts a secret string. `None` if no root key decrypts it.
    pub fn open_text(&self, text: &str) -> Option<String> {
        let bytes = BASE64_NOPAD.decode(text.as_bytes()).ok()?;
        let (nonce, sealed) = bytes.split_first_chunk::<NONCE>()?;
        let roots = self.roots.load();
        let plain = roots.iter().find_map(|root| cipher(root).decrypt(&XNonce::from(*nonce), sealed).ok())?;
        String::from_utf8(plain).ok()
    }

    /// Derives a secret for this purpose, the same on all nodes. `None` without a root key.
    pub fn secret_for(&self, purpose: &'static str) -> Option<[u8; 32]> {
        self.roots.load().first().map(|root| blake3::derive_key(purpose, root))
    }
}

fn cipher(root: &[u8; 32]) -> XChaCha20Poly1305 {
    XChaCha20Poly1305::new(root.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::TsigKey;

    #[test]
    fn sealed_keys_are_opened_while_any_node_has_their_root() {
        let key = TsigKey::generate("acme.".parse().expect("a name"), None, [7; 64]);
        let (old, both) = (KeySealer::new(vec![[1; 32]]), KeySealer::new(vec![[2; 32], [1; 32]]));
        let sealed = old.seal_text(&key.to_string()).expect("a root");
        assert!(!sealed.contains(&key.secret_text()) && old.seal_text(&key.to_string()).as_ref() == Some(&sealed));
        assert_eq!(both.open_text(&sealed), Some(key.to_string()));
        assert_eq!(KeySealer::new(vec![[2; 32]]).open_text(&sealed), None);
        assert_eq!(old.open_text("garbage"), None);
    }
}
