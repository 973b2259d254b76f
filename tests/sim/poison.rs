//! Messages that a faulty or different member could send: bytes without a meaning, batches that break a limit of DNS or
//! of the protocol, and a second batch with a used number.
//!
//! The formats of messages are repeated here on purpose, because they are private to the node.

use std::net::SocketAddr;

use grapevine_dns::codec::{self, PROTOCOL};
use grapevine_dns::zone::{Name, Rdata, RecordKey, RecordType};
use grapevine_replication::{ActorId, Batch, Digest, Dot, IncarnationId};
use rand::rngs::StdRng;
use rand::seq::IteratorRandom;
use rand::{Rng, RngExt};
use serde::{Deserialize, Serialize};

/// The simulator's name for [`grapevine_node::node::Effect::Malformed`].
pub const MALFORMED: &str = "malformed message";

/// The alarms that such messages cause, the more specific ones first. Any other report of a node is an error.
pub const PROVOKED: &[&str] = &[
    "is not applied: malformed message",
    MALFORMED,
    "there are two different batches with this number",
    "is not applied",
    "sent a zone that this node does not accept",
    "are ignored",
];

/// First byte of a datagram about zones: the version and a kind.
const REPLICATION: u8 = PROTOCOL << 2 | 1;
/// The number of the response with pulled data.
const PULLED: u32 = 3;

/// A batch in its envelope.
type Enclosed = (IncarnationId, Dot, Vec<u8>);
/// A zone's serial and version.
type Point = (u64, [u8; 8]);
/// The content of a datagram, field by field: the sender, its actor, its root digest, whether it has synchronised,
/// whether to ask it, the versions of its zones, batches.
type Gossip = (SocketAddr, Option<ActorId>, Digest, bool, bool, Vec<(IncarnationId, u64, [u8; 8])>, Vec<Enclosed>);

/// The pulled data of one incarnation.
#[derive(Serialize, Deserialize)]
enum Pulled {
    Batches(Vec<Enclosed>, Vec<Point>),
    State(Digest, u32, Vec<u8>, Vec<Point>),
    Gone,
    Log(Vec<Enclosed>),
}

/// Random bytes.
pub fn garbage(rng: &mut StdRng) -> Vec<u8> {
    let mut bytes = vec![0; rng.random_range(0..200)];
    rng.fill_bytes(&mut bytes);
    if let Some(kind) = bytes.first_mut() {
        *kind = [PROTOCOL << 2, REPLICATION, 7][rng.random_range(0..3)];
    }
    bytes
}

/// A datagram with a batch.
pub fn rumour(from: SocketAddr, batch: Batch, rng: &mut StdRng) -> Vec<u8> {
    let mut root = Digest::default();
    rng.fill_bytes(&mut root.0);
    let gossip: Gossip = (from, None, root, true, false, Vec::new(), vec![enclose(&batch)]);
    let mut bytes = vec![REPLICATION];
    bytes.extend(codec::encode(&gossip));
    bytes
}

/// A batch of an unknown actor, like a real one except for the part that is invalid.
pub fn illegal(like: &Batch, rng: &mut StdRng) -> Batch {
    let mut actor = ActorId([0; 16]);
    rng.fill_bytes(&mut actor.0);
    let mut batch = Batch { dot: Dot { actor, seq: 1 }, removes: Vec::new(), ttls: Vec::new(), ..like.clone() };
    break_it(&mut batch, rng.random_range(0..6));
    if rng.random_bool(0.2) {
        batch.dot.seq = 3;
    }
    batch
}

/// Another batch with the same dot.
pub fn forged(real: &Batch) -> Batch {
    let mut batch = real.clone();
    batch.adds = vec![RecordKey {
        owner: batch.zone.child(b"forged").expect("a short name"),
        rtype: RecordType::A,
        rdata: Rdata::new([192, 0, 2, 1].as_slice()),
    }];
    batch
}

fn enclose(batch: &Batch) -> Enclosed {
    (batch.incarnation, batch.dot, codec::encode(batch))
}

fn break_it(batch: &mut Batch, how: u32) {
    let key = |owner: Name, rtype, rdata: &[u8]| RecordKey { owner, rtype, rdata: Rdata::new(rdata) };
    let elsewhere: Name = "victim.test.".parse().expect("a name");
    match how {
        0 => batch.adds.push(key(elsewhere, RecordType::A, &[192, 0, 2, 1])),
        1 => batch.adds.push(key(batch.zone.clone(), RecordType::A, &[192, 0, 2])),
        2 => batch.adds.push(key(batch.zone.clone(), RecordType::SOA, &[0, 0])),
        3 => batch.zone = elsewhere,
        4 => batch.floor = Some(1 << 60),
        _ => batch.source.note = "x".repeat(1 << 10),
    }
}

/// Damages an answer to a request: cuts it off, replaces it or a state in it by random bytes, or makes one of its
/// batches invalid. `None` if there is nothing to damage.
pub fn spoil(payload: &[u8], rng: &mut StdRng) -> Option<Vec<u8>> {
    match rng.random_range(0..3) {
        0 => Some(payload[..rng.random_range(0..payload.len())].to_vec()),
        1 => Some(garbage(rng)),
        _ => {
            if !payload.starts_with(&[PROTOCOL, PULLED as u8]) {
                return None;
            }
            let (head, mut pulled): ((u8, u32), Vec<Pulled>) = codec::decode(payload).expect("a response");
            if let [Pulled::State(_, _, first, _), ..] | [Pulled::Log(_), Pulled::State(_, _, first, _), ..] =
                &mut pulled[..]
            {
                *first = garbage(rng);
                return Some(codec::encode(&(head, pulled)));
            }
            let batches = pulled.iter_mut().flat_map(|pulled| match pulled {
                Pulled::Batches(batches, _) | Pulled::Log(batches) => batches.as_mut_slice(),
                _ => &mut [],
            });
            let (_, dot, bytes) = batches.choose(rng)?;
            match rng.random_range(0..8) {
                6 => *bytes = garbage(rng),
                7 => dot.seq += 1,
                how => {
                    let mut batch: Batch = codec::decode(bytes).expect("a batch");
                    break_it(&mut batch, how);
                    *bytes = codec::encode(&batch);
                }
            }
            Some(codec::encode(&(head, pulled)))
        }
    }
}
