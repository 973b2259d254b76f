//! The kinds of changes, which decide whether users see a change, and how it is undone.

use serde::{Deserialize, Serialize};

// The released wording of the notes of undos.
pub(super) const UNDONE: &str = "taken back: ";
const REDONE: &str = "made again: ";

/// The kind of a change. It is stored, so new variants go last.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum ChangeKind {
    /// Any other change that a user has made.
    User,
    /// An undo, or the undo of one.
    Undo,
    /// `zone undo` or `zone rollback`, which revert what they can of one zone.
    Rollback,
    /// A user has changed how a zone is signed.
    Dnssec,
    /// The same, for a zone that was a secondary zone or signed elsewhere.
    DnssecTakeover,
    /// It changes only observations.
    Observation,
    /// It changes the A and AAAA records in which earlier releases keep the addresses of an alias.
    LegacyAlias,
    /// It removes the transferred addresses of aliases from an adopted zone.
    AdoptedAliases,
    /// A transfer, or any other change that a node has made by itself.
    Automatic,
}

impl ChangeKind {
    /// Whether a user has made the change.
    pub fn is_by_user(self) -> bool {
        self == ChangeKind::User || self.is_revert() || self.is_dnssec()
    }

    /// Whether the change reverts earlier ones.
    pub fn is_revert(self) -> bool {
        matches!(self, ChangeKind::Undo | ChangeKind::Rollback)
    }

    /// Whether the change is a DNSSEC command.
    pub fn is_dnssec(self) -> bool {
        matches!(self, ChangeKind::Dnssec | ChangeKind::DnssecTakeover)
    }

    /// Whether the change changes no written record, so that users do not see it.
    pub fn is_derived(self) -> bool {
        matches!(self, ChangeKind::Observation | ChangeKind::LegacyAlias)
    }

    /// The note of the undo of such a change. The notes of successive undos alternate, and do not nest.
    pub fn undo_note(self, note: &str) -> String {
        let (prefix, description) = self.split_note(note);
        format!("{}{description}", if prefix == UNDONE { REDONE } else { UNDONE })
    }

    /// Splits the note of such a change into the prefix of an undo, which can be empty, and the description.
    pub fn split_note(self, note: &str) -> (&str, &str) {
        let prefix = [UNDONE, REDONE].into_iter().find(|it| self == ChangeKind::Undo && note.starts_with(it));
        note.split_at(prefix.map_or(0, str::len))
    }
}
