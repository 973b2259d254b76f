//! RRsets that are still being collected, in linked lists without an allocation for each.

use hashbrown::HashMap;
use smallvec::SmallVec;

use super::RecordType;
use super::name_entry::BlockWriter;
use super::rdata::{canonical, may_spell_differently};

/// RRsets with this many records or more find duplicates by hash, smaller ones one by one.
const MANY: u32 = 16;
/// The end of a list.
const NONE: u32 = u32::MAX;

/// The RRsets of any number of owners. Records lie one after another in the order in which they were added.
#[derive(Debug, Default)]
pub(super) struct RrsetDrafts {
    rrsets: Vec<DraftRrset>,
    records: Vec<DraftRecord>,
    bytes: Vec<u8>,
    /// The position of the data of large RRsets, by its canonical form.
    large: HashMap<(u32, Vec<u8>), u32>,
}

/// The RRsets of one owner: the position of the first.
#[derive(Clone, Copy, Debug)]
pub(super) struct RrsetList(u32);

#[derive(Debug)]
struct DraftRrset {
    rtype: RecordType,
    ttl: u32,
    count: u32,
    /// Its latest record.
    latest: u32,
    /// The owner's next RRset.
    next: u32,
}

#[derive(Debug)]
struct DraftRecord {
    start: usize,
    length: u16,
    /// The previous record of the RRset.
    before: u32,
}

/// The result of adding a record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Added<'b> {
    /// The TTL of the RRset, which is that of its first record (RFC 2181 §5.2).
    pub ttl: u32,
    /// If the RRset had this record already: its data, which may differ in the case of names. The new record was not
    /// added then.
    pub repeats: Option<&'b [u8]>,
}

impl Default for RrsetList {
    fn default() -> RrsetList {
        RrsetList(NONE)
    }
}

impl RrsetList {
    pub(super) fn is_empty(self) -> bool {
        self.0 == NONE
    }
}

impl RrsetDrafts {
    /// Adds a record to an owner's RRsets, unless the same data is there already.
    pub(super) fn add(&mut self, list: &mut RrsetList, rtype: RecordType, ttl: u32, rdata: &[u8]) -> Added<'_> {
        let found = self.sets(*list).find(|&set| self.rrsets[set as usize].rtype == rtype);
        let set = found.unwrap_or_else(|| {
            let next = std::mem::replace(&mut list.0, self.rrsets.len() as u32);
            self.rrsets.push(DraftRrset { rtype, ttl, count: 0, latest: NONE, next });
            list.0
        });
        let ttl = self.rrsets[set as usize].ttl;
        if let Some(known) = self.known(set, rtype, rdata) {
            return Added { ttl, repeats: Some(self.data(known)) };
        }
        let (item, rrset) = (self.records.len() as u32, &mut self.rrsets[set as usize]);
        self.records.push(DraftRecord { start: self.bytes.len(), length: rdata.len() as u16, before: rrset.latest });
        self.bytes.extend_from_slice(rdata);
        rrset.latest = item;
        rrset.count += 1;
        if rrset.count > MANY {
            self.large.insert((set, canonical_of(rtype, rdata)), item);
        } else if rrset.count == MANY {
            let all = Vec::from_iter(self.items(set).map(|item| ((set, canonical_of(rtype, self.data(item))), item)));
            self.large.extend(all);
        }
        Added { ttl, repeats: None }
    }

    /// Writes an owner's RRsets in order of type, and their records in order of data.
    pub(super) fn write(&self, list: RrsetList, writer: &mut BlockWriter) {
        let mut sets: SmallVec<u32, 8> = self.sets(list).collect();
        sets.sort_unstable_by_key(|&set| self.rrsets[set as usize].rtype);
        for &set in &sets {
            let mut rdatas: SmallVec<&[u8], 8> = self.items(set).map(|item| self.data(item)).collect();
            rdatas.sort_unstable();
            let rrset = &self.rrsets[set as usize];
            writer.records(rrset.rtype, rrset.ttl, rdatas.iter().copied());
        }
    }

    /// Removes all RRsets, and keeps the memory of the lists.
    pub(super) fn clear(&mut self) {
        self.rrsets.clear();
        self.records.clear();
        self.bytes.clear();
        // Clearing it would cost its whole capacity each time.
        self.large = HashMap::with_hasher(self.large.hasher().clone());
    }

    /// The record of an RRset that has the same data.
    fn known(&self, set: u32, rtype: RecordType, rdata: &[u8]) -> Option<u32> {
        let count = self.rrsets[set as usize].count;
        if count >= MANY {
            return self.large.get(&(set, canonical_of(rtype, rdata))).copied();
        }
        let same = self.items(set).find(|&item| self.data(item) == rdata);
        if same.is_some() || count == 0 || !may_spell_differently(rtype) {
            return same;
        }
        let wire = canonical(rtype, rdata);
        self.items(set).find(|&item| canonical(rtype, self.data(item)) == wire)
    }

    fn sets(&self, list: RrsetList) -> impl Iterator<Item = u32> + '_ {
        std::iter::successors(some(list.0), |&set| some(self.rrsets[set as usize].next))
    }

    fn items(&self, set: u32) -> impl Iterator<Item = u32> + '_ {
        let latest = some(self.rrsets[set as usize].latest);
        std::iter::successors(latest, |&item| some(self.records[item as usize].before))
    }

    fn data(&self, item: u32) -> &[u8] {
        let item = &self.records[item as usize];
        &self.bytes[item.start..item.start + usize::from(item.length)]
    }
}

fn some(index: u32) -> Option<u32> {
    (index != NONE).then_some(index)
}

fn canonical_of(rtype: RecordType, rdata: &[u8]) -> Vec<u8> {
    if may_spell_differently(rtype) { canonical(rtype, rdata) } else { rdata.to_vec() }
}
