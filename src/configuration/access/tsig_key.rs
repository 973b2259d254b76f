//! TSIG keys (RFC 8945), their text form and their table.

use std::fmt;
use std::str::FromStr;

use data_encoding::BASE64;
use domain::tsig::{Algorithm, Key, KeyName};
use grapevine_dns::zone::Name;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::tables::{Field, Kind, Role};

/// The algorithm of new keys.
const USUAL: Algorithm = Algorithm::Sha256;
/// The minimum secret length in bytes. Shorter ones can be guessed.
const MIN_SECRET: usize = 10;
/// The maximum secret length in bytes, so that it fits a TXT record several times.
const MAX_SECRET: usize = 512;

/// A TSIG key: a shared secret.
#[derive(Clone, PartialEq, Eq)]
pub struct TsigKey {
    /// Its name.
    pub name: Name,
    /// Its algorithm.
    pub algorithm: Algorithm,
    /// The secret.
    pub secret: Vec<u8>,
}

/// Why a key cannot be parsed.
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

/// The algorithm and the secret are one field, because concurrent changes must not mix them.
#[derive(Serialize, Deserialize)]
struct Stored {
    name: String,
    secret: (String, String),
}

impl Serialize for TsigKey {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let secret = (self.algorithm.to_string(), self.secret_text());
        Stored { name: self.name.to_string(), secret }.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for TsigKey {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<TsigKey, D::Error> {
        let Stored { name, secret: (algorithm, secret) } = Stored::deserialize(deserializer)?;
        TsigKey::new(&name, &algorithm, &secret).map_err(serde::de::Error::custom)
    }
}

impl Kind for TsigKey {
    const TABLE: &str = "tsig-key";
    const NOUN: &str = "key";
    const ROLE: Role = Role::Credential;
    const FIELDS: &[Field] = &[Field::latest("name"), Field::latest("secret").sealed()];

    fn key(&self) -> String {
        self.name.to_string()
    }

    /// Instances are not encrypted, so it must not derive from the secret.
    fn instance(&self) -> Option<String> {
        None
    }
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
}
