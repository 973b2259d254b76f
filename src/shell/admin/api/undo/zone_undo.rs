//! Reverts edits of one zone, for `zone undo` and `zone rollback`. An edit of `rpz` includes its groups, devices, lists and pauses.

use std::collections::BTreeSet;
use std::time::Duration;

use super::change::CLOCK_OFFSET_MS;
use crate::admin::api::authorship::{change_id, set_of, source_of};
use crate::admin::caller::Caller;
use crate::admin::error::ApiError;
use crate::admin::needs::Needs;
use crate::admin::state::{Admin, HandlerState};
use crate::cluster_state::{BlockingUndo, EntryChange, row_of};
use crate::node::{Applied, Command, DirectEdit, Edit, Part, Together};
use crate::replica::{EditSource, EditTerms, HistoryEntry, catalog_name};
use crate::tables::{Reversal, RowDelta, TableError};
use crate::vocabulary::policy_zone;
use crate::zone::{Change, Name, served_serial};

/// The changes that revert edits of a zone.
pub(in crate::admin::api) struct ZoneUndo {
    zone: Name,
    records: Vec<Change>,
    note: String,
    /// The changes of records by the edit, if only one is reverted.
    pub(super) edit: Vec<Change>,
    rows: RowDelta,
    /// A line for each row that changes, which begins with `~`.
    pub(in crate::admin::api) described_rows: Vec<String>,
}

impl ZoneUndo {
    pub(in crate::admin::api) fn new(zone: Name, records: Vec<Change>, note: String) -> ZoneUndo {
        ZoneUndo { zone, records, note, edit: Vec::new(), rows: RowDelta::default(), described_rows: Vec::new() }
    }

    pub(in crate::admin::api) fn is_empty(&self) -> bool {
        self.records.is_empty() && self.described_rows.is_empty()
    }
}

impl HandlerState {
    /// Adds the rows that changed between two serials of the zone `rpz`. If one of them cannot be restored, all stay as they
    /// are, also those that are records, and the reason is returned.
    pub(in crate::admin::api) async fn add_policy_rows(
        &self,
        undo: &mut ZoneUndo,
        caller: &Caller,
        before: u32,
        after: u32,
    ) -> Result<Option<TableError>, ApiError> {
        let zones = self.admin.zones.load();
        let Some(zone) = zones.get(&undo.zone).filter(|_| undo.zone == policy_zone()) else { return Ok(None) };
        let (state, rows) = (zones.state(), self.admin.policy_rows(before, after).await?);
        let reversals = rows.ok_or(TableError::NotInHistory).and_then(|rows| {
            state.blocking_after(zone, BlockingUndo { rows: &rows, edit: &undo.edit, revert: &undo.records })?;
            Ok((rows.inverse(state.tables())?, rows))
        });
        match reversals {
            Ok((reversals, rows)) if !reversals.is_empty() => {
                self.check_right(caller, Needs::Editor, Some(&undo.zone))?;
                undo.described_rows =
                    reversals.iter().map(Reversal::describe).map(|what| format!("~ {what}")).collect();
                undo.rows = rows;
                Ok(None)
            }
            Ok(_) => Ok(None),
            Err(error) => {
                undo.records.retain(|change| row_of(change).is_none());
                Ok(Some(error))
            }
        }
    }

    /// Returns the result for the zone.
    pub(in crate::admin::api) async fn apply_zone_undo(
        &self,
        undo: ZoneUndo,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Applied, ApiError> {
        let ZoneUndo { zone, records: changes, note, rows, described_rows, .. } = undo;
        let terms = EditTerms::default();
        if described_rows.is_empty() {
            let edit = Edit { zone, changes, serial: None, source: EditSource { note, ..source_of(caller) } };
            let command = Command::Direct(DirectEdit { edit, wait: None, dry_run, prerequisites: None, terms });
            return Ok(self.submit(caller, command, Duration::ZERO).await??);
        }
        let parts = vec![
            Part::Records { zone, changes, serial: None, terms },
            Part::Decide(EntryChange::Undo { rows, what: note.clone() }.into()),
        ];
        let source = EditSource { note, ..source_of(&caller.in_one_change()) };
        let applied =
            self.submit(caller, Command::Together(Together { parts, dry_run, source }), Duration::ZERO).await??;
        Ok(applied.detail.as_ref().and_then(|detail| detail.parts.first()).map_or(&applied, |(_, part)| part).clone())
    }
}

impl Admin {
    /// The net effect on the blocking tables of the changes between two serials of the zone `rpz`. `None` if the history lacks one.
    async fn policy_rows(&self, before: u32, after: u32) -> Result<Option<RowDelta>, ApiError> {
        let (mut ids, mut without_records, mut oldest_ms, mut is_within) =
            (BTreeSet::new(), BTreeSet::new(), u64::MAX, false);
        let of_zone = |_, entry: HistoryEntry| {
            let serial = entry.after.map(served_serial);
            is_within |= serial == Some(after);
            if is_within && serial == Some(before) {
                return Some(());
            }
            if is_within && entry.cause.made().is_some_and(|made| set_of(&made.source).is_some()) {
                ids.extend(change_id(&entry));
                without_records.extend(change_id(&entry).filter(|_| entry.removed + entry.added == 0));
                oldest_ms = entry.at_ms;
            }
            None
        };
        self.search_history(Some(&policy_zone()), None, of_zone).await?;
        let mut deltas = Vec::new();
        let of_catalog = |_, entry: HistoryEntry| {
            let is_past = entry.at_ms.saturating_add(CLOCK_OFFSET_MS) < oldest_ms;
            if let Some((id, delta)) = change_id(&entry).filter(|id| ids.contains(id)).zip(entry.delta) {
                without_records.remove(&id);
                deltas.push(delta);
            }
            is_past.then_some(())
        };
        self.search_history(Some(&catalog_name()), None, of_catalog).await?;
        let mut rows = RowDelta::default();
        deltas.iter().rev().for_each(|delta| rows.append(delta));
        Ok(without_records.is_empty().then(|| rows.of_policy()))
    }
}
