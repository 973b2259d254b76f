//! Decides what may be seen before the disk has stored it, and how much may wait for the disk.
//!
//! This node's own edits count once they are stored. Edits of other members are applied in memory at once and stored
//! after that; they are served only when they are stored, so that a node which crashes never returns with an older
//! serial than it has served.
//!
//! Writes that fail wait in the [`WaitingWrites`] and are tried again, zone by zone. Until they succeed the node serves these
//! zones as they were. All writes that are not stored yet, for whatever purpose, count for one limit
//! ([`NodeConfig::waiting_bytes`](crate::node::NodeConfig)). Beyond it the node accepts no more edits of other members,
//! and fetches them when there is space again. No answer waits for a failing disk: it says what is known so far.

mod waiting_writes;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::zone::{Name, Zone, ZoneSet};
use grapevine_membership::report::{DiskFault, WriteFailure};
use grapevine_replication::{Digest, Write};

use self::waiting_writes::{SetKey, WaitingWrites, bytes, subject};
use super::outbox::{Outbox, Timer};
use super::snapshot::Snapshot;
use super::{Applied, Effect, PersistId, Severity};

/// The pause before refused writes are tried again. The store refuses a hopeless attempt at once, so attempts are cheap.
const RETRY_WRITES: Duration = Duration::from_secs(1);
/// The most bytes of waiting writes that are tried together. After a refusal fewer are tried, after a success more.
const LARGEST_ATTEMPT: usize = 4 << 20;
const SMALLEST_ATTEMPT: usize = 4 << 10;
/// One zone may take this part of the limit.
const SHARE: usize = 8;

/// Effects that wait for writes. Each answer speaks of one zone.
#[derive(Debug, Default)]
struct Waiting {
    snapshot: Option<Snapshot>,
    answers: Vec<(Name, Effect)>,
}

/// The purpose of writes under way.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Purpose {
    /// An edit of this node. If it fails, the node reverts it.
    Edit,
    /// Something that has happened already. If it fails, it is tried again.
    Change,
    /// The same, but nothing waits for it. A crash may lose it, because it follows from what is stored.
    Derived,
    /// Another attempt.
    Repetition,
}

/// Writes that the store has not answered yet.
#[derive(Debug)]
struct InFlight {
    purpose: Purpose,
    writes: Vec<Write>,
    bytes: usize,
    /// The waiting sets that are written with them.
    taken: Vec<SetKey>,
}

impl InFlight {
    fn is_about(&self, zone: &Option<Name>) -> bool {
        self.writes.iter().any(|write| subject(write) == *zone) || self.taken.iter().any(|(taken, _)| taken == zone)
    }
}

/// The writes under way, and the effects that wait for them.
#[derive(Debug, Default)]
pub(super) struct Durability {
    under_way: BTreeMap<PersistId, InFlight>,
    /// Their bytes, without those of the backlog.
    bytes: usize,
    backlog: WaitingWrites,
    /// The most bytes that may wait.
    limit: usize,
    /// The bytes that the next attempt may have.
    attempt: usize,
    /// Whether the disk has just refused a write. [`Timer::RetryWrites`] is armed then.
    is_paused: bool,
    /// The last error, while something has not been stored.
    failure: Option<WriteFailure>,
    waiting: BTreeMap<PersistId, Waiting>,
    /// Answers about zones in the backlog.
    blocked: Vec<(Name, Effect)>,
    last_id: u64,
    published: Snapshot,
    /// The number of snapshots published.
    publications: u64,
}

impl Durability {
    pub(super) fn new(limit: usize) -> Durability {
        Durability {
            backlog: WaitingWrites::new(limit / SHARE),
            limit,
            attempt: LARGEST_ATTEMPT,
            ..Durability::default()
        }
    }

    /// The digest over all zones as they are served.
    pub(super) fn published_root(&self) -> Digest {
        self.published.root
    }

    /// Whether the zones of the cluster are served.
    pub(super) fn serves_cluster(&self) -> bool {
        self.published.is_replicated
    }

    /// Whether clients still get the answers of a node that lacks the cluster's zones or settings.
    pub(super) fn is_joining(&self) -> bool {
        !self.serves_cluster() || self.published.zones.is_incomplete
    }

    /// A zone as it is served. It may be older than the replica's.
    pub(super) fn published(&self, origin: &Name) -> Option<&Arc<Zone>> {
        self.published.zones.get(origin)
    }

    /// Whether exactly this snapshot of a zone is served.
    pub(super) fn serves(&self, zone: &Arc<Zone>) -> bool {
        self.published(zone.origin()).is_some_and(|served| Arc::ptr_eq(served, zone))
    }

    /// The number of snapshots published so far.
    pub(super) fn publications(&self) -> u64 {
        self.publications
    }

    /// The bytes of all writes that are not stored.
    #[cfg(any(test, feature = "testing"))]
    pub(super) fn waiting_bytes(&self) -> usize {
        self.bytes + self.backlog.size()
    }

    /// Whether no more changes may wait for the disk.
    pub(super) fn is_full(&self) -> bool {
        self.bytes + self.backlog.bytes() >= self.limit
    }

    /// Whether changes of this zone by other members can be accepted.
    pub(super) fn accepts(&self, zone: &Name) -> bool {
        !self.is_full() && !self.backlog.is_full_of(zone)
    }

    /// Whether an edit of this zone can be written now. It takes along the waiting writes about its zone. Others about the
    /// zone that are still under way could undo them, or be undone.
    pub(super) fn admits(&self, zone: &Name) -> bool {
        if self.is_full() || self.backlog.holds_all() {
            return self.under_way.is_empty();
        }
        !self.backlog.holds(zone) || !self.under_way.values().any(|set| set.is_about(&Some(zone.clone())))
    }

    /// Whether the disk has refused a write about the metazone or the node itself. Nothing newer is served then.
    pub(super) fn refuses_metazone(&self) -> bool {
        self.backlog.holds_all()
    }

    /// Why an edit of this zone is not even tried: the disk has refused so much about it that the traces of another
    /// refusal have no room in memory.
    pub(super) fn refuses(&self, zone: &Name) -> Option<&str> {
        self.failure().filter(|_| self.backlog.is_full_of(zone))
    }

    /// Why something is not stored.
    pub(super) fn failure(&self) -> Option<&str> {
        self.failure.as_ref().map(|failure| failure.reason.as_str())
    }

    /// The disk fault behind [`Durability::failure`], if it is a known one.
    pub(super) fn disk_fault(&self) -> Option<DiskFault> {
        self.failure.as_ref()?.fault
    }

    /// The zones that are not served in their newest version, because it is not stored; `None` if these are all.
    pub(super) fn outdated(&self) -> Option<Vec<&Name>> {
        (!self.backlog.holds_all()).then(|| self.backlog.outdated().collect())
    }

    /// Whether the newest version of this zone cannot be served, because the disk refuses it.
    pub(super) fn is_outdated(&self, zone: &Name) -> bool {
        self.backlog.holds_all() || self.backlog.holds(zone) && self.backlog.outdated().any(|outdated| outdated == zone)
    }

    fn next_id(&mut self) -> PersistId {
        self.last_id += 1;
        PersistId(self.last_id)
    }

    /// The effects that wait for all awaited writes under way; `None` if there are no such writes.
    fn barrier(&mut self) -> Option<&mut Waiting> {
        let last = *self.under_way.iter().rev().find(|(_, set)| set.purpose == Purpose::Change)?.0;
        Some(self.waiting.entry(last).or_default())
    }

    /// Serves these zones as soon as they are on disk. Zones that the disk refuses are served as before.
    pub(super) fn publish(&mut self, snapshot: Snapshot, out: &mut Outbox) {
        match self.barrier() {
            Some(waiting) => waiting.snapshot = Some(snapshot),
            None => self.publish_now(snapshot, out),
        }
    }

    fn publish_now(&mut self, snapshot: Snapshot, out: &mut Outbox) {
        let Some(snapshot) = self.stored_part(snapshot) else { return };
        out.push(Effect::Publish(snapshot.zones.clone()));
        self.published = snapshot;
        self.publications += 1;
    }

    /// The snapshot with the served version of each zone whose newest one is not stored; `None` if that is so for all.
    fn stored_part(&self, snapshot: Snapshot) -> Option<Snapshot> {
        let outdated: BTreeSet<&Name> = self.outdated()?.into_iter().collect();
        if outdated.is_empty() {
            return Some(snapshot);
        }
        let as_stored = |zone: &'_ Arc<Zone>| match outdated.contains(zone.origin()) {
            true => self.published(zone.origin()).cloned(),
            false => Some(zone.clone()),
        };
        let mut stored = ZoneSet::new(snapshot.zones.iter().filter_map(as_stored));
        // The rows that have replaced a remembered name may not be stored either.
        let remembered = snapshot.zones.remembered_private.union(&self.published.zones.remembered_private);
        stored.remembered_private = Arc::new(remembered.cloned().collect());
        Some(Snapshot { zones: Arc::new(stored), ..snapshot }.with_older(outdated))
    }

    /// Sends an answer about a zone once that zone is served.
    pub(super) fn answer(&mut self, zone: &Name, effect: Effect, out: &mut Outbox) {
        if self.is_outdated(zone) {
            match &effect {
                Effect::Done { result: Ok(applied), .. } if applied.changed => {
                    self.blocked.push((zone.clone(), effect));
                }
                _ => send_unserved(effect, out),
            }
            return;
        }
        match self.barrier() {
            Some(waiting) => waiting.answers.push((zone.clone(), effect)),
            None => out.push(effect),
        }
    }

    /// Writes an edit of this node, together with the waiting writes that it may rely on.
    pub(super) fn persist_edit(&mut self, writes: Vec<Write>, out: &mut Outbox) -> PersistId {
        let (id, taken) = (self.next_id(), self.backlog.before(&writes));
        self.send(id, Purpose::Edit, writes, taken, out);
        id
    }

    /// Writes something that is not an edit of this node, and tries until it is stored.
    pub(super) fn persist(&mut self, writes: Vec<Write>, out: &mut Outbox) {
        if writes.is_empty() {
            return;
        }
        let id = self.next_id();
        let writes = self.backlog.hold_back(id, writes, self.under_way.is_empty());
        if writes.is_empty() {
            if !self.is_paused {
                self.repeat_next(out);
            }
            return;
        }
        let is_derived = writes
            .iter()
            .all(|write| matches!(write, Write::History { .. } | Write::Checkpoint { is_compaction: true, .. }));
        let purpose = if is_derived { Purpose::Derived } else { Purpose::Change };
        self.send(id, purpose, writes, Vec::new(), out);
    }

    fn send(&mut self, id: PersistId, purpose: Purpose, writes: Vec<Write>, taken: Vec<SetKey>, out: &mut Outbox) {
        let bytes = bytes(&writes);
        self.bytes += bytes;
        let mut all = self.backlog.writes(&taken);
        all.extend_from_slice(&writes);
        self.under_way.insert(id, InFlight { purpose, writes, bytes, taken });
        out.push(Effect::Persist { id, writes: all });
    }

    /// The disk has stored or refused writes. Returns whether waiting ones are stored now, so that
    /// [`Durability::catch_up`] is due.
    pub(super) fn on_written(&mut self, id: PersistId, result: &Result<(), WriteFailure>, out: &mut Outbox) -> bool {
        let Some(set) = self.under_way.remove(&id) else { return false };
        let (purpose, has_taken) = (set.purpose, !set.taken.is_empty());
        self.bytes -= set.bytes;
        match result {
            Ok(()) => {
                self.backlog.remove(&set.taken);
                // Writes requested before an earlier one failed must be repeated after it, or its retry would undo them.
                self.backlog.add_again(id, set.writes);
                if purpose == Purpose::Repetition {
                    self.attempt = (4 * self.attempt).clamp(SMALLEST_ATTEMPT, LARGEST_ATTEMPT);
                }
                if self.backlog.is_empty() {
                    self.failure = None;
                }
            }
            Err(reason) => self.on_refused(id, set, reason, out),
        }
        let Waiting { snapshot, answers } = self.waiting.remove(&id).unwrap_or_default();
        if let Some(snapshot) = snapshot {
            self.publish_now(snapshot, out);
        }
        for (zone, answer) in answers {
            // The edits of those who wait are stored; only what followed from them may not be.
            if self.is_outdated(&zone) { send_unserved(answer, out) } else { out.push(answer) }
        }
        // Once the disk works again, the traces of a refused edit must not delay the history of the next one, which an undo needs.
        let is_promising = purpose == Purpose::Repetition || self.backlog.bytes() <= SMALLEST_ATTEMPT;
        if !self.is_paused || result.is_ok() && is_promising {
            self.repeat_next(out);
        }
        result.is_ok() && has_taken
    }

    fn on_refused(&mut self, id: PersistId, set: InFlight, reason: &WriteFailure, out: &mut Outbox) {
        let InFlight { purpose, writes, taken, .. } = set;
        self.failure = Some(reason.clone());
        match purpose {
            Purpose::Edit => return,
            Purpose::Repetition => {
                std::mem::take(&mut self.blocked).into_iter().for_each(|(_, answer)| send_unserved(answer, out));
                if taken.len() > 1 {
                    // Fewer of them may fit.
                    self.attempt = self.backlog.bytes_of(&taken) / 4;
                    return;
                }
            }
            Purpose::Change | Purpose::Derived => {
                if self.backlog.is_empty() {
                    let what = what_is_lost(&writes);
                    out.report_once(Severity::Error, format!("{what}: {reason}. The node keeps trying"));
                }
                self.backlog.add(id, writes);
            }
        }
        if !self.is_paused {
            self.is_paused = true;
            out.arm(RETRY_WRITES, Timer::RetryWrites);
        }
    }

    /// Repeats waiting writes after the pause.
    pub(super) fn retry(&mut self, out: &mut Outbox) {
        self.is_paused = false;
        self.repeat_next(out);
    }

    /// Repeats the next waiting writes, unless others are being repeated.
    fn repeat_next(&mut self, out: &mut Outbox) {
        if self.backlog.is_empty() || self.under_way.values().any(|set| !set.taken.is_empty()) {
            return;
        }
        // Writes about the same zone may still be under way from before. Repeated behind them, these could undo them.
        let is_busy = |zone: &Option<Name>| self.under_way.values().any(|set| set.is_about(zone));
        let next = self.backlog.next(self.attempt, is_busy);
        if !next.is_empty() {
            let id = self.next_id();
            self.send(id, Purpose::Repetition, Vec::new(), next, out);
        }
    }

    /// Serves the present zones, and sends the answers that waited for them.
    pub(super) fn catch_up(&mut self, snapshot: Snapshot, out: &mut Outbox) {
        self.publish(snapshot, out);
        for (zone, answer) in std::mem::take(&mut self.blocked) {
            self.answer(&zone, answer, out);
        }
    }
}

/// The consequence of refused writes, for the operator.
fn what_is_lost(writes: &[Write]) -> &'static str {
    let all = |is: fn(&Write) -> bool| writes.iter().all(is);
    if all(|write| matches!(write, Write::History { .. })) {
        "the history cannot be stored"
    } else if all(|write| matches!(write, Write::Erase { .. } | Write::Facts(_) | Write::FileBaseline(_))) {
        "this node's own notes cannot be stored"
    } else {
        "edits of other nodes cannot be stored, so they are not served yet"
    }
}

/// Answers a command whose zone this node cannot serve at present. A confirmation for another member is dropped: it asks
/// again.
fn send_unserved(answer: Effect, out: &mut Outbox) {
    if let Effect::Done { ticket, result } = answer {
        let result = result.map(|applied| Applied { is_served: false, ..applied });
        out.push(Effect::Done { ticket, result });
    }
}

#[cfg(test)]
impl Durability {
    /// The number of writes that wait in memory.
    pub(super) fn unsaved_for_test(&self) -> usize {
        self.backlog.len() + self.under_way.values().map(|set| set.writes.len()).sum::<usize>()
    }
}

#[cfg(test)]
mod tests;
