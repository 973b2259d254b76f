//! Spaces commits while concurrent edits compete with many queries for the processor.
//!
//! On a fast disk, nearly each edit would get its own commit, which costs more than the edit. A single edit is never delayed, and
//! neither are those of a node with few queries.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::metrics::Metrics;

/// The time between two paced commits.
const PERIOD: Duration = Duration::from_millis(15);
/// This many edits are worth a commit at any time.
const FULL_GROUP: usize = 32;
/// The UDP queries per second from which commits are paced. They take about a fifth of a core.
const BUSY_RATE: f64 = 20_000.0;
/// The least time over which that rate is measured. On one core, no query is answered during a burst of edits.
const WINDOW: Duration = Duration::from_millis(100);

/// The recent commits and queries.
pub(super) struct CommitPace {
    metrics: Arc<Metrics>,
    last_commit: Instant,
    /// The start of the present window, and the number of queries until then.
    window: (Instant, u64),
    is_busy: bool,
}

impl CommitPace {
    pub(super) fn new(metrics: Arc<Metrics>, now: Instant) -> CommitPace {
        CommitPace { window: (now, metrics.queries_udp.get()), metrics, last_commit: now, is_busy: false }
    }

    /// Schedules a commit of this many edits, and returns its delay.
    pub(super) fn delay(&mut self, edits: usize, now: Instant) -> Duration {
        let (elapsed, queries) = (now - self.window.0, self.metrics.queries_udp.get());
        if elapsed >= WINDOW {
            self.is_busy = (queries - self.window.1) as f64 > BUSY_RATE * elapsed.as_secs_f64();
            self.window = (now, queries);
        }
        let is_paced = self.is_busy && (2..FULL_GROUP).contains(&edits);
        self.last_commit = if is_paced { now.max(self.last_commit + PERIOD) } else { now };
        self.last_commit - now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_concurrent_edits_of_a_busy_node_are_delayed() {
        let cases = [(2, 9000, 1, 14), (1, 9000, 1, 0), (40, 9000, 1, 0), (16, 1000, 1, 0), (2, 9000, 20, 0)];
        for (edits, queries, later_ms, delay_ms) in cases {
            let (metrics, began) = (Arc::<Metrics>::default(), Instant::now());
            let mut pace = CommitPace::new(Arc::clone(&metrics), began);
            metrics.queries_udp.add(queries);
            assert_eq!(pace.delay(edits, began + WINDOW), Duration::ZERO);
            assert_eq!(pace.delay(edits, began + WINDOW + Duration::from_millis(later_ms)).as_millis(), delay_ms);
        }
    }
}
