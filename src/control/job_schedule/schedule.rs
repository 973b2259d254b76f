//! Decides when each key of a job runs. Times are durations since any fixed moment.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::hash::Hash;
use std::time::Duration;

/// How often a requested key runs while it fails, on a node that does not own it. The owner's schedule does the rest.
pub(super) const REQUEST_TRIES: u8 = 8;

/// The pauses after consecutive failures. They double from the first to the longest.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    /// The pause after the first failure.
    pub first: Duration,
    /// The upper bound.
    pub longest: Duration,
}

impl Backoff {
    /// The pause after this many consecutive failures.
    pub fn after(self, failures: u32) -> Duration {
        self.first.saturating_mul(1 << failures.saturating_sub(1).min(20)).min(self.longest)
    }
}

/// How many keys may run at once.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// In all.
    pub total: usize,
    /// In one lane, such as for one remote server. A server that hangs then leaves room for the keys of others.
    pub per_lane: usize,
}

/// The keys that this node owns or was asked to run. A key never runs twice at once.
#[derive(Debug)]
pub struct Schedule<K, L> {
    entries: HashMap<K, Entry>,
    /// The same keys by lane, so that a start visits only the first ones of each.
    queues: HashMap<L, BTreeMap<Position, K>>,
    lane: fn(&K) -> L,
    /// The last number of an entry. The numbers order those that are due at the same time.
    added: u64,
}

#[derive(Debug, Default)]
struct Entry {
    number: u64,
    next: Duration,
    is_owned: bool,
    is_running: bool,
    /// Whether the key was requested after its last run began.
    is_requested: bool,
    /// The runs that are left for the last request, unless one succeeds.
    tries: u8,
}

/// The order in a lane: whether the key is waiting, when it is due, and its number. Running keys come first.
type Position = (bool, Duration, u64);

impl Entry {
    fn position(&self) -> Position {
        (!self.is_running, self.next, self.number)
    }

    fn is_needed(&self) -> bool {
        self.is_owned || self.is_running || self.tries > 0
    }
}

impl<K: Clone + Eq + Hash, L: Eq + Hash> Schedule<K, L> {
    /// An empty schedule. `lane` returns the lane of a key, for [`Limits::per_lane`].
    pub fn new(lane: fn(&K) -> L) -> Schedule<K, L> {
        Schedule { entries: HashMap::new(), queues: HashMap::new(), lane, added: 0 }
    }

    /// Takes the keys that exist, and those of them that this node owns. New ones first run at `first`. A key that has moved to
    /// another member stays until its run, and any requested one, has ended.
    pub fn assign(&mut self, all: &HashSet<K>, owned: &[K], first: Duration) {
        for (key, entry) in &mut self.entries {
            entry.is_owned = false;
            if !all.contains(key) {
                (entry.is_requested, entry.tries) = (false, 0);
            }
        }
        for key in owned {
            match self.entries.get_mut(key) {
                Some(entry) => entry.is_owned = true,
                None => self.update(key, first, |entry| entry.is_owned = true),
            }
        }
        self.entries.retain(|_, entry| entry.is_needed());
        self.queues.values_mut().for_each(|queue| queue.retain(|_, key| self.entries.contains_key(key)));
        self.queues.retain(|_, queue| !queue.is_empty());
    }

    /// Runs a key as soon as possible, regardless of its owner. A key that is running runs again afterwards.
    pub fn request(&mut self, key: &K, now: Duration) {
        self.update(key, now, |it| (it.is_requested, it.tries, it.next) = (true, REQUEST_TRIES, it.next.min(now)));
    }

    /// Makes the waiting keys due whose input has changed.
    pub fn expedite(&mut self, now: Duration, mut has_changed: impl FnMut(&K) -> bool) {
        let changed =
            self.entries.iter().filter(|(key, entry)| !entry.is_running && entry.next > now && has_changed(key));
        for key in Vec::from_iter(changed.map(|(key, _)| key.clone())) {
            self.update(&key, now, |entry| entry.next = now);
        }
    }

    /// The keys to start now, those first that have waited longest. They count as running from now on.
    pub fn start(&mut self, now: Duration, limits: Limits) -> Vec<K> {
        let due = self.queues.values().flat_map(|queue| queue.range(..=(true, now, u64::MAX)).take(limits.per_lane));
        let admitted = BTreeMap::from_iter(due).into_iter().take(limits.total);
        let started = Vec::from_iter(admitted.filter(|((is_waiting, ..), _)| *is_waiting).map(|(_, key)| key.clone()));
        for key in &started {
            self.update(key, now, |entry| (entry.is_running, entry.is_requested) = (true, false));
        }
        started
    }

    /// Notes the end of a run, and the pause until the next one.
    pub fn finish(&mut self, key: &K, now: Duration, pause: Duration, has_failed: bool) {
        self.update(key, now, |entry| {
            entry.is_running = false;
            (entry.next, entry.tries) = match (entry.is_requested, has_failed) {
                (true, _) => (now, entry.tries),
                (false, true) => (now.saturating_add(pause), entry.tries.saturating_sub(1)),
                (false, false) => (now.saturating_add(pause), 0),
            };
        });
    }

    /// Whether the key is owned, running or requested.
    pub fn has(&self, key: &K) -> bool {
        self.entries.contains_key(key)
    }

    /// Changes the entry of a key, and moves it in its lane. A new one is due at `next`.
    fn update(&mut self, key: &K, next: Duration, change: impl FnOnce(&mut Entry)) {
        self.added += 1;
        let mut entry = self.entries.remove(key).unwrap_or(Entry { number: self.added, next, ..Entry::default() });
        let queue = self.queues.entry((self.lane)(key)).or_default();
        queue.remove(&entry.position());
        change(&mut entry);
        if entry.is_needed() {
            queue.insert(entry.position(), key.clone());
            self.entries.insert(key.clone(), entry);
        }
    }
}
