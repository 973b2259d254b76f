//! The open suspicions of this node, each with its witnesses and its check.

use std::net::SocketAddr;
use std::time::Duration;

/// How often checks advance while there are any.
pub(super) const TICK: Duration = Duration::from_millis(100);
/// The time between two pings of a check.
pub(super) const PING_PERIOD: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(super) struct Suspicion {
    pub(super) began: Duration,
    pub(super) witnesses: Vec<SocketAddr>,
    /// Whether another node has reached a verdict. Its witnesses do not testify again.
    pub(super) has_verdict: bool,
    pub(super) check: Check,
}

/// This node's own check of a suspect.
#[derive(Clone, Copy, Debug)]
pub(super) enum Check {
    Waiting { until: Duration },
    Running { began: Duration, pings: u32 },
}

impl Check {
    /// The number of pings that have had their time.
    pub(super) fn unanswered(self, now: Duration) -> u32 {
        match self {
            Check::Waiting { .. } => 0,
            Check::Running { began, pings } => pings.saturating_sub(u32::from(now < began + PING_PERIOD * pings)),
        }
    }
}
