//! Edits of zones, as members and users speak about them.

use serde::{Deserialize, Serialize};

/// Identifies an edit of one zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct EditId {
    /// The author's id.
    pub actor: [u8; 16],
    /// The number of the edit among the author's edits of the zone.
    pub count: u64,
}

/// An edit that a member has in its history.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct KnownEdit {
    /// The edit.
    pub id: EditId,
    /// Its author.
    pub by: By,
    /// The serial of the zone on that member after the edit.
    pub serial: u32,
}

/// The author, time and place of an edit.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct By {
    /// The time by the author's clock, in milliseconds since 1970.
    pub made_ms: u64,
    /// `file`, `update`, `api` or `system`.
    pub via: String,
    /// The user or program, if the node could tell.
    pub who: String,
    /// The node where the edit was made.
    pub node: String,
    /// The file, or the reason.
    pub note: String,
    /// The id that the client chose for it.
    pub request: Option<String>,
    /// The author's id, in hexadecimal digits.
    pub actor: String,
    /// The number of the edit among the author's edits of the zone.
    pub count: u64,
}
