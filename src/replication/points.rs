//! The version of the zone that each recent serial stands for, here and on other nodes.
//!
//! During concurrent edits, two nodes may serve different contents under one serial, because each counts only its own
//! batches. The merged zone has a higher serial than both, but a secondary may have transferred one of the versions in
//! between.
//!
//! Only versions of one incarnation are compared. `grapevine conflict list` lists the other incarnations of a name.

use std::collections::{BTreeSet, VecDeque};

/// The hash of a version vector.
pub type VersionHash = [u8; 8];

/// The number of serials remembered. A secondary refreshes long before so many edits are made.
const MAX_POINTS: usize = 1024;
/// The number of ambiguous serials remembered, so that each is reported once.
const MAX_AMBIGUOUS: usize = 1024;

/// Recent serials of one incarnation, each with the first version reported for it.
#[derive(Clone, Debug, Default)]
pub(super) struct Points {
    /// Sorted by serial. Many zones have only one.
    seen: VecDeque<(u64, VersionHash)>,
    ambiguous: BTreeSet<u64>,
    /// The number of serials with two contents.
    pub(super) count: u64,
}

impl Points {
    /// Notes that a node serves `version` under `serial`. Returns `true` the first time that the serial has two
    /// contents.
    pub(super) fn note(&mut self, serial: u64, version: VersionHash) -> bool {
        let at = self.seen.partition_point(|(known, _)| *known < serial);
        if self.seen.get(at).is_none_or(|(known, _)| *known != serial) {
            self.seen.insert(at, (serial, version));
        }
        let (_, first) = self.seen[at];
        if self.seen.len() > MAX_POINTS {
            self.seen.pop_front();
        }
        if first == version || !self.ambiguous.insert(serial) {
            return false;
        }
        if self.ambiguous.len() > MAX_AMBIGUOUS {
            self.ambiguous.pop_first();
        }
        self.count += 1;
        true
    }

    /// The latest serials with their versions, at most `count`.
    pub(super) fn latest(&self, count: usize) -> Vec<(u64, VersionHash)> {
        self.seen.iter().rev().take(count).copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_serial_with_two_versions_is_told_once() {
        let mut points = Points::default();
        assert!(!points.note(7, [1; 8]));
        assert!(!points.note(7, [1; 8]));
        assert!(points.note(7, [2; 8]));
        assert!(!points.note(7, [3; 8]));
        assert_eq!((points.count, points.latest(9)), (1, vec![(7, [1; 8])]));
    }
}
