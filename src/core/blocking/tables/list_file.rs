//! Local files that may be read as blocklists.

use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Role};

/// A file that an administrator has approved.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ListFile {
    /// `file://NODE/PATH`.
    pub source: String,
}

impl Kind for ListFile {
    const TABLE: &str = "list-file";
    const NOUN: &str = "blocklist file";
    const ROLE: Role = Role::Internal;
    const FIELDS: &[Field] = &[Field::latest("source")];

    fn key(&self) -> String {
        self.source.clone()
    }
}
