//! Tokens for the HTTP API. Every node has the hash of each, so a token works on any node, and cannot be read there.

use data_encoding::HEXLOWER;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::token_scope::TokenScope;
use crate::tables::{Field, Kind, Role};

/// A token without its secret.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Token {
    /// Its name.
    pub name: String,
    /// Its scope.
    #[serde(serialize_with = "write_scope", deserialize_with = "read_scope")]
    pub scope: TokenScope,
    /// See [`Token::hash_of`].
    pub hash: String,
}

impl Token {
    /// The token with this secret.
    pub fn new(name: String, scope: TokenScope, secret: &str) -> Token {
        Token { name, scope, hash: Token::hash_of(secret) }
    }

    /// The alias by which a token is found. A secret has 256 random bits, so its hash needs no salt.
    pub fn hash_of(secret: &str) -> String {
        HEXLOWER.encode(&blake3::derive_key("grapevine 2026 http token", secret.as_bytes()))
    }

    pub(crate) fn instance_of(hash: &str) -> String {
        hash.chars().take(16).collect()
    }
}

impl Kind for Token {
    const TABLE: &str = "token";
    const NOUN: &str = "token";
    const ROLE: Role = Role::Credential;
    const FIELDS: &[Field] = &[Field::latest("name"), Field::latest("scope"), Field::latest("hash").unlisted()];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn instance(&self) -> Option<String> {
        Some(Token::instance_of(&self.hash))
    }

    fn alias(&self) -> Option<String> {
        Some(self.hash.clone())
    }

    fn describe(before: Option<&Self>, after: Option<&Self>) -> String {
        match after {
            Some(Token { name, scope, .. }) => format!("token {name} added: {scope}"),
            None => before.map_or_default(|token| format!("token {} removed", token.name)),
        }
    }
}

fn write_scope<S: Serializer>(scope: &TokenScope, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(scope)
}

fn read_scope<'de, D: Deserializer<'de>>(deserializer: D) -> Result<TokenScope, D::Error> {
    String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
}
