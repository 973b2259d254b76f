//! Finds an author's changes by comparing a text with the one that the author started from.

use super::Text;
use crate::master::Marker;
use crate::zone::{Change, RecordKey, RecordType, Zone, is_cut_short, records_lost, serial_gt, served_serial};

/// The changes in a text.
#[derive(Debug)]
pub(super) enum Difference {
    /// Nothing.
    None,
    /// An edit.
    Edit { changes: Vec<Change>, serial: Option<u32> },
    /// An edit that removes a large part of the zone.
    Shrinks { lost: usize, records: usize },
}

/// Compares a text with the version that its author started from. Records that the author has not seen are never
/// removed.
pub(super) fn difference(
    text: &Text,
    base: &Zone,
    is_unseen: impl Fn(&RecordKey) -> bool,
    may_shrink: bool,
) -> Difference {
    let base = &base.without_name_set();
    let mut changes = base.diff(&text.zone);
    changes.retain(|change| !matches!(change, Change::Remove(key) if is_unseen(key)));
    let serial = wanted_serial(text.zone.soa().serial, base.soa().serial);
    let (lost, records) = (records_lost(&changes), base.record_count());
    if !may_shrink && is_cut_short(lost, records) {
        return Difference::Shrinks { lost, records };
    }
    if changes.is_empty() && serial.is_none() { Difference::None } else { Difference::Edit { changes, serial } }
}

/// The serial that the author wrote, if it is newer than the one in the version that the author started from.
fn wanted_serial(wanted: u32, before: u32) -> Option<u32> {
    serial_gt(wanted, before).then_some(wanted)
}

/// Whether a zone is replicated and has a file on every node. Provisional zones and the catalog are not.
pub fn is_replicated(zone: &Zone) -> bool {
    zone.version() != [0; 8] && !zone.is_hidden()
}

/// The signature of the SOA. Another program makes a zone that has one as a whole.
pub(super) fn soa_signature(zone: &Zone) -> Option<&[u8]> {
    let covered = RecordType::SOA.0.to_be_bytes();
    zone.apex().get(RecordType::RRSIG)?.rdatas().find(|rdata| rdata.starts_with(&covered))
}

/// The marker in the file of a zone.
pub fn marker_of(zone: &Zone) -> Marker {
    Marker { serial: served_serial(zone.edited_serial()), version: zone.edited_version() }
}
