//! Finds the records that the cluster's own zones have for a name (RFC 1034 §4.3.2).

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::zone::{Name, NameEntry, RecordType, Zone, ZoneSet};

/// The most CNAME, DNAME and ALIAS records that are followed. DNAMEs can form a loop that never repeats a name.
pub const MAX_HOPS: usize = 32;

/// The place of a name in the cluster's zones.
#[derive(Debug)]
pub enum OwnName<'z> {
    /// Its zone, and its records or those of the wildcard that matches it.
    Found(&'z Arc<Zone>, NameEntry<'z>),
    /// Its zone, where it does not exist.
    Missing(&'z Arc<Zone>),
    /// Its zone, where a DNAME redirects it to this name (RFC 6672 §2.2).
    Redirected(&'z Arc<Zone>, Name),
    /// It is in no zone of the cluster, or is delegated.
    Outside,
}

impl<'z> OwnName<'z> {
    /// Looks up a name.
    pub fn find(zones: &'z ZoneSet, name: &Name) -> OwnName<'z> {
        let Some(zone) = zones.find(name.as_wire()).filter(|zone| !zone.is_hidden()) else { return OwnName::Outside };
        let (wire, origin) = (name.as_wire(), zone.origin().as_wire());
        let path: Vec<Name> = std::iter::successors(Some(name.clone()), Name::parent)
            .take_while(|ancestor| ancestor.as_wire().len() >= origin.len())
            .collect();
        let mut encloser = zone.apex();
        for entry in path.iter().rev().map_while(|ancestor| served_entry(zone, ancestor)) {
            if entry.owner() != origin && entry.get(RecordType::NS).is_some() {
                return OwnName::Outside;
            }
            if entry.owner() == wire {
                return OwnName::Found(zone, entry);
            }
            if let Some(target) = entry.get(RecordType::DNAME).and_then(|rrset| rrset.rdatas().next()) {
                let redirected = Name::from_wire(&[&wire[..wire.len() - entry.owner().len()], target].concat());
                return redirected.map_or(OwnName::Missing(zone), |name| OwnName::Redirected(zone, name));
            }
            encloser = entry;
        }
        let wildcard = encloser.name().child(b"*").ok().and_then(|wildcard| served_entry(zone, &wildcard));
        wildcard.map_or(OwnName::Missing(zone), |entry| OwnName::Found(zone, entry))
    }

    /// Follows DNAMEs, and the CNAME or ALIAS of each name that `is_passed`. `None` for a loop.
    pub fn follow(zones: &'z ZoneSet, name: &Name, is_passed: impl Fn(NameEntry<'_>) -> bool) -> Option<OwnName<'z>> {
        let mut found = OwnName::find(zones, name);
        for _ in 0..MAX_HOPS {
            let next = match &found {
                OwnName::Found(_, entry) if is_passed(*entry) => next_name(*entry),
                OwnName::Redirected(_, next) => Some(next.clone()),
                _ => None,
            };
            let Some(next) = next else { return Some(found) };
            found = OwnName::find(zones, &next);
        }
        None
    }
}

/// The records of a name that exists for clients. A name with only a health check does not, so a wildcard matches it.
fn served_entry<'z>(zone: &'z Zone, name: &Name) -> Option<NameEntry<'z>> {
    let has_records = |entry: &NameEntry<'_>| entry.rrsets().any(|rrset| rrset.rtype != RecordType::CHECK);
    let entry = zone.get(name.as_wire())?;
    if has_records(&entry) {
        return Some(entry);
    }
    // It is hidden if the paths to the checks at and below it have no records, and no other branches.
    let (mut on_paths, mut children) = (BTreeSet::new(), 0);
    for checked in zone.checked_names_below(name) {
        for step in std::iter::successors(Some(checked.clone()), Name::parent).take_while(|it| it.is_at_or_below(name))
        {
            let Some(below) = zone.get(step.as_wire()).filter(|it| !has_records(it)) else { return Some(entry) };
            children += if on_paths.insert(step) { below.child_count() } else { 0 };
        }
    }
    (children + 1 != on_paths.len()).then_some(entry)
}

/// The checked name that decides a name's addresses: the name itself, its wildcard, or one that its aliases lead to.
pub fn checked_end<'z>(zones: &'z ZoneSet, name: &Name) -> Option<(&'z Arc<Zone>, NameEntry<'z>)> {
    match OwnName::follow(zones, name, |entry| entry.applied_check().is_none() && entry.addresses().is_empty())? {
        OwnName::Found(zone, entry) => entry.applied_check().map(|_| (zone, entry)),
        _ => None,
    }
}

/// The target of a name's ALIAS or CNAME record.
pub fn next_name(entry: NameEntry<'_>) -> Option<Name> {
    let cname = || Name::from_wire(entry.get(RecordType::CNAME)?.rdatas().next()?).ok();
    entry.alias().map(|alias| alias.target).or_else(cname)
}
