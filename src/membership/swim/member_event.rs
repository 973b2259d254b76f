//! An entry of the member event log.

use std::fmt;
use std::net::{IpAddr, SocketAddr};

use serde::{Deserialize, Serialize};

/// A change of a member, as one node saw it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct MemberEvent {
    /// Counts the events since the node started, from 1.
    pub number: u64,
    /// The time, in milliseconds since 1970.
    pub at_ms: u64,
    /// The member's name.
    pub member: String,
    /// Its gossip address.
    pub gossip: SocketAddr,
    /// The change.
    pub kind: MemberEventKind,
    /// The evidence or the cause.
    pub reason: String,
    /// The nodes whose own probes the member did not answer.
    pub witnesses: Vec<String>,
    /// The service address, if the event is about one.
    pub address: Option<IpAddr>,
}

/// The reason with the witnesses.
impl fmt::Display for MemberEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.reason)?;
        if self.witnesses.is_empty() { Ok(()) } else { write!(f, "; witnesses: {}", self.witnesses.join(", ")) }
    }
}

/// The kind of a [`MemberEvent`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MemberEventKind {
    /// The node has learned of the member.
    Joined,
    /// The member has a new process.
    Restarted,
    /// The member has a new gossip address.
    Moved,
    /// The member is suspected.
    Suspected,
    /// The suspicion has ended.
    Refuted,
    /// The member was declared down.
    Failed,
    /// The member is alive again, without a restart.
    Returned,
    /// The member was stopped.
    Left,
    /// An operator has removed the member.
    Forgotten,
    /// No member answers the node.
    Isolated,
    /// The node reaches the member over TCP, because datagrams are dropped.
    TcpFallback,
    /// The node reaches the member over UDP again.
    UdpRestored,
    /// The member holds a service address.
    AddressTaken,
    /// The member has given up a service address.
    AddressReleased,
    /// The member announces a service address to routers.
    AddressAnnounced,
    /// The member has withdrawn a service address from routers.
    AddressWithdrawn,
}

/// The same word as in JSON.
impl fmt::Display for MemberEventKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}
