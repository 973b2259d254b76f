//! The local records and domain rules, prepared for queries. An update costs as much as its change.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use grapevine_dns::net::reverse_zones;
use grapevine_dns::zone::{Block, Name, NameEntry, Rdata, Record, RecordType, RrsetBuf, Soa, ViewName, Zone};
use rpds::{RedBlackTreeMapSync as Map, RedBlackTreeSetSync as Set};

use super::table::{DEFAULT_TTL, DomainMode, LocalDomain, LocalRecord};
use crate::tables::{RowId, Tables};

/// See the module.
#[derive(Clone, Debug)]
pub struct LocalNames {
    pub(super) records: Zone,
    /// The generated PTR records. Each address has the first of its names.
    pub(super) reverse: Zone,
    /// The names of each address, with whether they have a single label, so that full names come first. Each has its PTR record.
    names_by_address: Map<(IpAddr, bool, Name), Block>,
    /// By domain in wire form.
    pub(super) domains: Map<Box<[u8]>, DomainMode>,
    conflicts: Set<Name>,
    /// The names of each view, without their qualification.
    pub(super) views: Map<ViewName, LocalNames>,
}

impl Default for LocalNames {
    fn default() -> LocalNames {
        let (names_by_address, domains, conflicts, views) = Default::default();
        LocalNames { records: empty_zone(), reverse: empty_zone(), names_by_address, domains, conflicts, views }
    }
}

impl LocalNames {
    /// Whether a change of this row needs an update.
    pub(crate) fn depends_on(id: &RowId) -> bool {
        id.is::<LocalRecord>() || id.is::<LocalDomain>()
    }

    /// Follows the tables after these rows have changed.
    pub(crate) fn update(&mut self, tables: &Tables, changed: &BTreeSet<RowId>) {
        let keys = changed.iter().filter(|id| LocalNames::depends_on(id));
        let names: BTreeSet<Name> = keys.filter_map(|id| id.key.split(' ').next()?.parse().ok()).collect();
        for name in names.iter().filter(|name| !name.without_view().is_root()) {
            let Some(view) = name.view() else {
                self.read(tables, name);
                continue;
            };
            if !self.views.contains_key(&view) {
                self.views.insert_mut(view.clone(), LocalNames::default());
            }
            self.views.get_mut(&view).into_iter().for_each(|names| names.read(tables, name));
        }
    }

    /// The names at which concurrent edits have left a CNAME beside another record. Other types win, and then the first CNAME.
    pub fn conflicts(&self) -> impl Iterator<Item = &Name> {
        self.conflicts.iter().chain(self.views.values().flat_map(|names| &names.conflicts))
    }

    /// Reads the rows of one name, which a view may qualify.
    fn read(&mut self, tables: &Tables, key: &Name) {
        let name = &key.without_view();
        match tables.get::<LocalDomain>(&key.to_string()) {
            Some(domain) => self.domains.insert_mut(name.as_wire().into(), domain.mode),
            None => drop(self.domains.remove_mut(name.as_wire())),
        }
        let mut records =
            Vec::from_iter(tables.with_prefix::<LocalRecord>(&format!("{key} ")).iter().filter_map(|row| row.record()));
        self.conflicts.remove_mut(key);
        records.sort_by_key(|record| record.rtype == RecordType::CNAME);
        if let Some(cname) = records.iter().position(|it| it.rtype == RecordType::CNAME).filter(|_| records.len() > 1) {
            records.truncate(cname.max(1));
            self.conflicts.insert_mut(key.clone());
        }
        let addresses = |zone: &Zone| zone.get(name.as_wire()).map_or_default(|entry| entry.addresses());
        let before = addresses(&self.records);
        self.records.set(name, rrsets(&records));
        let has_ptr = |address: &IpAddr| !name.is_wildcard() && !address.is_loopback() && !address.is_unspecified();
        for address in (&before ^ &addresses(&self.records)).into_iter().filter(has_ptr) {
            let entry = (address, name.label_count() == 1, name.clone());
            if !self.names_by_address.remove_mut(&entry) {
                let owner = reverse_zones(address.into()).pop().unwrap_or_else(Name::root);
                self.names_by_address.insert_mut(entry, Block::new(owner.as_wire(), &[ptr(name).as_rrset()], b""));
            }
            let first = self.names_of(address).next().map(|(name, _)| name.clone());
            set_ptr(&mut self.reverse, address, first.as_ref());
        }
    }

    /// The names of an address in their order, each with its PTR record.
    pub(super) fn names_of(&self, address: IpAddr) -> impl Iterator<Item = (&Name, NameEntry<'_>)> {
        let from = self.names_by_address.range((address, false, Name::root())..);
        from.take_while(move |((of, ..), _)| *of == address).map(|((.., name), block)| (name, block.entry()))
    }
}

/// A zone for names in any domain. Its apex is never answered.
pub(super) fn empty_zone() -> Zone {
    Zone::new(Name::root(), Soa::inherited(), 0)
}

/// Groups the records of one name by type. Each RRset has its lowest TTL.
pub(super) fn rrsets(records: &[Record]) -> Vec<RrsetBuf> {
    let mut by_type = BTreeMap::<RecordType, (u32, Vec<&Rdata>)>::new();
    for record in records {
        let (ttl, rdatas) = by_type.entry(record.rtype).or_insert((record.ttl, Vec::new()));
        *ttl = record.ttl.min(*ttl);
        rdatas.push(&record.rdata);
    }
    by_type.into_iter().map(|(rtype, (ttl, rdatas))| RrsetBuf::new(rtype, ttl, rdatas)).collect()
}

/// Sets or removes the PTR record of an address.
pub(super) fn set_ptr(zone: &mut Zone, address: IpAddr, name: Option<&Name>) {
    for owner in reverse_zones(address.into()) {
        zone.set(&owner, name.map(ptr).into_iter().collect());
    }
}

fn ptr(name: &Name) -> RrsetBuf {
    RrsetBuf::new(RecordType::PTR, DEFAULT_TTL, [&Rdata::new(name.as_wire())])
}
