//! Lists a change of groups, devices, lists or pauses as one entry of the zone `rpz`, although its rows are in the catalog.

use std::collections::BTreeMap;

use super::authorship::set_id;
use super::history::log_entry;
use crate::admin::error::ApiError;
use crate::admin::history_report::LogEntry;
use crate::admin::state::Admin;
use crate::replica::{HistoryEntry, catalog_name};
use crate::tables::{Tables, is_policy_cell};
use crate::vocabulary::policy_zone;
use crate::zone::{Record, ZoneDelta};

/// How many other entries can arrive between those of one change.
const MAX_DISTANCE: u64 = 64;

/// Whether an entry of the catalog has only rows that the entry of `rpz` lists.
pub(super) fn is_listed_for_policy_zone(entry: &HistoryEntry) -> bool {
    let is_policy = |delta: &ZoneDelta| delta.removed.iter().chain(&delta.added).all(is_policy_record);
    entry.zone == catalog_name() && set_id(entry).is_some() && entry.delta.as_ref().is_some_and(is_policy)
}

fn is_policy_record(record: &Record) -> bool {
    is_policy_cell(record.owner.as_wire())
}

impl Admin {
    /// Converts entries, the newest first, for clients. Each has at most `most` lines.
    pub(super) async fn log_entries(
        &self,
        entries: &[(u64, HistoryEntry)],
        most: usize,
    ) -> Result<Vec<LogEntry>, ApiError> {
        let mut logged = Vec::from_iter(entries.iter().map(|(number, entry)| log_entry(*number, entry, most)));
        let zone = policy_zone();
        let of_policy = entries.iter().enumerate().filter(|(_, (_, entry))| entry.zone == zone);
        let mut indexes: BTreeMap<String, usize> =
            of_policy.filter_map(|(index, (_, entry))| Some((set_id(entry)?, index))).collect();
        let numbers = || indexes.values().map(|index| entries[*index].0);
        let Some((oldest, newest)) = numbers().min().zip(numbers().max()) else { return Ok(logged) };
        let tables = self.zones.load().state().tables().clone();
        let visit = |number: u64, entry: HistoryEntry| {
            if let Some((index, delta)) = set_id(&entry).and_then(|id| indexes.remove(&id)).zip(entry.delta) {
                add_rows(&mut logged[index], &delta, &tables, most);
            }
            (indexes.is_empty() || number + MAX_DISTANCE < oldest).then_some(())
        };
        self.search_history(Some(&catalog_name()), Some(newest + MAX_DISTANCE), visit).await?;
        Ok(logged)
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
