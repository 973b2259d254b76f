//! TSIG keys (RFC 8945): their text, and how they are sealed in the cluster's catalog.

use std::fmt;
use std::str::FromStr;
use std::sync::atomic::{AtomicU64, Ordering};

use arc_swap::ArcSwap;
use chacha20poly1305::aead::Aead;
use chacha20poly1305::{KeyInit, XChaCha20Poly1305, XNonce};
use data_encoding::{BASE64, BASE64_NOPAD};
use domain::tsig::{Algorithm, Key, KeyName};

use crate::zone::Name;

/// The algorithm of new keys.
const USUAL: Algorithm = Algorithm::Sha256;
/// The shortest accepted secret in bytes. Shorter ones can be guessed.
const MIN_SECRET: usize = 10;
/// The longest accepted secret in bytes, so that it fits a TXT record several times.
const MAX_SECRET: usize = 512;
/// The length of the nonce in front of a sealed key.
const NONCE: usize = 24;

/// A key that several programs share.
#[derive(Clone, PartialEq, Eq)]
pub struct TsigKey {
    /// Its name.
    pub name: Name,
    /// Its algorithm.
    pub algorithm: Algorithm,
    /// The secret.
    pub secret: Vec<u8>,
}

/// Why a text is not a key.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum TsigKeyError {
    /// The algorithm is unknown.
    #[error("algorithm {0} is not supported; use hmac-sha1, hmac-sha256, hmac-sha384 or hmac-sha512")]
    Algorithm(String),
    /// The secret is not base64, or too short or too long.
    #[error("the secret must be {MIN_SECRET} to {MAX_SECRET} bytes in base64")]
    Secret,
    /// The name is not a domain name.
    #[error("{0:?} is not a name for a key")]
    Name(String),
}

impl TsigKey {
    /// A new key with a secret of these random bytes.
    pub fn generate(name: Name, algorithm: Option<Algorithm>, random: [u8; 64]) -> TsigKey {
        let algorithm = algorithm.unwrap_or(USUAL);
        TsigKey { name, algorithm, secret: random[..algorithm.native_len()].to_vec() }
    }

    /// A key with this secret in base64.
    pub fn new(name: &str, algorithm: &str, secret: &str) -> Result<TsigKey, TsigKeyError> {
        let known = || TsigKeyError::Algorithm(algorithm.to_owned());
        let algorithm = algorithm.trim_end_matches('.').to_ascii_lowercase().parse().map_err(|_| known())?;
        let secret = BASE64.decode(secret.as_bytes()).map_err(|_| TsigKeyError::Secret)?;
        if !(MIN_SECRET..=MAX_SECRET).contains(&secret.len()) {
            return Err(TsigKeyError::Secret);
        }
        let name = name.parse().map_err(|_| TsigKeyError::Name(name.to_owned()))?;
        Ok(TsigKey { name, algorithm, secret })
    }

    /// The secret in base64.
    pub fn secret_text(&self) -> String {
        BASE64.encode(&self.secret)
    }

    /// The key for signing. MACs may be truncated as far as RFC 8945 §5.2.2.1 allows.
    pub fn to_key(&self) -> Option<Key> {
        let shortest = (self.algorithm.native_len() / 2).max(10);
        let name: KeyName = self.name.to_string().parse().ok()?;
        Key::new(self.algorithm, &self.secret, name, Some(shortest), None).ok()
    }
}

impl fmt::Debug for TsigKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "TsigKey({}, {})", self.name, self.algorithm)
    }
}

/// `NAME ALGORITHM SECRET`.
impl fmt::Display for TsigKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.name, self.algorithm, self.secret_text())
    }
}

impl FromStr for TsigKey {
    type Err = TsigKeyError;

    fn from_str(text: &str) -> Result<TsigKey, TsigKeyError> {
        let mut words = text.split_ascii_whitespace();
        let mut next = || words.next().unwrap_or_default();
        TsigKey::new(next(), next(), next())
    }
}

/// Seals keys for the catalog, which is on every disk and can be transferred. All nodes have the same roots, derived from
/// the cluster's keys.
#[derive(Debug, Default)]
pub struct KeySealer {
    roots: ArcSwap<Vec<[u8; 32]>>,
    generation: AtomicU64,
}

impl KeySealer {
    /// The first root seals, and all are accepted.
    pub fn new(roots: Vec<[u8; 32]>) -> KeySealer {
        KeySealer { roots: ArcSwap::from_pointee(roots), generation: AtomicU64::new(0) }
    }

    /// Uses other roots from now on.
    pub fn rotate(&self, roots: Vec<[u8; 32]>) {
        self.roots.store(roots.into());
        self.generation.fetch_add(1, Ordering::Relaxed);
    }

    /// How often the roots were replaced.
    pub fn generation(&self) -> u64 {
        self.generation.load(Ordering::Relaxed)
    }

    /// Seals any secret text. The same text always has the same result.
    pub fn seal_text(&self, plain: &str) -> Option<String> {
        let roots = self.roots.load();
        let root = roots.first()?;
        let nonce = *blake3::keyed_hash(root, plain.as_bytes()).as_bytes().first_chunk::<NONCE>()?;
        let sealed = cipher(root).encrypt(&XNonce::from(nonce), plain.as_bytes()).ok()?;
        Some(BASE64_NOPAD.encode(&[&nonce[..], &sealed].concat()))
    }

    /// The secret text that was sealed. `None` if no root opens it.
    pub fn open_text(&self, text: &str) -> Option<String> {
        let bytes = BASE64_NOPAD.decode(text.as_bytes()).ok()?;
        let (nonce, sealed) = bytes.split_first_chunk::<NONCE>()?;
        let roots = self.roots.load();
        let plain = roots.iter().find_map(|root| cipher(root).decrypt(&XNonce::from(*nonce), sealed).ok())?;
        String::from_utf8(plain).ok()
    }

    /// A secret for this purpose, which all nodes have. `None` without a root.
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

    #[test]
    fn a_key_and_its_text_stand_for_each_other() {
        let key = TsigKey::new("Acme", "HMAC-SHA512.", "c2VjcmV0IHNlY3JldA==").expect("a key");
        assert_eq!(key.to_string(), "acme. hmac-sha512 c2VjcmV0IHNlY3JldA==");
        assert_eq!(key.to_string().parse(), Ok(key));
        assert_eq!(TsigKey::new("a", "hmac-md5", "x"), Err(TsigKeyError::Algorithm("hmac-md5".into())));
        assert_eq!(TsigKey::new("a", "hmac-sha256", "eA=="), Err(TsigKeyError::Secret));
    }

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
