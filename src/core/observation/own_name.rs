//! Finds the records that the cluster's own zones have for a name (RFC 1034 §4.3.2).

use std::sync::Arc;

use crate::zone::{Name, NameEntry, RecordType, Zone, ZoneSet};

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
