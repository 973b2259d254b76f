//! Notices that this node keeps lacking an edit that a live member has, and finds the probable cause.

use std::net::SocketAddr;
use std::time::Duration;

use grapevine_membership::readiness::STALE_AFTER;
use grapevine_replication::IncarnationId;

use super::Synchronisation;
use super::push::Point;
use super::sessions::SessionStep;
use crate::node::state::NodeState;

/// The oldest announced version that has not arrived.
#[derive(Debug)]
pub(super) struct Lag {
    pub(super) member: SocketAddr,
    incarnation: IncarnationId,
    serial: u64,
    since: Duration,
    /// Why the last attempt to fetch it has failed.
    cause: Option<String>,
}

impl Lag {
    fn lasts(&self, state: &NodeState) -> bool {
        let is_older = state.replica.get(self.incarnation).is_none_or(|zone| zone.state().serial() < self.serial);
        is_older && state.replica.wants(self.incarnation)
    }
}

impl Synchronisation {
    /// Notes a version that a member has announced.
    pub(super) fn expect(&mut self, state: &NodeState, member: SocketAddr, (incarnation, serial, _): Point) {
        if !self.lag.as_ref().is_some_and(|lag| lag.lasts(state) && state.is_member(lag.member)) {
            let lag = Lag { member, incarnation, serial, since: state.out.now().mono, cause: None };
            self.lag = Some(lag).filter(|lag| lag.lasts(state));
        }
    }

    /// Notes a request that has failed. A session begins with small responses, and goes on with large ones.
    pub(super) fn note_failure(&mut self, step: &SessionStep, error: &str) {
        let Some(lag) = &mut self.lag else { return };
        lag.cause = Some(match step {
            SessionStep::Roster | SessionStep::Summaries => {
                format!("requests over TCP fail ({error}); check that no firewall filters TCP on the gossip port")
            }
            _ => format!("large transfers over TCP fail ({error}); check the MTU of the path"),
        });
    }

    /// The problem, if this node has lacked an edit for too long.
    pub(in crate::node) fn lag(&self, state: &NodeState) -> Option<String> {
        let lag =
            self.lag.as_ref().filter(|lag| state.out.now().mono >= lag.since + STALE_AFTER && lag.lasts(state))?;
        let member = &state.membership.roster().get(lag.member).filter(|it| it.state.is_active())?.identity.name;
        let cause = lag.cause.as_deref().unwrap_or("it has not finished fetching them");
        Some(format!("it lacks edits that {member} has: {cause}"))
    }
}
