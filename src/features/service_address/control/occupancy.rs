//! Keeps a node that has reached no current member away from the virtual IPs at which another machine answers DNS queries.
//!
//! Such a node cannot know whether its cluster is down, or has gone on without it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::join_all;
use grapevine_configuration::service_address::Role;
use grapevine_control::cluster::others;
use grapevine_failover::address_holder::{HolderState, is_answered};
use grapevine_io::late_address::is_here;
use grapevine_io::netlink::links;
use grapevine_io::ports::{StatusHandle, publish};
use grapevine_membership::readiness::ReadinessState;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

/// The time of a round of queries. Machines in a LAN answer much sooner.
const ROUND: Duration = Duration::from_millis(400);

/// Whether another machine has each address in the node's LANs. `None` once the node has caught up with a member.
pub(super) type Occupancy = Option<BTreeMap<IpAddr, bool>>;

/// Queries the addresses until then.
pub(super) async fn watch(node: StatusHandle, handle: HolderState, port: u16, occupancy: watch::Sender<Occupancy>) {
    // The virtual IPs that this node has released to another machine. It stays out of their failover while they are answered.
    let mut given_up = BTreeSet::new();
    // It ends a round early, because the result is obsolete once the node has caught up.
    let mut has_started = pin!(node.wait_for(|status| status.readiness.state != ReadinessState::Starting).fuse());
    loop {
        let (status, end) = (node.members().await, Instant::now() + ROUND);
        let readiness = &status.readiness;
        if !readiness.is_alone && !matches!(readiness.state, ReadinessState::Starting | ReadinessState::Stale) {
            return drop(occupancy.send_replace(None));
        }
        // A node that misses its members also gives way to one that has taken the address later.
        let has_rival = |address| {
            let mut machines = handle.others.borrow().clone().into_iter();
            readiness.state != ReadinessState::Ready && machines.any(|it| it.address == address && it.node.is_some())
        };
        let is_members = |address| others(&status).flat_map(|it| &it.report).any(|it| it.held.contains(&address));
        let is_occupied = async |address: IpAddr| match is_here(address) {
            false if is_members(address) && !given_up.contains(&address) => (address, false),
            true => (address, has_rival(address)),
            false => (address, is_answered(SocketAddr::new(address, port), ROUND).await),
        };
        let (mut addresses, links) = (handle.plan.borrow().addresses.clone(), links().unwrap_or_default());
        addresses.retain(|address| links.iter().any(|link| link.reaches(*address)));
        let found = BTreeMap::from_iter(join_all(addresses.into_iter().map(is_occupied)).await);
        given_up.extend(found.keys().copied().filter(|address| is_here(*address)));
        given_up.retain(|address| found.get(address) == Some(&true));
        publish(&occupancy, Some(found));
        let _ = timeout_at(end, &mut has_started).await;
    }
}

/// The role of this node for an address, given the role that it would have as a member.
pub(super) fn role(occupancy: &Occupancy, address: IpAddr, role: Role) -> Role {
    match (&role, occupancy.as_ref().map(|known| known.get(&address))) {
        (Role::VirtualIp, Some(None)) => Role::Undecided,
        (Role::VirtualIp, Some(Some(true))) => Role::Occupied,
        _ => role,
    }
}
