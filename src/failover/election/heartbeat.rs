//! The message with which nodes share what they hold.

use std::net::IpAddr;

use grapevine_dns::codec;
use serde::{Deserialize, Serialize};

/// The format of heartbeats. A node ignores those of another format, and so counts as absent for them.
const VERSION: u8 = 1;

/// How well a node can hold addresses. Nodes are chosen in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Fitness {
    /// It answers, and its zones are as new as those of the others.
    Fit,
    /// It fails its self-check, its zones are stale, or it cannot resolve.
    Unfit,
    /// An operator has drained it.
    Drained,
    /// It is about to stop.
    Stopping,
}

/// The right of a node to an address. If two nodes hold it, the greater claim counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub struct Claim {
    /// Whether the node heard others when it took the address. A node that was cut off did not, and gives it back.
    pub heard_others: bool,
    /// This rises each time a node takes the address.
    pub term: u64,
}

/// The part of a node in holding an address.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum AddressPart {
    /// It can take the address.
    #[default]
    Ready,
    /// It holds the address.
    Holds(Claim),
    /// It still holds the address, until this node has it.
    HandsOver(Claim, String),
}

impl AddressPart {
    /// The node's claim, if it holds the address.
    pub(super) fn claim(&self) -> Option<Claim> {
        match self {
            AddressPart::Ready => None,
            AddressPart::Holds(claim) | AddressPart::HandsOver(claim, _) => Some(*claim),
        }
    }
}

/// A node's message to the others of its network.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Heartbeat {
    /// The name of the node.
    pub node: String,
    /// How well it can hold addresses.
    pub fitness: Fitness,
    /// For how long it has been fit, in milliseconds.
    pub fit_for_ms: u64,
    /// The time until its next heartbeat, in milliseconds.
    pub next_ms: u32,
    /// Its part for each address that it takes part in.
    pub parts: Vec<(IpAddr, AddressPart)>,
}

/// The bytes are no heartbeat that this release understands.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("no heartbeat, or one of another release")]
pub struct HeartbeatError;

impl Heartbeat {
    /// The heartbeat as it is sent, before it is sealed.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(&(VERSION, self))
    }

    /// Reads a heartbeat. Later releases may add something at its end.
    pub fn decode(bytes: &[u8]) -> Result<Heartbeat, HeartbeatError> {
        match codec::decode_datagram_prefix(bytes) {
            Ok(((VERSION, heartbeat), _)) => Ok(heartbeat),
            _ => Err(HeartbeatError),
        }
    }
}
