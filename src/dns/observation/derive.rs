//! Derives the zone that clients get from the written one. A new version costs as much as its difference to the last one.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use super::NameAddresses;
use crate::zone::{Block, Name, NameEntry, RecordType, Rrset, RrsetBuf, Zone, ZoneSet, address_record, service_target};

/// The highest negative TTL in seconds of a signed zone that views change.
const NEGATIVE_TTL_WITH_VIEWS: u32 = 60;

/// The newest derived version of each zone that has one.
#[derive(Debug, Default)]
pub struct DerivedZones(HashMap<Name, Arc<Zone>>);

impl DerivedZones {
    /// The zones as clients get them, before signing.
    pub fn of(&mut self, written: &Arc<ZoneSet>) -> Arc<ZoneSet> {
        let derived = written.iter().filter(|zone| needs_derivation(zone));
        self.0 = derived.map(|zone| (zone.origin().clone(), derive(zone, self.0.get(zone.origin())))).collect();
        if self.0.is_empty() {
            return Arc::clone(written);
        }
        let mut all = ZoneSet::clone(written);
        self.0.values().for_each(|zone| all.insert(Arc::clone(zone)));
        Arc::new(all)
    }
}

/// A zone that was signed elsewhere must be served as it is.
fn needs_derivation(zone: &Zone) -> bool {
    (zone.has_checks() || zone.has_observations()) && !zone.is_signed()
}

/// The zone that clients get. `other` is any derived version of the same zone; it saves work, and does not affect the result.
pub fn derive(written: &Arc<Zone>, other: Option<&Arc<Zone>>) -> Arc<Zone> {
    if !needs_derivation(written) {
        return Arc::clone(written);
    }
    let (mut derived, mut names): (Zone, BTreeSet<Name>) = match other.zip(other.and_then(|it| it.derived_from())) {
        Some((other, from)) if Arc::ptr_eq(from, written) => return Arc::clone(other),
        Some((other, from)) => {
            let edited = from.differing(written).filter_map(|(before, after)| before.or(after)).map(NameEntry::name);
            (Zone::clone(other), edited.chain(from.differing_observations(written)).collect())
        }
        None => (Zone::clone(written), written.checked_names().chain(written.observed_names()).cloned().collect()),
    };
    // The apex has the serial, and the marks that say how to sign the zone.
    let origin = written.origin();
    let marks = written.block(origin.as_wire()).map_or(&[][..], Block::extra);
    let mut soa = written.soa().clone();
    if written.has_views() {
        soa.minimum = soa.minimum.min(NEGATIVE_TTL_WITH_VIEWS);
    }
    derived.set_apex(soa, written.serial(), &rrsets_at(written, origin), marks);
    names.remove(origin);
    names.iter().for_each(|owner| derived.set(owner, rrsets_at(written, owner)));
    // An overlay is only a part of the zone of its view.
    if written.has_computed_digest() && !written.is_overlay() {
        derived.update_digests();
    }
    derived.set_version(written.version());
    derived.set_derived_from(Arc::clone(written));
    Arc::new(derived)
}

/// Whether the written ZONEMD records differ from those that would be computed. It takes time in proportion to the zone.
pub fn has_wrong_digest(written: &Arc<Zone>) -> bool {
    let mut derived = Arc::unwrap_or_clone(derive(written, None));
    derived.update_digests();
    let [written, derived] = [&**written, &derived]
        .map(|zone| BTreeSet::from_iter(zone.apex().get(RecordType::ZONEMD).into_iter().flat_map(Rrset::rdatas)));
    written != derived
}

/// The RRsets that clients get at a name.
fn rrsets_at(written: &Zone, owner: &Name) -> Vec<RrsetBuf> {
    let Some(entry) = written.get(owner.as_wire()) else { return Vec::new() };
    let (addresses, dead_targets) = (NameAddresses::of(written, entry), written.dead_targets(owner));
    let mut rrsets = Vec::new();
    for rrset in entry.rrsets() {
        match rrset.rtype {
            RecordType::A | RecordType::AAAA => {}
            RecordType::CHECK if entry.check().is_some() => {}
            _ => rrsets.push(without_targets(rrset, &dead_targets)),
        }
    }
    for address in addresses.answered() {
        let record = address_record(owner, address);
        match rrsets.last_mut().filter(|last| last.as_rrset().rtype == record.rtype) {
            Some(rrset) => rrset.push(record.rdata.as_wire()),
            None => rrsets.push(RrsetBuf::new(record.rtype, addresses.ttl(&address), [&record.rdata])),
        }
    }
    rrsets
}

/// An RRset without the MX or SRV records that have these targets. If no record would remain, all do.
pub fn without_targets(rrset: Rrset<'_>, targets: &BTreeSet<Name>) -> RrsetBuf {
    let is_dead = |rdata: &[u8]| {
        !targets.is_empty() && service_target(rrset.rtype, rdata).is_some_and(|it| targets.contains(&it))
    };
    let are_all_dead = rrset.rdatas().all(is_dead);
    let mut kept = RrsetBuf::new(rrset.rtype, rrset.ttl, []);
    rrset.rdatas().filter(|rdata| are_all_dead || !is_dead(rdata)).for_each(|rdata| kept.push(rdata));
    kept
}
