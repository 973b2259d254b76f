//! The names in the zone `rpz` whose records earlier releases read as groups, devices, lists and pauses.

use crate::zone::Name;
use crate::zone::rdata::strings;

/// The labels that mark such a name.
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
