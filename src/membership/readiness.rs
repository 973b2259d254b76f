//! The one decision whether a node is fit to serve. DNS, `/readyz`, virtual IPs, BGP, jobs and `status` read its result.
//!
//! `docs/guides/nodes.md` has the table of what a node does in each state. The module is pure: the node passes in the facts.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// How long a running node tolerates a fault of its replication.
pub const STALE_AFTER: Duration = Duration::from_secs(30);
/// How long a restarted node waits for a current member before it serves shared addresses.
const START_TIME: Duration = Duration::from_secs(3);

/// Whether a node is fit to serve. Reports carry it, so new states go to the end.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReadinessState {
    /// Its zones are current, as far as any node can know.
    #[default]
    Ready,
    /// It has just restarted, and looks for a current member.
    Starting,
    /// It has its store and its key, but may have missed edits.
    Stale,
    /// It cannot fetch or store edits that a live member has.
    Lagging,
    /// It has not finished its first sync, or has lost its store.
    Joining,
    /// Its cluster key does not decrypt the stored secrets.
    Locked,
    /// The cluster has refused it.
    Rejected,
}

/// A node's readiness, with the reason.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Readiness {
    /// The state.
    pub state: ReadinessState,
    /// Why it is not ready.
    pub reason: Option<String>,
    /// Whether the node has reached no member since its start. Its cluster may have gone on without it.
    pub is_alone: bool,
}

impl ReadinessState {
    /// Whether the node may begin to serve the addresses that it shares with others.
    pub fn may_share_addresses(self) -> bool {
        !matches!(self, ReadinessState::Joining | ReadinessState::Starting)
    }

    /// Whether the node runs its share of the cluster's jobs.
    pub fn runs_jobs(self) -> bool {
        !matches!(self, ReadinessState::Joining | ReadinessState::Rejected)
    }

    /// Whether a load balancer should send queries to the node. `members` are the states of the other live members. If they all
    /// have the same fault, its answers are better than none.
    pub fn takes_queries(self, members: &[ReadinessState]) -> bool {
        match self {
            ReadinessState::Ready | ReadinessState::Starting | ReadinessState::Stale => true,
            ReadinessState::Lagging | ReadinessState::Locked => {
                !members.is_empty() && !members.iter().any(|member| member.takes_queries(&[]))
            }
            ReadinessState::Joining | ReadinessState::Rejected => false,
        }
    }
}

/// The input of the decision.
#[derive(Clone, Debug, Default)]
pub struct ReadinessFacts {
    /// Why the cluster refuses the node, by an authenticated message.
    pub rejection: Option<String>,
    /// Whether the node lacks the cluster's zones or settings.
    pub is_joining: bool,
    /// Why it cannot decrypt the stored secrets.
    pub lock: Option<String>,
    /// A fault that keeps it from storing or serving edits.
    pub fault: Option<String>,
    /// Why it has lacked an edit of a live member for [`STALE_AFTER`].
    pub lag: Option<String>,
    /// Whether another member is alive.
    pub has_members: bool,
    /// Whether members are down, and none is alive.
    pub is_isolated: bool,
    /// Whether the node has all edits of a member that is ready, or of all its members.
    pub is_current: bool,
}

/// The earlier facts that the readiness decision depends on.
#[derive(Clone, Debug, Default)]
pub struct ReadinessHistory {
    has_caught_up: bool,
    has_had_member: bool,
    trouble_since: Option<Duration>,
}

impl ReadinessHistory {
    /// Whether the node has been current since its start.
    pub fn has_caught_up(&self) -> bool {
        self.has_caught_up
    }

    /// Decides at a time since the start of the node.
    pub fn decide(&mut self, facts: ReadinessFacts, uptime: Duration) -> Readiness {
        let ReadinessFacts { rejection, is_joining, lock, fault, lag, has_members, is_isolated, is_current } = facts;
        self.has_had_member |= has_members;
        self.has_caught_up |= is_current && !is_joining && fault.is_none();
        let trouble = fault.or_else(|| is_isolated.then(|| "it reaches no other member".to_owned()));
        self.trouble_since = trouble.as_ref().map(|_| self.trouble_since.unwrap_or(uptime));
        let is_lasting = self.trouble_since.is_some_and(|since| uptime >= since + STALE_AFTER);
        let (state, reason) = if rejection.is_some() {
            (ReadinessState::Rejected, rejection)
        } else if is_joining {
            (ReadinessState::Joining, Some("it has not reached its cluster yet".to_owned()))
        } else if lock.is_some() {
            (ReadinessState::Locked, lock)
        } else if lag.is_some() || is_lasting && has_members {
            (ReadinessState::Lagging, trouble.or(lag))
        } else if is_lasting || !self.has_caught_up {
            let state = if uptime < START_TIME { ReadinessState::Starting } else { ReadinessState::Stale };
            (state, trouble.or_else(|| Some("it has not caught up with the cluster since its start".to_owned())))
        } else {
            (ReadinessState::Ready, None)
        };
        Readiness { state, reason, is_alone: !self.has_had_member }
    }
}
