//! The edits that a zone's deletion had not seen, until an undo applies them or a user discards them.
//!
//! The node keeps them when it learns of the deletion. If it had deleted the zone itself, or has crashed just then, only its
//! history has them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange};
use grapevine_configuration::system_tables::{DeletedZone, Deletion};
use grapevine_configuration::tables::Kind;
use grapevine_control::api::{ApiError, Caller};
use grapevine_control::cluster::jobs::Job;
use grapevine_dns::master::{rdata_to_text, record_to_text};
use grapevine_dns::text::{plural, shell_word};
use grapevine_dns::zone::{Name, Record, RecordType, ZoneDelta};
use grapevine_node::node::Command;
use grapevine_replication::{Cause, EditOrigin, HistoryEntry, MissedChange, VersionVector};

use super::state::HistoryFeature;
use crate::settings::ConfigurationConflict;

/// The number of the newest history entries among which a deletion is that a crash may have interrupted.
const RECENT_ENTRIES: usize = 100;
/// The most changes that a conflict shows.
const MAX_SHOWN: usize = 5;
/// Each key needs one run.
const PAUSE: Duration = Duration::from_hours(24);

/// Keeps the edits in this node's history that a deletion had not seen.
pub(super) struct KeepEditsJob(pub(super) Arc<HistoryFeature>);

impl Job for KeepEditsJob {
    /// The key of a row with concurrent deletions, and their number. `None` stands for the deletions just before the start.
    type Key = Option<(String, usize)>;
    type State = bool;
    type Error = ApiError;
    const NAME: &'static str = "recovery of edits of deleted zones";

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<Self::Key> {
        let concurrent = zones.state().tables().aliased::<DeletedZone>().filter(|row| row.deletions.len() > 1);
        concurrent.map(|row| Some((row.key(), row.deletions.len()))).chain([None]).collect()
    }

    async fn run(&self, key: &Self::Key, is_done: &mut bool) -> Result<Duration, ApiError> {
        let (history, tables) = (&self.0, self.0.cluster.zones.load().state().tables().clone());
        if let Some(row) = key.as_ref().and_then(|(key, _)| tables.get::<DeletedZone>(key)) {
            history.keep_own_edits(&row).await?;
        } else if !*is_done {
            let recent = history.cluster.read_history(None, None, RECENT_ENTRIES).await?.entries;
            let replaced = recent.iter().filter(|(_, it)| matches!(it.cause, Cause::Deleted(_) | Cause::Switched(_)));
            for zone in BTreeSet::from_iter(replaced.map(|(_, entry)| &entry.zone)) {
                // The edits that releases before 0.2.0 have lost would be too late.
                for row in
                    tables.with_prefix::<DeletedZone>(&format!("{zone} ")).iter().filter(|it| !it.deletions.is_empty())
                {
                    history.keep_unseen_edits(row).await?;
                }
            }
        }
        *is_done = true;
        Ok(PAUSE)
    }
}

impl HistoryFeature {
    /// Keeps the edits that this node's deletion had seen, and a concurrent one had not.
    async fn keep_own_edits(&self, row: &DeletedZone) -> Result<(), ApiError> {
        let node = self.cluster.node_status().await.name.clone();
        let Some(own) = row.deletions.iter().find(|it| it.node == node) else { return Ok(()) };
        let version = VersionVector::of_pairs(&own.version);
        let shared = row
            .deletions
            .iter()
            .fold(version.clone(), |all, it| all.shared_with(&VersionVector::of_pairs(&it.version)));
        if shared == version {
            return Ok(());
        }
        // If this version is restored, it has them already, and users may have changed them since.
        let edits =
            if row.restored.contains(&own.content) { Vec::new() } else { self.edits_since(row, &shared).await? };
        let deletion = Deletion { version: shared.to_pairs(), ..own.clone() };
        self.store_kept(row, EntryChange::KeepOwnMissed { key: row.key(), deletion, missed: net_changes(&edits) }).await
    }

    /// Keeps the edits that no deletion had seen.
    async fn keep_unseen_edits(&self, row: &DeletedZone) -> Result<(), ApiError> {
        let mut seen = VersionVector::of_pairs(&row.seen);
        let edits = self.edits_since(row, &seen).await?;
        edits.iter().filter_map(|entry| entry.cause.made()).for_each(|made| seen.advance(made.dot));
        let missed = net_changes(&edits);
        if missed.is_empty() {
            return Ok(());
        }
        self.store_kept(row, EntryChange::KeepMissed { key: row.key(), seen: seen.to_pairs(), missed }).await
    }

    async fn store_kept(&self, row: &DeletedZone, change: EntryChange) -> Result<(), ApiError> {
        let note = format!("edits of the deleted zone {} kept", row.origin);
        self.cluster.submit(Command::system(change, note)).await.map(drop)
    }

    /// The edits of the deleted zone that a version lacks, the newest first.
    async fn edits_since(&self, row: &DeletedZone, seen: &VersionVector) -> Result<Vec<HistoryEntry>, ApiError> {
        let mut edits = Vec::new();
        let visit = |_, entry: HistoryEntry| {
            let (made, is_of_zone) =
                (entry.cause.made(), entry.incarnation.is_some_and(|id| id.to_string() == row.incarnation));
            let is_last = is_of_zone && (entry.version == seen.hash() || matches!(entry.cause, Cause::Created(_)));
            let is_unseen = made.is_some_and(|it| !seen.contains(it.dot) && it.source.origin != EditOrigin::System);
            edits.extend((is_of_zone && is_unseen && matches!(entry.cause, Cause::Edit(_))).then_some(entry));
            is_last.then_some(())
        };
        self.cluster.search_history(Some(&row.origin), None, visit).await?;
        Ok(edits)
    }

    /// The deletions with kept edits, each with whether another zone has taken the name.
    pub(super) fn deletions_with_edits(&self) -> Vec<(DeletedZone, bool)> {
        let zones = self.cluster.zones.load();
        let rows = zones.state().tables().aliased::<DeletedZone>().filter(|row| !row.missed.is_empty());
        rows.map(|row| (row.clone(), !row.is_restored && zones.get(&row.origin).is_some())).collect()
    }

    /// The same as conflicts. The names of groups are not public.
    pub(super) fn kept_edit_conflicts(&self, caller: &Caller) -> Vec<ConfigurationConflict> {
        let conflict = |(DeletedZone { origin, incarnation, missed, .. }, is_replaced): (DeletedZone, bool)| {
            let may_read = !caller.is_public_reader() && caller.may_read(&self.cluster.zones.load(), &origin);
            let shown = Vec::from_iter(missed.iter().take(if may_read { MAX_SHOWN } else { 0 }).map(line)).join(",");
            let remedy = if is_replaced {
                "the new zone lacks them, so repeat them"
            } else {
                "the undo of the deletion applies them"
            };
            let (count, zone) = (plural(missed.len(), "change"), shell_word(&origin.to_string()));
            let why = format!(
                "its deletion had not seen {count}{}{shown}; {remedy}, and `grapevine zone incarnation remove {zone} {incarnation}` \
                 discards them",
                if shown.is_empty() { "" } else { ", such as" }
            );
            ConfigurationConflict::new("zone", origin, why)
        };
        let may_list = |it: &Name| caller.may_list(&self.cluster.zones.load(), it);
        self.deletions_with_edits().into_iter().filter(|(row, _)| may_list(&row.origin)).map(conflict).collect()
    }

    /// Discards the kept edits of the incarnation whose id begins like this. Returns its id, if there is one.
    pub(super) async fn discard_kept_edits(&self, origin: &Name, id: &str) -> Result<Option<String>, ApiError> {
        let mut rows = self.deletions_with_edits().into_iter().map(|(row, _)| row);
        let Some(row) = rows.find(|row| row.origin == *origin && !id.is_empty() && row.incarnation.starts_with(id))
        else {
            return Ok(None);
        };
        let change = EntryChange::DropMissed { key: row.key(), missed: row.missed };
        self.cluster.submit(Command::system(change, format!("kept edits of zone {origin} discarded"))).await?;
        Ok(Some(row.incarnation))
    }
}

fn line(change: &MissedChange) -> String {
    match change {
        MissedChange::Add(record) => format!(" +{}", record_to_text(record)),
        MissedChange::Remove(key) => {
            format!(" -{} {} {}", key.owner, key.rtype, rdata_to_text(key.rtype, key.rdata.as_wire()))
        }
        MissedChange::Ttl(owner, rtype, ttl) => format!(" ~{owner} {ttl} {rtype}"),
    }
}

/// The net effect of edits, which are given the newest first.
fn net_changes(edits: &[HistoryEntry]) -> Vec<MissedChange> {
    let mut changes = BTreeMap::new();
    for ZoneDelta { removed, added, .. } in edits.iter().rev().filter_map(|entry| entry.delta.as_ref()) {
        let [removed, kept] = [removed, added].map(|records| BTreeSet::from_iter(records.iter().map(Record::key)));
        changes.extend(removed.difference(&kept).map(|key| (key.clone(), MissedChange::Remove(key.clone()))));
        for record in added {
            let (key, Record { owner, rtype, ttl, .. }) = (record.key(), record.clone());
            let is_new = !removed.contains(&key) || matches!(changes.get(&key), Some(MissedChange::Add(_)));
            changes.insert(
                key,
                if is_new { MissedChange::Add(record.clone()) } else { MissedChange::Ttl(owner, rtype, ttl) },
            );
        }
    }
    changes.retain(|key, change| key.rtype != RecordType::RESERVED && change.fits());
    changes.into_values().collect()
}
