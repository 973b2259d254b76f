//! The undo of a change whose rows have moved between the zone `rpz` and the tables since.

use std::collections::BTreeSet;

use grapevine_dns::zone::{Change, Zone};

use super::PolicyRecord;
use crate::tables::{RowDelta, RowId, Tables};

/// The rows of an undo that have moved since. It would find nothing to revert in their former place, and report
/// success. `zone` is the current zone `rpz`. `rows` is the effect of the change on the tables, `edit` is its edit of
/// that zone, and `revert` has the changes that revert this edit in `zone`.
pub fn moved_rows(
    tables: &Tables,
    zone: &Zone,
    rows: &RowDelta,
    edit: &[Change],
    revert: &[Change],
) -> BTreeSet<RowId> {
    let (written, reverted) = (rows.ids(tables), BTreeSet::from_iter(revert.iter().filter_map(row_of)));
    let is_in_zone = |id: &&RowId| tables.is_converted(id) && !reverted.contains(id);
    let is_gone = |change: &&Change| matches!(change, Change::Add(record) if !zone.has(&record.key()));
    let is_in_table = |id: &RowId| tables.has_key(id) && !written.contains(id);
    let in_table = edit.iter().filter(is_gone).filter_map(row_of).filter(is_in_table);
    in_table.chain(written.iter().filter(is_in_zone).cloned()).collect()
}

/// The row that a change of one record of the zone `rpz` concerns.
fn row_of(change: &Change) -> Option<RowId> {
    Some(PolicyRecord::at(change.owner()?.as_wire())?.row())
}
