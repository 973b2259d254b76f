//! The difference between two successive versions of a zone, record by record, as in IXFR (RFC 1995 §4).
//!
//! A record with a new TTL counts as removed and added, because a secondary stores the TTL too.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::RecordKey;
use super::{
    Block, Name, NameEntry, NameHash, Rdata, Record, RecordType, Rrset, RrsetBuf, Soa, Zone, is_observation_mark,
};

/// The estimated memory for a record besides its name and data: type, TTL, lengths, pointers.
const RECORD_OVERHEAD: usize = 48;

/// The difference between one version of a zone and the next.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ZoneDelta {
    /// The SOA of the older version.
    pub before: Soa,
    /// The SOA of the newer version.
    pub after: Soa,
    /// Records that only the older version has, except the SOA.
    pub removed: Vec<Record>,
    /// Records that only the newer version has, except the SOA.
    pub added: Vec<Record>,
}

/// The zone is not the newer version of this delta.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the change does not fit the zone at {0}")]
pub struct DeltaMismatch(pub Name);

impl Zone {
    /// The difference between this version and a newer one.
    pub fn delta(&self, newer: &Zone) -> ZoneDelta {
        let mut recorder = DeltaRecorder::new(usize::MAX);
        recorder.zones(Some(self), Some(newer));
        recorder.finish(self.soa(), newer.soa()).expect("a recorder without a limit keeps everything")
    }
}

impl ZoneDelta {
    /// The added records, without those that only have a new TTL.
    pub fn new_records(&self) -> impl Iterator<Item = RecordKey> {
        let removed = BTreeSet::from_iter(self.removed.iter().map(Record::key));
        self.added.iter().map(Record::key).filter(move |key| !removed.contains(key))
    }

    /// Turns the newer version of a zone back into the older one, which had this serial. The cost depends on the length
    /// of the delta, not on the size of the zone. After an error the zone is unusable.
    pub fn undo(&self, zone: &mut Zone, serial: u64) -> Result<(), DeltaMismatch> {
        let gone = self.added.iter().map(|record| (record, false));
        let mut records: Vec<(&Record, bool)> = gone.chain(self.removed.iter().map(|record| (record, true))).collect();
        // The sort is stable: at each owner, newer records are removed before older ones are restored.
        records.sort_by(|(a, _), (b, _)| a.owner.as_wire().cmp(b.owner.as_wire()));
        let (marks, records): (Vec<_>, Vec<_>) =
            records.into_iter().partition(|(record, _)| is_observation_mark(record.rtype, &record.rdata));
        for of_owner in marks.chunk_by(|(a, _), (b, _)| a.owner == b.owner) {
            undo_observations(zone, &of_owner[0].0.owner, of_owner);
        }
        for of_owner in records.chunk_by(|(a, _), (b, _)| a.owner == b.owner) {
            let owner = &of_owner[0].0.owner;
            if !undo_owner(zone, owner, of_owner) {
                return Err(DeltaMismatch(owner.clone()));
            }
        }
        zone.set_soa(self.before.clone(), serial);
        Ok(())
    }

    /// The approximate memory in bytes.
    pub fn weight(&self) -> usize {
        self.removed.iter().chain(&self.added).map(weight).sum()
    }

    /// Whether the SOA differs in more than its serial.
    pub fn changes_soa(&self) -> bool {
        !self.before.is_same_but_serial(&self.after)
    }
}

/// Only deltas of observations have their marks. So those of the zone need not match, and are exact only between such deltas.
fn undo_observations(zone: &mut Zone, owner: &Name, records: &[(&Record, bool)]) {
    let mut marks: BTreeSet<Rdata> = zone.observation_marks(owner).iter().cloned().collect();
    for (record, returns) in records {
        if *returns {
            marks.insert(record.rdata.clone());
        } else {
            marks.remove(&record.rdata);
        }
    }
    zone.set_observation_marks(owner, marks.into_iter().collect());
}

/// Undoes the changes at one owner. Returns `false` if they do not match the zone.
fn undo_owner(zone: &mut Zone, owner: &Name, records: &[(&Record, bool)]) -> bool {
    if !owner.is_at_or_below(zone.origin()) {
        return false;
    }
    let block = zone.block(owner.as_wire()).cloned();
    let rrsets = block.iter().flat_map(Block::rrsets).filter(|rrset| rrset.rtype != RecordType::SOA);
    let mut rrsets: BTreeMap<RecordType, (u32, BTreeSet<&[u8]>)> =
        rrsets.map(|rrset| (rrset.rtype, (rrset.ttl, rrset.rdatas().collect()))).collect();
    for (record, returns) in records {
        let (ttl, rdatas) = rrsets.entry(record.rtype).or_default();
        let fits = match returns {
            true => (rdatas.is_empty() || *ttl == record.ttl) && rdatas.insert(record.rdata.as_wire()),
            false => *ttl == record.ttl && rdatas.remove(record.rdata.as_wire()),
        };
        if !fits {
            return false;
        }
        *ttl = record.ttl;
    }
    let packed = rrsets.into_iter().map(|(rtype, (ttl, rdatas))| {
        let mut rrset = RrsetBuf::new(rtype, ttl, []);
        rdatas.into_iter().for_each(|rdata| rrset.push(rdata));
        rrset
    });
    zone.set(owner, packed.collect());
    true
}

/// The RRsets that differ between two versions of a name, except the SOA.
pub(super) fn rrset_pairs<'z>(
    before: Option<NameEntry<'z>>,
    after: Option<NameEntry<'z>>,
) -> impl Iterator<Item = (RecordType, Option<Rrset<'z>>, Option<Rrset<'z>>)> {
    let all = |name: Option<NameEntry<'z>>| name.into_iter().flat_map(NameEntry::rrsets);
    let known = all(before).map(move |old| (old.rtype, Some(old), after.and_then(|name| name.get(old.rtype))));
    let new = all(after).filter(move |new| before.is_none_or(|name| name.get(new.rtype).is_none()));
    let pairs = known.chain(new.map(|new| (new.rtype, None, Some(new))));
    pairs.filter(|(rtype, old, new)| *rtype != RecordType::SOA && old != new)
}

/// The rdatas of one RRset that another lacks.
pub(super) fn only_in<'z>(one: Option<Rrset<'z>>, other: Option<Rrset<'z>>) -> impl Iterator<Item = &'z [u8]> {
    let mut others: SmallVec<&[u8], 2> = other.map_or_default(|other| other.rdatas().collect());
    others.sort_unstable();
    one.into_iter().flat_map(Rrset::rdatas).filter(move |rdata| others.binary_search(rdata).is_err())
}

fn weight(record: &Record) -> usize {
    RECORD_OVERHEAD + record.owner.as_wire().len() + record.rdata.as_wire().len()
}

/// Records the differences at each owner. Beyond its limit it only counts them, so that a bulk edit is not copied.
#[derive(Debug)]
pub struct DeltaRecorder {
    limit: usize,
    weight: usize,
    /// The number of removed records.
    pub removed: u64,
    /// The number of added records.
    pub added: u64,
    records: Option<(Vec<Record>, Vec<Record>)>,
}

impl DeltaRecorder {
    /// A recorder that keeps the records of a delta of up to `limit` bytes.
    pub fn new(limit: usize) -> DeltaRecorder {
        DeltaRecorder { limit, weight: 0, removed: 0, added: 0, records: Some(Default::default()) }
    }

    /// Records the differences at a name, except the SOA.
    pub fn node(&mut self, before: Option<NameEntry<'_>>, after: Option<NameEntry<'_>>) {
        let Some(owner) = before.or(after).map(NameEntry::name) else { return };
        rrset_pairs(before, after).for_each(|(_, old, new)| self.rrset(&owner, old, new));
    }

    /// The same for a name in two versions of a zone.
    pub fn owner(&mut self, owner: &Name, before: &Zone, after: &Zone) {
        let (hash, wire) = (NameHash::of(owner.as_wire()), owner.as_wire());
        rrset_pairs(before.find(hash, wire), after.find(hash, wire))
            .for_each(|(_, old, new)| self.rrset(owner, old, new));
    }

    /// Records the differences of a name's observation marks.
    pub fn observations(&mut self, owner: &Name, before: &Zone, after: &Zone) {
        let (before, after) = (before.observation_marks(owner), after.observation_marks(owner));
        if before != after {
            let [before, after] = [before, after].map(|marks| RrsetBuf::new(RecordType::RESERVED, 0, marks));
            self.rrset(owner, Some(before.as_rrset()), Some(after.as_rrset()));
        }
    }

    /// Records all differences between two versions.
    pub fn zones(&mut self, before: Option<&Zone>, after: Option<&Zone>) {
        match (before, after) {
            (Some(before), Some(after)) => before.differing(after).for_each(|(old, new)| self.node(old, new)),
            (Some(before), None) => before.iter().for_each(|old| self.node(Some(old), None)),
            (None, after) => after.into_iter().flat_map(Zone::iter).for_each(|new| self.node(None, Some(new))),
        }
    }

    fn rrset(&mut self, owner: &Name, before: Option<Rrset<'_>>, after: Option<Rrset<'_>>) {
        let same_ttl = before.map(|rrset| rrset.ttl) == after.map(|rrset| rrset.ttl);
        if let Some(rrset) = before {
            for rdata in only_in(before, after.filter(|_| same_ttl)) {
                self.removed += 1;
                self.keep(owner, rrset, rdata, false);
            }
        }
        if let Some(rrset) = after {
            for rdata in only_in(after, before.filter(|_| same_ttl)) {
                self.added += 1;
                self.keep(owner, rrset, rdata, true);
            }
        }
    }

    fn keep(&mut self, owner: &Name, rrset: Rrset<'_>, rdata: &[u8], added: bool) {
        let Some((removed_records, added_records)) = &mut self.records else { return };
        let record = Record { owner: owner.clone(), rtype: rrset.rtype, ttl: rrset.ttl, rdata: Rdata::new(rdata) };
        self.weight += weight(&record);
        if self.weight > self.limit {
            self.records = None;
            return;
        }
        if added { added_records.push(record) } else { removed_records.push(record) }
    }

    /// The delta between versions with these SOAs; `None` if it is larger than the limit.
    pub fn finish(self, before: &Soa, after: &Soa) -> Option<ZoneDelta> {
        let (removed, added) = self.records?;
        Some(ZoneDelta { before: before.clone(), after: after.clone(), removed, added })
    }
}

#[cfg(test)]
mod tests {
    use super::super::ZoneContent;
    use super::*;

    fn name(text: &str) -> Name {
        text.parse().expect("a valid name")
    }

    fn content(serial: u32, records: &[(&str, u8, u32)]) -> ZoneContent {
        let root = Rdata::new([0u8].as_slice());
        let (mname, rname) = (root.clone(), root);
        let soa = Soa { ttl: 60, mname, rname, serial, refresh: 1, retry: 1, expire: 1, minimum: serial };
        let mut content = ZoneContent::new(name("example."), soa);
        for (owner, last, ttl) in records {
            let rdata = Rdata::new([192, 0, 2, *last].as_slice());
            content.add(Record { owner: name(owner), rtype: RecordType::A, ttl: *ttl, rdata });
        }
        content
    }

    fn recorded(old: &ZoneContent, new: &ZoneContent, limit: usize) -> (u64, u64, Option<ZoneDelta>) {
        let (before, after) = (Zone::from_content(old), Zone::from_content(new));
        let mut recorder = DeltaRecorder::new(limit);
        recorder.zones(Some(&before), Some(&after));
        (recorder.removed, recorder.added, recorder.finish(before.soa(), after.soa()))
    }

    #[test]
    fn undoing_a_delta_gives_the_older_version_back() {
        let versions = [
            content(1, &[]),
            content(2, &[("a.example.", 1, 60), ("b.example.", 2, 60)]),
            content(3, &[("a.example.", 1, 60), ("a.example.", 3, 60), ("c.example.", 2, 60)]),
            content(4, &[("a.example.", 1, 90), ("a.example.", 3, 90)]),
            content(5, &[]),
        ];
        for old in &versions {
            for new in &versions {
                let (.., delta) = recorded(old, new, 1 << 20);
                let (delta, mut undone) = (delta.expect("it is small"), Zone::from_content(new));
                delta.undo(&mut undone, old.soa.serial.into()).expect("it leads there");
                assert_eq!(undone, Zone::from_content(old));
                assert_eq!((undone.to_content(), undone.serial()), (old.clone(), old.soa.serial.into()));
            }
        }
    }

    #[test]
    fn a_delta_that_leads_to_another_version_is_refused() {
        let (old, new) = (content(1, &[("a.example.", 1, 60)]), content(2, &[("a.example.", 2, 60)]));
        let (.., delta) = recorded(&old, &new, 1 << 20);
        let delta = delta.expect("it is small");
        for other in [content(2, &[]), content(2, &[("a.example.", 2, 90)]), old] {
            assert_eq!(delta.undo(&mut Zone::from_content(&other), 1), Err(DeltaMismatch(name("a.example."))));
        }
        let outside = Record { owner: name("a.test."), ..delta.added[0].clone() };
        let foreign = ZoneDelta { added: vec![outside], ..delta };
        assert_eq!(foreign.undo(&mut Zone::from_content(&new), 1), Err(DeltaMismatch(name("a.test."))));
    }

    #[test]
    fn a_delta_beyond_the_limit_is_counted_but_not_kept() {
        let many: Vec<(String, u8, u32)> = (0..100).map(|i| (format!("h{i}.example."), 1, 60)).collect();
        let many: Vec<(&str, u8, u32)> = many.iter().map(|(owner, last, ttl)| (owner.as_str(), *last, *ttl)).collect();
        let (removed, added, delta) = recorded(&content(1, &[("a.example.", 1, 60)]), &content(2, &many), 1000);
        assert_eq!((removed, added, delta), (1, 100, None));
    }
}
