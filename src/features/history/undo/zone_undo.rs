//! Reverts edits of one zone, for `zone undo` and `zone rollback`. An edit of `rpz` includes its groups, devices, lists and pauses,
//! and an edit of `imported` the local names that it has changed.

use std::collections::BTreeSet;

use super::change::CLOCK_OFFSET_MS;
use super::plan::{has_locked_url, rows_of};
use crate::admin::{ApiError, Caller, Needs, Remedy, not_undone};
use crate::blocking::{Blocking, Pause, Subscription, imported_zone, policy_zone, row_of};
use crate::cluster::{request_of, source_of};
use crate::cluster_state::EntryChange;
use crate::encryption::KeySealer;
use crate::features::blocking::stale_warning;
use crate::features::history::state::HistoryFeature;
use crate::local::{LocalRecord, check_undo};
use crate::node::{Part, Transaction};
use crate::replica::{Cause, ChangeKind, EditSource, EditTerms, HistoryEntry, Hlc};
use crate::tables::{Kind, PolicyRecord, RowChange, RowDelta, RowId, RowReversals, TableError};
use crate::transaction::{CommitOptions, Edited, PartsOrigin, WarningCode};
use crate::zone::{Change, Name, catalog_name, served_serial};

const NOT_IN_HISTORY: &str = "the history of this node lacks a change of groups, devices, lists, pauses or local names; run the \
                              command on the node that accepted it";

/// The changes that revert edits of a zone.
pub(crate) struct ZoneUndo {
    zone: Name,
    records: Vec<Change>,
    rows: Vec<RowChange>,
    /// The rows that stay as they are, with their records.
    left: BTreeSet<RowId>,
    note: String,
    /// The id of the change, if all of it in this zone is reverted.
    pub(super) undoes: Option<String>,
    /// The time of the edit, if it is a single one.
    pub(super) reverts: Option<Hlc>,
    pub(crate) report: RowReport,
}

/// The effect of a [`ZoneUndo`] on the tables.
#[derive(Clone, Default)]
pub(crate) struct RowReport {
    /// A line for each row that changes, which begins with `~`.
    pub(crate) changes: Vec<String>,
    /// The rows that stay because they were changed later.
    pub(crate) stays: Vec<String>,
    pub(crate) warnings: Vec<String>,
}

impl ZoneUndo {
    pub(crate) fn new(zone: Name, records: Vec<Change>, note: String) -> ZoneUndo {
        let (rows, left, undoes, reverts, report) = Default::default();
        ZoneUndo { zone, records, rows, left, note, undoes, reverts, report }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.records.is_empty() && self.rows.is_empty()
    }

    /// Whether the undo makes the change in a line such as `+kids.rpz-group.rpz. 300 IN TXT …`.
    pub(crate) fn includes(&self, line: &str) -> bool {
        let owner = line.get(1..).and_then(|rest| rest.split(' ').next()?.parse::<Name>().ok());
        owner.and_then(|owner| Some(PolicyRecord::at(owner.as_wire())?.row())).is_none_or(|id| !self.left.contains(&id))
    }

    /// Adds the rows that can be restored. The others stay as they are, with their records.
    fn add(&mut self, mut reversals: RowReversals, sealer: &KeySealer) {
        let locked = self.records.iter().filter(|change| has_locked_url(change, sealer)).filter_map(row_of);
        reversals.extend(locked.map(|id| (id, Err(TableError::Rotated(Subscription::NOUN)))));

        for (id, reversal) in reversals {
            match reversal {
                // The removal of an ended pause would change nothing, except that it ends a concurrent one.
                Ok(Some(reversal)) if matches!(reversal.rows(), Some((Some(Pause { until_s: 0, .. }), None))) => {
                    continue;
                }
                Ok(reversal) => {
                    self.report.changes.extend(reversal.iter().map(|it| format!("~ {}", it.describe())));
                    self.rows.extend(reversal.map(|it| it.change));
                    continue;
                }
                Err(TableError::ChangedSince(_) | TableError::Ambiguous(_)) => self.report.stays.push(id.to_string()),
                Err(error) => self.report.warnings.push(format!("{id} stays as it is, with its records: {error}")),
            }
            self.left.insert(id);
        }
        self.records.retain(|change| row_of(change).is_none_or(|id| !self.left.contains(&id)));
    }
}

impl HistoryFeature {
    /// Adds the rows that the edit of this entry has changed. `edit` has its changes of records.
    pub(super) async fn undo_rows(
        &self,
        undo: &mut ZoneUndo,
        caller: &Caller,
        entry: &HistoryEntry,
        edit: &[Change],
    ) -> Result<(), ApiError> {
        let zones = self.cluster.zones.load();
        let Some(zone) = zones.get(&undo.zone).filter(|_| has_rows(&undo.zone)) else { return Ok(()) };
        let rows = self.rows_of_edit(entry).await?.ok_or_else(|| not_undone(NOT_IN_HISTORY))?;
        let reverted = self.reverted_rows(&rows, entry).await?;
        let mut reversals = rows.remaining_inverse(zones.state().tables(), &reverted);
        let moved = zones.state().moved_rows(zone, &rows, edit, &undo.records);
        reversals.extend(moved.into_iter().map(|id: RowId| (id.clone(), Err(TableError::ChangedSince(id)))));
        undo.add(reversals, &self.sealer);
        self.check_rows(undo, &rows, caller).await
    }

    /// Adds the rows that have changed since this serial.
    pub(crate) async fn roll_back_rows(
        &self,
        undo: &mut ZoneUndo,
        caller: &Caller,
        serial: u32,
    ) -> Result<(), ApiError> {
        if !has_rows(&undo.zone) {
            return Ok(());
        }
        let rows = self.rows_since(&undo.zone, serial).await?.ok_or_else(|| not_undone(NOT_IN_HISTORY))?;
        undo.add(rows.rollback(self.cluster.zones.load().state().tables()), &self.sealer);
        self.check_rows(undo, &rows, caller).await
    }

    /// The lines for the rows that a version of `rpz` had, or a warning if the history lacks them.
    pub(crate) async fn policy_lines_at(
        &self,
        serial: Option<u32>,
        caller: &Caller,
    ) -> Result<(Vec<String>, Option<String>), ApiError> {
        let since = match serial {
            Some(serial) => self.rows_since(&policy_zone(), serial).await?,
            None => Some(RowDelta::default()),
        };
        let state = self.cluster.zones.load().state().clone();
        let tables = since.and_then(|rows| {
            let reversals: Result<Vec<_>, _> = rows.rollback(state.tables()).into_values().collect();
            state.tables_after(&Vec::from_iter(reversals.ok()?.into_iter().flatten().map(|it| it.change))).ok()
        });
        let missing = format!("the text lacks the groups, devices, lists and pauses of that version: {NOT_IN_HISTORY}");
        let lines = |tables| (self.transactions.row_lines(caller, &policy_zone(), &tables), None);
        Ok(tables.map_or((Vec::new(), Some(missing)), lines))
    }

    /// The lines that a difference between two serials of a zone has for its rows.
    pub(crate) async fn row_difference(
        &self,
        zone: &Name,
        [from, to]: [u32; 2],
        caller: &Caller,
    ) -> Result<Vec<String>, ApiError> {
        if !has_rows(zone) || *zone == imported_zone() && !caller.has(LocalRecord::READ_BY) {
            return Ok(Vec::new());
        }
        Ok(match (self.rows_since(zone, from).await?, self.rows_since(zone, to).await?) {
            (Some(from), Some(to)) => from.difference(&to, self.cluster.zones.load().state().tables()),
            _ => vec![format!("; {NOT_IN_HISTORY}")],
        })
    }

    /// Checks the permission, and warns of the consequences outside the zone `rpz`.
    async fn check_rows(&self, undo: &mut ZoneUndo, rows: &RowDelta, caller: &Caller) -> Result<(), ApiError> {
        if !undo.rows.is_empty() {
            let (needs, zone) =
                if undo.zone == policy_zone() { (Needs::Editor, Some(&undo.zone)) } else { (Needs::Admin, None) };
            self.permissions.check_right(caller, needs, zone)?;
        }
        let zones = self.cluster.zones.load();
        let tables = zones.state().tables_after(&undo.rows).map_err(|error| not_undone(error.with_remedy()))?;
        check_undo(rows, zones.state().tables(), &tables).map_err(not_undone)?;
        let now: &Blocking = zones.state().blocking();
        let after =
            zones.state().blocking_after(&undo.rows, &undo.records).map_err(|error| not_undone(error.with_remedy()))?;
        undo.report.warnings.extend(after.stale_since(now).map(stale_warning));
        let lost = self.lost_device(&after, Vec::new());
        undo.report.warnings.extend(lost.map(|user| format!("{user}, so it has no effect any more")));
        for group in
            after.groups.iter().filter(|group| now.group(&group.name).is_none() && zones.get(&group.zone).is_none())
        {
            let deletion =
                |_, entry: HistoryEntry| Some(entry.change_id().filter(|_| matches!(entry.cause, Cause::Deleted(_))));
            if let Some(id) = self.cluster.search_history(Some(&group.zone), None, deletion).await?.flatten() {
                undo.report.warnings.push(format!(
                    "the group {} returns without its rules, which are in another zone; `grapevine undo --id {id}` restores them",
                    group.name
                ));
            }
        }
        Ok(())
    }

    /// Returns the result for the zone.
    pub(crate) async fn apply_zone_undo(
        &self,
        undo: ZoneUndo,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Edited, ApiError> {
        let ZoneUndo { zone, records, note, rows, report, undoes, reverts, .. } = undo;
        let caller = &if rows.is_empty() { caller.clone() } else { caller.in_one_change() };
        let terms = EditTerms { reverts, ..self.terms_of_undo(&zone, &records) };
        let mut parts = vec![Part::Records { zone: zone.clone(), changes: records, serial: None, terms }];
        parts.extend((!rows.is_empty()).then(|| Part::from(EntryChange::Rows(rows))));
        let mut source = EditSource { kind: ChangeKind::Rollback, note, ..source_of(caller) };
        if let Some(id) = undoes.filter(|_| report.stays.is_empty()) {
            source.request = Some(request_of(None, id.as_bytes())?);
        }
        let transaction = Transaction { parts, dry_run, source };
        let options = CommitOptions { origin: PartsOrigin::ZoneUndo, ..CommitOptions::default() };
        let mut edited = self.transactions.commit_with(caller, transaction, options).await?.into_zone(&zone);
        edited.changes.extend(report.changes);
        edited.warn(WarningCode::UndoConsequence.about(&zone, report.warnings));
        Ok(Edited { stays: report.stays, ..edited })
    }

    /// The effect on the rows of the change that an edit belongs to. `None` if the history lacks it.
    async fn rows_of_edit(&self, edit: &HistoryEntry) -> Result<Option<RowDelta>, ApiError> {
        let Some(key) = edit.set_key() else { return Ok(Some(RowDelta::default())) };
        let entries = self.cluster.entries_of_set(key, Some(&catalog_name())).await?;
        let entries = Vec::from_iter(entries.into_iter().map(|(_, entry)| entry));
        Ok((!entries.is_empty() || has_records(edit)).then(|| rows_of(&entries).of_zone(&edit.zone)))
    }

    /// The net effect on the rows of all changes since a serial. `None` if the history lacks one.
    async fn rows_since(&self, zone: &Name, serial: u32) -> Result<Option<RowDelta>, ApiError> {
        // The edits of the catalog and of the zone that belong to one change can arrive in any order.
        let (mut later, mut missing, mut start, mut from_ms, mut last_kept) =
            (BTreeSet::new(), BTreeSet::new(), u64::MAX, u64::MAX, None);
        let visit = |number, entry: HistoryEntry| {
            (start, from_ms) = (number, entry.at_ms);
            if entry.after.map(served_serial) == Some(serial) {
                last_kept = entry.set_key();
                return Some(());
            }
            later.extend(entry.set_key());
            missing.extend(entry.set_key().filter(|_| !has_records(&entry)));
            None
        };
        self.cluster.search_history(Some(zone), None, visit).await?;
        // Other local names are no part of `imported`.
        let start = if *zone == policy_zone() { start } else { u64::MAX };
        let mut entries = Vec::new();
        let visit = |number, entry: HistoryEntry| {
            let is_past = entry.at_ms.saturating_add(CLOCK_OFFSET_MS) < from_ms;
            let is_later = match entry.set_key() {
                Some(id) => later.contains(&id) || number > start && Some(id) != last_kept,
                None => number > start,
            };
            entries.extend(is_later.then_some(entry));
            is_past.then_some(())
        };
        self.cluster.search_history(Some(&catalog_name()), None, visit).await?;
        entries.reverse();
        for entry in entries.iter().filter(|entry| entry.delta.is_some()) {
            match entry.cause.made() {
                Some(_) => drop(entry.set_key().map(|id| missing.remove(&id))),
                // The node has received the catalog in bulk.
                None => missing.clear(),
            }
        }
        Ok(missing.is_empty().then(|| rows_of(&entries).of_zone(zone)))
    }
}

fn has_rows(zone: &Name) -> bool {
    [policy_zone(), imported_zone()].contains(zone)
}

fn has_records(entry: &HistoryEntry) -> bool {
    entry.removed + entry.added > 0
}
