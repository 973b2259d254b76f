//! Keeps the edits that a zone's deletion had not seen, and applies them if an undo restores the zone.
//!
//! A deletion records the version that it saw. A node that has more edits adds their changes to that row. One member applies
//! them once the zone is restored. Until then they are a conflict.

use std::collections::BTreeSet;

use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::system_tables::{DeletedZone, Deletion, Recreation};
use grapevine_configuration::tables::{Kind, RowChange};
use grapevine_dns::zone::{Change, Name, RecordKey, Zone};
use grapevine_replication::{EditMode, EditRequest, EditSource, MissedChange, VersionVector, ZoneReplica, ZoneState};

use super::authorship::repeat_edits;
use super::state::NodeState;
use super::{Command, Edit, Severity};

/// The deletions of one name that are remembered.
const MAX_GENERATIONS: usize = 4;
/// The most zones that get their missed edits at once. The commands must be done before the upkeep repeats them.
const MAX_AT_ONCE: usize = 50;

/// A hash of a zone's records that does not depend on its serial.
fn content_hash(zone: &Zone) -> String {
    ZoneState::genesis(zone, 0, 0).incarnation().to_string()
}

/// The record that a change adds or removes, and whether it exists afterwards.
fn presence(change: &Change) -> Option<(RecordKey, bool)> {
    match change {
        Change::Add(record) => Some((record.key(), true)),
        Change::Remove(key) => Some((key.clone(), false)),
        _ => None,
    }
}

impl NodeState {
    /// The rows that record the deletion of a zone. A zone that comes from elsewhere as a whole has no edits, so its row has
    /// only the generation, by which access rules for it are recognized.
    pub(super) fn deletion(&mut self, origin: &Name) -> EntryChange {
        let earlier = self.tables().with_prefix::<DeletedZone>(&format!("{origin} "));
        let outdated = earlier.iter().rev().skip(MAX_GENERATIONS - 1);
        let mut rows: Vec<RowChange> = outdated.map(|row| RowChange::discard::<DeletedZone>(&row.key())).collect();
        let metazone = self.replica.metazone();
        if let Some(zone) = self.replica.serving(origin)
            && let Some(listed) = metazone.get(zone.state().incarnation())
        {
            let mut row = DeletedZone::without_edits(origin.clone(), listed.generation);
            if !zone.snapshot().is_signed() && !metazone.is_mirrored(listed.incarnation) {
                let (node, content) = (self.config.name.clone(), content_hash(zone.state().served()));
                row.incarnation = listed.incarnation.to_string();
                row.seen = zone.state().version().to_pairs();
                row.deletions.push(Deletion { node, content, version: row.seen.clone() });
            }
            // An undo on a node of 0.2.0 would not mark the row of a secondary zone as restored.
            if !row.deletions.is_empty() || !self.may_have_previous_member() {
                rows.push(RowChange::put(&row));
            }
        }
        EntryChange::Rows(rows)
    }

    /// The row that records the return of the content that the zone had at its last deletion.
    pub(super) fn restoration(&mut self, content: &Zone, by: Recreation) -> EntryChange {
        let origin = content.origin();
        let key = self.replica.metazone().stub(origin).map(|stub| DeletedZone::key_of(origin, stub.generation));
        let restored = key.and_then(|key| {
            let (mut row, hash) = (self.tables().get::<DeletedZone>(&key)?.value.clone(), content_hash(content));
            if by != Recreation::Undo && row.deletions.iter().all(|it| it.content != hash) {
                return None;
            }
            row.is_restored |= by != Recreation::File;
            row.restored.push(hash);
            Some(RowChange::put(&row))
        });
        EntryChange::Rows(Vec::from_iter(restored))
    }

    /// The commands that save the edits which the latest deletions had not seen.
    pub(super) fn save_missed_edits(&mut self) -> Vec<Command> {
        let mut commands =
            Vec::from_iter(self.replica.take_displaced().iter().filter_map(|zone| self.save_missed(zone)));
        // The cluster's incarnation can arrive later than its listing.
        self.moving_edits.retain(|zone| {
            let Some(winner) = self.replica.serving(zone.state().zone()) else { return true };
            let changes = zone.changes_since_import(winner.state().soa());
            commands.extend((!changes.is_empty()).then(|| repeat_edits((zone.state().zone().clone(), changes))));
            false
        });
        commands
    }

    fn save_missed(&mut self, zone: &ZoneReplica) -> Option<Command> {
        let (origin, incarnation) = (zone.state().zone(), zone.state().incarnation().to_string());
        let deletions = self.tables().with_prefix::<DeletedZone>(&format!("{origin} "));
        let Some(deleted) = deletions.into_iter().rfind(|deleted| deleted.incarnation == incarnation) else {
            self.move_edits(zone);
            return None;
        };
        let (key, seen) = (deleted.key(), VersionVector::of_pairs(&deleted.seen));
        let version = Some(zone.state().version()).filter(|version| !seen.includes(version))?;
        let (missed, too_long): (Vec<_>, Vec<_>) = zone.changes_since(&seen).into_iter().partition(MissedChange::fits);
        if !too_long.is_empty() {
            let count = too_long.len();
            let message = format!(
                "{count} records of the deleted zone {origin} are too long to be kept for an undo; `zone log` shows them"
            );
            self.out.report(Severity::Warn, message);
        }
        let missed = Some(missed).filter(|missed| !missed.is_empty())?;
        let message = format!(
            "zone {origin} was deleted by a node that had not seen {} changes of it; they apply if the deletion is undone",
            missed.len()
        );
        self.out.report(Severity::Warn, message);
        let change = EntryChange::KeepMissed { key, seen: version.to_pairs(), missed };
        Some(Command::system(change, format!("edits of the deleted zone {origin} kept")))
    }

    /// Keeps the edits of an imported zone for the cluster's, if it has yielded on a node that had not seen them, or is an outdated
    /// copy. A copy stays listed, so only its editors repeat them: a node that joins later would revive old edits.
    fn move_edits(&mut self, zone: &ZoneReplica) {
        let origin = zone.state().zone();
        // The actor can change at a restart.
        let is_editor = zone.newest_batches().any(|batch| batch.source.node == self.config.name);
        let has_lost = if self.replica.is_outdated_copy(zone) { is_editor } else { self.replica.has_yielded(origin) };
        self.moving_edits.extend((has_lost && !zone.snapshot().is_signed()).then(|| zone.clone()));
    }

    /// Deletions with missed edits whose zones are restored. Each zone has one, because the next one depends on its result.
    pub(super) fn next_missed(&mut self) -> Vec<DeletedZone> {
        let tables = self.tables().clone();
        let is_restored = |DeletedZone { origin, generation, .. }: &DeletedZone| {
            let listed = self.replica.metazone().get(self.replica.serving(origin)?.state().incarnation())?;
            let is_undone =
                |of| tables.get::<DeletedZone>(&DeletedZone::key_of(origin, of)).is_some_and(|it| it.is_restored);
            Some(listed.generation > *generation && (*generation..listed.generation).all(is_undone))
        };
        let mut origins = BTreeSet::new();
        let due = tables.aliased::<DeletedZone>().filter(|it| !it.missed.is_empty() && is_restored(it) == Some(true));
        due.filter(|it| origins.insert(it.origin.clone())).take(MAX_AT_ONCE).map(|it| it.clone()).collect()
    }

    /// The commands that apply its missed edits.
    pub(super) fn apply_missed(&self, DeletedZone { origin, generation, missed, .. }: DeletedZone) -> [Command; 2] {
        let source = EditSource::system("edits that were concurrent with the deletion of the zone");
        let mut changes: Vec<Change> = missed.iter().cloned().map(Change::from).collect();
        // The restored content can have included them, and users can have reverted them since.
        let later = self.replica.serving(&origin).into_iter().flat_map(ZoneReplica::changes_since_creation);
        let later = BTreeSet::from_iter(later.filter_map(|it| presence(&it.into())));
        changes.retain(|it| presence(it).is_none_or(|(key, is_present)| !later.contains(&(key, !is_present))));
        let request = EditRequest { changes: &changes, mode: EditMode::Unordered, serial: None, source: &source };
        if self.replica.preview(&origin, &request).is_err() {
            // Together with later edits, the removals would take the zone's last NS record.
            changes.retain(|change| !matches!(change, Change::Remove(_)));
        }
        let change = EntryChange::DropMissed { key: DeletedZone::key_of(&origin, generation), missed };
        let note = format!("kept edits of zone {origin} settled");
        [Command::Edit(Edit { zone: origin, changes, serial: None, source }), Command::system(change, note)]
    }
}
