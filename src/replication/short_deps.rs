//! The dependencies of a batch in a few bytes, however many actors have edited its zone.
//!
//! They are sent as the difference to the version after an earlier batch, with a hash of the whole. A receiver that lacks
//! that batch tries its own version, and otherwise fetches the batch in full.

use serde::{Deserialize, Serialize};

use crate::{Batch, Dot, VersionHash, VersionVector, ZoneReplica};

/// The number of recent batches among which a base is searched. Few batches are concurrent with an edit.
const SEARCHED: usize = 64;

/// The data that a receiver needs besides the difference to restore the dependencies of a batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DepsBase {
    /// The batch that the difference refers to, if the sender has one.
    pub batch: Option<Dot>,
    /// The hash of all dependencies.
    pub hash: VersionHash,
}

impl ZoneReplica {
    /// The batch with only those dependencies that differ from its base.
    pub fn shorten_deps(&self, batch: &Batch) -> (DepsBase, Batch) {
        let base = self.newest_batches().take(SEARCHED).find(|earlier| batch.deps.contains(earlier.dot));
        let mut deps = VersionVector::new();
        if let Some(known) = base.map(|base| base.version_after()) {
            let dots = batch.deps.iter().map(|(actor, seq)| Dot { actor, seq });
            dots.filter(|dot| !known.contains(*dot)).for_each(|dot| deps.advance(dot));
        }
        (DepsBase { batch: base.map(|base| base.dot), hash: batch.deps.hash() }, Batch { deps, ..batch.clone() })
    }

    /// All dependencies of a shortened batch. `None` if this node cannot restore them.
    pub fn restore_deps(&self, base: DepsBase, difference: &VersionVector) -> Option<VersionVector> {
        let base_batch = base.batch.and_then(|dot| self.batch(dot).or_else(|| self.pending_batch(dot)));
        let mut deps = base_batch.map_or_else(|| self.state().version().clone(), |batch| batch.version_after());
        deps.merge(difference);
        (deps.hash() == base.hash).then_some(deps)
    }
}
