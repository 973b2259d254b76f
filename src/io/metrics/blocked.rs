//! Blocked names by policy zone.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::RwLock;

/// How many answers each policy zone has blocked. There are as many entries as policy zones.
#[derive(Debug, Default)]
pub struct BlockedCounts(RwLock<BTreeMap<String, AtomicU64>>);

impl BlockedCounts {
    /// Counts an answer that this zone blocks.
    pub fn count(&self, zone: &str) {
        let counts = self.0.read();
        if let Some(count) = counts.get(zone) {
            count.fetch_add(1, Ordering::Relaxed);
            return;
        }
        drop(counts);
        let mut counts = self.0.write();
        counts.entry(zone.to_owned()).or_default().fetch_add(1, Ordering::Relaxed);
    }

    /// The counts so far.
    pub fn by_zone(&self) -> Vec<(String, u64)> {
        let counts = self.0.read();
        counts.iter().map(|(zone, count)| (zone.clone(), count.load(Ordering::Relaxed))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_zone_has_its_own_count() {
        let counts = BlockedCounts::default();
        ["rpz.", "ads.list.", "rpz."].into_iter().for_each(|zone| counts.count(zone));
        assert_eq!(counts.by_zone(), [("ads.list.".to_owned(), 1), ("rpz.".to_owned(), 2)]);
    }
}
