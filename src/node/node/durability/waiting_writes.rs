//! Writes that the disk refused, and those that wait behind them.
//!
//! Writes about one zone keep their order, because a later one may rely on an earlier one or replace it. Zones do not
//! wait for each other, so a change that does not fit delays only its own zone. But all zones wait for the metazone and
//! the node's facts: a restart would misread a zone that is not listed, or an edit whose author is not known.

use std::collections::BTreeMap;
use std::sync::Arc;

use grapevine_dns::zone::{Name, ZoneDelta, metazone_name};
use grapevine_replication::{HistoryEntry, Write};

use crate::node::PersistId;

/// Up to this size a set of writes joins the one before it, and drops what it replaces there.
const SMALL_SET: usize = 64 << 10;
/// The most bytes of records that an entry of the history keeps after the disk has refused it. Of larger changes only
/// the counts are kept, because zones need the space more.
const SMALL_DELTA: usize = 16 << 10;

/// Writes of one zone that the disk stores together or not at all.
#[derive(Debug, Default)]
struct WaitingSet {
    writes: Vec<Write>,
    bytes: usize,
}

/// The writes of one zone, in order.
#[derive(Debug, Default)]
struct Queue {
    sets: BTreeMap<PersistId, WaitingSet>,
    bytes: usize,
}

/// A waiting set: its zone, or `None` for the metazone and the node's facts, and the request that it comes from.
pub(super) type SetKey = (Option<Name>, PersistId);

/// All waiting writes.
#[derive(Debug, Default)]
pub(super) struct WaitingWrites {
    queues: BTreeMap<Option<Name>, Queue>,
    /// The bytes of all queues. A queue counts for `share` at most.
    bytes: usize,
    /// The bytes of one zone beyond which it takes no more changes. A change that never fits thus leaves room for
    /// others.
    share: usize,
}

impl WaitingWrites {
    pub(super) fn new(share: usize) -> WaitingWrites {
        WaitingWrites { queues: BTreeMap::new(), bytes: 0, share }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queues.is_empty()
    }

    /// The bytes of all waiting writes.
    #[cfg(any(test, feature = "testing"))]
    pub(super) fn size(&self) -> usize {
        self.queues.values().map(|queue| queue.bytes).sum()
    }

    /// The bytes that count for the limit.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Whether the metazone or the node's facts wait, and so everything else.
    pub(super) fn holds_all(&self) -> bool {
        self.queues.contains_key(&None)
    }

    /// Whether writes about this zone have to wait.
    pub(super) fn holds(&self, zone: &Name) -> bool {
        !self.is_empty() && (self.holds_all() || self.queues.contains_key(&key_of(zone)))
    }

    /// Whether a zone has used up its share, or the metazone has.
    pub(super) fn is_full_of(&self, zone: &Name) -> bool {
        let is_full = |key: &Option<Name>| self.queues.get(key).is_some_and(|queue| queue.bytes >= self.share);
        !self.is_empty() && (is_full(&None) || is_full(&key_of(zone)))
    }

    /// The zones whose newest content waits.
    pub(super) fn outdated(&self) -> impl Iterator<Item = &Name> {
        let waits = |queue: &Queue| queue.sets.values().flat_map(|set| &set.writes).any(is_content);
        self.queues.iter().filter_map(move |(zone, queue)| zone.as_ref().filter(|_| waits(queue)))
    }

    /// Adds writes that the disk refused.
    pub(super) fn add(&mut self, id: PersistId, writes: Vec<Write>) {
        for (zone, writes) in by_zone(writes) {
            self.put((zone, id), writes);
        }
    }

    /// Adds stored writes that have to be repeated, because an earlier one about the same zone is missing.
    pub(super) fn add_again(&mut self, id: PersistId, writes: Vec<Write>) {
        if self.is_empty() {
            return;
        }
        for (zone, writes) in by_zone(writes) {
            let first = self.queues.get(&zone).and_then(|queue| queue.sets.first_key_value());
            if first.is_some_and(|(first, _)| *first < id) {
                self.put((zone, id), writes);
            }
        }
    }

    /// Adds those of new writes that have to wait, and returns the others. `may_join` says that no write is under way,
    /// so that small sets can be joined.
    pub(super) fn hold_back(&mut self, id: PersistId, writes: Vec<Write>, may_join: bool) -> Vec<Write> {
        if self.is_empty() {
            return writes;
        }
        let all = self.holds_all();
        let waits = |write: &Write| all || self.queues.contains_key(&subject(write));
        let (waiting, free) = writes.into_iter().partition(waits);
        for (zone, writes) in by_zone(waiting) {
            let mut joined = Vec::new();
            if may_join {
                let earlier = self.joined_by(&zone, &writes);
                earlier.iter().for_each(|key| joined.extend(self.take(key).writes));
            }
            writes.into_iter().for_each(|write| join(&mut joined, write));
            self.put((zone, id), joined);
        }
        free
    }

    /// The waiting sets that new writes about a zone are joined to: a small one, or all if the new writes have the whole
    /// zone.
    fn joined_by(&self, zone: &Option<Name>, writes: &[Write]) -> Vec<SetKey> {
        let Some(queue) = self.queues.get(zone) else { return Vec::new() };
        let is_whole = writes.iter().any(|write| matches!(write, Write::Checkpoint { .. }));
        let is_small = |set: &WaitingSet| set.bytes + bytes(writes) <= SMALL_SET;
        let last = queue.sets.last_key_value().filter(|(_, set)| is_small(set)).map(|(id, _)| *id);
        queue.sets.keys().filter(|id| is_whole || Some(**id) == last).map(|id| (zone.clone(), *id)).collect()
    }

    /// The sets that have to be stored before these writes, or with them.
    pub(super) fn before(&self, writes: &[Write]) -> Vec<SetKey> {
        if self.is_empty() {
            return Vec::new();
        }
        let zones = writes.iter().map(subject).chain([None]).collect::<std::collections::BTreeSet<_>>();
        let sets = |zone: Option<Name>| {
            let ids = self.queues.get(&zone).into_iter().flat_map(|queue| queue.sets.keys());
            ids.map(move |id| (zone.clone(), *id)).collect::<Vec<_>>()
        };
        zones.into_iter().flat_map(sets).collect()
    }

    /// The sets to store next: one at least, and more while they have no more than `most` bytes. The smallest go first,
    /// because they may fit where others do not. Zones with writes under way are left out.
    pub(super) fn next(&self, most: usize, is_busy: impl Fn(&Option<Name>) -> bool) -> Vec<SetKey> {
        let is_first = |zone: &Option<Name>| zone.is_none() || !self.holds_all();
        let free = self.queues.iter().filter(|(zone, _)| is_first(zone) && !is_busy(zone));
        let mut queues: Vec<_> = free.collect();
        queues.sort_by_key(|(_, queue)| queue.sets.values().next().map(|set| set.bytes));
        let sets = queues.into_iter().flat_map(|(zone, queue)| queue.sets.iter().map(move |set| (zone, set)));
        let (mut next, mut total) = (Vec::new(), 0);
        for (zone, (id, set)) in sets {
            total += set.bytes;
            if total > most && !next.is_empty() {
                break;
            }
            next.push((zone.clone(), *id));
        }
        next
    }

    /// The writes of these sets, in order.
    pub(super) fn writes(&self, keys: &[SetKey]) -> Vec<Write> {
        let sets = keys.iter().filter_map(|(zone, id)| self.queues.get(zone)?.sets.get(id));
        sets.flat_map(|set| &set.writes).cloned().collect()
    }

    /// The bytes of these sets.
    pub(super) fn bytes_of(&self, keys: &[SetKey]) -> usize {
        keys.iter().filter_map(|(zone, id)| self.queues.get(zone)?.sets.get(id)).map(|set| set.bytes).sum()
    }

    /// Removes sets that are stored.
    pub(super) fn remove(&mut self, keys: &[SetKey]) {
        keys.iter().for_each(|key| drop(self.take(key)));
    }

    fn put(&mut self, (zone, id): SetKey, mut writes: Vec<Write>) {
        writes.iter_mut().for_each(lighten);
        let bytes = bytes(&writes);
        let queue = self.queues.entry(zone).or_default();
        self.bytes -= queue.bytes.min(self.share);
        queue.bytes += bytes;
        self.bytes += queue.bytes.min(self.share);
        queue.sets.insert(id, WaitingSet { writes, bytes });
    }

    fn take(&mut self, (zone, id): &SetKey) -> WaitingSet {
        let Some(queue) = self.queues.get_mut(zone) else { return WaitingSet::default() };
        let set = queue.sets.remove(id).unwrap_or_default();
        self.bytes -= queue.bytes.min(self.share);
        queue.bytes -= set.bytes;
        self.bytes += queue.bytes.min(self.share);
        if queue.sets.is_empty() {
            self.queues.remove(zone);
        }
        set
    }

    /// The number of waiting writes.
    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.queues.values().flat_map(|queue| queue.sets.values()).map(|set| set.writes.len()).sum()
    }
}

/// The bytes of some writes.
pub(super) fn bytes(writes: &[Write]) -> usize {
    writes.iter().map(Write::bytes).sum()
}

/// The queue of a zone.
fn key_of(zone: &Name) -> Option<Name> {
    (*zone != metazone_name()).then(|| zone.clone())
}

/// The queue of a write.
pub(super) fn subject(write: &Write) -> Option<Name> {
    write.zone().and_then(key_of)
}

/// Whether a zone cannot be served in its newest version before this write is stored.
fn is_content(write: &Write) -> bool {
    matches!(write, Write::Journal { .. } | Write::Checkpoint { .. })
}

fn by_zone(writes: Vec<Write>) -> BTreeMap<Option<Name>, Vec<Write>> {
    let mut zones: BTreeMap<_, Vec<Write>> = BTreeMap::new();
    for write in writes {
        zones.entry(subject(&write)).or_default().push(write);
    }
    zones
}

/// Keeps only the counts of a large change in the history.
fn lighten(write: &mut Write) {
    if let Write::History { entry, .. } = write
        && entry.delta.as_ref().is_some_and(|delta| ZoneDelta::weight(delta) > SMALL_DELTA)
    {
        let (zone, cause) = (entry.zone.clone(), entry.cause.clone());
        *entry = Arc::new(HistoryEntry { zone, cause, delta: None, ..**entry });
    }
}

/// Adds a write to a set, and drops the earlier ones there that it replaces. They are stored together, so nobody can see
/// the difference.
fn join(set: &mut Vec<Write>, write: Write) {
    if let Write::Erase { incarnation, positions, .. } = &write {
        let same = set.iter_mut().find_map(|earlier| match earlier {
            Write::Erase { incarnation: earlier, positions, .. } if earlier == incarnation => Some(positions),
            _ => None,
        });
        if let Some(earlier) = same {
            return earlier.extend(positions);
        }
    }
    set.retain(|earlier| !replaces(&write, earlier));
    set.push(write);
}

fn replaces(later: &Write, earlier: &Write) -> bool {
    match (later, earlier) {
        (Write::Facts(_), Write::Facts(_)) => true,
        (Write::FileBaseline(later), Write::FileBaseline(earlier)) => later.zone == earlier.zone,
        (Write::Checkpoint { incarnation: later, .. }, Write::Checkpoint { incarnation: earlier, .. }) => {
            later == earlier
        }
        (Write::Checkpoint { incarnation, position: contained, .. }, Write::Journal { position, batch }) => {
            batch.incarnation == *incarnation && position < contained
        }
        _ => false,
    }
}
