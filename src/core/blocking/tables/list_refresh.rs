//! Requests to download a blocklist before its next update is due.

use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Permission, Role};

/// The last request for one list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ListRefresh {
    /// The name of the list.
    pub list: String,
    /// The time of the request (RFC 3339).
    pub requested: String,
}

impl Kind for ListRefresh {
    const TABLE: &str = "blocklist-refresh";
    const NOUN: &str = "blocklist update";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Read;
    const CHANGED_BY: Permission = Permission::EditPolicy;
    const FIELDS: &[Field] = &[Field::latest("list"), Field::highest("requested")];

    fn key(&self) -> String {
        self.list.clone()
    }
}
