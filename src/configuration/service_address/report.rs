//! The service addresses as one node sees them.

use std::fmt::{self, Display};
use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

/// A node's part in holding the service addresses.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ServiceReport {
    /// Where it receives the heartbeats of other nodes: each of its own addresses with the port.
    pub heartbeats: Vec<SocketAddr>,
    /// Its state for each address.
    pub addresses: Vec<ServiceState>,
}

/// A node's state for one service address.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ServiceState {
    /// The address.
    pub address: IpAddr,
    /// Since when the node holds it, in milliseconds since 1970. `None` if it does not.
    pub held_since_ms: Option<u64>,
    /// The node that would take it next, as far as this one knows.
    pub next: Option<String>,
    /// Whether the machine is in the network of the address.
    pub is_near: bool,
    /// Why the node does not take part, or only if nobody else can.
    pub problem: Option<String>,
}

/// A node's session with a router, to which it announces the service addresses.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct RouterSession {
    /// The router's address.
    pub router: IpAddr,
    /// The number of its autonomous system.
    pub asn: u32,
    /// Since when the session is established, in milliseconds since 1970. `None` if it is not.
    pub since_ms: Option<u64>,
    /// The addresses that the router has been told.
    pub announced: Vec<IpAddr>,
    /// Whether BFD watches the path.
    pub has_bfd: bool,
    /// Why there is no session, or what does not work in it.
    pub problem: Option<String>,
}

/// A session with its interface and its prefixes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RouterState {
    /// The session.
    pub session: RouterSession,
    /// The interface of a link-local or unnumbered session.
    pub interface: Option<String>,
    /// The covering prefixes that the router has received.
    pub prefixes: Vec<IpNet>,
}

/// How badly a node serves an anycast address. A node can rely on one that serves it better.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Impairment {
    /// Its answers are right.
    None,
    /// Its zones are stale, or it cannot resolve.
    Partial,
    /// It fails its self-check.
    Total,
}

/// The options of a drain.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Drain {
    /// Stay drained after a restart.
    pub persist: bool,
    /// Also give up the addresses that no other node serves.
    pub force: bool,
}

/// A machine outside the cluster that has a service address too.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct OtherMachine {
    /// The service address.
    pub address: IpAddr,
    /// The machine's MAC address, such as `00:00:5e:00:53:01`.
    pub hardware: String,
    /// When a node noticed it, in milliseconds since 1970.
    pub since_ms: u64,
    /// Its name, if it is a node of Grapevine that says so.
    pub node: Option<String>,
    /// The name of its cluster.
    pub cluster: Option<String>,
    /// Whether the machine has the MAC address of the node that noticed it, like the copy of a virtual machine.
    pub is_copy: bool,
}

/// `00:00:5e:00:53:01`, or `ns1 of cluster lab (00:00:5e:00:53:01)`.
impl Display for OtherMachine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.node, &self.cluster) {
            (Some(node), Some(cluster)) => write!(f, "{node} of cluster {cluster} ({})", self.hardware),
            _ => f.write_str(&self.hardware),
        }
    }
}
