//! Commands that cannot be undone and change no other row, such as a key rotation.

use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Role};

/// The last such command. Writing it puts the command into the history of every node, so that an undo does not skip it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Irreversible {
    /// A description of the command.
    pub what: String,
    /// The time in milliseconds since 1970.
    pub at_ms: u64,
}

impl Kind for Irreversible {
    const TABLE: &str = "irreversible";
    const NOUN: &str = "command";
    const ROLE: Role = Role::Managed;
    const FIELDS: &[Field] = &[Field::latest("what"), Field::latest("at_ms")];

    fn key(&self) -> String {
        "last".to_owned()
    }

    fn describe(_: Option<&Self>, after: Option<&Self>) -> String {
        after.map_or_default(|command| command.what.clone())
    }
}
