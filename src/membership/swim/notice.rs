//! Messages between members beside those of SWIM.

use std::net::SocketAddr;
use std::sync::Arc;

use foca::Header;
use grapevine_dns::codec::{decode_datagram_prefix, encode, encode_after};
use serde::{Deserialize, Serialize};

use super::{Identity, Malformed, VersionedReport};

/// First byte of a payload that contains a packet of foca's.
const SWIM: u8 = 0;
/// First byte of a payload that contains a [`Notice`].
const NOTICE: u8 = 1;

/// A message of this module.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum Notice {
    /// This run of the node ended on purpose: the node left, it did not fail.
    Goodbye(Identity),
    /// A request for the receiver's identity. See [`super::duplicates`].
    Identify {
        /// A random number for the answer to repeat.
        question: u64,
    },
    /// The answer to [`Notice::Identify`].
    Identified {
        /// The number from the request.
        question: u64,
        /// The identity of the sender.
        identity: Identity,
    },
    /// Sent to a node that returned with too low a generation. It must begin one above `last`.
    Outdated {
        /// The latest known run of that node.
        last: Identity,
    },
    /// The sender has relayed a probe of the receiver, and its target has not answered.
    Nack {
        /// The number of the probe.
        probe: foca::ProbeNumber,
    },
    /// A member did not answer a node.
    Witness(Testimony),
    /// A node's report about itself.
    Report(Arc<VersionedReport>),
    /// A test of the path between two nodes.
    Echo(Echo),
}

/// A node's statement that a member did not answer it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Testimony {
    pub(super) suspect: Identity,
    pub(super) incarnation: foca::Incarnation,
    pub(super) witness: SocketAddr,
}

/// The way of an echo, in both directions.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum EchoKind {
    Small,
    Large,
    Stream,
}

/// A request or a reply of a test.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Echo {
    pub(super) number: u64,
    pub(super) kind: EchoKind,
    pub(super) is_reply: bool,
    #[serde(with = "serde_bytes")]
    pub(super) padding: Vec<u8>,
}

/// A payload, parsed according to its first byte.
#[derive(Debug)]
pub(super) enum Payload<'a> {
    Swim(&'a [u8]),
    Notice(Notice),
}

impl<'a> Payload<'a> {
    pub(super) fn parse(payload: &'a [u8]) -> Result<Payload<'a>, Malformed> {
        match payload.split_first() {
            Some((&SWIM, packet)) => Ok(Payload::Swim(packet)),
            Some((&NOTICE, bytes)) => match decode_datagram_prefix(bytes)? {
                (notice, used) if used == bytes.len() => Ok(Payload::Notice(notice)),
                _ => Err(Malformed("bytes left over after a notice".to_owned())),
            },
            Some((other, _)) => Err(Malformed(format!("unknown kind {other}"))),
            None => Err(Malformed("empty".to_owned())),
        }
    }
}

/// A packet of foca's as a payload.
pub(super) fn swim_payload(packet: &[u8]) -> Vec<u8> {
    [&[SWIM], packet].concat()
}

/// A payload in foca's format: the header, and two bytes of count before any updates.
pub(super) fn packet_payload(header: &Header<Identity>, updates: &[foca::Member<Identity>]) -> Vec<u8> {
    let mut payload = swim_payload(&encode(header));
    if !updates.is_empty() {
        payload.extend((updates.len() as u16).to_be_bytes());
        payload.extend(updates.iter().flat_map(encode));
    }
    payload
}

impl Notice {
    pub(super) fn payload(&self) -> Vec<u8> {
        encode_after(vec![NOTICE], self)
    }
}
