//! This node's present probe, and what the answers to its probes show about its own connection.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use foca::{ProbeNumber, TimerToken};
use grapevine_dns::clock::Now;

use super::Identity;

/// The state of the probe cycle.
#[derive(Debug, Default)]
pub(super) struct Probes {
    pub(super) current: Option<Probe>,
    /// The probes of other members that this node has relayed, and that have no ack yet.
    pub(super) relayed: BTreeSet<(SocketAddr, ProbeNumber)>,
    /// The first and the last of the answers since the last probe without any.
    pub(super) answers: Option<(Duration, Duration)>,
    /// The beginning of the first probe after the last answer.
    pub(super) silent_since: Option<Duration>,
    /// Whether the silence is in the event log.
    pub(super) is_isolated: bool,
}

#[derive(Debug)]
pub(super) struct Probe {
    pub(super) target: Identity,
    pub(super) number: ProbeNumber,
    pub(super) token: TimerToken,
    pub(super) began: Duration,
    /// The number of helpers that send nacks.
    pub(super) expected_nacks: usize,
    pub(super) nacks: usize,
    /// Whether the target has answered, in any way.
    pub(super) is_answered: bool,
    /// Whether the probe's ack came in a datagram.
    pub(super) has_direct_ack: bool,
}

impl Probes {
    /// A member has answered this node.
    pub(super) fn note_answer(&mut self, now: Now) {
        self.answers = Some((self.connected_since().unwrap_or(now.mono), now.mono));
        (self.silent_since, self.is_isolated) = (None, false);
    }

    /// The time since which members have answered this node. `None` if it may be isolated.
    pub(super) fn connected_since(&self) -> Option<Duration> {
        self.answers.map(|(first, _)| first)
    }

    /// Whether members have answered both before and after this time, without a gap.
    pub(super) fn was_connected_at(&self, time: Duration) -> bool {
        self.answers.is_some_and(|(first, last)| first <= time && time < last)
    }
}
