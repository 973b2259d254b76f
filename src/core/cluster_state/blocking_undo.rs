//! The effect of an undo on the blocking configuration, whose rows can have moved between the zone `rpz` and the tables.

use std::collections::BTreeSet;

use super::{Blocking, ClusterState};
use crate::tables::{Author, PolicyRecord, RowDelta, RowId, TableDraft, TableError};
use crate::zone::{Change, Zone};

/// An undo, as far as it concerns blocking.
#[derive(Clone, Copy, Debug)]
pub struct BlockingUndo<'a> {
    /// The effect of the change on the tables.
    pub rows: &'a RowDelta,
    /// Its edit of the zone `rpz`.
    pub edit: &'a [Change],
    /// The changes that revert this edit in the present zone.
    pub revert: &'a [Change],
}

impl ClusterState {
    /// The blocking configuration after an undo. `zone` is the present zone `rpz`.
    ///
    /// An undo finds nothing to revert in the place that a row has left, and would report success. That is an error here.
    pub fn blocking_after(&self, zone: &Zone, undo: BlockingUndo<'_>) -> Result<Blocking, TableError> {
        let (rows, tables) = (undo.rows.clone().of_policy(), self.tables());
        let (written, reverted) = (rows.ids(tables), BTreeSet::from_iter(undo.revert.iter().filter_map(row_of)));
        let is_in_zone = |id: &&RowId| self.blocking().rows.recorded.contains(id) && !reverted.contains(id);
        let is_gone = |change: &&Change| matches!(change, Change::Add(record) if !zone.has(&record.key()));
        let is_in_table = |id: &RowId| tables.has_key(id) && !written.contains(id);
        let moved = undo.edit.iter().filter(is_gone).filter_map(row_of).find(is_in_table);
        if let Some(id) = moved.or_else(|| written.iter().find(is_in_zone).cloned()) {
            return Err(TableError::ChangedSince(id));
        }
        let mut draft = TableDraft::new(tables.clone(), Author::default());
        draft.undo(&rows)?;
        Ok(Blocking::new(self.reader.records.rows_after(undo.revert, draft.tables())))
    }
}

/// The row that a change of one record of the zone `rpz` concerns.
pub fn row_of(change: &Change) -> Option<RowId> {
    let owner = match change {
        Change::Add(record) => &record.owner,
        Change::Remove(key) => &key.owner,
        _ => return None,
    };
    PolicyRecord::at(owner.as_wire()).map(PolicyRecord::row)
}
