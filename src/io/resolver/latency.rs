//! The latency of an upstream, as a moving average. Pure: the caller passes the time.

use std::time::Duration;

use tokio::time::Instant;

/// How long a measurement counts for an upstream that is not queried, because others are faster.
const MEASURED_FOR: Duration = Duration::from_mins(1);

/// The latency of one upstream.
#[derive(Clone, Debug, Default)]
pub(super) struct Latency {
    /// In milliseconds. 0 if it is unknown.
    average_ms: u32,
    measured: Option<Instant>,
    /// Whether the average includes the time for the first connection.
    is_rough: bool,
}

impl Latency {
    pub(super) fn average_ms(&self) -> u32 {
        self.average_ms
    }

    /// Takes note of the latency of an answer.
    pub(super) fn note(&mut self, latency: Duration, now: Instant) {
        let latency_ms = milliseconds(latency);
        self.is_rough = self.average_ms == 0;
        self.average_ms = if self.average_ms == 0 { latency_ms } else { (3 * self.average_ms + latency_ms) / 4 };
        self.measured = Some(now);
    }

    /// Forgets what was measured before, and begins with this.
    pub(super) fn replace(&mut self, latency: Duration, now: Instant) {
        *self = Latency { average_ms: milliseconds(latency), measured: Some(now), is_rough: false };
    }

    /// Whether to measure it now. If so, nobody else has to for a while.
    pub(super) fn begin_measuring(&mut self, now: Instant) -> bool {
        let is_due = self.measured.is_some_and(|measured| self.is_rough || now >= measured + MEASURED_FOR);
        if is_due {
            (self.measured, self.is_rough) = (Some(now), false);
        }
        is_due
    }
}

fn milliseconds(latency: Duration) -> u32 {
    // 0 stands for an unknown latency.
    latency.as_millis().clamp(1, 60_000) as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_upstream_that_was_slow_once_is_measured_again() {
        let (mut latency, now) = (Latency::default(), Instant::now());
        assert!(!latency.begin_measuring(now), "the first query measures it");
        latency.note(Duration::from_millis(800), now);
        assert!(latency.clone().begin_measuring(now), "it included the time for a connection");
        latency.note(Duration::from_millis(400), now);
        assert_eq!(latency.average_ms(), 700);
        assert!(!latency.begin_measuring(now + MEASURED_FOR / 2));
        let later = now + MEASURED_FOR;
        assert!(latency.begin_measuring(later) && !latency.begin_measuring(later));
        assert_eq!(latency.average_ms(), 700, "it counts until there is a new one");
        latency.replace(Duration::from_millis(4), later);
        assert_eq!(latency.average_ms(), 4);
    }
}
