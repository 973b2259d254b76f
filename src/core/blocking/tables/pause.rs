//! Pauses of blocking.

use serde::{Deserialize, Serialize};

use crate::tables::{Field, InvalidRow, Kind, Permission, Role};

/// The last pause for a group, or for all clients.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Pause {
    /// The name of the group, or [`Pause::ALL_CLIENTS`].
    pub group: String,
    /// Its end in seconds since 1970. 0 if a user has ended it, so that a concurrent pause still applies.
    pub until_s: u64,
}

impl Pause {
    /// No group can have this name.
    pub const ALL_CLIENTS: &str = "all clients";
}

impl Kind for Pause {
    const TABLE: &str = "pause";
    const NOUN: &str = "pause";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Read;
    const CHANGED_BY: Permission = Permission::EditPolicy;
    const FIELDS: &[Field] = &[Field::latest("group"), Field::highest("until_s")];

    fn key(&self) -> String {
        self.group.clone()
    }

    fn check(&self) -> Result<(), InvalidRow> {
        /// The first second of the year 10000, which RFC 3339 cannot express.
        const NEVER_S: u64 = 253_402_300_800;
        if self.until_s < NEVER_S { Ok(()) } else { Err(InvalidRow::EndlessPause) }
    }
}
