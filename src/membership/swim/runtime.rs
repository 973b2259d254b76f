//! The outputs of membership, and the runtime that turns foca's requests into outputs.

use std::net::SocketAddr;
use std::time::Duration;

use foca::{Notification, Runtime};
use grapevine_dns::clock::Now;

use super::member_event::MemberEvent;
use super::notice::swim_payload;
use super::{Health, Identity};

/// An action for the node, or information about a member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Output {
    /// Send a datagram.
    Send {
        /// A gossip address.
        to: SocketAddr,
        /// At most [`super::MAX_PAYLOAD`] bytes.
        payload: Vec<u8>,
    },
    /// Send a datagram over a stream.
    Stream {
        /// A gossip address.
        to: SocketAddr,
        /// As in a datagram.
        payload: Vec<u8>,
    },
    /// Announce this node's gossip address to its LAN.
    Multicast,
    /// Call [`super::Membership::timer`] with this timer after `delay`. No timer may be dropped; late is allowed.
    After {
        /// Counted from now.
        delay: Duration,
        /// To be passed back.
        timer: ProtocolTimer,
    },
    /// A member is alive: it is new, it returned, or it restarted so quickly that nobody noticed.
    Up(Identity),
    /// A member failed.
    Down {
        /// The member.
        member: Identity,
        /// The evidence, with its witnesses.
        reason: String,
    },
    /// A member left on purpose. May follow [`Output::Down`] for the same run if the good-bye arrived late.
    Left(Identity),
    /// A member of an earlier run, of which only the address is known, was removed.
    Removed(SocketAddr),
    /// A node does not support the cluster level, and its packet was dropped.
    Refused(Identity),
    /// This node continues under a new generation, which must be saved.
    Renewed(Identity),
    /// Another live node has this node's address, or had its name first; the message has the details. This node has
    /// left the cluster and knows no members any more. It joins again when the other node is gone.
    Duplicate(String),
    /// This node may join the cluster again: the other node does not answer any more.
    DuplicateGone,
    /// An event that the operator should find in the node's log too.
    Notable(Box<MemberEvent>),
}

/// A timer of membership. The caller keeps all timers in one queue, ordered by due time and then by order of arrival.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProtocolTimer {
    /// The time at which it should fire, by the monotonic clock.
    pub(super) due: Duration,
    /// Whether the timer was postponed once, because the process had been stopped.
    pub(super) postponed: bool,
    pub(super) kind: TimerKind,
}

/// The purpose of a timer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum TimerKind {
    Foca {
        /// The instance of foca that it belongs to.
        instance: u64,
        timer: foca::Timer<Identity>,
    },
    /// Try seeds and missing members again. Only the latest of these timers counts.
    Announce { epoch: u64 },
    /// Send a nack, unless the relayed probe has its ack.
    Nack { origin: SocketAddr, probe: foca::ProbeNumber },
    /// Advance the checks of suspects.
    Checks,
    /// Evaluate the test of a path.
    PathTest { member: SocketAddr, number: u64 },
    /// Send this node's report.
    SpreadReport,
}

/// Sets a timer.
pub(super) fn after(out: &mut Vec<Output>, now: Now, delay: Duration, kind: TimerKind) {
    out.push(Output::After { delay, timer: ProtocolTimer { due: now.mono + delay, postponed: false, kind } });
}

/// The requests of foca in one call, except its timers.
#[derive(Default)]
pub(super) struct FocaRequests {
    /// Payloads with their destinations.
    pub(super) sent: Vec<(SocketAddr, Vec<u8>)>,
    /// The target of a new probe.
    pub(super) probed: Option<(Identity, foca::TimerToken)>,
}

/// Collects foca's requests during one call.
pub(super) struct Collector<'a> {
    pub(super) out: &'a mut Vec<Output>,
    pub(super) now: Now,
    pub(super) health: Health,
    pub(super) instance: u64,
    pub(super) requests: FocaRequests,
}

impl Runtime<Identity> for Collector<'_> {
    /// The roster has made each change before foca hears of it.
    fn notify(&mut self, _: Notification<'_, Identity>) {}

    fn send_to(&mut self, to: Identity, packet: &[u8]) {
        self.requests.sent.push((to.addr, swim_payload(packet)));
    }

    fn submit_after(&mut self, timer: foca::Timer<Identity>, delay: Duration) {
        let delay = match &timer {
            foca::Timer::SendIndirectProbe { probed_id, token } => {
                self.requests.probed = Some((probed_id.clone(), *token));
                self.health.stretch(delay)
            }
            foca::Timer::ProbeRandomMember(_) => self.health.stretch(delay),
            // foca's timeout is fixed. See [`super::verdict`].
            foca::Timer::ChangeSuspectToDown { .. } => return,
            _ => delay,
        };
        after(self.out, self.now, delay, TimerKind::Foca { instance: self.instance, timer });
    }
}
