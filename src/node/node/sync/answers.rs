//! Answers the requests of peers that fetch what they lack. The fetching side is [`super::pull`].

use std::sync::Arc;

use grapevine_dns::codec;
use grapevine_replication::{Batch, Digest, IncarnationId, Summary, VersionVector, ZoneReplica};

use super::Synchronisation;
use super::transfers::POINTS_WITH_ZONE;
use crate::node::state::NodeState;
use crate::node::wire::{Enclosed, Pulled, Response};

/// The most bytes of batches in one response. A peer that lacks more is sent the state, which comes in chunks. In
/// memory a batch takes several times its encoded size, and decoding stops at [`codec::MAX_DECODED`].
const MAX_BATCHES_BYTES: usize = 8 << 20;
/// The most bytes of whole batches that are sent with a state: a full log of ordinary edits. Others become receipts.
const MAX_LOG_BYTES: usize = 2 << 20;
/// The most memory of one such batch.
const MAX_LOGGED_WEIGHT: usize = 64 << 10;
/// No further incarnations are added to a response of this size.
const ENOUGH_BYTES: usize = 1 << 20;

impl Synchronisation {
    /// The batches or states that a peer lacks of the first incarnations it asks for: of one at least, of more while
    /// the response is small.
    pub(in crate::node) fn pulled(
        &mut self,
        state: &mut NodeState,
        wants: &[(IncarnationId, VersionVector)],
    ) -> Response {
        let (mut given, mut bytes) = (Vec::new(), 0);
        for (incarnation, have) in wants {
            state.compare_version(*incarnation, have);
            let zone = state.replica.get(*incarnation);
            let next = zone.map_or(Pulled::Gone, |zone| self.lacking(zone, have));
            let zone = zone.filter(|_| matches!(next, Pulled::State { .. }));
            let log = zone.map(|zone| log_since(zone, have)).filter(|log| !log.is_empty()).map(Pulled::Log);
            bytes += log.iter().chain([&next]).map(Pulled::size).sum::<usize>();
            let goes_on = bytes < ENOUGH_BYTES && next.is_whole();
            given.extend(log.into_iter().chain([next]));
            if !goes_on {
                break;
            }
        }
        Response::Pulled(given)
    }

    fn lacking(&mut self, zone: &ZoneReplica, have: &VersionVector) -> Pulled {
        match zone.delta(have) {
            Some(batches) if is_sendable(&batches) => Pulled::Batches {
                batches: batches.iter().map(|batch| Enclosed::new(batch)).collect(),
                points: zone.latest_points(POINTS_WITH_ZONE),
            },
            _ => self.transfers.offer(zone),
        }
    }

    /// The whole state of an incarnation, whatever the peer has.
    pub(in crate::node) fn whole_state(&mut self, state: &NodeState, incarnation: IncarnationId) -> Response {
        Response::Pulled(vec![state.replica.get(incarnation).map_or(Pulled::Gone, |zone| self.transfers.offer(zone))])
    }

    /// One more chunk of a state.
    pub(in crate::node) fn chunk(&mut self, transfer: Digest, index: u32) -> Response {
        self.transfers.chunk(transfer, index).map_or(Response::Gone, Response::Chunk)
    }
}

impl NodeState {
    /// The version of every zone here, for a peer whose digest is `theirs`.
    pub(in crate::node) fn summaries(&self, theirs: Digest) -> Response {
        let (root, served) = (self.replica.root(), self.durability.published_root());
        let initialised = self.bootstrap.is_done();
        if root == theirs && served == root {
            return Response::Same { served, initialised };
        }
        let zones = self.replica.summaries();
        let is_unserved = |zone: &Summary| {
            let held = self.replica.get(zone.incarnation);
            held.is_none_or(|held| !self.durability.serves(held.snapshot()))
        };
        let unserved = zones.iter().filter(|zone| is_unserved(zone)).map(|zone| zone.incarnation).collect();
        Response::Summaries { served, initialised, zones, unserved }
    }
}

/// Whether a peer can decode these batches in one message.
fn is_sendable(batches: &[Arc<Batch>]) -> bool {
    let mut bytes = 0;
    batches.iter().all(|batch| {
        bytes += codec::encode(&**batch).len();
        bytes <= MAX_BATCHES_BYTES
    })
}

/// The newest batches that a version lacks, in causal order.
fn log_since(zone: &ZoneReplica, have: &VersionVector) -> Vec<Enclosed> {
    let (mut log, mut room) = (Vec::new(), MAX_LOG_BYTES);
    for batch in zone.newest_batches().filter(|batch| !have.contains(batch.dot)) {
        let whole = (batch.weight() <= MAX_LOGGED_WEIGHT).then(|| Enclosed::new(batch)).filter(|it| it.size() <= room);
        room -= whole.as_ref().map_or(0, Enclosed::size);
        log.push(whole.unwrap_or_else(|| Enclosed::new(&batch.receipt())));
    }
    log.reverse();
    log
}
