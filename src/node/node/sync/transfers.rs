//! Whole zone states on their way between nodes, in chunks, for a node that is too far behind to be sent single edits.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use grapevine_replication::{Digest, IncarnationId, Replica, StateChunks, StateDecoder, StateError, ZoneReplica};

use crate::node::wire::{Enclosed, Pulled};

/// The most states kept for peers. They share their unchanged parts with the present state. A peer whose state is not
/// kept any more begins anew.
const MAX_TRANSFERS: usize = 16;

/// How long a state is kept after the last request for it. Once the zone has changed, it takes memory of its own.
const KEEP_UNUSED: Duration = Duration::from_mins(2);

/// The number of recent serials whose versions are sent along with a zone.
pub(super) const POINTS_WITH_ZONE: usize = 256;

/// The most interrupted transfers kept.
const MAX_PARTIALS: usize = 4;

/// A state of which some chunks have arrived.
#[derive(Debug)]
pub(super) struct Partial {
    pub(super) incarnation: IncarnationId,
    /// Whether the state replaces the one here, instead of being merged with it.
    pub(super) is_repair: bool,
    pub(super) transfer: Digest,
    pub(super) count: u32,
    pub(super) state: Box<StateDecoder>,
    /// The chunks as they arrived. The state is stored on disk in this form.
    chunks: Vec<Vec<u8>>,
    /// The recent batches that came with it.
    log: Vec<Enclosed>,
}

impl Partial {
    /// Begins a state of `count` chunks with the first one.
    pub(super) fn new(
        incarnation: IncarnationId,
        transfer: Digest,
        count: u32,
        first: Vec<u8>,
        log: Vec<Enclosed>,
    ) -> Result<Partial, StateError> {
        let mut partial =
            Partial { incarnation, is_repair: false, transfer, count, state: Box::default(), chunks: Vec::new(), log };
        partial.push(first)?;
        Ok(partial)
    }

    /// Adds the next chunk. After an error the transfer is useless.
    pub(super) fn push(&mut self, chunk: Vec<u8>) -> Result<(), StateError> {
        self.state.push(&chunk)?;
        self.chunks.push(chunk);
        Ok(())
    }

    /// Whether all chunks have arrived.
    pub(super) fn is_whole(&self) -> bool {
        self.state.seen() >= self.count
    }

    /// The state, if all chunks have arrived.
    pub(super) fn finish(self) -> Result<StateChunks, StateError> {
        let log = self.log.iter().filter_map(|batch| batch.open().ok()).map(Arc::new).collect();
        Ok(StateChunks::received(self.state.finish()?, self.chunks, log))
    }
}

/// Interrupted transfers to this node. They can be resumed, with another peer too if it has the same state.
#[derive(Debug, Default)]
pub(super) struct Partials(Vec<Partial>);

impl Partials {
    /// Keeps the chunks of a state so far. Of one incarnation only the last transfer is kept.
    pub(super) fn put(&mut self, partial: Partial) {
        self.0.retain(|kept| kept.incarnation != partial.incarnation);
        if self.0.len() == MAX_PARTIALS {
            self.0.remove(0);
        }
        self.0.push(partial);
    }

    /// Drops the chunks of incarnations that are not wanted any more.
    pub(super) fn expire(&mut self, replica: &Replica) {
        self.0.retain(|kept| replica.wants(kept.incarnation));
    }

    /// Whether chunks of an incarnation's state are kept.
    pub(super) fn has(&self, incarnation: IncarnationId) -> bool {
        self.0.iter().any(|kept| kept.incarnation == incarnation)
    }

    /// Takes out the chunks of an incarnation's state.
    pub(super) fn take(&mut self, incarnation: IncarnationId) -> Option<Partial> {
        let at = self.0.iter().position(|kept| kept.incarnation == incarnation)?;
        Some(self.0.remove(at))
    }
}

/// The states that peers are fetching, the one used last at the end.
#[derive(Debug, Default)]
pub(super) struct Transfers(VecDeque<Transfer>);

#[derive(Debug)]
struct Transfer {
    id: Digest,
    state: StateChunks,
    /// The monotonic time at which it was first seen unused.
    unused_since: Option<Duration>,
}

impl Transfers {
    /// Sends the first chunk of a zone's present state. A state with more chunks is kept until the peer has them.
    pub(super) fn offer(&mut self, zone: &ZoneReplica) -> Pulled {
        let (digest, version) = zone.fingerprint();
        let hash =
            blake3::Hasher::new().update(&zone.state().incarnation().0).update(&digest.0).update(&version).finalize();
        let id = Digest(*hash.as_bytes().first_chunk().expect("32 bytes have 16"));
        let offered = |state: &StateChunks| {
            let first = state.get(0).expect("a state has at least one chunk");
            let points = zone.latest_points(POINTS_WITH_ZONE);
            Pulled::State { transfer: id, chunks: state.count(), first, points }
        };
        if let Some(known) = self.touch(id) {
            return offered(known);
        }
        let state = zone.state().chunks();
        let pulled = offered(&state);
        if !pulled.is_whole() {
            if self.0.len() == MAX_TRANSFERS {
                self.0.pop_front();
            }
            self.0.push_back(Transfer { id, state, unused_since: None });
        }
        pulled
    }

    /// One chunk of a kept state.
    pub(super) fn chunk(&mut self, id: Digest, index: u32) -> Option<Vec<u8>> {
        self.touch(id)?.get(index)
    }

    /// Drops the states that nobody fetches, and those of incarnations that are gone. To be called regularly.
    pub(super) fn expire(&mut self, replica: &Replica, now: Duration) {
        self.0.retain_mut(|kept| {
            let is_here = replica.get(kept.state.state().incarnation()).is_some();
            is_here && now < *kept.unused_since.get_or_insert(now) + KEEP_UNUSED
        });
    }

    /// The number of states that are kept.
    #[cfg(test)]
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    fn touch(&mut self, id: Digest) -> Option<&StateChunks> {
        let at = self.0.iter().position(|kept| kept.id == id)?;
        let kept = self.0.remove(at)?;
        self.0.push_back(Transfer { unused_since: None, ..kept });
        self.0.back().map(|kept| &kept.state)
    }
}
