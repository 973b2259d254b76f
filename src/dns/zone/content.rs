//! The content of a zone, independent of how it is stored. Master files, transfers and snapshots are compared in this
//! form.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Name, Rdata, Record, RecordKey, RecordType};

/// The start of authority of a zone (RFC 1035 §3.3.13).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Soa {
    /// TTL of the SOA record in seconds.
    pub ttl: u32,
    /// The primary's name, wire form, case as written.
    pub mname: Rdata,
    /// The mailbox of the person responsible, wire form, case as written.
    pub rname: Rdata,
    /// The serial (RFC 1982).
    pub serial: u32,
    /// Seconds between a secondary's refreshes.
    pub refresh: u32,
    /// Seconds before a failed refresh is tried again.
    pub retry: u32,
    /// Seconds after which a secondary stops answering.
    pub expire: u32,
    /// Upper bound of the negative TTL in seconds (RFC 2308 §4).
    pub minimum: u32,
}

impl Soa {
    /// Whether the two are equal apart from their serials.
    pub fn is_same_but_serial(&self, other: &Soa) -> bool {
        *self == Soa { serial: self.serial, ..other.clone() }
    }

    /// Reads SOA rdata; `None` if it is malformed.
    pub fn from_rdata(ttl: u32, rdata: &[u8]) -> Option<Soa> {
        let fields = super::rdata::fields(RecordType::SOA, rdata).ok()?;
        let bytes = |index: usize| &rdata[fields[index].1.clone()];
        let number = |index: usize| bytes(index).try_into().map_or_default(u32::from_be_bytes);
        Some(Soa {
            ttl,
            mname: Rdata::new(bytes(0)),
            rname: Rdata::new(bytes(1)),
            serial: number(2),
            refresh: number(3),
            retry: number(4),
            expire: number(5),
            minimum: number(6),
        })
    }

    /// The record at this origin.
    pub fn to_record(&self, origin: &Name) -> Record {
        Record { owner: origin.clone(), rtype: RecordType::SOA, ttl: self.ttl, rdata: self.to_rdata() }
    }

    /// The rdata in wire form.
    pub fn to_rdata(&self) -> Rdata {
        let mut wire = [self.mname.as_wire(), self.rname.as_wire()].concat();
        for number in [self.serial, self.refresh, self.retry, self.expire, self.minimum] {
            wire.extend_from_slice(&number.to_be_bytes());
        }
        Rdata::new(wire)
    }
}

/// The records of one owner and type.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RrsetContent {
    /// TTL in seconds.
    pub ttl: u32,
    /// The distinct rdata.
    pub rdatas: BTreeSet<Rdata>,
}

/// A whole zone as a value: its SOA and every other RRset.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ZoneContent {
    /// The apex.
    pub origin: Name,
    /// The SOA.
    pub soa: Soa,
    /// Every RRset but the SOA, by owner and type.
    pub rrsets: BTreeMap<(Name, RecordType), RrsetContent>,
}

/// One change to a zone's content.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Change {
    /// Add a record. It sets the TTL of its RRset.
    Add(Record),
    /// Remove a record.
    Remove(RecordKey),
    /// Change the TTL of an RRset.
    Ttl {
        /// The RRset's owner.
        owner: Name,
        /// The RRset's type.
        rtype: RecordType,
        /// The new TTL in seconds.
        ttl: u32,
    },
    /// Change fields of the SOA. The serial is ignored.
    Soa(Soa),
    /// Add a record without a TTL: it takes the TTL of its RRset, or the SOA's if it is the first one.
    AddDefault(RecordKey),
    /// Remove all records of an owner and type.
    RemoveRrset {
        /// The owner.
        owner: Name,
        /// The type.
        rtype: RecordType,
    },
    /// Remove all records of an owner, at the apex all except SOA and NS (RFC 2136 §3.4.2.3).
    RemoveOwner {
        /// The owner.
        owner: Name,
    },
    /// Let the cluster sign the zone by this plan, and no longer by those that the zone has now.
    SignBy(Vec<u8>),
    /// Replace observations. Only nodes request it.
    Observe(Box<ObservationChange>),
    /// Names a record that another edit has put in the place of one that this save replaces too. It stays, and is contested.
    Contest(RecordKey),
    /// Names a record of the base zone that a dynamic update copies into a view or deletes there, so that no copy brings a deleted one back.
    Disinherit(RecordKey),
}

/// Replaces observation marks at one name.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ObservationChange {
    /// The name.
    pub owner: Name,
    /// The marks to remove.
    pub remove: Vec<Rdata>,
    /// The marks to add. One that exists already is added again, so that it survives a concurrent removal.
    pub add: Vec<Rdata>,
}

impl Change {
    /// The owner that the change is about; `None` for the SOA.
    pub fn owner(&self) -> Option<&Name> {
        match self {
            Change::Add(record) => Some(&record.owner),
            Change::Remove(key) | Change::AddDefault(key) | Change::Contest(key) | Change::Disinherit(key) => {
                Some(&key.owner)
            }
            Change::Ttl { owner, .. } | Change::RemoveRrset { owner, .. } | Change::RemoveOwner { owner } => {
                Some(owner)
            }
            Change::Observe(change) => Some(&change.owner),
            Change::Soa(_) | Change::SignBy(_) => None,
        }
    }

    /// Whether another change is about the same owner and type.
    pub fn has_same_rrset(&self, other: &Change) -> bool {
        (self.owner(), self.rtype()) == (other.owner(), other.rtype())
    }

    /// The type that the change is about; `None` for all types of an owner.
    pub fn rtype(&self) -> Option<RecordType> {
        match self {
            Change::Add(record) => Some(record.rtype),
            Change::Remove(key) | Change::AddDefault(key) | Change::Contest(key) | Change::Disinherit(key) => {
                Some(key.rtype)
            }
            Change::Ttl { rtype, .. } | Change::RemoveRrset { rtype, .. } => Some(*rtype),
            Change::RemoveOwner { .. } | Change::SignBy(_) | Change::Observe(_) => None,
            Change::Soa(_) => Some(RecordType::SOA),
        }
    }
}

impl ZoneContent {
    /// A zone with only its SOA.
    pub fn new(origin: Name, soa: Soa) -> ZoneContent {
        ZoneContent { origin, soa, rrsets: BTreeMap::new() }
    }

    /// Adds a record that is not the SOA. The first TTL of an RRset counts (RFC 2181 §5.2). Returns whether the record
    /// is new.
    pub fn add(&mut self, record: Record) -> bool {
        let rrset = self.rrsets.entry((record.owner, record.rtype)).or_default();
        if rrset.rdatas.is_empty() {
            rrset.ttl = record.ttl;
        }
        rrset.rdatas.insert(record.rdata)
    }

    /// Removes a record. Returns whether it was there.
    pub fn remove(&mut self, RecordKey { owner, rtype, rdata }: RecordKey) -> bool {
        let place = (owner, rtype);
        let Some(rrset) = self.rrsets.get_mut(&place) else { return false };
        let was_there = rrset.rdatas.remove(&rdata);
        if rrset.rdatas.is_empty() {
            self.rrsets.remove(&place);
        }
        was_there
    }

    /// All records except the SOA.
    pub fn records(&self) -> impl Iterator<Item = Record> + '_ {
        self.rrsets.iter().flat_map(|((owner, rtype), rrset)| {
            rrset.rdatas.iter().map(move |rdata| Record {
                owner: owner.clone(),
                rtype: *rtype,
                ttl: rrset.ttl,
                rdata: rdata.clone(),
            })
        })
    }

    /// The number of records, the SOA included.
    #[cfg(any(test, feature = "testing"))]
    pub fn record_count(&self) -> usize {
        1 + self.rrsets.values().map(|rrset| rrset.rdatas.len()).sum::<usize>()
    }
}
