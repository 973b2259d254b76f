//! This node's own edits on their way to disk.
//!
//! An edit is *staged* first: its batch is created and gets a position in the journal, but the state does not change
//! until the batch is stored. So a crash cannot undo anything that was sent, served or acknowledged, and no number
//! is used twice. While a zone has staged edits, further ones wait, and are then staged together.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_dns::zone::{Change, Name, Zone, serial_gt, served_serial};

use crate::replica::{check_content, check_receivable};
use crate::state::ZoneState;
use crate::zone_replica::ZoneReplica;
use crate::{
    ActorId, Batch, Changed, EditError, EditMode, EditRequest, EditSource, EditTerms, IncarnationId, Replica, Stub,
    Write,
};

/// The author of an edit that is about to be staged.
#[derive(Clone, Debug)]
pub struct Author {
    /// Where the edit comes from.
    pub source: EditSource,
    /// The actor that numbers it.
    pub actor: ActorId,
    /// The time by this node's clock, in milliseconds since 1970.
    pub wall_ms: u64,
}

impl Author {
    /// The same with another note for the history.
    pub(super) fn noting(mut self, note: String) -> Author {
        self.source.note = note;
        self
    }
}

/// Edits of one incarnation that wait to be stored.
#[derive(Debug, Default)]
pub struct Staged {
    /// The writes that must be on disk first.
    pub writes: Vec<Write>,
    batches: Vec<(u64, Arc<Batch>)>,
    pub(super) created: Vec<ZoneReplica>,
}

/// Why an incarnation of a zone cannot be dropped.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum DropRefused {
    /// It is the one that is served.
    #[error("{incarnation} is the incarnation of {zone} that is served")]
    Served {
        /// The zone.
        zone: Name,
        /// The incarnation.
        incarnation: IncarnationId,
    },
    /// The metazone does not list it.
    #[error("zone {zone} has no incarnation {incarnation}")]
    Unknown {
        /// The zone.
        zone: Name,
        /// The incarnation.
        incarnation: IncarnationId,
    },
}

impl Staged {
    /// Whether there is nothing to commit.
    pub fn is_empty(&self) -> bool {
        self.batches.is_empty() && self.created.is_empty()
    }

    /// The batches in the order of their edits.
    pub fn batches(&self) -> Vec<Arc<Batch>> {
        self.batches.iter().map(|(_, batch)| batch.clone()).collect()
    }

    /// The write that erases the batches from the disk.
    pub fn erasure(&self) -> Option<Write> {
        let (zone, incarnation) = self.batches.first().map(|(_, batch)| (batch.zone.clone(), batch.incarnation))?;
        let positions = self.batches.iter().map(|(position, _)| *position).collect();
        Some(Write::Erase { zone, incarnation, positions })
    }
}

/// The result of staging several edits.
#[derive(Debug)]
pub struct StagedGroup {
    /// For each edit, whether it changes something, or why it is refused. Refused ones do not affect the others.
    pub outcomes: Vec<Result<bool, EditError>>,
    /// The staged edits; `None` if none changes anything.
    pub staged: Option<Staged>,
}

/// Why an edit cannot be staged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StageError {
    /// The zone, or the metazone, has an edit under way. Try again when it is done.
    #[error("an edit is under way")]
    Busy,
    /// The zone does not exist.
    #[error("no such zone")]
    NoSuchZone,
    /// The zone exists already.
    #[error("the zone exists already")]
    ZoneExists,
    /// The zone is a whole zone.
    #[error("the zone is made elsewhere as a whole")]
    Whole,
    /// A version of a whole zone has a serial that is not above the known one.
    #[error("serial {given} is not above {served}")]
    OldSerial {
        /// Its serial.
        given: u32,
        /// The known serial.
        served: u32,
    },
    /// The edit is invalid.
    #[error(transparent)]
    Edit(#[from] EditError),
    /// The incarnation cannot be dropped.
    #[error(transparent)]
    NotDropped(DropRefused),
}

impl Replica {
    /// Stages edits of one zone, each based on those before it, to be stored together.
    pub fn stage_edits(
        &mut self,
        origin: &Name,
        requests: &[EditRequest<'_>],
        actor: ActorId,
        wall_ms: u64,
    ) -> Result<StagedGroup, StageError> {
        let incarnation = self.serving(origin).ok_or(StageError::NoSuchZone)?.state().incarnation();
        self.stage(incarnation, requests, actor, wall_ms)
    }

    /// Creates the batch of an edit without staging it. An overlay that does not exist yet counts as empty.
    pub fn preview(&self, origin: &Name, request: &EditRequest<'_>) -> Result<Option<Batch>, StageError> {
        let zone = match self.serving(origin) {
            Some(zone) => zone,
            None if origin.has_view() && self.metazone().of(origin).next().is_none() => {
                &self.next_incarnation(&Zone::empty_overlay(origin.clone()))?.1
            }
            None => return Err(StageError::NoSuchZone),
        };
        let terms = terms_as_seen(zone, request.mode, 0);
        let request = EditRequest { mode: terms.as_ref().map_or(request.mode, EditMode::OnTerms), ..request.clone() };
        Ok(zone.state().prepare(&request, zone.next_dot(ActorId([0; 16])), self.hlc)?)
    }

    /// Whether edits of this zone are on their way to disk.
    pub fn is_staged(&self, origin: &Name) -> bool {
        self.serving(origin).is_some_and(|zone| self.staged.contains_key(&zone.state().incarnation()))
    }

    /// Whether a change of the metazone is on its way to disk.
    pub fn is_metazone_staged(&self) -> bool {
        self.staged.contains_key(&self.metazone_id())
    }

    /// Checks that a zone could be created with this content.
    pub fn may_create(&self, content: &Zone) -> Result<(), StageError> {
        if self.metazone().of(content.origin()).next().is_some() {
            return Err(StageError::ZoneExists);
        }
        check_content(content)?;
        check_receivable(content)?;
        self.first_serial(content).map(drop)
    }

    /// The first serial of a zone with this content, above that of a deleted zone with this name.
    pub fn first_serial(&self, content: &Zone) -> Result<u64, StageError> {
        if content.is_signed() {
            return self.exact_serial(content);
        }
        let last = self.metazone().deleted_serial(content.origin());
        Ok(last.map_or(content.soa().serial.into(), |last| above(last, content.soa().serial)))
    }

    /// Stages the deletion of an incarnation that is not served, on every node.
    pub fn stage_drop(&mut self, origin: &Name, incarnation: IncarnationId, by: Author) -> Result<Staged, StageError> {
        let serving = self.serving(origin).ok_or(StageError::NoSuchZone)?.state().incarnation();
        if incarnation == serving || self.in_service.get(origin) == Some(&incarnation) {
            return Err(StageError::NotDropped(DropRefused::Served { zone: origin.clone(), incarnation }));
        }
        let member = self.metazone().get(incarnation).filter(|member| member.origin == *origin).cloned();
        let Some(member) = member else {
            return Err(StageError::NotDropped(DropRefused::Unknown { zone: origin.clone(), incarnation }));
        };
        let serial = self.get(incarnation).map_or(0, |zone| zone.state().serial());
        let mut changes = self.metazone().drop_listed(&member, serial);
        // The stub must not count as a deletion of the incarnation that stays.
        changes.extend(self.end_yielding(origin));
        let note = format!("incarnation {incarnation} of zone {origin} dropped");
        self.stage_metazone(&changes, by.noting(note))
    }

    /// Stages a stub with the last serial of a deleted zone.
    pub fn stage_remember(&mut self, origin: &Name, serial: u64, by: Author) -> Result<Staged, StageError> {
        if self.metazone().of(origin).next().is_some() {
            return Err(StageError::ZoneExists);
        }
        let changes = self.metazone().delist(origin, Stub { generation: 1, serial });
        self.stage_metazone(&changes, by.noting(format!("serial of deleted zone {origin}")))
    }

    /// Stages one edit of the metazone.
    pub(super) fn stage_metazone(&mut self, changes: &[Change], by: Author) -> Result<Staged, StageError> {
        self.stage_metazone_with(changes, None, by)
    }

    /// The same with a lowest serial.
    pub(super) fn stage_metazone_with(
        &mut self,
        changes: &[Change],
        serial: Option<u32>,
        by: Author,
    ) -> Result<Staged, StageError> {
        let request = EditRequest { changes, mode: EditMode::Unordered, serial, source: &by.source };
        let mut group = self.stage(self.metazone_id(), &[request], by.actor, by.wall_ms)?;
        group.outcomes.pop().expect("one outcome for one edit")?;
        Ok(group.staged.unwrap_or_default())
    }

    /// Stages a new incarnation with its checkpoint, and the edit of the metazone that lists it.
    pub(super) fn stage_incarnation(
        &mut self,
        state: ZoneState,
        listing: &[Change],
        by: Author,
    ) -> Result<Staged, StageError> {
        let mut staged = self.stage_metazone(listing, by)?;
        let mut zone = ZoneReplica::new(state, false);
        staged.writes.push(zone.checkpoint(None));
        staged.created.push(zone);
        Ok(staged)
    }

    /// Stages edits of one incarnation.
    fn stage(
        &mut self,
        incarnation: IncarnationId,
        requests: &[EditRequest<'_>],
        actor: ActorId,
        wall_ms: u64,
    ) -> Result<StagedGroup, StageError> {
        if self.staged.contains_key(&incarnation) {
            return Err(StageError::Busy);
        }
        let mut hlc = self.hlc;
        let overlay = self.get(incarnation).map(|zone| zone.state().zone()).filter(|origin| origin.has_view());
        let base = overlay.and_then(|origin| self.serving(&origin.without_view())).map(|zone| zone.snapshot().clone());
        let zone = self.get_mut(incarnation).ok_or(StageError::NoSuchZone)?;
        let mut dot = zone.next_dot(actor);
        if dot.seq != zone.state().version().get(actor) + 1 {
            // An edit of this node was stored, but a crash lost a batch that it is based on. The next edit must wait
            // until that batch is fetched again.
            return Err(StageError::Busy);
        }
        let (mut outcomes, mut made) = (Vec::new(), Vec::new());
        // Each edit is based on those before it, but the state must not change before they are stored. A single edit, which
        // may be large, needs no copy.
        let mut scratch = (requests.len() > 1).then(|| zone.state().clone());
        for request in requests {
            let is_declaring =
                matches!(request.mode, EditMode::Declaring | EditMode::OnTerms(EditTerms { is_declaring: true, .. }));
            let time = if is_declaring { hlc.next_declaring(wall_ms) } else { hlc.next(wall_ms) };
            let observed = made.iter().all(|batch: &Batch| batch.source.kind.is_derived()).then_some(made.len());
            let terms = observed.and_then(|observed| terms_as_seen(zone, request.mode, observed as u32));
            let mode = terms.as_ref().map_or(request.mode, EditMode::OnTerms);
            let request = &EditRequest { mode, ..request.clone() };
            let batch = scratch.as_ref().unwrap_or(zone.state()).prepare(request, dot, time);
            if let (Some(scratch), Ok(Some(batch))) = (&mut scratch, &batch) {
                scratch.apply(batch).expect("a batch applies to the state that it was made for");
            }
            outcomes.push(batch.as_ref().map(Option::is_some).map_err(EditError::clone));
            let Ok(Some(mut batch)) = batch else { continue };
            // The snapshot lacks the earlier edits of this group.
            if let Some(base) = base.as_ref().filter(|_| batch.source.kind.is_revert() && made.is_empty()) {
                batch.mark_disinherited(base, zone.snapshot());
            }
            (hlc, dot.seq) = (time, dot.seq + 1);
            made.push(batch);
        }
        drop(scratch);
        self.hlc = hlc;
        Ok(StagedGroup { outcomes, staged: self.stage_batches(incarnation, made) })
    }

    /// Gives batches their positions in the journal. `None` if there are none, or if the incarnation is not here.
    fn stage_batches(&mut self, incarnation: IncarnationId, mut made: Vec<Batch>) -> Option<Staged> {
        let computes_digests = self.computes_digests;
        let zone = self.get_mut(incarnation)?;
        if computes_digests {
            made.iter_mut().for_each(|batch| zone.state().start_digest(batch));
        }
        let batches: Vec<_> = made.into_iter().map(|batch| (zone.take_position(), Arc::new(batch))).collect();
        self.staged.insert(incarnation, batches.first()?.0);
        let writes = batches.iter().cloned().map(|(position, batch)| Write::Journal { position, batch }).collect();
        Some(Staged { writes, batches, created: Vec::new() })
    }

    /// Stages a batch from [`Replica::declare`].
    pub fn stage_declared(&mut self, batch: Batch) -> Staged {
        self.hlc = self.hlc.max(batch.hlc);
        self.stage_batches(batch.incarnation, vec![batch]).unwrap_or_default()
    }

    /// Applies staged edits that are stored.
    pub fn commit(&mut self, staged: Staged) -> Changed {
        let mut changed = Changed { publish: true, ..Changed::default() };
        let Some(incarnation) = staged.batches.first().map(|(_, batch)| batch.incarnation) else {
            staged.created.into_iter().for_each(|zone| self.adopt_listed(zone, &mut changed));
            return changed;
        };
        let is_metazone = incarnation == self.metazone_id();
        let forgotten = if is_metazone { std::mem::take(&mut self.forgotten) } else { BTreeSet::new() };
        for mut zone in staged.created {
            if forgotten.contains(&zone.state().incarnation()) {
                // Another node created and deleted the same incarnation while this one was on its way to disk.
                changed.writes.push(zone.checkpoint(None));
                changed.revived = true;
            }
            self.adopt(zone);
        }
        self.staged.remove(&incarnation);
        if self.overtaken.remove(&incarnation) {
            // The zone was deleted meanwhile, and its journal may be gone. If another node lists it again, the edits
            // apply like those of other nodes.
            for (_, batch) in staged.batches {
                changed.append(self.ingest(batch));
            }
            return changed;
        }
        let Some(zone) = self.get_mut(incarnation) else { return changed };
        let (origin, committed) = (zone.state().zone().clone(), zone.commit(staged.batches));
        changed.news = committed.news;
        let not_applied = |error: &_| format!("an edit of this node is not applied: {error}");
        changed.alarms.extend(committed.errors.iter().map(not_applied));
        changed.ambiguous.extend(committed.ambiguous.map(|serial| (origin, serial)));
        self.after_change(incarnation, &mut changed);
        changed
    }

    /// Discards staged edits that were not stored.
    pub fn abandon(&mut self, staged: &Staged) {
        let Some(incarnation) = staged.batches.first().map(|(_, batch)| batch.incarnation) else { return };
        self.staged.remove(&incarnation);
        self.overtaken.remove(&incarnation);
        if incarnation == self.metazone_id() {
            self.forgotten.clear();
        }
    }
}

/// The terms of a client that has seen everything but later observations, of which `staged` precede its edit in the same write.
/// `None` if they are as it wrote them.
fn terms_as_seen(zone: &ZoneReplica, mode: EditMode<'_>, staged: u32) -> Option<EditTerms> {
    let EditMode::OnTerms(terms) = mode else { return None };
    let expected = terms.expect.filter(|expected| zone.is_unedited_since(*expected))?;
    let served = served_serial(zone.state().serial()).wrapping_add(staged);
    (served != expected).then(|| EditTerms { expect: Some(served), ..terms.clone() })
}

/// A 64-bit serial above `last`. It is served as `wanted` if that is newer; otherwise it is the next one.
pub(super) fn above(last: u64, wanted: u32) -> u64 {
    let shown = served_serial(last);
    if serial_gt(wanted, shown) { last + u64::from(wanted.wrapping_sub(shown)) } else { last + 1 }
}
