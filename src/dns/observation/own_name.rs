//! Finds the records that the cluster's own zones have for a name (RFC 1034 §4.3.2).

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::zone::{Name, NameEntry, RecordType, ViewName, Zone, ZoneSet};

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
    /// The zone that answers for the name.
    pub fn zone(&self) -> Option<&'z Arc<Zone>> {
        match *self {
            OwnName::Found(zone, _) | OwnName::Missing(zone) | OwnName::Redirected(zone, _) => Some(zone),
            OwnName::Outside => None,
        }
    }

    /// Looks up the addresses of a name in the written zones, for the clients of a view or for the others.
    pub fn find(zones: &'z ZoneSet, view: Option<&ViewName>, name: &Name) -> OwnName<'z> {
        let path = Vec::from_iter(std::iter::successors(Some(name.clone()), Name::parent));
        let closest =
            path.iter().enumerate().find_map(|(depth, origin)| Some((depth, Layers::at(zones, view, origin)?)));
        let Some((depth, layers)) = closest.filter(|(_, it)| !it.zone.is_hidden() && !name.has_view()) else {
            return OwnName::Outside;
        };
        let (wire, zone, mut encloser) = (name.as_wire(), layers.zone, &path[depth]);
        for ancestor in path[..=depth].iter().rev() {
            let Some((source, entry)) = layers.entry(ancestor, RecordType::A) else { break };
            let rrset = |rtype| layers.entry(ancestor, rtype)?.1.get(rtype);
            if *ancestor != path[depth] && rrset(RecordType::NS).is_some() {
                return OwnName::Outside;
            }
            if ancestor == name {
                return OwnName::Found(source, entry);
            }
            if let Some(target) = rrset(RecordType::DNAME).and_then(|rrset| rrset.rdatas().next()) {
                let redirected = Name::from_wire(&[&wire[..wire.len() - ancestor.as_wire().len()], target].concat());
                return redirected.map_or(OwnName::Missing(zone), |name| OwnName::Redirected(zone, name));
            }
            encloser = ancestor;
        }
        let wildcard = encloser.child(b"*").ok().and_then(|wildcard| layers.entry(&wildcard, RecordType::A));
        wildcard.map_or(OwnName::Missing(zone), |(source, entry)| OwnName::Found(source, entry))
    }

    /// Follows DNAMEs, and the CNAME or ALIAS of each name that `is_passed`. `None` for a loop.
    pub fn follow(
        zones: &'z ZoneSet,
        mut view: Option<&ViewName>,
        name: &Name,
        is_passed: impl Fn(NameEntry<'_>) -> bool,
    ) -> Option<OwnName<'z>> {
        let mut found = OwnName::find(zones, view, name);
        for _ in 0..MAX_HOPS {
            let next = match &found {
                OwnName::Found(zone, entry) if is_passed(*entry) => {
                    // An inherited alias has the addresses that it has in the base.
                    view = view.filter(|_| zone.is_overlay() || entry.alias().is_none());
                    next_name(*entry)
                }
                OwnName::Redirected(_, next) => Some(next.clone()),
                _ => None,
            };
            let Some(next) = next else { return Some(found) };
            found = OwnName::find(zones, view, &next);
        }
        None
    }
}

/// The written parts of a zone in one view.
struct Layers<'z> {
    /// The base zone, or else the overlay.
    zone: &'z Arc<Zone>,
    overlay: Option<&'z Arc<Zone>>,
}

impl<'z> Layers<'z> {
    fn at(zones: &'z ZoneSet, view: Option<&ViewName>, origin: &Name) -> Option<Layers<'z>> {
        let overlay = view.and_then(|_| zones.get(&origin.in_view(view).ok()?));
        Some(Layers { zone: zones.get(origin).or(overlay.filter(|it| !it.inherits_soa()))?, overlay })
    }

    /// The part that decides about a type at a name, with its records there. `None` if the name does not exist.
    fn entry(&self, name: &Name, rtype: RecordType) -> Option<(&'z Arc<Zone>, NameEntry<'z>)> {
        let base = served_entry(self.zone, name);
        let own = |overlay: &'z Arc<Zone>| served_entry(overlay, &name.in_view(overlay.origin().view().as_ref()).ok()?);
        let Some((overlay, own)) = self.overlay.zip(self.overlay.and_then(own)) else {
            return Some((self.zone, base?));
        };
        let remaining = base.filter(|base| base.rrsets().any(|rrset| !own.displaces(rrset.rtype)));
        let exists = remaining.is_some()
            || own.overlay_rrsets().next().is_some()
            || base.into_iter().chain([own]).any(NameEntry::has_children);
        exists.then(|| remaining.filter(|_| !own.displaces(rtype)).map_or((overlay, own), |base| (self.zone, base)))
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
pub fn checked_end<'z>(
    zones: &'z ZoneSet,
    view: Option<&ViewName>,
    name: &Name,
) -> Option<(&'z Arc<Zone>, NameEntry<'z>)> {
    match OwnName::follow(zones, view, name, |entry| entry.applied_check().is_none() && entry.addresses().is_empty())? {
        OwnName::Found(zone, entry) => entry.applied_check().map(|_| (zone, entry)),
        _ => None,
    }
}

/// The target of a name's ALIAS or CNAME record.
pub fn next_name(entry: NameEntry<'_>) -> Option<Name> {
    let cname = || Name::from_wire(entry.get(RecordType::CNAME)?.rdatas().next()?).ok();
    entry.alias().map(|alias| alias.target).or_else(cname)
}
