//! Changes of the metazone before they are staged: zones that are created and deleted, and entries of the cluster. Several of them can be one
//! edit.

use std::collections::BTreeSet;

use grapevine_dns::zone::{Change, Name, Zone, serial_gt, served_serial};

use crate::annotations::{change_annotations, remove_annotations};
use crate::stage::above;
use crate::state::ZoneState;
use crate::zone_replica::ZoneReplica;
use crate::{Annotation, Author, ListedZone, Metazone, Replica, StageError, Staged, Stub};

/// Changes that become one edit of the metazone.
#[derive(Clone, Debug, Default)]
pub struct MetazoneDraft {
    changes: Vec<Change>,
    created: Vec<ZoneReplica>,
    /// A note about each change, for the history.
    notes: Vec<String>,
    /// The lowest serial of the metazone after the edit.
    serial: Option<u32>,
}

impl MetazoneDraft {
    /// Changes of rows or observations.
    pub fn of_entries(changes: Vec<Change>) -> MetazoneDraft {
        MetazoneDraft { changes, ..MetazoneDraft::default() }
    }

    /// Only raises the metazone's serial.
    pub fn of_serial(serial: u32) -> MetazoneDraft {
        MetazoneDraft { serial: Some(serial), ..MetazoneDraft::default() }
    }

    /// Whether there is nothing to change.
    pub fn is_empty(&self) -> bool {
        self.changes.is_empty() && self.serial.is_none()
    }

    /// Adds changes of rows or observations.
    pub fn extend(&mut self, changes: Vec<Change>) {
        self.changes.extend(changes);
    }

    /// Adds a change of the annotations of external tools about a zone.
    pub fn change_annotations(&mut self, origin: &Name, remove: &[Annotation], add: &[Annotation]) {
        self.changes.extend(change_annotations(origin, remove, add));
        self.note(format!("comments or metadata of zone {origin} changed"));
    }

    /// Says in the history what the changes do.
    pub fn note(&mut self, note: String) {
        self.notes.extend(Some(note).filter(|note| !note.is_empty()));
    }

    /// Says this instead. An empty note changes nothing.
    pub fn rename(&mut self, note: &str) {
        if !note.is_empty() {
            self.notes = vec![note.to_owned()];
        }
    }
}

impl Replica {
    /// Adds new zones. Those in `deployed` are created by deployments. The serial of a zone continues above that of a deleted one with
    /// the same name.
    pub fn draft_creation(
        &self,
        draft: &mut MetazoneDraft,
        contents: &[Zone],
        deployed: &BTreeSet<Name>,
    ) -> Result<(), StageError> {
        for content in contents {
            self.may_create(content)?;
            let (generation, zone) = self.next_incarnation(content)?;
            let (origin, incarnation) = (content.origin().clone(), zone.state().incarnation());
            let member = ListedZone { origin, generation, incarnation };
            draft.changes.extend(Metazone::list(&member));
            draft.changes.extend(deployed.contains(&member.origin).then(|| Metazone::list_as_deployed(&member)));
            draft.created.push(zone);
        }
        draft.note(match contents {
            [] => String::new(),
            [content] => format!("zone {} created", content.origin()),
            contents => format!("{} zones created", contents.len()),
        });
        Ok(())
    }

    /// The generation and the replica that a new zone with this content would have.
    pub(super) fn next_incarnation(&self, content: &Zone) -> Result<(u64, ZoneReplica), StageError> {
        let generation = self.next_generation(content.origin());
        let state = ZoneState::genesis(content, generation, self.first_serial(content)?);
        Ok((generation, ZoneReplica::new(state, false)))
    }

    /// Deletes all incarnations of a zone on every node.
    pub fn draft_deletion(&self, draft: &mut MetazoneDraft, origin: &Name) -> Result<(), StageError> {
        let generation = self.metazone().of(origin).map(|member| member.generation).max();
        let generation = generation.ok_or(StageError::NoSuchZone)?;
        let serial = self.serving(origin).map_or(0, |zone| zone.state().serial());
        // A concurrent incarnation can have counted more wraps and falls, and so have the higher 64-bit serial.
        let is_overtaken =
            |last: &u64| *last > serial && serial > 0 && serial_gt(served_serial(serial), served_serial(*last));
        let overtaken = self.metazone().deleted_serial(origin).filter(is_overtaken);
        let serial = overtaken.map_or(serial, |last| above(last, served_serial(serial)));
        draft.changes.extend(self.metazone().delist(origin, Stub { generation, serial }));
        draft.changes.extend(remove_annotations(self.metazone_state(), origin));
        draft.changes.extend(self.remove_copy_facts(origin));
        draft.note(format!("zone {origin} deleted"));
        Ok(())
    }

    /// Notes the deletion of a zone that is not listed, because another node may be creating it.
    pub fn draft_early_deletion(&self, draft: &mut MetazoneDraft, origin: &Name) {
        draft
            .changes
            .extend(self.metazone().delist(origin, Stub { generation: self.next_generation(origin), serial: 0 }));
    }

    /// Cancels such a deletion for a zone that was created concurrently.
    pub fn draft_cancelled_deletion(&self, origin: &Name) -> MetazoneDraft {
        let mut draft = MetazoneDraft::of_entries(self.metazone().remove_stubs(origin));
        draft.note(format!("zone {origin} kept for its new group"));
        draft
    }

    /// The edit that makes these changes of the metazone again. It keeps the zones that they list.
    pub(super) fn draft_repetition(&self, changes: Vec<Change>) -> MetazoneDraft {
        let listed = changes.iter().filter_map(|change| match change {
            Change::Add(record) => self.get(Metazone::member(&record.owner, record.rtype, &record.rdata)?.incarnation),
            _ => None,
        });
        MetazoneDraft { created: listed.cloned().collect(), changes, ..MetazoneDraft::default() }
    }

    /// Stages the edit.
    pub fn stage_draft(&mut self, draft: MetazoneDraft, by: Author) -> Result<Staged, StageError> {
        let MetazoneDraft { changes, mut created, notes, serial } = draft;
        // A repetition can list zones that are still stored.
        created.retain(|zone| self.get(zone.state().incarnation()).is_none());
        // Only the entry of the configuration may describe all parts. Without one, the entry of each zone describes itself.
        let note = match notes.len() {
            0 => by.source.note.clone(),
            2.. if !changes.iter().filter_map(Change::owner).any(|it| self.is_configuration(it.as_wire())) => {
                String::new()
            }
            _ => notes.join(", "),
        };
        let mut staged = self.stage_metazone_with(&changes, serial, by.noting(note))?;
        staged.writes.extend(created.iter_mut().map(|zone| zone.checkpoint(None)));
        staged.created = created;
        Ok(staged)
    }

    /// Stages new zones, all or none. Those in `deployed` are created by deployments.
    #[cfg(any(test, feature = "testing"))]
    pub fn stage_create(
        &mut self,
        contents: &[Zone],
        deployed: &BTreeSet<Name>,
        source: &crate::EditSource,
        actor: crate::ActorId,
        wall_ms: u64,
    ) -> Result<Staged, StageError> {
        if self.is_metazone_staged() {
            return Err(StageError::Busy);
        }
        let mut draft = MetazoneDraft::default();
        self.draft_creation(&mut draft, contents, deployed)?;
        self.stage_draft(draft, Author { source: source.clone(), actor, wall_ms })
    }

    /// Stages the deletion of all incarnations of a zone on every node.
    pub fn stage_delete(&mut self, origin: &Name, by: Author) -> Result<Staged, StageError> {
        let mut draft = MetazoneDraft::default();
        self.draft_deletion(&mut draft, origin)?;
        self.stage_draft(draft, by)
    }
}
