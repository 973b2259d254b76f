//! Recent batches in memory, for peers that lack a few.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::Arc;

use grapevine_dns::zone::RecordKey;

use crate::copied_set::CopiedSet;
use crate::{Batch, Dot, VersionVector};

/// The number of batches kept: some minutes of fast editing. A peer that lacks more receives the whole state.
const MAX_BATCHES: usize = 4096;
/// The most records in all kept batches, so that bulk edits do not fill the memory.
const MAX_RECORDS: usize = 200_000;

/// The most bytes in all kept batches. On disk they stay as long as here.
const MAX_BYTES: usize = 16 << 20;

/// The last batches of one incarnation, in the order in which they were applied here.
#[derive(Clone, Debug, Default)]
pub(super) struct Log {
    by_dot: BTreeMap<Dot, (u64, Arc<Batch>)>,
    order: VecDeque<Dot>,
    records: usize,
    bytes: usize,
    /// The kept batches with a client's request id.
    by_request: HashMap<String, Dot>,
    /// Pairs of batches that two nodes made for the same request while they were separated.
    repeated: Vec<[Dot; 2]>,
    /// The inherited records of a view that an update has deleted, each with a concurrent update that has copied it.
    copied: Vec<(RecordKey, Dot)>,
    /// The RRsets of a view that were updated while their copies were dropped, each with the later of the two batches.
    stranded: BTreeMap<CopiedSet, Dot>,
}

impl Log {
    /// Adds the batch that was applied at `position`.
    pub(super) fn push(&mut self, position: u64, batch: Arc<Batch>) {
        self.records += weight(&batch);
        self.bytes += batch.weight();
        self.order.push_back(batch.dot);
        if let Some(request) = &batch.source.request {
            let earlier = self.by_request.insert(request.id.clone(), batch.dot);
            let is_same = |earlier: &Dot| {
                self.get(*earlier)
                    .is_some_and(|one| one.source.request == batch.source.request && one.is_concurrent_with(&batch))
            };
            self.repeated.extend(earlier.filter(is_same).map(|earlier| [earlier, batch.dot]));
        }
        if batch.may_change_copies() {
            let mut concurrent = self.concurrent_with(&batch);
            concurrent.retain(|other| other.may_change_copies());
            self.copied.extend(concurrent.iter().flat_map(|it| [it.copied_by(&batch), batch.copied_by(it)].concat()));
            let rrsets = concurrent.iter().flat_map(|it| batch.stranded_by(it).chain(it.stranded_by(&batch)));
            self.stranded.extend(rrsets.map(|rrset| (rrset, batch.dot)));
        }
        self.by_dot.insert(batch.dot, (position, batch));
        let is_too_large = |log: &Log| log.records > MAX_RECORDS || log.bytes > MAX_BYTES;
        while self.order.len() > MAX_BATCHES || is_too_large(self) && self.order.len() > 1 {
            let oldest = self.order.pop_front().and_then(|dot| self.by_dot.remove(&dot));
            let Some((_, oldest)) = oldest else { continue };
            self.records -= weight(&oldest);
            self.bytes -= oldest.weight();
            self.repeated.retain(|pair| !pair.contains(&oldest.dot));
            self.copied.retain(|(_, copy)| *copy != oldest.dot);
            self.stranded.retain(|_, dot| *dot != oldest.dot);
            if let Some(request) = &oldest.source.request
                && self.by_request.get(&request.id) == Some(&oldest.dot)
            {
                self.by_request.remove(&request.id);
            }
        }
    }

    /// The batches that a new one has not seen. It visits only the newest ones of each actor.
    fn concurrent_with(&self, batch: &Batch) -> Vec<Arc<Batch>> {
        let (mut found, mut next) = (Vec::new(), self.by_dot.last_key_value());
        while let Some((&dot, (_, other))) = next {
            let is_seen = batch.deps.contains(dot);
            found.extend(batch.is_concurrent_with(other).then(|| other.clone()));
            next = self.by_dot.range(..if is_seen { Dot { seq: 0, ..dot } } else { dot }).next_back();
        }
        found
    }

    /// How many of the last of these batches can be added without dropping one that a version lacks.
    pub(super) fn room_for(&self, batches: &[Arc<Batch>], version: &VersionVector) -> usize {
        let needed = self.order.iter().skip_while(|dot| version.contains(**dot)).count();
        let (mut records, mut bytes) = (0, 0);
        let fits = |batch: &&Arc<Batch>| {
            (records, bytes) = (records + weight(batch), bytes + batch.weight());
            records <= MAX_RECORDS && bytes <= MAX_BYTES
        };
        let all = self.newest().take(needed).chain(batches.iter().rev());
        all.take(MAX_BATCHES).take_while(fits).count().saturating_sub(needed)
    }

    /// The batch of a client's request.
    pub(super) fn requested(&self, id: &str) -> Option<&Arc<Batch>> {
        self.get(*self.by_request.get(id)?)
    }

    /// The last batches that were applied, the newest first.
    pub(super) fn newest(&self) -> impl Iterator<Item = &Arc<Batch>> {
        self.order.iter().rev().filter_map(|dot| self.get(*dot))
    }

    /// Pairs of batches that two nodes made for the same request.
    pub(super) fn repeated(&self) -> impl Iterator<Item = [&Batch; 2]> {
        self.repeated.iter().filter_map(|[one, other]| Some([&**self.get(*one)?, &**self.get(*other)?]))
    }

    /// The inherited records that an update has deleted, each with a concurrent update that has copied it.
    pub(super) fn copied(&self) -> &[(RecordKey, Dot)] {
        &self.copied
    }

    /// The copies that were dropped concurrently with an update.
    pub(super) fn stranded(&self) -> impl Iterator<Item = &CopiedSet> {
        self.stranded.keys()
    }

    /// The position of the oldest batch kept.
    pub(super) fn first_position(&self) -> Option<u64> {
        self.order.front().and_then(|dot| self.by_dot.get(dot)).map(|(position, _)| *position)
    }

    /// A batch or its receipt.
    pub(super) fn get(&self, dot: Dot) -> Option<&Arc<Batch>> {
        self.by_dot.get(&dot).map(|(_, batch)| batch)
    }

    /// The batches that `now` has and `have` lacks, in causal order; `None` if some are not kept any more, or only as receipts.
    pub(super) fn delta(&self, have: &VersionVector, now: &VersionVector) -> Option<Vec<Arc<Batch>>> {
        let mut missing = Vec::new();
        for (actor, last) in now.iter() {
            let first = have.get(actor).saturating_add(1);
            if last < first {
                continue;
            }
            let range = self.by_dot.range(Dot { actor, seq: first }..=Dot { actor, seq: last });
            let before = missing.len();
            missing.extend(
                range
                    .filter(|(_, (_, batch))| !batch.is_empty())
                    .map(|(_, (position, batch))| (*position, batch.clone())),
            );
            if (missing.len() - before) as u64 != last - first + 1 {
                return None;
            }
        }
        missing.sort_by_key(|(position, _)| *position);
        Some(missing.into_iter().map(|(_, batch)| batch).collect())
    }
}

fn weight(batch: &Batch) -> usize {
    1 + batch.adds.len() + batch.removes.len() + batch.ttls.len()
}
