//! One incarnation on a node: its state, the served snapshot, recent batches, and batches that wait for others.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};

use grapevine_dns::zone::{DeltaRecorder, Name, RecordKey, Zone, served_serial};

use crate::history::{DEFAULT_ENTRY_BYTES, SnapshotChange};
use crate::log::Log;
use crate::panic_guard::try_batch;
use crate::points::{Points, VersionHash};
use crate::state::{ApplyError, ZoneState};
use crate::{Authorship, Batch, Cause, ClientRequest, Digest, Dot, SavedZone, StateChunks, VersionVector, Write};

/// The most batches that wait for others. Further ones are dropped, and fetched again later.
const MAX_PENDING: usize = 1024;
/// The most refused batches that are remembered. One blocks all later ones by its author, so there are few unless a node is faulty.
const MAX_QUARANTINED: usize = 256;
/// The number of journal entries after which the whole state is written, so that a start replays few.
const CHECKPOINT_BATCHES: u64 = 2048;
/// The bytes of journal entries after which it is written too, so that large edits do not fill the disk.
const CHECKPOINT_BYTES: usize = 4 << 20;
/// The most bytes of records in an entry of the history of a zone with a name set.
const PACKED_STEP_BYTES: usize = 64 << 10;

/// The result of applying a batch.
#[derive(Debug, Default)]
pub struct Ingested {
    /// The batches applied, in order, with their journal positions: the given one and those that waited for it.
    pub applied: Vec<(u64, Arc<Batch>)>,
    /// Whether the batch waits for missing ones.
    pub waiting: bool,
    /// A message for the operator: an invalid batch, or two batches with one dot.
    pub alarm: Option<String>,
    /// Serials that are now known to have had two contents.
    pub ambiguous: Vec<u64>,
}

/// The result of committing this node's own batches.
#[derive(Debug, Default)]
pub struct Committed {
    /// The new batches.
    pub news: Vec<Arc<Batch>>,
    /// The errors.
    pub errors: Vec<ApplyError>,
    /// The zone's serial, if it is known to have another content elsewhere.
    pub ambiguous: Option<u64>,
}

/// One incarnation of a zone on this node.
#[derive(Clone, Debug)]
pub struct ZoneReplica {
    state: ZoneState,
    snapshot: Arc<Zone>,
    /// `None` before the first batch. Many zones are never edited.
    log: Option<Box<Log>>,
    pending: BTreeMap<Dot, Arc<Batch>>,
    next_position: u64,
    checkpointed: u64,
    /// The bytes of the journal entries since then.
    journaled: usize,
    /// The batches that cannot be decoded, break a limit of DNS, have the number of another batch, or cause a panic. Later ones wait
    /// for them, so the zone is out of date here until a member sends its whole state.
    quarantine: BTreeSet<Dot>,
    points: Points,
    hidden: bool,
    /// Changes of the snapshot that are not in the history yet.
    steps: Vec<SnapshotChange>,
    /// The most bytes of records in one of them.
    step_bytes: usize,
    /// The serial and the version after the last edit of written records, if observations have followed it.
    last_edit: Option<(u64, VersionHash)>,
    merges: u64,
}

impl ZoneReplica {
    /// Begins with a state. `hidden` zones can only be transferred.
    pub fn new(mut state: ZoneState, hidden: bool) -> ZoneReplica {
        state.set_hidden(hidden);
        ZoneReplica {
            snapshot: state.snapshot(None),
            state,
            log: None,
            pending: BTreeMap::new(),
            next_position: 0,
            checkpointed: 0,
            journaled: 0,
            quarantine: BTreeSet::new(),
            points: Points::default(),
            hidden,
            steps: Vec::new(),
            step_bytes: DEFAULT_ENTRY_BYTES,
            last_edit: None,
            merges: 0,
        }
    }

    /// Restores an incarnation from the store: the checkpoint, then the journal. `told` is the last version in the
    /// history; later batches are recorded. `last_edit` is the last one in it that no observation made.
    pub fn load(
        saved: SavedZone,
        state: ZoneState,
        hidden: bool,
        told: Option<&VersionVector>,
        last_edit: Option<(u64, VersionHash)>,
    ) -> (ZoneReplica, Vec<String>) {
        let mut replica = ZoneReplica::new(state, hidden);
        let contained = saved.checkpoint.as_ref().map_or(0, |(position, _)| *position);
        // A checkpoint can contain edits that a crash kept from the history.
        replica.last_edit = last_edit.filter(|_| told.is_some_and(|told| told.includes(replica.state.version())));
        replica.checkpointed = contained;
        replica.next_position = contained;
        // This node may have served any stored version, and a member may have served another content under the same
        // serial.
        replica.note_own_point();
        let (mut alarms, mut kept) = (Vec::new(), Vec::new());
        // First restores the recorded version. Batches that arrived during an edit of this node may come after an
        // unrecorded one.
        let is_recorded = |batch: &Batch| told.is_none_or(|told| told.contains(batch.dot));
        let (told_of, unrecorded): (Vec<_>, Vec<_>) =
            saved.journal.into_iter().partition(|(_, batch)| is_recorded(batch));
        let untold_from = told_of.len();
        for (index, (position, batch)) in told_of.into_iter().chain(unrecorded).enumerate() {
            replica.next_position = replica.next_position.max(position + 1);
            if batch.is_empty() && !replica.state.version().contains(batch.dot) {
                // The state of this receipt was not stored.
                continue;
            }
            let before = (index >= untold_from).then(|| replica.state.served().clone());
            match replica.state.apply(&batch) {
                Ok(owners) => {
                    before.iter().for_each(|before| replica.note(before, &owners, &batch));
                }
                Err(ApplyError::Known) => {}
                // It depends on another node's batch that a crash lost. That batch will be fetched again.
                Err(ApplyError::Waiting) => {
                    replica.pending.insert(batch.dot, batch);
                    continue;
                }
                Err(ApplyError::Illegal(reason)) => {
                    alarms.push(format!("zone {}: a stored batch is not legal: {reason}", batch.zone));
                    continue;
                }
            }
            replica.points.note(batch.serial, batch.version_after().hash());
            replica.note_own_point();
            if position >= contained {
                replica.journaled += batch.weight();
            }
            kept.push((position, batch));
        }
        replica.last_edit.take_if(|_| told.is_none_or(|told| !replica.state.version().includes(told)));
        replica.publish();
        kept.sort_by_key(|(position, _)| *position);
        kept.into_iter().for_each(|(position, batch)| replica.log.get_or_insert_default().push(position, batch));
        // An edit at a position that was used again may come before the batches that it depends on.
        if let Some(batch) = replica.take_ready() {
            alarms.extend(replica.ingest(batch).alarm);
        }
        (replica, alarms)
    }

    /// Takes the changes of the snapshot for the history. Later ones keep up to `limit` bytes of records.
    pub(super) fn take_steps(&mut self, limit: usize) -> Vec<SnapshotChange> {
        self.step_bytes = limit;
        std::mem::take(&mut self.steps)
    }

    /// Whether the changes lead from the recorded version to the present one.
    pub(super) fn is_recorded_from(&self, told: VersionHash) -> bool {
        self.steps.first().map_or_else(|| self.snapshot.version(), |step| step.from) == told
    }

    /// A recent batch with its changes.
    pub(super) fn batch(&self, dot: Dot) -> Option<&Arc<Batch>> {
        self.log().get(dot).filter(|batch| !batch.is_empty())
    }

    /// A batch that waits for others.
    pub(super) fn pending_batch(&self, dot: Dot) -> Option<&Arc<Batch>> {
        self.pending.get(&dot)
    }

    /// The last batches that were applied, the newest first.
    pub fn newest_batches(&self) -> impl Iterator<Item = &Arc<Batch>> {
        self.log().newest()
    }

    /// The state.
    pub fn state(&self) -> &ZoneState {
        &self.state
    }

    /// The served zone.
    pub fn snapshot(&self) -> &Arc<Zone> {
        &self.snapshot
    }

    /// How many live records are not served.
    pub fn shadowed(&self) -> usize {
        self.state.shadowed_count()
    }

    /// The digest and the version hash, for comparing nodes.
    pub fn fingerprint(&self) -> (Digest, [u8; 8]) {
        (self.state.digest(), self.state.version().hash())
    }

    /// Reserves a journal position for a batch. It is never reserved again, so the position of an edit that could not
    /// be stored stays empty.
    pub fn take_position(&mut self) -> u64 {
        self.next_position += 1;
        self.next_position - 1
    }

    /// The next free number of an actor, taking waiting batches into account.
    pub fn next_dot(&self, actor: crate::ActorId) -> Dot {
        let waiting = self.pending.range(Dot { actor, seq: 0 }..=Dot { actor, seq: u64::MAX });
        let last = waiting.map(|(dot, _)| dot.seq).max().unwrap_or(0);
        Dot { actor, seq: self.state.version().get(actor).max(last) + 1 }
    }

    /// Applies a batch of another node.
    pub fn ingest(&mut self, batch: Arc<Batch>) -> Ingested {
        let mut ingested = Ingested::default();
        if self.contradicts(&batch) {
            let reason = "there are two different batches with this number; the later one and those that depend on it are not \
                 applied";
            ingested.alarm = if self.state.version().contains(batch.dot) {
                let (zone, dot) = (self.state.zone(), batch.dot);
                Some(format!("zone {zone}: number {} of actor {}: {reason}", dot.seq, dot.actor))
            } else {
                self.quarantine(batch.dot, reason)
            };
            return ingested;
        }
        let mut next = Some(batch);
        while let Some(batch) = next {
            match try_batch(&self.state, &batch) {
                Ok((state, owners)) => {
                    let before = std::mem::replace(&mut self.state, state);
                    self.note(before.served(), &owners, &batch);
                    let position = self.take_position();
                    self.journaled += batch.weight();
                    self.log.get_or_insert_default().push(position, batch.clone());
                    if self.points.note(batch.serial, batch.version_after().hash()) {
                        ingested.ambiguous.push(batch.serial);
                    }
                    ingested.applied.push((position, batch));
                }
                Err(ApplyError::Known) => {}
                Err(ApplyError::Waiting) => {
                    ingested.waiting = true;
                    if self.pending.len() < MAX_PENDING {
                        self.pending.insert(batch.dot, batch);
                    }
                }
                Err(ApplyError::Illegal(reason)) => {
                    ingested.alarm = self.quarantine(batch.dot, &reason).or(ingested.alarm);
                }
            }
            next = self.take_ready();
        }
        if !ingested.applied.is_empty() {
            ingested.ambiguous.extend(self.publish());
        }
        ingested
    }

    /// Notes that a batch cannot be applied here. Returns a message for the operator the first time.
    pub fn quarantine(&mut self, dot: Dot, reason: &str) -> Option<String> {
        let zone = self.state.zone();
        let told = format!(
            "zone {zone}: number {} of actor {} is not applied: {reason}. The zone is out of date on this node from \
             now on; other nodes are not affected",
            dot.seq, dot.actor
        );
        (self.quarantine.len() < MAX_QUARANTINED && self.quarantine.insert(dot)).then_some(told)
    }

    /// The number of such batches.
    pub fn quarantined(&self) -> usize {
        self.quarantine.len()
    }

    /// Notes the version that another node serves under a serial. Returns whether the serial has two contents by that.
    pub fn note_point(&mut self, serial: u64, version: VersionHash) -> bool {
        self.points.note(serial, version)
    }

    /// The latest serials with their versions.
    pub fn latest_points(&self, count: usize) -> Vec<(u64, VersionHash)> {
        self.points.latest(count)
    }

    /// The number of serials with two contents.
    pub fn ambiguous(&self) -> u64 {
        self.points.count
    }

    /// Computes the digest from the content. Returns whether the running digest was right.
    pub fn recount(&mut self) -> bool {
        self.state.recount()
    }

    /// Replaces the content by the one that most nodes have at the same version. Returns the number of records that
    /// differed.
    pub fn repair(&mut self, right: ZoneState) -> usize {
        let before = self.state.served().clone();
        let mut recorder = DeltaRecorder::new(0);
        recorder.zones(Some(&before), Some(right.served()));
        let differing = recorder.removed.max(recorder.added) as usize;
        self.state = right;
        self.state.set_hidden(self.hidden);
        self.publish_and_record();
        differing
    }

    /// Applies batches of this node that are stored.
    pub fn commit(&mut self, batches: Vec<(u64, Arc<Batch>)>) -> Committed {
        let mut committed = Committed::default();
        for (position, batch) in batches {
            let before = self.state.served().clone();
            match self.state.apply(&batch) {
                Ok(owners) => {
                    self.note(&before, &owners, &batch);
                    self.journaled += batch.weight();
                    self.log.get_or_insert_default().push(position, batch.clone());
                    committed.news.push(batch);
                }
                Err(ApplyError::Known) => {}
                Err(error) => committed.errors.push(error),
            }
        }
        committed.ambiguous = self.publish();
        committed
    }

    /// Merges a whole state, and then applies batches that waited for it.
    pub fn merge(&mut self, other: &ZoneState) -> Ingested {
        self.state.merge(other);
        self.merges += 1;
        self.publish_and_record();
        self.take_ready().map_or_default(|batch| self.ingest(batch))
    }

    /// Adds batches to the log without applying them: those that the state `theirs` brings to the version `mine`. They displace none
    /// that this state lacks. Returns the writes for the journal.
    pub(super) fn remember(
        &mut self,
        mut batches: Vec<Arc<Batch>>,
        theirs: &VersionVector,
        mine: &VersionVector,
    ) -> Vec<Write> {
        let (zone, mut dots) = ((self.state.zone(), self.state.incarnation()), BTreeSet::new());
        batches.retain(|batch| {
            let is_new = theirs.contains(batch.dot) && !mine.contains(batch.dot) && dots.insert(batch.dot);
            is_new && (&batch.zone, batch.incarnation) == zone && batch.check().is_ok()
        });
        let surplus = batches.len() - self.log().room_for(&batches, theirs);
        let remember = |batch: Arc<Batch>| {
            let position = self.take_position();
            self.log.get_or_insert_default().push(position, batch.clone());
            Write::Journal { position, batch }
        };
        batches.into_iter().skip(surplus).map(remember).collect()
    }

    /// The batches that a peer with version `have` lacks, if they are recent enough.
    pub fn delta(&self, have: &VersionVector) -> Option<Vec<Arc<Batch>>> {
        self.log().delta(have, self.state.version())
    }

    /// Whether another batch is known with the same dot.
    pub fn contradicts(&self, batch: &Batch) -> bool {
        let known = self.batch(batch.dot).or_else(|| self.pending.get(&batch.dot));
        known.is_some_and(|known| **known != *batch)
    }

    /// The batch of a client's request, if it is recent.
    pub fn requested(&self, request: &ClientRequest) -> Option<&Arc<Batch>> {
        // An edit of an old form becomes a set if it concerns rows. That can differ between its attempts.
        let in_other_form = || self.log().requested(&request.other_id()).filter(|batch| batch.answers(request));
        self.log().requested(&request.id).or_else(in_other_form)
    }

    /// Whether only observations have followed a serial. The log knows that also for a state that has just arrived.
    pub(super) fn is_unedited_since(&self, serial: u32) -> bool {
        let count = served_serial(self.state.serial()).wrapping_sub(serial);
        let since = self.state.serial().saturating_sub(count.into());
        let is_observation = |batch: &&Arc<Batch>| batch.source.kind.is_derived() && batch.serial > since;
        let first = || self.log().newest().take_while(is_observation).nth((count as usize).checked_sub(1)?);
        self.snapshot.is_unedited_since(serial)
            || first().is_some_and(|first| first.deps.total() + u64::from(count) == self.state.version().total())
    }

    /// The recent batches.
    pub(super) fn log(&self) -> &Log {
        static EMPTY: LazyLock<Log> = LazyLock::new(Log::default);
        self.log.as_deref().unwrap_or(&EMPTY)
    }

    /// The number of states and concurrent batches that were merged since the start.
    pub fn merges(&self) -> u64 {
        self.merges
    }

    /// Whether a record is live, and only this batch has added it.
    pub fn is_only_from(&self, key: &RecordKey, dot: Dot) -> bool {
        matches!(self.state.stamps(key)[..], [only] if only.dot == dot)
    }

    /// The checkpoint that shortens the journal, if one is worthwhile. It is rarer for larger zones, so that checkpoints cost no
    /// more than the edits.
    pub fn compaction(&mut self, in_flight: Option<u64>) -> Option<Write> {
        let is_due = self.next_position - self.checkpointed
            > CHECKPOINT_BATCHES.max(self.state.record_count() as u64 / 8)
            || self.journaled > CHECKPOINT_BYTES.max(self.state.served().size());
        is_due.then(|| self.checkpoint_as(self.state.chunks(), in_flight, true))
    }

    /// The write that stores the whole state. It does not contain positions from `in_flight` on.
    pub fn checkpoint(&mut self, in_flight: Option<u64>) -> Write {
        self.checkpoint_as(self.state.chunks(), in_flight, false)
    }

    /// The same with existing chunks of the state.
    pub(super) fn checkpoint_as(&mut self, state: StateChunks, in_flight: Option<u64>, is_compaction: bool) -> Write {
        let position = in_flight.unwrap_or(self.next_position).min(self.next_position);
        self.checkpointed = position;
        self.journaled = 0;
        Write::Checkpoint {
            zone: self.state.zone().clone(),
            incarnation: self.state.incarnation(),
            position,
            state,
            keep_from: self.log().first_position().unwrap_or(position).min(position),
            is_compaction,
        }
    }

    fn take_ready(&mut self) -> Option<Arc<Batch>> {
        let version = self.state.version();
        let ready = self.pending.iter().find(|(_, batch)| version.includes(&batch.deps)).map(|(dot, _)| *dot)?;
        self.pending.remove(&ready)
    }

    /// Publishes after the whole state was replaced, and records the difference.
    fn publish_and_record(&mut self) {
        let before = self.snapshot.clone();
        if before.version() != self.state.served().version() || !before.has_same_content(self.state.served()) {
            self.last_edit = None;
        }
        self.publish();
        let mut recorder = self.recorder(&before, &self.snapshot);
        recorder.zones(Some(&before), Some(&self.snapshot));
        let same_version = before.version() == self.snapshot.version();
        let nothing_new = same_version && recorder.removed + recorder.added == 0;
        if !self.hidden && !nothing_new {
            self.steps.push(SnapshotChange::new(Cause::State, &before, &self.snapshot, recorder));
        }
    }

    /// Records the effect of a batch on the served zone: at the owners that it changed, and at the apex, where a
    /// missing NS is made from the SOA.
    fn note(&mut self, before: &Zone, touched: &[&Name], batch: &Batch) {
        self.merges += u64::from(batch.deps.total() + 1 != self.state.version().total());
        if self.hidden {
            return;
        }
        let after = self.state.served();
        // An observation that is concurrent with the last edit counts as an edit: its serial was served without that edit.
        let last_edit = self.last_edit.unwrap_or((before.serial(), before.version()));
        self.last_edit = (batch.source.kind.is_derived() && batch.serial > last_edit.0).then_some(last_edit);
        let mut recorder = self.recorder(before, after);
        touched.iter().for_each(|owner| recorder.owner(owner, before, after));
        touched.iter().for_each(|owner| recorder.observations(owner, before, after));
        self.steps.push(SnapshotChange::new(Cause::Edit(Authorship::by(batch)), before, after, recorder));
    }

    /// A refresh of a large blocklist rewrites much of its name set, so the history keeps only small edits of it.
    fn recorder(&self, before: &Zone, after: &Zone) -> DeltaRecorder {
        let is_packed = before.has_name_set() || after.has_name_set();
        DeltaRecorder::new(if is_packed { self.step_bytes.min(PACKED_STEP_BYTES) } else { self.step_bytes })
    }

    /// Makes the present state the snapshot. Returns the serial if it is known to have another content elsewhere.
    fn publish(&mut self) -> Option<u64> {
        self.snapshot = self.state.snapshot(self.last_edit);
        self.quarantine.retain(|dot| !self.state.version().contains(*dot));
        self.note_own_point()
    }

    /// Notes the serial and the version of the state. Returns the serial if it is known to have another content
    /// elsewhere.
    fn note_own_point(&mut self) -> Option<u64> {
        let serial = self.state.serial();
        self.points.note(serial, self.state.version().hash()).then_some(serial)
    }
}
