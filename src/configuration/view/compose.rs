//! Lays an overlay over its base zone, and finds the overlay between two full zones.

use std::collections::HashSet;
use std::sync::Arc;

use grapevine_dns::observation::without_targets;
use grapevine_dns::zone::{
    ADDRESS_FAMILY, Name, NameEntry, Rdata, RecordType, Rrset, RrsetBuf, Soa, Zone, serial_gt, served_serial,
    type_bitmap,
};
use grapevine_replication::serial_in_views;

use super::serial::SERIAL_OFFSET;

/// The unsigned zone that a view would have with this overlay, except for its digest.
pub fn preview(base: Option<&Arc<Zone>>, overlay: &Arc<Zone>) -> Arc<Zone> {
    let soa = base.filter(|_| overlay.inherits_soa()).unwrap_or(overlay).soa().clone();
    Composition::new(base, overlay, (soa, overlay.serial()), false, None).zone
}

/// The unsigned zone of one view, with the derived zones that it is made of. It shares its memory with the base.
#[derive(Debug)]
pub(super) struct Composition {
    pub(super) base: Option<Arc<Zone>>,
    pub(super) overlay: Arc<Zone>,
    pub(super) zone: Arc<Zone>,
    /// The number of names that were copied since the zone was forked from the base. Each takes memory of its own.
    copied: usize,
}

impl Composition {
    /// Composes a zone. `earlier` is another version of it, which saves work and does not affect the result.
    pub(super) fn new(
        base: Option<&Arc<Zone>>,
        overlay: &Arc<Zone>,
        (soa, serial): (Soa, u64),
        computes_digest: bool,
        earlier: Option<&Composition>,
    ) -> Composition {
        let (origin, view) = (overlay.origin().without_view(), overlay.origin().view());
        let (mut zone, names, copied) = match earlier.and_then(|it| Some((it, it.changed_names(base, overlay)?))) {
            Some((earlier, names)) => {
                let copied = earlier.copied + names.len().max(1);
                (Zone::clone(&earlier.zone), names, copied)
            }
            None => {
                let zone = base.map_or_else(|| Zone::new(origin, soa.clone(), serial), |base| base.fork());
                let own = overlay.iter().map(NameEntry::name).chain(overlay.observed_names().cloned());
                (zone, own.map(|name| name.without_view()).collect(), 0)
            }
        };
        for name in &names {
            let rrsets = match name.in_view(view.as_ref()) {
                Ok(qualified) => composed(base.map(Arc::as_ref), overlay, (name, &qualified)),
                Err(_) => inherited(base.and_then(|base| base.get(name.as_wire())), None).map(RrsetBuf::from).collect(),
            };
            zone.set(name, rrsets);
        }
        zone.set_soa(soa, serial);
        if computes_digest {
            zone.update_digests();
        }
        zone.set_derived_from(Arc::clone(overlay.derived_from().unwrap_or(overlay)));
        Composition { base: base.cloned(), overlay: Arc::clone(overlay), zone: Arc::new(zone), copied }
    }

    /// Whether the zone was forked from the present base, and not updated from an earlier version.
    pub(super) fn is_fresh(&self) -> bool {
        self.copied == 0
    }

    /// The names that differ in other versions of the parts. `None` once the copies would outnumber the overlay's names: a new
    /// fork then costs no more than the updates did, and frees the copies.
    fn changed_names(&self, base: Option<&Arc<Zone>>, overlay: &Zone) -> Option<HashSet<Name>> {
        let name = |(old, new): (Option<NameEntry<'_>>, Option<NameEntry<'_>>)| Some(old.or(new)?.name());
        let of_base = self.base.iter().zip(base).flat_map(|(old, new)| old.differing(new)).filter_map(name);
        let of_overlay = self.overlay.differing(overlay).filter_map(name);
        let of_overlay = of_overlay.chain(self.overlay.differing_observations(overlay)).map(|name| name.without_view());
        // The base can lack the same MX record before and after an edit, while the view has it.
        let of_base =
            of_base.chain(overlay.observed_names().filter(|it| overlay.has_view_targets(it)).map(Name::without_view));
        let (mut all, budget) = (of_base.chain(of_overlay), overlay.name_count().checked_sub(self.copied)?);
        let names = all.by_ref().take(budget).collect();
        (all.next().is_none() && self.base.is_some() == base.is_some()).then_some(names)
    }
}

/// The RRsets of a name in a view, from the derived zones.
fn composed(base: Option<&Zone>, overlay: &Zone, (name, qualified): (&Name, &Name)) -> Vec<RrsetBuf> {
    let (in_base, own) = (base.and_then(|base| base.get(name.as_wire())), overlay.get(qualified.as_wire()));
    let mut rrsets = Vec::from_iter(own.into_iter().flat_map(NameEntry::overlay_rrsets).map(RrsetBuf::from));
    let dead = overlay.has_view_targets(qualified).then(|| overlay.dead_targets(qualified));
    let written = base.and_then(Zone::derived_from).and_then(|written| written.get(name.as_wire()));
    // The addresses of a hidden alias go with it.
    let hidden_alias =
        written.filter(|it| it.alias().is_some() && own.is_some_and(|own| own.displaces(RecordType::ALIAS)));
    let is_kept = |rrset: &Rrset<'_>| hidden_alias.is_none_or(|written| written.get(rrset.rtype).is_some());
    rrsets.extend(inherited(in_base, own).filter(is_kept).map(|rrset| match (&dead, rrset.rtype) {
        (Some(dead), rtype @ (RecordType::MX | RecordType::SRV)) => {
            without_targets(written.and_then(|it| it.get(rtype)).unwrap_or(rrset), dead)
        }
        _ => rrset.into(),
    }));
    // The inherited addresses stay until the first lookup of an alias has ended.
    let is_unresolved = |own: NameEntry<'_>| {
        own.alias().is_some() && own.addresses().is_empty() && overlay.alias_observations(qualified).is_empty()
    };
    if let Some(in_base) =
        in_base.filter(|_| own.is_some_and(|own| is_unresolved(own) && own.get(RecordType::HIDE).is_none()))
    {
        rrsets
            .extend([RecordType::A, RecordType::AAAA].into_iter().filter_map(|it| in_base.get(it)).map(RrsetBuf::from));
    }
    rrsets
}

/// The RRsets of a name in the base that remain beside the records of an overlay.
pub(super) fn inherited<'z>(
    base: Option<NameEntry<'z>>,
    own: Option<NameEntry<'z>>,
) -> impl Iterator<Item = Rrset<'z>> {
    base.into_iter().flat_map(NameEntry::rrsets).filter(move |rrset| own.is_none_or(|own| !own.displaces(rrset.rtype)))
}

/// The records that a view needs so that its clients get `full`, with at least its serial. The names are not qualified yet.
pub fn differences(base: &Zone, full: &Zone) -> Zone {
    let (from, to) = (served_serial(serial_in_views(base.serial(), 0)).wrapping_add(SERIAL_OFFSET), full.soa().serial);
    let serial = if serial_gt(to, from) { to.wrapping_sub(from) } else { 1 };
    let has_soa = serial > 1 || !base.soa().is_same_but_serial(full.soa());
    let mut overlay =
        Zone::new(base.origin().clone(), if has_soa { full.soa().clone() } else { Soa::inherited() }, serial.into());
    for (old, new) in base.differing(full) {
        let Some(name) = old.or(new).map(NameEntry::name) else { continue };
        let differs = |rtype: RecordType| old.and_then(|it| it.get(rtype)) != new.and_then(|it| it.get(rtype));
        let is_needed = |rrset: &Rrset<'_>| match rrset.rtype {
            RecordType::NS if has_soa && name == *base.origin() => true,
            rtype if ADDRESS_FAMILY.contains(&rtype) => ADDRESS_FAMILY.into_iter().any(differs),
            rtype => differs(rtype),
        };
        let wanted = new.into_iter().flat_map(NameEntry::rrsets);
        let mut rrsets: Vec<RrsetBuf> = wanted.clone().filter(is_needed).map(RrsetBuf::from).collect();
        overlay.set(&name, rrsets.clone());
        let surplus = Vec::from_iter(
            inherited(old, overlay.get(name.as_wire()))
                .map(|it| it.rtype)
                .filter(|it| *it != RecordType::SOA && differs(*it)),
        );
        if !surplus.is_empty() {
            let types = if wanted.count() == 0 { Vec::new() } else { type_bitmap(surplus) };
            rrsets.push(RrsetBuf::new(RecordType::HIDE, overlay.soa().ttl, [&Rdata::new(types)]));
            overlay.set(&name, rrsets);
        }
    }
    overlay
}
