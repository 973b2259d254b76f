//! The DNSSEC keys of signed zones.

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Role};

/// The keys of one zone from one serial on. The versions of the zone refer to them.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SigningKeys {
    /// The text of a signing plan, with its private keys.
    pub plan: String,
}

impl Kind for SigningKeys {
    const TABLE: &str = "signing-keys";
    const NOUN: &str = "signing plan";
    const ROLE: Role = Role::Internal;
    const FIELDS: &[Field] = &[Field::latest("plan").sealed()];

    fn key(&self) -> String {
        HEXLOWER.encode(&blake3::derive_key("grapevine 2026 key of a signing plan", self.plan.as_bytes())[..16])
    }
}
