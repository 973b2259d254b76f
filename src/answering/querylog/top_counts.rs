//! The most frequent values among many, in little memory.

use std::hash::Hash;

use hashbrown::HashMap;
use serde::{Deserialize, Serialize};

/// The maximum number of values kept. Users look at the first ten or twenty.
const KEPT: usize = 200;

/// How often the most frequent values occur. After a merge with others, a value can have occurred more often than its count says, by at
/// most `missed`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct TopCounts<T> {
    /// The values, the most frequent ones first.
    counts: Vec<(T, u64)>,
    missed: u64,
}

impl<T> Default for TopCounts<T> {
    fn default() -> TopCounts<T> {
        TopCounts { counts: Vec::new(), missed: 0 }
    }
}

impl<T: Clone + Eq + Hash + Ord> TopCounts<T> {
    /// The most frequent ones of all these values. Each must occur once.
    pub fn new(all: impl IntoIterator<Item = (T, u64)>) -> TopCounts<T> {
        let mut counts: Vec<(T, u64)> = all.into_iter().filter(|(_, count)| *count > 0).collect();
        let order = |a: &(T, u64), b: &(T, u64)| b.1.cmp(&a.1).then_with(|| a.0.cmp(&b.0));
        let mut missed = 0;
        if counts.len() > KEPT {
            let (_, next, _) = counts.select_nth_unstable_by(KEPT, order);
            missed = next.1;
            counts.truncate(KEPT);
        }
        counts.sort_unstable_by(order);
        TopCounts { counts, missed }
    }

    /// Adds the counts of others.
    pub fn merge(&mut self, other: &TopCounts<T>) {
        if other.counts.is_empty() {
            return;
        }
        let mut counts: HashMap<T, u64> = std::mem::take(&mut self.counts).into_iter().collect();
        for (value, count) in &other.counts {
            *counts.entry_ref(value).or_default() += count;
        }
        let missed = self.missed + other.missed;
        *self = TopCounts::new(counts);
        self.missed += missed;
    }

    /// Maps the values, and keeps their counts.
    pub(super) fn map<U>(self, change: impl Fn(T) -> U) -> TopCounts<U> {
        TopCounts {
            counts: self.counts.into_iter().map(|(value, count)| (change(value), count)).collect(),
            missed: self.missed,
        }
    }

    /// The most frequent values with their counts.
    pub fn iter(&self) -> impl Iterator<Item = &(T, u64)> {
        self.counts.iter()
    }
}
