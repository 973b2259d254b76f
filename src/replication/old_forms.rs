//! The two old forms that are recognised wherever they are read. `migration` has those that are converted.

use grapevine_dns::zone::Name;
use grapevine_dns::zone::rdata::strings;

use crate::{ChangeKind, EditOrigin};

/// The labels that mark the groups, devices, lists and pauses in the zone `rpz`.
const LABELS: [&[u8]; 8] =
    [b"rpz-list", b"rpz-allows", b"rpz-refresh", b"rpz-scope", b"rpz-hours", b"rpz-group", b"rpz-device", b"rpz-pause"];

/// Whether the records of a name are converted into a row.
pub fn is_row_owner(owner: &Name) -> bool {
    // Labels have the same encoding as character strings.
    owner.as_wire().ends_with(b"\x03rpz\0")
        && match Vec::from_iter(strings(owner.as_wire()))[..] {
            [_, label, b"rpz", b""] => LABELS.contains(&label),
            [label, b"rpz", b""] => label == b"rpz-pause",
            _ => false,
        }
}

/// The kind of a change that was stored without one, before release 0.2.0. No other code derives anything from a note.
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
