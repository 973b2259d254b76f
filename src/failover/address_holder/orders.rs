//! The messages between the node and the process that sets its addresses: JSON, one object on each line.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use serde::{Deserialize, Serialize};

use crate::bgp::Reached;
use crate::election::Hardware;

/// All addresses that the node holds now. It repeats this several times a second.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Orders {
    pub(super) hold: Vec<HeldAddress>,
    /// Those to announce.
    pub(super) announce: BTreeSet<IpAddr>,
    /// The text for other nodes that goes with the announcements.
    pub(super) text: String,
    /// Those for which to ask whether another machine has them.
    pub(super) probe: BTreeSet<IpAddr>,
    /// The interfaces with unnumbered BGP sessions.
    pub(super) unnumbered: BTreeSet<u32>,
    pub(super) route_probes: Vec<RouteProbe>,
}

/// A DNS query to an anycast address through a router.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RouteProbe {
    /// The address and port.
    pub to: SocketAddr,
    /// An address of this machine that the other sites reach.
    pub source: IpAddr,
    /// The number of the router's interface.
    pub link: u32,
}

/// An address with the number of its interface.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct HeldAddress {
    pub(super) address: IpAddr,
    pub(super) link: u32,
}

/// The results. They are sent when they change, and for each other machine.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct OrderOutcome {
    /// The addresses that the machine has now.
    pub(super) set: Vec<HeldAddress>,
    /// The addresses that could not be set, with the reasons.
    pub(super) failures: Vec<(IpAddr, String)>,
    /// The machines that say that they have an address of this one.
    pub(super) seen: Vec<SeenMachine>,
    /// The results of route probes.
    pub(super) reached: Vec<(IpAddr, Reached)>,
}

/// A message of another machine that has an address of this one.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct SeenMachine {
    pub(super) address: IpAddr,
    pub(super) hardware: Hardware,
    /// Whether the packet answers a probe.
    pub(super) is_answer: bool,
    /// Its text about itself, if it is a node.
    pub(super) text: String,
}
