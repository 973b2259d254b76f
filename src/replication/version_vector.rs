//! Version vectors: the number of batches of each actor in a state.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize, Serializer};

use crate::{ActorId, Dot};

/// The number of the last batch of each actor in a state. Batches apply in order, so it stands for all earlier ones,
/// and equal vectors mean equal states.
///
/// The entries are sorted by actor. Most vectors have one or two, for which a tree would take ten times the memory.
#[derive(Clone, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(try_from = "BTreeMap<ActorId, u64>")]
pub struct VersionVector(Vec<(ActorId, u64)>);

/// The most batches in a received vector: more than will ever be made, but few enough that sums with serials fit 64
/// bits.
const MAX_TOTAL: u64 = 1 << 56;

/// The vector has more batches than can have been made.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("a version vector counts more batches than can have been made")]
pub struct VectorError;

impl TryFrom<BTreeMap<ActorId, u64>> for VersionVector {
    type Error = VectorError;

    fn try_from(counts: BTreeMap<ActorId, u64>) -> Result<VersionVector, VectorError> {
        let total = counts.values().try_fold(0_u64, |total, &count| total.checked_add(count));
        total
            .filter(|total| *total <= MAX_TOTAL)
            .map(|_| VersionVector(counts.into_iter().collect()))
            .ok_or(VectorError)
    }
}

impl Serialize for VersionVector {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.iter())
    }
}

impl VersionVector {
    /// The vector of a state without batches.
    pub fn new() -> VersionVector {
        VersionVector::default()
    }

    /// The number of the last batch of an actor; 0 if there is none.
    pub fn get(&self, actor: ActorId) -> u64 {
        self.position(actor).map_or(0, |at| self.0[at].1)
    }

    fn position(&self, actor: ActorId) -> Result<usize, usize> {
        self.0.binary_search_by_key(&actor, |(actor, _)| *actor)
    }

    /// Whether the batch is in the state.
    pub fn contains(&self, dot: Dot) -> bool {
        self.get(dot.actor) >= dot.seq
    }

    /// Whether all batches of `other` are in this state.
    pub fn includes(&self, other: &VersionVector) -> bool {
        other.iter().all(|(actor, seq)| self.get(actor) >= seq)
    }

    /// Adds a batch.
    pub fn advance(&mut self, dot: Dot) {
        match self.position(dot.actor) {
            Ok(at) => self.0[at].1 = self.0[at].1.max(dot.seq),
            Err(at) => {
                self.0.reserve_exact(usize::from(self.0.is_empty()));
                self.0.insert(at, (dot.actor, dot.seq));
            }
        }
    }

    /// Adds all batches of another vector.
    pub fn merge(&mut self, other: &VersionVector) {
        self.0.extend(other.iter());
        self.0.sort_by_key(|&(actor, seq)| (actor, Reverse(seq)));
        self.0.dedup_by_key(|(actor, _)| *actor);
    }

    /// All actors with the number of their last batch.
    pub fn iter(&self) -> impl Iterator<Item = (ActorId, u64)> {
        self.0.iter().copied()
    }

    /// The same as plain values, as tables store them.
    pub fn to_pairs(&self) -> Vec<([u8; 16], u64)> {
        self.iter().map(|(actor, seq)| (actor.0, seq)).collect()
    }

    /// The vector with all these batches.
    pub fn of_pairs(pairs: &[([u8; 16], u64)]) -> VersionVector {
        let mut version = VersionVector::new();
        pairs.iter().for_each(|&(actor, seq)| version.advance(Dot { actor: ActorId(actor), seq }));
        version
    }

    /// The batches that another vector has too.
    pub fn shared_with(&self, other: &VersionVector) -> VersionVector {
        VersionVector(
            self.iter().map(|(actor, seq)| (actor, seq.min(other.get(actor)))).filter(|it| it.1 > 0).collect(),
        )
    }

    /// The number of batches in the state, which is a part of the serial.
    pub fn total(&self) -> u64 {
        self.iter().fold(0, |total: u64, (_, count)| total.saturating_add(count))
    }

    /// A short hash that identifies the version, as in the marker of a zone file.
    pub fn hash(&self) -> [u8; 8] {
        let mut hasher = blake3::Hasher::new();
        for (actor, seq) in self.iter() {
            hasher.update(&actor.0);
            hasher.update(&seq.to_be_bytes());
        }
        *hasher.finalize().as_bytes().first_chunk().expect("32 bytes have 8")
    }
}

#[cfg(test)]
mod tests {
    use grapevine_dns::codec;

    use super::*;

    #[test]
    fn a_vector_that_counts_too_much_is_not_decoded() {
        let vector = |seqs: &[u64]| {
            let mut vector = VersionVector::new();
            for (index, &seq) in seqs.iter().enumerate() {
                vector.advance(Dot { actor: ActorId([index as u8; 16]), seq });
            }
            vector
        };
        let sane = vector(&[1, 2, 3]);
        assert_eq!(codec::decode::<VersionVector>(&codec::encode(&sane)).expect("a sane vector"), sane);
        for hostile in [&[u64::MAX][..], &[u64::MAX, u64::MAX], &[MAX_TOTAL, 1]] {
            assert!(codec::decode::<VersionVector>(&codec::encode(&vector(hostile))).is_err(), "{hostile:?}");
        }
        assert_eq!(vector(&[u64::MAX, u64::MAX]).total(), u64::MAX);
    }
}
