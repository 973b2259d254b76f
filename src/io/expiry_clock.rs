//! The clock by which stored queries and the history of zones expire.
//!
//! A wrong wall clock must not delete them. So this clock continues from the newest stored time at the pace of the monotonic
//! clock, and adopts the wall clock only after that has run without a step for a while. It never decides what a search shows.

use std::time::Duration;

use tokio::time::Instant;

/// How long the wall clock must run without a step until it is trusted: time for NTP or an operator to correct it.
const SETTLE: Duration = Duration::from_hours(24);
/// A greater difference between the progress of the two clocks is a step.
const STEP_MS: u64 = 60_000;

/// See the module.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ExpiryClock {
    /// The time that has certainly been reached, in milliseconds since 1970.
    trusted_ms: u64,
    /// Both clocks at the last observation.
    last: (u64, Instant),
    /// The start, or the last step of the wall clock.
    steady_since: Instant,
}

impl Default for ExpiryClock {
    fn default() -> ExpiryClock {
        ExpiryClock::new(0, 0, Instant::now())
    }
}

impl ExpiryClock {
    /// Continues at the time at which the last run ended.
    pub(crate) fn new(trusted_ms: u64, wall_ms: u64, now: Instant) -> ExpiryClock {
        ExpiryClock { trusted_ms, last: (wall_ms, now), steady_since: now }
    }

    /// Advances the clock. `keep` is the retention time.
    pub(crate) fn observe(&mut self, wall_ms: u64, now: Instant, keep: Duration) {
        let passed_ms = now.duration_since(self.last.1).as_millis() as u64;
        if wall_ms.abs_diff(self.last.0 + passed_ms) > STEP_MS {
            self.steady_since = now;
        }
        self.last = (wall_ms, now);
        self.trusted_ms = if self.is_settled(keep) { wall_ms } else { self.trusted_ms.saturating_add(passed_ms) };
    }

    /// Whether the wall clock is trusted. `keep` is the retention time.
    pub(crate) fn is_settled(&self, keep: Duration) -> bool {
        self.steady_for() >= SETTLE.min(keep)
    }

    /// The time at which the next run continues.
    pub(crate) fn trusted_ms(&self) -> u64 {
        self.trusted_ms
    }

    /// How long the wall clock has run without a step. Queries with a time in the future are at least this old.
    pub(crate) fn steady_for(&self) -> Duration {
        self.last.1.duration_since(self.steady_since)
    }
}
