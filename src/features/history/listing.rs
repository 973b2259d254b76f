//! Renders history entries for clients. The rows or annotations that a change has written to the metazone belong to its entry of a zone.

use grapevine_configuration::blocking::changed_rules;
use grapevine_configuration::cluster_state::ZoneKind;
use grapevine_configuration::policy::policy_zone;
use grapevine_configuration::registry::TABLES;
use grapevine_configuration::tables::Tables;
use grapevine_control::api::ApiError;
use grapevine_control::cluster::LogEntry;
use grapevine_dns::zone::{Record, ZoneDelta, metazone_name};
use grapevine_replication::{HistoryEntry, MetazoneRows, is_annotation};

use super::log::log_entry;
use super::state::HistoryFeature;

/// The most records of an entry that are decoded into rows and rules. An open console does that each second.
const MAX_DECODED: usize = 400;

fn small_delta(entry: &HistoryEntry) -> Option<&ZoneDelta> {
    entry.delta.as_ref().filter(|delta| delta.removed.len() + delta.added.len() <= MAX_DECODED)
}

fn is_policy_record(record: &Record) -> bool {
    TABLES.is_policy_cell(record.owner.as_wire())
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
                Some(delta) if entry.is_configuration() => logged.rows = state.tables().changed_rows(delta),
                Some(delta) if ZoneKind::of_name(&entry.zone) != ZoneKind::List && state.is_managed(&entry.zone) => {
                    logged.rules = changed_rules(&entry.zone, delta);
                }
                _ => {}
            }
            let Some(key) = entry.set_key().filter(|_| entry.zone == zone) else { continue };
            for (_, rows) in self.cluster.entries_of_set(key, Some(&metazone_name())).await? {
                rows.delta.iter().for_each(|delta| add_rows(logged, delta, state.tables(), most));
                logged.rows.extend(small_delta(&rows).into_iter().flat_map(|it| state.tables().changed_rows(it)));
            }
        }
        Ok(logged)
    }

    /// Whether an entry of a zone stands for this entry of the metazone. The former is missing if the zone has arrived in bulk.
    pub(super) async fn is_listed_elsewhere(&self, entry: &HistoryEntry) -> Result<bool, ApiError> {
        let (Some(key), Some(delta)) = (entry.set_key().filter(|_| entry.is_configuration()), &entry.delta) else {
            return Ok(false);
        };
        let records = || delta.removed.iter().chain(&delta.added).filter(|it| !is_annotation(it.owner.as_wire()));
        if !records().all(is_policy_record) {
            return Ok(false);
        }
        let others = self.cluster.entries_of_set(key, records().next().map(|_| policy_zone()).as_ref()).await?;
        Ok(others.iter().any(|(_, other)| other.zone != entry.zone))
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
