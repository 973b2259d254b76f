//! Decides when each key of a job runs. Times are durations since any fixed moment.

use std::collections::{HashMap, HashSet};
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
pub struct Schedule<K> {
    entries: HashMap<K, Entry>,
    /// Counts the entries, to order those that are due at the same time.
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

impl<K> Default for Schedule<K> {
    fn default() -> Schedule<K> {
        Schedule { entries: HashMap::new(), added: 0 }
    }
}

impl<K: Clone + Eq + Hash> Schedule<K> {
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
            self.entry(key, first).is_owned = true;
        }
        self.entries.retain(|_, entry| entry.is_owned || entry.is_running || entry.tries > 0);
    }

    /// Runs a key as soon as possible, regardless of its owner. A key that is running runs again afterwards.
    pub fn request(&mut self, key: &K, now: Duration) {
        let entry = self.entry(key, now);
        (entry.is_requested, entry.tries, entry.next) = (true, REQUEST_TRIES, entry.next.min(now));
    }

    /// Makes the waiting keys due whose input has changed.
    pub fn expedite(&mut self, now: Duration, mut has_changed: impl FnMut(&K) -> bool) {
        for (key, entry) in &mut self.entries {
            if !entry.is_running && entry.next > now && has_changed(key) {
                entry.next = now;
            }
        }
    }

    /// The keys to start now, those first that have waited longest. They count as running from now on.
    pub fn start<L: Eq + Hash>(&mut self, now: Duration, limits: Limits, lane: impl Fn(&K) -> L) -> Vec<K> {
        let (mut lanes, mut running, mut due) = (HashMap::<L, usize>::new(), 0, Vec::new());
        for (key, entry) in &mut self.entries {
            if entry.is_running {
                *lanes.entry(lane(key)).or_default() += 1;
                running += 1;
            } else if entry.next <= now {
                due.push((key, entry));
            }
        }
        due.sort_unstable_by_key(|(_, entry)| (entry.next, entry.number));
        let mut started = Vec::new();
        for (key, entry) in due {
            if running + started.len() >= limits.total {
                break;
            }
            let in_lane = lanes.entry(lane(key)).or_default();
            if *in_lane < limits.per_lane {
                *in_lane += 1;
                (entry.is_running, entry.is_requested) = (true, false);
                started.push(key.clone());
            }
        }
        started
    }

    /// Notes the end of a run, and the pause until the next one.
    pub fn finish(&mut self, key: &K, now: Duration, pause: Duration, has_failed: bool) {
        let Some(entry) = self.entries.get_mut(key) else { return };
        entry.is_running = false;
        (entry.next, entry.tries) = match (entry.is_requested, has_failed) {
            (true, _) => (now, entry.tries),
            (false, true) => (now.saturating_add(pause), entry.tries.saturating_sub(1)),
            (false, false) => (now.saturating_add(pause), 0),
        };
        if !entry.is_owned && entry.tries == 0 {
            self.entries.remove(key);
        }
    }

    /// Whether the key is owned, running or requested.
    pub fn has(&self, key: &K) -> bool {
        self.entries.contains_key(key)
    }

    fn entry(&mut self, key: &K, next: Duration) -> &mut Entry {
        self.entries.entry(key.clone()).or_insert_with(|| {
            self.added += 1;
            Entry { number: self.added, next, ..Entry::default() }
        })
    }
}
