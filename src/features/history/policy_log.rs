//! Lists a change of groups, devices, lists or pauses as one entry of the zone `rpz`, although its rows are in the catalog.

use std::collections::{BTreeMap, BTreeSet};

use super::log::log_entry;
use super::state::HistoryFeature;
use crate::admin::ApiError;
use crate::blocking::{changed_rules, group_of, policy_zone};
use crate::cluster::{LogEntry, set_id};
use crate::replica::HistoryEntry;
use crate::tables::{Tables, is_policy_cell};
use crate::zone::{Name, Record, ZoneDelta, catalog_name};

/// The maximum distance, in entries and in milliseconds, between the two entries of one change.
const MAX_DISTANCE: u64 = 4096;
const MAX_DELAY_MS: u64 = 60_000;
/// The most records of an entry that are decoded into rows and rules. An open console does that each second.
const MAX_DECODED: usize = 400;

/// Whether an entry of the catalog has only rows that an entry of `rpz` can list.
pub(super) fn has_only_policy_rows(entry: &HistoryEntry) -> bool {
    let is_policy = |delta: &ZoneDelta| delta.removed.iter().chain(&delta.added).all(is_policy_record);
    entry.zone == catalog_name() && set_id(entry).is_some() && entry.delta.as_ref().is_some_and(is_policy)
}

fn small_delta(entry: &HistoryEntry) -> Option<&ZoneDelta> {
    entry.delta.as_ref().filter(|delta| delta.removed.len() + delta.added.len() <= MAX_DECODED)
}

fn is_policy_record(record: &Record) -> bool {
    is_policy_cell(record.owner.as_wire())
}

impl HistoryFeature {
    /// Converts entries, the newest first, for clients. Each has at most `most` lines.
    pub(crate) async fn log_entries(
        &self,
        entries: &[(u64, HistoryEntry)],
        most: usize,
    ) -> Result<Vec<LogEntry>, ApiError> {
        let mut logged = Vec::from_iter(entries.iter().map(|(number, entry)| log_entry(*number, entry, most)));
        let (zone, state) = (policy_zone(), self.cluster.zones.load().state().clone());
        for (logged, (_, entry)) in logged.iter_mut().zip(entries) {
            match small_delta(entry) {
                Some(delta) if entry.zone == catalog_name() => logged.rows = state.tables().changed_rows(delta),
                Some(delta)
                    if entry.zone == zone || group_of(&entry.zone).is_some() && state.is_private(&entry.zone) =>
                {
                    logged.rules = changed_rules(&entry.zone, delta);
                }
                _ => {}
            }
        }
        let add = |index: usize, rows: HistoryEntry| {
            rows.delta.iter().for_each(|delta| add_rows(&mut logged[index], delta, state.tables(), most));
            logged[index]
                .rows
                .extend(small_delta(&rows).into_iter().flat_map(|delta| state.tables().changed_rows(delta)));
        };
        self.visit_counterparts(entries, |entry| entry.zone == zone, &catalog_name(), add).await?;
        Ok(logged)
    }

    /// The numbers of the entries that an entry of `rpz` stands for. It is missing if the zone has arrived in bulk, or
    /// is deleted.
    pub(super) async fn listed_for_policy_zone(
        &self,
        entries: &[(u64, HistoryEntry)],
    ) -> Result<BTreeSet<u64>, ApiError> {
        let mut numbers = BTreeSet::new();
        let note = |index: usize, _| numbers.extend([entries[index].0]);
        self.visit_counterparts(entries, has_only_policy_rows, &policy_zone(), note).await?;
        Ok(numbers)
    }

    /// For each selected entry, calls `visit` with its index and the entry of `zone` that belongs to the same change.
    async fn visit_counterparts(
        &self,
        entries: &[(u64, HistoryEntry)],
        is_selected: impl Fn(&HistoryEntry) -> bool,
        zone: &Name,
        mut visit: impl FnMut(usize, HistoryEntry),
    ) -> Result<(), ApiError> {
        let selected = entries.iter().enumerate().filter(|(_, (_, entry))| is_selected(entry));
        let mut indexes: BTreeMap<String, usize> =
            selected.filter_map(|(index, (_, entry))| Some((set_id(entry)?, index))).collect();
        let Some((&newest, &oldest)) = indexes.values().min().zip(indexes.values().max()) else { return Ok(()) };
        let (start, (end, HistoryEntry { at_ms: end_ms, .. })) = (entries[newest].0 + MAX_DISTANCE, &entries[oldest]);
        let step = |number: u64, entry: HistoryEntry| {
            let is_past = number + MAX_DISTANCE < *end || number < *end && entry.at_ms + MAX_DELAY_MS < *end_ms;
            if let Some(index) = set_id(&entry).and_then(|id| indexes.remove(&id)) {
                visit(index, entry);
            }
            (indexes.is_empty() || is_past).then_some(())
        };
        self.cluster.search_history(Some(zone), Some(start), step).await.map(drop)
    }
}

/// Adds a line for each value that a change has removed or added. Beyond `most` lines, it counts cells.
fn add_rows(logged: &mut LogEntry, delta: &ZoneDelta, tables: &Tables, most: usize) {
    for (sign, records, count) in [('-', &delta.removed, &mut logged.removed), ('+', &delta.added, &mut logged.added)] {
        let mut lines = Vec::new();
        for record in records.iter().filter(|record| is_policy_record(record)) {
            if logged.changes.len() + lines.len() >= most {
                logged.more_changes += 1;
                *count += 1;
            } else if let Some(line) = tables.describe_cell(&record.key()) {
                lines.push(format!("{sign}{line}"));
                *count += 1;
            }
        }
        lines.sort_unstable();
        logged.changes.append(&mut lines);
    }
}
