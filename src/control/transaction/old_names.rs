//! Converts a local name that is still a record of `imported` in the transaction that edits it. The edit would miss it otherwise.

use std::collections::BTreeSet;

use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange};
use grapevine_configuration::migration::imported_names;
use grapevine_configuration::policy::imported_zone;
use grapevine_dns::zone::Change;
use grapevine_node::node::Part;

/// Puts the conversion before the other parts. An import edits the zone itself.
pub(super) fn convert_edited_names(zones: &ClusterSnapshot, parts: &mut Vec<Part>) {
    let edits = parts.iter().filter_map(|part| match part.entry_change()? {
        EntryChange::Local(edit) => Some(&edit.records),
        _ => None,
    });
    let (names, origin) = (BTreeSet::from_iter(edits.flatten().filter_map(Change::owner)), imported_zone());
    let is_free = !names.is_empty() && parts.iter().all(|part| part.zone() != origin);
    let Some(zone) = zones.get(&origin).filter(|_| is_free) else { return };
    let (removals, rows) = imported_names(zone, zones.state().tables(), Some(&names));
    if !removals.is_empty() {
        parts.splice(..0, [Part::records(origin, removals), EntryChange::Local(rows).into()]);
    }
}
