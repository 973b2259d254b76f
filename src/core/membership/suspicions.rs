//! The open suspicions of this node, each with its witnesses and its check.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use crate::clock::Now;

/// How often checks advance while there are any.
pub(super) const TICK: Duration = Duration::from_millis(100);
/// The time between two pings of a check.
pub(super) const PING_PERIOD: Duration = Duration::from_millis(500);

/// The suspicions of this node, by the member's address.
#[derive(Debug, Default)]
pub(super) struct Suspicions {
    pub(super) all: BTreeMap<SocketAddr, Suspicion>,
    pub(super) is_timer_armed: bool,
}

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

impl Suspicions {
    pub(super) fn end(&mut self, member: SocketAddr) {
        self.all.remove(&member);
    }

    pub(super) fn clear(&mut self) {
        self.all.clear();
    }

    /// The suspect has answered without a refutation, so the pings so far prove nothing.
    pub(super) fn restart_check(&mut self, member: SocketAddr, now: Now) {
        if let Some(suspicion) = self.all.get_mut(&member) {
            suspicion.check = Check::Waiting { until: now.mono + TICK };
        }
    }
}
