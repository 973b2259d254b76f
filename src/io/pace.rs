//! The pace of repeated background work, such as reading files or writing them.

use std::sync::LazyLock;
use std::time::Duration;

use tokio::time::{Instant, Interval, interval_at};

use crate::host::simulation;

/// The pause is this many times as long as the work before it. So the work never uses more than a twentieth of a core,
/// however many zones there are.
const PAUSE: u32 = 20;

/// The pause after work that took this long, and at least `least`.
pub fn pause_after(took: Duration, least: Duration) -> Duration {
    least.max(took * PAUSE)
}

/// The next multiple of `period` on a clock that all tasks share. Polling tasks then wake an idle node together, and a wakeup
/// costs more than most polls.
pub fn next_poll(period: Duration) -> Instant {
    static EPOCH: LazyLock<Instant> = LazyLock::new(Instant::now);
    // A simulation must not depend on earlier ones in its process.
    let epoch = if simulation().is_some() { Instant::now() } else { *EPOCH };
    let now = Instant::now();
    now + period - Duration::from_nanos(((now - epoch).as_nanos() % period.as_nanos()) as u64)
}

/// An interval that ticks at once, and then at each [`next_poll`].
pub fn polls(period: Duration) -> Interval {
    interval_at(next_poll(period) - period, period)
}

/// The [`next_poll`] after work that took this long, or later if that work needs a longer [`pause_after`] it.
pub fn next_poll_after(took: Duration, period: Duration) -> Instant {
    next_poll(period).max(Instant::now() + took * PAUSE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn polls_with_related_periods_coincide() {
        let (short, long) = (Duration::from_millis(250), Duration::from_secs(1));
        let (before, soon) = (Instant::now(), next_poll(short));
        assert!(before < soon && soon <= Instant::now() + short);
        let later = next_poll(long);
        assert_eq!((later.max(soon) - later.min(soon)).as_nanos() % short.as_nanos(), 0);
    }
}
