//! The effect of an undo on the blocking configuration, whose rows can have moved between the zone `rpz` and the tables.

use std::collections::BTreeSet;

use super::config::{Blocking, Blocklist};
use crate::cluster_state::ClusterState;
use crate::tables::{Author, IgnoredRecord, PolicyRecord, RowChange, RowDelta, RowId, TableDraft, TableError, Tables};
use crate::zone::{Change, Zone};

impl ClusterState {
    /// The rows of an undo that have moved since. It would find nothing to revert in their former place, and report
    /// success. `zone` is the current zone `rpz`. `rows` is the effect of the change on the tables, `edit` is its edit of
    /// that zone, and `revert` has the changes that revert this edit in `zone`.
    pub fn moved_rows(&self, zone: &Zone, rows: &RowDelta, edit: &[Change], revert: &[Change]) -> BTreeSet<RowId> {
        let (written, reverted) = (rows.ids(self.tables()), BTreeSet::from_iter(revert.iter().filter_map(row_of)));
        let is_in_zone = |id: &&RowId| self.tables().is_converted(id) && !reverted.contains(id);
        let is_gone = |change: &&Change| matches!(change, Change::Add(record) if !zone.has(&record.key()));
        let is_in_table = |id: &RowId| self.tables().has_key(id) && !written.contains(id);
        let in_table = edit.iter().filter(is_gone).filter_map(row_of).filter(is_in_table);
        in_table.chain(written.iter().filter(is_in_zone).cloned()).collect()
    }

    /// The blocking configuration after these changes of rows and of records of the zone `rpz`.
    pub fn blocking_after(&self, rows: &[RowChange], records: &[Change]) -> Result<Blocking, TableError> {
        Ok(Blocking::new(self.reader.records.rows_after(records, &self.tables_after(rows)?)))
    }

    /// The tables after these changes.
    pub fn tables_after(&self, rows: &[RowChange]) -> Result<Tables, TableError> {
        let mut draft = TableDraft::new(self.tables().clone(), Author::default());
        rows.iter().try_for_each(|row| draft.change(row).map(drop))?;
        Ok(draft.tables().clone())
    }
}

impl Blocking {
    /// The lists whose downloaded rules are still those for an earlier configuration.
    pub fn stale_since(&self, earlier: &Blocking) -> impl Iterator<Item = &Blocklist> {
        self.lists.iter().filter(|list| {
            earlier.list(&list.name).is_some_and(|known| (&known.source, known.purpose) != (&list.source, list.purpose))
        })
    }

    /// The references between groups, devices and lists that are broken here, but not in an earlier configuration.
    pub fn broken_since(&self, earlier: &Blocking) -> impl Iterator<Item = &IgnoredRecord> {
        let known = BTreeSet::from_iter(earlier.ignored.iter().map(|ignored| &ignored.why));
        self.ignored[self.rows.ignored.len()..].iter().filter(move |ignored| !known.contains(&ignored.why))
    }
}

/// The row that a change of one record of the zone `rpz` concerns.
fn row_of(change: &Change) -> Option<RowId> {
    Some(PolicyRecord::at(change.owner()?.as_wire())?.row())
}
