//! One site: the faults of its machine and its router, and the decisions of its node.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use grapevine_configuration::service_address::{AddressKind, Drain};
use grapevine_failover::bgp::{Announcer, RouteOffer, Standing};
use grapevine_failover::election::NodeCondition;
use grapevine_membership::readiness::ReadinessHistory;
use ipnet::IpNet;

/// The state of a site that outlasts its node's process.
#[derive(Debug, Default)]
pub(super) struct Faults {
    /// Until then the node does not run.
    pub(super) lost_until_ms: u64,
    pub(super) is_router_down: bool,
    pub(super) lacks_ipv6: bool,
    /// Whether the router discards the node's routes.
    pub(super) is_filtered: bool,
    /// Whether the router prefers the node's route whatever its attributes are.
    pub(super) prefers_own: bool,
    /// Whether gossip does not work.
    pub(super) is_cut_off: bool,
    /// The addresses at which the node does not answer.
    pub(super) broken: BTreeSet<IpAddr>,
    pub(super) is_disk_full: bool,
    pub(super) are_upstreams_dead: bool,
    /// Sites with the same number have the same upstreams.
    pub(super) upstreams: u8,
}

pub(super) struct Site {
    pub(super) name: String,
    pub(super) faults: Faults,
    pub(super) started_ms: u64,
    /// Whether the process has had the same zones as another member.
    pub(super) has_caught_up: bool,
    pub(super) announcer: Announcer,
    pub(super) condition: NodeCondition,
    pub(super) readiness: ReadinessHistory,
    /// The kinds of the addresses in its store.
    pub(super) kinds: BTreeMap<IpAddr, AddressKind>,
    pub(super) offers: BTreeMap<IpNet, RouteOffer>,
}

impl Site {
    pub(super) fn new(name: String, faults: Faults) -> Site {
        let (announcer, condition, readiness, kinds, offers) = Default::default();
        Site { name, faults, started_ms: 0, has_caught_up: false, announcer, condition, readiness, kinds, offers }
    }

    /// A new process begins at this time. It has only what the last one has stored.
    pub(super) fn restart(&mut self, at_ms: u64) {
        let drain = self.condition.drain.filter(|drain| drain.persist).map(|drain| Drain { force: false, ..drain });
        self.condition =
            NodeCondition { drain, drain_file: self.condition.drain_file.take(), ..NodeCondition::default() };
        (self.announcer, self.offers, self.has_caught_up, self.readiness) = Default::default();
        (self.started_ms, self.faults.lost_until_ms) = (at_ms, at_ms);
    }

    pub(super) fn runs(&self, now_ms: u64) -> bool {
        now_ms >= self.faults.lost_until_ms
    }

    pub(super) fn is_connected(&self, now_ms: u64) -> bool {
        self.runs(now_ms) && !self.faults.is_cut_off
    }

    /// Whether a session can carry a route to the address.
    pub(super) fn has_session(&self, address: IpAddr, now_ms: u64) -> bool {
        self.runs(now_ms) && !self.faults.is_router_down && !(self.faults.lacks_ipv6 && address.is_ipv6())
    }

    /// The route whose prefix contains the address.
    pub(super) fn offer(&self, address: IpAddr) -> Option<&RouteOffer> {
        self.offers.iter().find(|(prefix, _)| prefix.contains(&address)).map(|(_, offer)| offer)
    }

    pub(super) fn announces(&self, address: IpAddr, now_ms: u64) -> bool {
        self.has_session(address, now_ms) && self.offer(address).is_some_and(|it| it.standing != Standing::Withdrawn)
    }

    /// Whether clients can get here.
    pub(super) fn is_reached(&self, address: IpAddr, now_ms: u64) -> bool {
        self.announces(address, now_ms) && !self.faults.is_filtered
    }
}
