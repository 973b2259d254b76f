//! The messages of zone replication: datagrams, and requests over streams.

use std::net::SocketAddr;

use grapevine_configuration::system_tables::{LEVEL, LOWEST_LEVEL};
use grapevine_dns::codec::{self, DecodeError, PROTOCOL};
use grapevine_dns::zone::Name;
use grapevine_membership::swim::{self, MemberEntry, MemberRecord, RosterDigest, StreamDemand};
use grapevine_replication::{
    ActorId, Batch, DepsBase, Digest, Dot, IncarnationId, Summary, VersionHash, VersionName, VersionVector,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::inquiry::{Inquiry, Reply};

/// The most bytes of batches in one datagram: with its head it is as long as the longest one about membership.
pub(super) const MAX_RUMOUR: usize = swim::MAX_PAYLOAD - GOSSIP_HEAD;
/// The most bytes of a [`Gossip`] without batches and points.
const GOSSIP_HEAD: usize = 60;

/// The first byte of a datagram with an [`Extension`].
const EXTENSION: u8 = 6 << KIND_BITS;

/// The kind of a datagram: the low bits of its first byte. The protocol's version is in the others.
const MEMBERSHIP: u8 = 0;
const REPLICATION: u8 = 1;
const CONFIRMATION: u8 = 2;
const QUESTION: u8 = 3;
const KIND_BITS: u32 = 2;

/// A datagram about zones.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Gossip {
    /// The sender's gossip address as members know it.
    pub(super) from: SocketAddr,
    /// As whom the sender makes its edits.
    pub(super) actor: Option<ActorId>,
    /// The digest over all the sender's zones, after what this datagram brings.
    pub(super) root: Digest,
    /// Whether the sender has synced with the cluster or started it.
    pub(super) initialised: bool,
    /// Whether the sender has news that did not fit a datagram: ask it now.
    pub(super) ask: bool,
    /// Which version each of the last published zones has under which serial.
    pub(super) points: Vec<(IncarnationId, u64, VersionHash)>,
    /// New batches.
    pub(super) batches: Vec<Enclosed>,
}

/// A datagram of one of the further kinds.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Extension {
    /// Gossip whose batches have shortened dependencies.
    Rumour(Gossip, Vec<ShortBatch>),
    /// See [`super::sync`].
    Census(Census),
    /// A datagram that came over a stream.
    Tunnel {
        /// The sender's gossip address.
        from: SocketAddr,
        /// Whether the sender wants streams from now on.
        demand: Option<StreamDemand>,
        /// The datagram.
        #[serde(with = "serde_bytes")]
        datagram: Vec<u8>,
    },
    /// The sender and all members that it knows support a level.
    Vote {
        /// The sender's gossip address.
        from: SocketAddr,
        /// The level.
        level: u8,
    },
    /// Members that hold up the level, and of which the sender knows only the address.
    Unreached {
        /// The sender's gossip address.
        from: SocketAddr,
        /// Their gossip addresses.
        peers: Vec<SocketAddr>,
    },
}

/// A batch with the difference of its dependencies to a base.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct ShortBatch {
    pub(super) base: DepsBase,
    pub(super) batch: Enclosed,
}

/// Why the batch in an envelope cannot be used.
#[derive(Debug, thiserror::Error)]
pub(super) enum EnvelopeError {
    /// It cannot be decoded.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// Its incarnation or its dot differs from the envelope's.
    #[error("it is not what its envelope says")]
    Mismatch,
}

impl ShortBatch {
    /// About how many bytes it takes.
    pub(super) fn size(&self) -> usize {
        const BASE: usize = 38;
        BASE + self.batch.size()
    }
}

/// The members that serve the sender's version.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Census {
    pub(super) gossip: Gossip,
    /// The hash of the sender's roster with all reports.
    pub(super) roster: u64,
    /// The hash of its live members.
    pub(super) live: u64,
    pub(super) serving: Serving,
    /// A reply gets none, because two nodes may each refuse a bit of the other.
    pub(super) is_reply: bool,
}

/// A set of live members.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Serving {
    Unknown,
    All,
    /// One bit for each, in the order of their addresses.
    These(#[serde(with = "serde_bytes")] Vec<u8>),
}

/// A batch on its way, named outside, so that one which the receiver cannot read costs it that one alone.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Enclosed {
    pub(super) incarnation: IncarnationId,
    pub(super) dot: Dot,
    #[serde(with = "serde_bytes")]
    pub(super) batch: Vec<u8>,
}

impl Enclosed {
    pub(super) fn new(batch: &Batch) -> Enclosed {
        Enclosed { incarnation: batch.incarnation, dot: batch.dot, batch: codec::encode(batch) }
    }

    /// About how many bytes it takes.
    pub(super) fn size(&self) -> usize {
        const HEAD: usize = 48;
        HEAD + self.batch.len()
    }

    pub(super) fn open(&self) -> Result<Batch, EnvelopeError> {
        let batch: Batch = codec::decode(&self.batch)?;
        let names_match = (batch.incarnation, batch.dot) == (self.incarnation, self.dot);
        if names_match { Ok(batch) } else { Err(EnvelopeError::Mismatch) }
    }
}

/// Why a message is not understood.
#[derive(Debug, thiserror::Error)]
pub(super) enum WireError {
    /// The sender speaks another version of the protocol.
    #[error(
        "it uses version {0} of the protocol between nodes, this one version {LEVEL}: run the same release of \
         grapevine on both"
    )]
    Version(u8),
    /// It does not decode.
    #[error(transparent)]
    Malformed(#[from] DecodeError),
}

/// A datagram about an edit that a client waits for.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Confirmation {
    /// Say so when you hold this version on your disk.
    Ask {
        /// The sender's gossip address.
        from: SocketAddr,
        /// To answer by.
        id: u64,
        /// The zone's incarnation.
        incarnation: IncarnationId,
        /// At least these batches.
        version: VersionVector,
        /// Whether the request is a retry. A member that lacks the version should then fetch it.
        again: bool,
    },
    /// It is on the sender's disk.
    Kept {
        /// The sender's gossip address.
        from: SocketAddr,
        /// As asked.
        id: u64,
    },
    /// The same, but the sender has made a concurrent edit that may conflict. From cluster level 9.
    KeptBeside {
        /// The sender's gossip address.
        from: SocketAddr,
        /// As asked.
        id: u64,
        /// That edit.
        rival: Dot,
    },
}

/// A request that a client waits for, or the answer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum MemberQuestion {
    /// A request.
    Ask {
        /// The sender's gossip address.
        from: SocketAddr,
        /// Identifies the request.
        id: u64,
        /// The request.
        inquiry: Inquiry,
    },
    /// The answer.
    Answer {
        /// The sender's gossip address.
        from: SocketAddr,
        /// The id of the request.
        id: u64,
        /// The answer; `None` if it does not fit a datagram.
        reply: Option<Reply>,
    },
}

/// A datagram, told apart by its first byte.
#[derive(Debug)]
pub(super) enum Datagram<'a> {
    Membership(&'a [u8]),
    Gossip(Gossip),
    Confirmation(Confirmation),
    Question(MemberQuestion),
    Extension(Extension),
}

pub(super) fn extension_datagram(message: &Extension) -> Vec<u8> {
    codec::encode_after(vec![EXTENSION], message)
}

/// The answer to a refused node. Every release logs a datagram of an unknown version.
pub(super) fn refusal_datagram() -> Vec<u8> {
    vec![LEVEL << KIND_BITS]
}

/// Whether a datagram is about membership, which chooses the transport itself.
pub(super) fn is_about_membership(datagram: &[u8]) -> bool {
    datagram.first() == Some(&(PROTOCOL << KIND_BITS | MEMBERSHIP))
}

pub(super) fn membership_datagram(payload: &[u8]) -> Vec<u8> {
    [&[PROTOCOL << KIND_BITS | MEMBERSHIP], payload].concat()
}

pub(super) fn gossip_datagram(gossip: &Gossip) -> Vec<u8> {
    codec::encode_after(vec![PROTOCOL << KIND_BITS | REPLICATION], gossip)
}

pub(super) fn confirmation_datagram(message: &Confirmation) -> Vec<u8> {
    codec::encode_after(vec![PROTOCOL << KIND_BITS | CONFIRMATION], message)
}

pub(super) fn question_datagram(message: &MemberQuestion) -> Vec<u8> {
    codec::encode_after(vec![PROTOCOL << KIND_BITS | QUESTION], message)
}

pub(super) fn parse_datagram(bytes: &[u8]) -> Result<Datagram<'_>, WireError> {
    let (first, payload) = bytes.split_first().ok_or_else(|| DecodeError::new("an empty datagram"))?;
    let (version, kind) = (first >> KIND_BITS, first & ((1 << KIND_BITS) - 1));
    match kind {
        _ if *first == EXTENSION => Ok(Datagram::Extension(codec::decode_datagram(payload)?)),
        _ if version != PROTOCOL => Err(WireError::Version(version)),
        MEMBERSHIP => Ok(Datagram::Membership(payload)),
        REPLICATION => Ok(Datagram::Gossip(codec::decode_datagram(payload)?)),
        CONFIRMATION => Ok(Datagram::Confirmation(codec::decode_datagram(payload)?)),
        QUESTION => Ok(Datagram::Question(codec::decode_datagram(payload)?)),
        _ => Err(DecodeError::new("unknown kind of datagram").into()),
    }
}

/// Encodes a request or a response, the protocol's version first.
pub(super) fn encode<T: Serialize>(message: &T) -> Vec<u8> {
    codec::encode(&(PROTOCOL, message))
}

/// Decodes a request or a response.
pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, WireError> {
    match bytes.split_first() {
        Some((&(PROTOCOL | LOWEST_LEVEL | LEVEL), message)) => Ok(codec::decode(message)?),
        Some((&version, _)) => Err(WireError::Version(version)),
        None => Err(DecodeError::new("an empty message").into()),
    }
}

/// A request to another node over a stream. Responses are stateless, except for a transfer's chunks.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Request {
    /// Retired: only nodes below the lowest level send it.
    Roster(Vec<MemberRecord>),
    /// Which version of each zone is held, unless the root is this one.
    Summaries {
        /// The requester's root.
        root: Digest,
    },
    /// The edits that the requester lacks, given its version vector of each incarnation.
    Pull(Vec<(IncarnationId, VersionVector)>),
    /// The whole state of one incarnation, whatever the requester has: to compare and repair.
    State {
        /// Which incarnation.
        incarnation: IncarnationId,
    },
    /// One more chunk of a state.
    Chunk {
        /// Which transfer.
        transfer: Digest,
        /// Which chunk, from 0.
        index: u32,
    },
    /// A request that the member's shell handles.
    Inquiry(Inquiry),
    /// An older version of a zone.
    Version {
        /// The zone.
        zone: Name,
        /// Which version.
        wanted: VersionName,
        /// Versions that the requester has served recently, to tell the difference to.
        known: Vec<VersionHash>,
    },
    /// The members that differ from a roster with this digest.
    Members(Box<RosterDigest>),
}

/// The answer to a [`Request`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Response {
    /// Retired.
    Roster(Vec<MemberRecord>),
    /// Both hold the same.
    Same {
        /// The digest over all zones as the answering node serves them: what it cannot store it does not serve.
        served: Digest,
        /// Whether the answering node has synced with the cluster or started it.
        initialised: bool,
    },
    /// A summary of each zone.
    Summaries {
        /// The digest over all zones as the answering node serves them.
        served: Digest,
        /// Whether the answering node has synced with the cluster or started it.
        initialised: bool,
        /// The responder's zones, the metazone first.
        zones: Vec<Summary>,
        /// The incarnations among them that it does not serve as it holds them.
        unserved: Vec<IncarnationId>,
    },
    /// The missing edits of the first few requested incarnations, in order. The requester pulls the others
    /// again. A state of several chunks is the last.
    Pulled(Vec<Pulled>),
    /// One chunk.
    Chunk(#[serde(with = "serde_bytes")] Vec<u8>),
    /// Not held, or not any more.
    Gone,
    /// The reply to an inquiry.
    Reply(Reply),
    /// An older version of a zone, packed.
    Version(#[serde(with = "serde_bytes")] Vec<u8>),
    /// The version that was asked for is not in the history.
    NoVersion {
        /// Whether the version may have been pruned from the history.
        pruned: bool,
    },
    /// The answering node and some members, with their reports.
    Members(Vec<MemberEntry>),
}

/// The result of a pull for one incarnation.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Pulled {
    /// Batches in causal order.
    Batches {
        /// The batches that the requester lacks.
        batches: Vec<Enclosed>,
        /// Under which serial the answering node served which version recently.
        points: Vec<(u64, VersionHash)>,
    },
    /// The whole state instead, the first chunk right away.
    State {
        /// To ask for the other chunks by.
        transfer: Digest,
        /// How many chunks.
        chunks: u32,
        /// Chunk 0.
        #[serde(with = "serde_bytes")]
        first: Vec<u8>,
        /// As with batches.
        points: Vec<(u64, VersionHash)>,
    },
    /// Not held, or not any more.
    Gone,
    /// The recent batches that the requester lacks, in causal order. It precedes a state that contains them.
    Log(Vec<Enclosed>),
}

impl Pulled {
    /// About how many bytes it takes.
    pub(super) fn size(&self) -> usize {
        match self {
            Pulled::Batches { batches, .. } | Pulled::Log(batches) => batches.iter().map(Enclosed::size).sum(),
            Pulled::State { first, .. } => first.len(),
            Pulled::Gone => 1,
        }
    }

    /// Whether nothing of it has to be asked for again.
    pub(super) fn is_whole(&self) -> bool {
        !matches!(self, Pulled::State { chunks: 2.., .. })
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn the_longest_datagram_with_batches_is_not_too_long() {
        let (incarnation, actor) = (IncarnationId([0xff; 16]), ActorId([0xff; 16]));
        let mut batch = Enclosed { incarnation, dot: Dot { actor, seq: u64::MAX }, batch: Vec::new() };
        batch.batch = vec![0xff; MAX_RUMOUR - batch.size()];
        let gossip = Gossip {
            from: ([0xffff_u16; 8], u16::MAX).into(),
            actor: Some(actor),
            root: Digest([0xff; 16]),
            initialised: true,
            ask: true,
            points: Vec::new(),
            batches: vec![batch],
        };
        let datagram = gossip_datagram(&gossip);
        assert!(datagram.len() <= swim::MAX_PAYLOAD, "{} bytes", datagram.len());
        assert_matches!(parse_datagram(&datagram), Ok(Datagram::Gossip(_)));
        let base = DepsBase { batch: Some(Dot { actor, seq: u64::MAX }), hash: [0xff; 8] };
        let mut short = ShortBatch { base, batch: Enclosed { batch: Vec::new(), ..gossip.batches[0].clone() } };
        short.batch.batch = vec![0xff; MAX_RUMOUR - short.size()];
        let datagram = extension_datagram(&Extension::Rumour(Gossip { batches: Vec::new(), ..gossip }, vec![short]));
        assert!(datagram.len() <= swim::MAX_PAYLOAD, "{} bytes", datagram.len());
    }
}
