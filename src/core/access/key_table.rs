//! TSIG keys (RFC 8945).

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::tsig_key::TsigKey;
use crate::tables::{Field, Kind, Role};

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
