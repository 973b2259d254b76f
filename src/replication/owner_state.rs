//! The live content of one owner, by type: an observed-remove set of records, and the TTL writes of each RRset.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::zone::{Rdata, RecordKey, RecordType};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use crate::{Dot, Hlc, Stamp, VersionVector};

/// The stamps of the writes that keep an entry live, sorted. Nearly always there is one.
pub(super) type Stamps = SmallVec<Stamp, 1>;

/// A record with its stamps.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct LiveRecord {
    pub(super) rdata: Rdata,
    pub(super) stamps: Stamps,
}

impl LiveRecord {
    /// The edits that keep it live.
    pub(super) fn dots(&self) -> Vec<Dot> {
        self.stamps.iter().map(|stamp| stamp.dot).collect()
    }
}

/// The live records of one owner and type, sorted by rdata, and the TTL writes that were not replaced, sorted.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct RrsetState {
    pub(super) records: SmallVec<LiveRecord, 1>,
    pub(super) ttls: SmallVec<(Stamp, u32), 1>,
}

/// RRsets sorted by type. Each has records or TTL writes.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct OwnerState(SmallVec<(RecordType, RrsetState), 1>);

impl OwnerState {
    pub(super) fn get(&self, rtype: RecordType) -> Option<&RrsetState> {
        self.place(rtype).ok().map(|at| &self.0[at].1)
    }

    /// The live records of a type.
    pub(super) fn records(&self, rtype: RecordType) -> &[LiveRecord] {
        self.get(rtype).map_or(&[], |rrset| &rrset.records)
    }

    /// Adds an RRset, or replaces it.
    pub(super) fn insert(&mut self, rtype: RecordType, rrset: RrsetState) {
        match self.place(rtype) {
            Ok(at) => self.0[at].1 = rrset,
            Err(at) => self.0.insert(at, (rtype, rrset)),
        }
    }

    /// Changes one RRset. It is created for the change if it does not exist, and removed if it is empty afterwards.
    pub(super) fn change(&mut self, rtype: RecordType, edit: impl FnOnce(&mut RrsetState)) {
        let at = self.place(rtype).unwrap_or_else(|at| {
            self.0.insert(at, (rtype, RrsetState::default()));
            at
        });
        edit(&mut self.0[at].1);
        if self.0[at].1.is_empty() {
            self.0.remove(at);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// All RRsets of the zone, without marks.
    pub(super) fn iter(&self) -> impl Iterator<Item = (RecordType, &RrsetState)> {
        self.with_marks().filter(|(rtype, _)| *rtype != RecordType::RESERVED)
    }

    /// All RRsets, and the marks of [`crate::marks`] under their reserved type.
    pub(super) fn with_marks(&self) -> impl Iterator<Item = (RecordType, &RrsetState)> {
        self.0.iter().map(|(rtype, rrset)| (*rtype, rrset))
    }

    pub(super) fn record_count(&self) -> usize {
        self.iter().map(|(_, rrset)| rrset.records.len()).sum()
    }

    /// All stamps.
    pub(super) fn stamps(&self) -> impl Iterator<Item = Stamp> {
        self.with_marks().flat_map(|(_, rrset)| {
            let records = rrset.records.iter().flat_map(|record| record.stamps.iter().copied());
            records.chain(rrset.ttls.iter().map(|(stamp, _)| *stamp))
        })
    }

    /// The stamps of a record of this owner; empty if it is not live.
    pub(super) fn stamps_of(&self, key: &RecordKey) -> Stamps {
        let record = self.get(key.rtype).and_then(|rrset| rrset.record(&key.rdata));
        record.map_or_default(|record| record.stamps.clone())
    }

    /// Gives every write another time.
    pub(super) fn convert(&mut self, time: fn(Hlc) -> Hlc) {
        for (_, rrset) in &mut self.0 {
            for record in &mut rrset.records {
                record.stamps.iter_mut().for_each(|stamp| stamp.hlc = time(stamp.hlc));
                record.stamps.sort_unstable();
            }
            rrset.ttls.iter_mut().for_each(|(stamp, _)| stamp.hlc = time(stamp.hlc));
            rrset.ttls.sort_unstable();
        }
    }

    /// Merges two versions: keeps entries that both have, and entries of one that the other has not seen.
    pub(super) fn merge(&mut self, mine: &VersionVector, other: &OwnerState, theirs: &VersionVector) {
        let none = RrsetState::default();
        let types: BTreeSet<RecordType> = self.with_marks().chain(other.with_marks()).map(|(rtype, _)| rtype).collect();
        for rtype in types {
            self.change(rtype, |rrset| rrset.merge(mine, other.get(rtype).unwrap_or(&none), theirs));
        }
    }

    fn place(&self, rtype: RecordType) -> Result<usize, usize> {
        self.0.binary_search_by_key(&rtype, |(rtype, _)| *rtype)
    }
}

impl RrsetState {
    pub(super) fn is_empty(&self) -> bool {
        self.records.is_empty() && self.ttls.is_empty()
    }

    /// The TTL to serve, from the newest write. Every RRset with records has one, because each added record comes with
    /// a TTL.
    pub(super) fn ttl(&self) -> Option<u32> {
        self.ttls.last().map(|(_, ttl)| *ttl)
    }

    /// The edits whose TTL writes were not replaced.
    pub(super) fn ttl_dots(&self) -> Vec<Dot> {
        self.ttls.iter().map(|(stamp, _)| stamp.dot).collect()
    }

    pub(super) fn record(&self, rdata: &Rdata) -> Option<&LiveRecord> {
        self.records.binary_search_by(|record| record.rdata.cmp(rdata)).ok().map(|at| &self.records[at])
    }

    pub(super) fn add(&mut self, rdata: &Rdata, stamp: Stamp) {
        match self.records.binary_search_by(|record| record.rdata.cmp(rdata)) {
            Ok(at) => {
                let stamps = &mut self.records[at].stamps;
                if let Err(place) = stamps.binary_search(&stamp) {
                    stamps.insert(place, stamp);
                }
            }
            Err(at) => self.records.insert(at, LiveRecord { rdata: rdata.clone(), stamps: [stamp].into() }),
        }
    }

    pub(super) fn remove(&mut self, rdata: &Rdata, dots: &[Dot]) {
        if let Ok(at) = self.records.binary_search_by(|record| record.rdata.cmp(rdata)) {
            self.records[at].stamps.retain(|stamp| !dots.contains(&stamp.dot));
            if self.records[at].stamps.is_empty() {
                self.records.remove(at);
            }
        }
    }

    fn merge(&mut self, mine: &VersionVector, other: &RrsetState, theirs: &VersionVector) {
        let mut merged: BTreeMap<Rdata, Stamps> = BTreeMap::new();
        for record in &self.records {
            let there = other.record(&record.rdata);
            let kept = record
                .stamps
                .iter()
                .filter(|stamp| there.is_some_and(|there| there.stamps.contains(stamp)) || !theirs.contains(stamp.dot));
            merged.entry(record.rdata.clone()).or_default().extend(kept.copied());
        }
        for record in &other.records {
            let kept = record.stamps.iter().filter(|stamp| !mine.contains(stamp.dot));
            merged.entry(record.rdata.clone()).or_default().extend(kept.copied());
        }
        self.records = merged
            .into_iter()
            .filter(|(_, stamps)| !stamps.is_empty())
            .map(|(rdata, mut stamps)| {
                stamps.sort_unstable();
                LiveRecord { rdata, stamps }
            })
            .collect();
        self.ttls.retain(|write| other.ttls.contains(write) || !theirs.contains(write.0.dot));
        self.ttls.extend(other.ttls.iter().filter(|(stamp, _)| !mine.contains(stamp.dot)).copied());
        self.ttls.sort_unstable();
    }
}
