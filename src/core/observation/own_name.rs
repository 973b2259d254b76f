//! Finds the records that the cluster's own zones have for a name (RFC 1034 §4.3.2).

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
        for entry in path.iter().rev().map_while(|ancestor| zone.get(ancestor.as_wire())) {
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
        let wildcard = encloser.name().child(b"*").ok().and_then(|wildcard| zone.get(wildcard.as_wire()));
        wildcard.map_or(OwnName::Missing(zone), |entry| OwnName::Found(zone, entry))
    }
}

/// The checked name that decides a name's addresses: the name itself, its wildcard, or one that its aliases lead to.
pub fn checked_end<'z>(zones: &'z ZoneSet, name: &Name) -> Option<(&'z Arc<Zone>, NameEntry<'z>)> {
    let mut name = name.clone();
    for _ in 0..MAX_HOPS {
        name = match OwnName::find(zones, &name) {
            OwnName::Found(zone, entry) if entry.applied_check().is_some() => return Some((zone, entry)),
            OwnName::Found(_, entry) => next_name(entry).filter(|_| entry.addresses().is_empty())?,
            OwnName::Redirected(_, next) => next,
            OwnName::Missing(_) | OwnName::Outside => return None,
        };
    }
    None
}

/// The target of a name's ALIAS or CNAME record.
pub fn next_name(entry: NameEntry<'_>) -> Option<Name> {
    let cname = || Name::from_wire(entry.get(RecordType::CNAME)?.rdatas().next()?).ok();
    entry.alias().map(|alias| alias.target).or_else(cname)
}
