//! Lays an overlay over its base zone, and finds the overlay between two full zones.

use std::cell::OnceCell;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use super::served::SERIAL_OFFSET;
use crate::local::has_addresses;
use crate::observation::without_targets;
use crate::zone::{
    ADDRESS_FAMILY, Name, NameEntry, Rdata, RecordType, Rrset, RrsetBuf, Soa, Zone, serial_gt, type_bitmap,
};

/// The unsigned zone that a view would have with this overlay.
pub fn preview(base: Option<&Arc<Zone>>, overlay: &Arc<Zone>) -> Arc<Zone> {
    let soa = base.filter(|_| overlay.inherits_soa()).unwrap_or(overlay).soa().clone();
    Composition::new(base.map(Base::new).as_ref(), overlay, (soa, overlay.serial()), None).zone
}

/// A derived base zone, with a scan that its views share.
pub(super) struct Base {
    pub(super) zone: Arc<Zone>,
    /// The names that lack MX or SRV records because their targets fail health checks.
    with_dead_targets: OnceCell<Vec<Name>>,
}

impl Base {
    pub(super) fn new(zone: &Arc<Zone>) -> Base {
        Base { zone: Arc::clone(zone), with_dead_targets: OnceCell::new() }
    }

    /// The names with a dead target that has other addresses in a view, each with the targets that are dead there too.
    fn revived<'z>(&self, own: impl Fn(&Name) -> Option<NameEntry<'z>>) -> HashMap<Name, BTreeSet<Name>> {
        let scan = || self.zone.observed_names().filter(|it| !self.zone.dead_targets(it).is_empty()).cloned().collect();
        let revived = self.with_dead_targets.get_or_init(scan).iter().filter_map(|owner| {
            let (replaced, dead): (BTreeSet<Name>, _) =
                self.zone.dead_targets(owner).into_iter().partition(|it| own(it).is_some_and(has_addresses));
            (!replaced.is_empty()).then(|| (owner.clone(), dead))
        });
        revived.collect()
    }
}

/// The unsigned zone of one view, with the derived zones that it is made of. It shares its memory with the base.
#[derive(Debug)]
pub(super) struct Composition {
    pub(super) base: Option<Arc<Zone>>,
    pub(super) overlay: Arc<Zone>,
    pub(super) zone: Arc<Zone>,
    /// The number of names that were copied since the zone was forked from the base. Each takes memory of its own.
    copied: usize,
    /// See [`Base::revived`].
    revived: HashMap<Name, BTreeSet<Name>>,
}

impl Composition {
    /// Composes a zone. `earlier` is another version of it, which saves work and does not affect the result.
    pub(super) fn new(
        base: Option<&Base>,
        overlay: &Arc<Zone>,
        (soa, serial): (Soa, u64),
        earlier: Option<&Composition>,
    ) -> Composition {
        let (origin, view) = (overlay.origin().without_view(), overlay.origin().view());
        let own = |name: &Name| overlay.get(name.in_view(view.as_ref()).ok()?.as_wire());
        let (revived, base) = (base.map(|base| base.revived(own)).unwrap_or_default(), base.map(|base| &base.zone));
        let (mut zone, names, copied) = match earlier.and_then(|it| Some((it, it.changed_names(base, overlay)?))) {
            Some((earlier, names)) => {
                let copied = earlier.copied + names.len().max(1);
                (Zone::clone(&earlier.zone), names, copied)
            }
            None => {
                let zone = base.map_or_else(|| Zone::new(origin, soa.clone(), serial), |base| base.fork());
                (zone, overlay.iter().map(|entry| entry.name().without_view()).collect(), 0)
            }
        };
        for name in names.iter().chain(revived.keys()).chain(earlier.into_iter().flat_map(|it| it.revived.keys())) {
            let written = |rtype| base?.derived_from()?.get(name.as_wire())?.get(rtype);
            let restored = |rrset: Rrset<'_>| {
                let dead = revived.get(name).filter(|_| matches!(rrset.rtype, RecordType::MX | RecordType::SRV));
                dead.and_then(|dead| Some(without_targets(written(rrset.rtype)?, dead))).unwrap_or_else(|| rrset.into())
            };
            let own = own(name);
            let inherited = inherited(base.and_then(|base| base.get(name.as_wire())), own).map(restored);
            zone.set(
                name,
                own.into_iter().flat_map(NameEntry::overlay_rrsets).map(RrsetBuf::from).chain(inherited).collect(),
            );
        }
        zone.set_soa(soa, serial);
        zone.set_derived_from(Arc::clone(overlay.derived_from().unwrap_or(overlay)));
        Composition { base: base.cloned(), overlay: Arc::clone(overlay), zone: Arc::new(zone), copied, revived }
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
        let of_overlay = self.overlay.differing(overlay).filter_map(name).map(|name| name.without_view());
        let (mut all, budget) = (of_base.chain(of_overlay), overlay.name_count().checked_sub(self.copied)?);
        let names = all.by_ref().take(budget).collect();
        (all.next().is_none() && self.base.is_some() == base.is_some()).then_some(names)
    }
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
    let (from, to) = (base.soa().serial.wrapping_add(SERIAL_OFFSET), full.soa().serial);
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
