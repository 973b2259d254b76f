//! Chooses the members that probe an address.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::net::IpAddr;

use grapevine_dns::rendezvous::weight;
use grapevine_membership::swim::MemberState;
use grapevine_node::node::NodeStatus;

/// The most members that probe one address, so that the load on a server does not grow with the cluster.
const MAX_PROBERS: usize = 3;
/// The number of live members that must find an address dead, so that one member's bad route removes nothing.
const QUORUM: usize = 2;

/// The members, as far as health checks depend on them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Probers {
    /// This node's name.
    pub me: String,
    /// The names and the sites of the members that can probe, this node included.
    pub live: Vec<(String, String)>,
    /// The members that are suspect or down, and so may be on the other side of a network partition.
    pub unreachable: BTreeSet<String>,
    /// The number of members that are alive or suspect. This node waits for a suspect one, which thus notices a partition first.
    pub voters: usize,
}

impl Probers {
    /// Reads a node's status. No member probes until the node knows its cluster: it would mistake itself for the only one.
    pub fn of(status: &NodeStatus) -> Probers {
        let knows_cluster = status.initialised && !status.rejoining;
        let active = || status.members.iter().filter(|member| member.state.is_active());
        let live = active().filter(|member| knows_cluster && member.state == MemberState::Alive);
        let down = || status.missing().filter(|member| member.state == MemberState::Down);
        let suspect = active().filter(|member| member.state == MemberState::Suspect);
        Probers {
            me: status.name.clone(),
            live: live.map(|member| (member.name.clone(), member.site.clone())).collect(),
            unreachable: down().chain(suspect).map(|member| member.name.clone()).collect(),
            voters: active().count(),
        }
    }

    /// The number of members that must find an address dead.
    pub fn quorum(&self) -> usize {
        self.voters.clamp(1, QUORUM)
    }

    /// Whether this node has lost all other members. Either they have failed, or it is cut off.
    pub fn is_isolated(&self) -> bool {
        self.voters <= 1 && !self.unreachable.is_empty()
    }

    /// The members that probe an address: by rendezvous hashing, and at different sites as far as possible.
    pub fn of_address(&self, address: IpAddr) -> Vec<&str> {
        // The hash of an `IpAddr` may differ between builds.
        let task = address.to_string();
        let mut ranked: Vec<_> =
            self.live.iter().map(|(name, site)| (Reverse(weight(&task, name)), name, site)).collect();
        ranked.sort_unstable();
        let mut sites = BTreeSet::new();
        let (first_of_site, others): (Vec<_>, Vec<_>) = ranked.into_iter().partition(|(.., site)| sites.insert(*site));
        first_of_site.into_iter().chain(others).take(MAX_PROBERS).map(|(_, name, _)| name.as_str()).collect()
    }
}
