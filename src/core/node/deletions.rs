//! Keeps the edits that a zone's deletion had not seen, and applies them if an undo restores the zone.
//!
//! A deletion records the version that it saw. A node that has more edits adds their changes to that row. One member applies
//! them once the zone is restored, or drops them if another zone takes the name.

use super::authorship::repeat_edits;
use super::state::NodeState;
use super::{Command, Edit, Severity};
use crate::blocking::policy_zone;
use crate::cluster_state::EntryChange;
use crate::replica::{ActorId, Dot, EditMode, EditRequest, EditSource, VersionVector, ZoneReplica};
use crate::tables::{DeletedZone, Kind, MissedChange, RowChange};
use crate::zone::{Change, Name};

/// The deletions of one name that are remembered.
const MAX_GENERATIONS: usize = 4;

fn dots(version: &VersionVector) -> Vec<([u8; 16], u64)> {
    version.iter().map(|(actor, seq)| (actor.0, seq)).collect()
}

impl NodeState {
    /// The rows that record the deletion of a zone. A zone that comes from elsewhere as a whole has no edits.
    pub(super) fn deletion(&mut self, origin: &Name) -> EntryChange {
        let earlier = self.tables().with_prefix::<DeletedZone>(&format!("{origin} "));
        let outdated = earlier.iter().rev().skip(MAX_GENERATIONS - 1);
        let mut rows: Vec<RowChange> = outdated.map(|row| RowChange::discard::<DeletedZone>(&row.key())).collect();
        if *origin == policy_zone() {
            rows.extend(self.tables().policy_ids().map(RowChange::discard_id));
        }
        let catalog = self.replica.catalog();
        if let Some(zone) =
            self.replica.serving(origin).filter(|zone| !zone.snapshot().is_signed()).map(ZoneReplica::state)
            && let Some(listed) = catalog.get(zone.incarnation()).filter(|it| !catalog.is_mirrored(it.incarnation))
        {
            rows.push(RowChange::put(&DeletedZone {
                origin: origin.clone(),
                generation: listed.generation,
                incarnation: listed.incarnation.to_string(),
                seen: dots(zone.version()),
                missed: Vec::new(),
                is_restored: false,
            }));
        }
        EntryChange::Rows(rows)
    }

    /// The row that marks the last deletion of a zone as undone.
    pub(super) fn restoration(&mut self, origin: &Name) -> EntryChange {
        let key = self.replica.catalog().stub(origin).map(|stub| DeletedZone::key_of(origin, stub.generation));
        let deleted = key.and_then(|key| Some(self.tables().get::<DeletedZone>(&key)?.value.clone()));
        EntryChange::Rows(Vec::from_iter(deleted.map(|it| RowChange::put(&DeletedZone { is_restored: true, ..it }))))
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
        let (key, mut seen) = (deleted.key(), VersionVector::new());
        deleted.seen.iter().for_each(|&(actor, seq)| seen.advance(Dot { actor: ActorId(actor), seq }));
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
        let change = EntryChange::KeepMissed { key, seen: dots(version), missed };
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

    /// Whether a deleted zone with missed edits exists again.
    pub(super) fn has_missed_edits(&mut self) -> bool {
        self.next_missed().is_some()
    }

    fn next_missed(&mut self) -> Option<(DeletedZone, u64)> {
        let tables = self.tables().clone();
        let served = |deleted: &DeletedZone| {
            let listed = self.replica.catalog().get(self.replica.serving(&deleted.origin)?.state().incarnation())?;
            (listed.generation > deleted.generation).then(|| (deleted.clone(), listed.generation))
        };
        tables.aliased::<DeletedZone>().find_map(|row| served(&row))
    }

    /// The commands that apply or drop the missed edits of one such zone.
    pub(super) fn settle_missed_edits(&mut self) -> Vec<Command> {
        let Some((DeletedZone { origin, generation, missed, .. }, served)) = self.next_missed() else {
            return Vec::new();
        };
        let is_restored =
            |of| self.tables.get::<DeletedZone>(&DeletedZone::key_of(&origin, of)).is_some_and(|it| it.is_restored);
        let note = "edits that were concurrent with the deletion of the zone".to_owned();
        let source = EditSource::system(note);
        let mut changes: Vec<Change> = missed.iter().cloned().map(Change::from).collect();
        let mut commands = Vec::new();
        if (generation..served).all(is_restored) {
            let request = EditRequest { changes: &changes, mode: EditMode::Unordered, serial: None, source: &source };
            if self.replica.preview(&origin, &request).is_err() {
                // Together with later edits, the removals would take the zone's last NS record.
                changes.retain(|change| !matches!(change, Change::Remove(_)));
            }
            commands.push(Command::Edit(Edit { zone: origin.clone(), changes, serial: None, source }));
        } else {
            let message = format!(
                "zone {origin} was created anew, without {} changes that were concurrent with its deletion; the history of the \
                 nodes that accepted them has them",
                missed.len()
            );
            self.out.report(Severity::Warn, message);
        }
        let change = EntryChange::DropMissed { key: DeletedZone::key_of(&origin, generation), missed };
        commands.push(Command::system(change, format!("kept edits of zone {origin} settled")));
        commands
    }
}
