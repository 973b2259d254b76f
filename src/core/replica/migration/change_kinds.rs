//! Before release 0.2.0, only its note showed the kind of a change. No other module derives anything from a note.

use crate::replica::{ChangeKind, EditOrigin};

/// The kind of a change that was stored without one.
pub(crate) fn kind_from_note(origin: EditOrigin, who: &str, note: &str) -> ChangeKind {
    let begins = |prefixes: &[&str]| prefixes.iter().any(|prefix| note.starts_with(prefix));
    match origin {
        EditOrigin::System if note == "observation" => ChangeKind::Observation,
        EditOrigin::System if begins(&["addresses of "]) => ChangeKind::LegacyAlias,
        EditOrigin::System if note == "aliases of the adopted zone follow their targets" => ChangeKind::AdoptedAliases,
        // The nodes' own DNSSEC steps have no author.
        EditOrigin::System if who.is_empty() || !begins(&["signed", "not signed any more"]) => ChangeKind::Automatic,
        EditOrigin::System if note.ends_with("taken over") => ChangeKind::DnssecTakeover,
        EditOrigin::System => ChangeKind::Dnssec,
        EditOrigin::Transfer => ChangeKind::Automatic,
        EditOrigin::Api if begins(&["taken back: ", "made again: "]) => ChangeKind::Undo,
        EditOrigin::Api if begins(&["undo of serial ", "rollback to serial "]) => ChangeKind::Rollback,
        EditOrigin::Api | EditOrigin::File | EditOrigin::Update => ChangeKind::User,
    }
}
