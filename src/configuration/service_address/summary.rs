//! The service addresses as all nodes see them, in the answers of the API.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::report::{OtherMachine, RouterSession};

/// A service address, as all nodes see it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ServiceAddress {
    /// The address.
    pub address: IpAddr,
    /// The nodes that hold it: one in a network, or two for a moment, and all that announce it to routers.
    pub holders: Vec<AddressHolder>,
    /// The node that would take it next.
    pub next: Option<String>,
    /// The nodes that do not take it, or only if nobody else can.
    pub absent: Vec<AbsentNode>,
    /// The machines outside the cluster that have it too.
    #[serde(default)]
    pub others: Vec<OtherMachine>,
    /// The sessions in which nodes announce it to routers, or would.
    #[serde(default)]
    pub routers: Vec<NodeSession>,
    /// The sites that it is limited to. Empty for all sites.
    #[serde(default)]
    pub sites: Vec<String>,
    /// Its covering prefix.
    #[serde(default)]
    pub prefix: Option<String>,
    /// Whether the address is in the LAN of a node, and so moves by failover instead of BGP.
    #[serde(default)]
    pub is_virtual_ip: bool,
}

/// A node's session with a router.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct NodeSession {
    /// The node.
    pub node: String,
    /// Whether the router has been told the address.
    pub is_announced: bool,
    /// The interface of a link-local or unnumbered session.
    #[serde(default)]
    pub interface: Option<String>,
    /// The covering prefixes that the router has received.
    #[serde(default)]
    pub prefixes: Vec<String>,
    /// The session.
    #[serde(flatten)]
    pub session: RouterSession,
}

impl NodeSession {
    /// The router's address, with its interface if it is link-local.
    pub fn router(&self) -> String {
        match (self.session.router, &self.interface) {
            (ip, None) => ip.to_string(),
            (ip, Some(interface)) if ip.is_unspecified() => interface.clone(),
            (ip, Some(interface)) => format!("{ip}%{interface}"),
        }
    }

    /// The session's problem, as a message for operators.
    pub fn trouble(&self) -> Option<String> {
        let (node, router, problem) = (&self.node, self.router(), &self.session.problem);
        let what = if self.session.since_ms.is_some() { "has a problem" } else { "has no session" };
        problem.as_ref().map(|problem| format!("{node} {what} with the router {router}: {problem}"))
    }
}

impl ServiceAddress {
    /// An address about which no node has reported anything.
    pub fn new(address: IpAddr) -> ServiceAddress {
        let (holders, next, absent, others, routers, sites, prefix, is_virtual_ip) = Default::default();
        ServiceAddress { address, holders, next, absent, others, routers, sites, prefix, is_virtual_ip }
    }
}

/// A node that holds a service address.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct AddressHolder {
    /// Its name.
    pub node: String,
    /// Since when, in milliseconds since 1970.
    pub since_ms: u64,
}

/// A node that does not take a service address.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct AbsentNode {
    /// Its name.
    pub node: String,
    /// Whether the node is in the network of the address.
    pub is_near: bool,
    /// The reason.
    pub problem: String,
}

/// One problem of one node, with the addresses that it concerns.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Absence<'a> {
    /// The node.
    pub node: &'a str,
    /// The problem.
    pub problem: &'a str,
    /// Whether the node is meant to serve the addresses.
    pub is_near: bool,
    /// Whether the node serves the addresses despite the problem.
    pub holds: bool,
    /// The addresses, unless they are all service addresses.
    pub addresses: Option<String>,
}

/// The problems of all nodes, by node.
pub fn absences(addresses: &[ServiceAddress]) -> Vec<Absence<'_>> {
    let mut grouped = BTreeMap::<_, BTreeSet<IpAddr>>::new();
    for address in addresses {
        for AbsentNode { node, is_near, problem } in &address.absent {
            let holds = address.holders.iter().any(|holder| holder.node == *node);
            grouped.entry((&node[..], &problem[..], *is_near, holds)).or_default().insert(address.address);
        }
    }
    let absence = |((node, problem, is_near, holds), some): (_, BTreeSet<IpAddr>)| {
        let shown = Vec::from_iter(some.iter().map(ToString::to_string)).join(", ");
        Absence { node, problem, is_near, holds, addresses: (some.len() < addresses.len()).then_some(shown) }
    };
    grouped.into_iter().map(absence).collect()
}
