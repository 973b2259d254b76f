//! Separates the overlays from the zones that DNS clients get, and keeps the composed and signed zones of all views.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use grapevine_dns::zone::{Name, Soa, Zone, ZoneSet, metazone_name};
use grapevine_replication::{Stub, deleted_zones, following_zones};

use super::compose::Composition;
use super::networks::Views;
use super::serial::sum_of_serials;
use super::table::ViewRefusal;
use crate::dnssec::{SignedVersion, Signer};

/// The newest zones of all views.
#[derive(Debug, Default)]
pub struct ViewZones {
    metazone: Option<MetazoneFacts>,
    /// By the origin of the overlay.
    zones: HashMap<Name, ViewZone>,
}

#[derive(Debug)]
struct ViewZone {
    composition: Composition,
    signed: Option<SignedVersion>,
}

/// The results of a scan of the metazone.
#[derive(Debug)]
struct MetazoneFacts {
    source: Arc<Zone>,
    secondary: BTreeSet<Name>,
    deleted: BTreeMap<Name, Stub>,
    /// An empty overlay for each deleted one, so that the view's serial does not fall.
    emptied: Vec<Arc<Zone>>,
}

/// Why an overlay is not served. `secondary` has the origins of the secondary zones.
pub fn overlay_obstacle(
    overlay: &Zone,
    zones: &ZoneSet,
    views: &Views,
    secondary: &BTreeSet<Name>,
) -> Option<ViewRefusal> {
    let (view, origin) = (overlay.origin().view()?, overlay.origin().without_view());
    match zones.get(&origin) {
        _ if views.position(&view).is_none() => Some(ViewRefusal::NoSuchView(view)),
        None if overlay.inherits_soa() => Some(ViewRefusal::NoBase(origin)),
        Some(base) if base.is_signed() || secondary.contains(&origin) => Some(ViewRefusal::WholeBase(origin)),
        _ => None,
    }
}

impl ViewZones {
    /// Signs the derived zones. Returns those for clients without a view, and those of each view in the order of `views`.
    pub fn of(&mut self, derived: &Arc<ZoneSet>, views: &Views, signer: &Signer) -> (Arc<ZoneSet>, Vec<ZoneSet>) {
        let signed = signer.signed_zones(derived);
        let ViewZones { metazone, zones: mut earlier } = std::mem::take(self);
        let source = derived.get(&metazone_name());
        let metazone = metazone.filter(|known| source.is_some_and(|source| Arc::ptr_eq(&known.source, source)));
        if views.names().is_empty() && !derived.iter().any(|zone| zone.is_overlay()) {
            return (signed, Vec::new());
        }
        self.metazone = metazone.or_else(|| Some(MetazoneFacts::new(source?, derived)));
        let base = signed.iter().filter(|zone| !zone.is_overlay());
        let base = Arc::new(ZoneSet::new(base.cloned()));
        let mut sets = Vec::from_iter(views.names().iter().map(|view| ZoneSet::of_view(view.clone(), &base)));
        let Some(metazone) = &self.metazone else { return (base, sets) };
        let emptied = metazone.emptied.iter().filter(|overlay| derived.get(overlay.origin()).is_none());
        for overlay in derived.iter().chain(emptied) {
            let Some(position) = overlay.origin().view().and_then(|view| views.position(&view)) else { continue };
            let origin = overlay.origin().without_view();
            let overlay = &match overlay_obstacle(overlay, derived, views, &metazone.secondary) {
                None => Arc::clone(overlay),
                // The view has the records of a secondary zone, with a serial that does not fall.
                Some(ViewRefusal::WholeBase(_)) if derived.get(&origin).is_some_and(|base| !base.is_signed()) => {
                    let known = earlier.get(overlay.origin()).map(|it| &it.composition.overlay);
                    let empty =
                        known.filter(|it| it.inherits_soa() && it.written_count() == 0 && !it.has_observations());
                    empty.cloned().unwrap_or_else(|| Arc::new(Zone::empty_overlay(overlay.origin().clone())))
                }
                Some(_) => continue,
            };
            let signed_base = signer.version(&origin);
            let base = signed_base.as_ref().map(SignedVersion::plain).or(derived.get(&origin));
            let serial = sum_of_serials(&metazone.deleted, overlay.origin(), [base, derived.get(overlay.origin())]);
            // A secondary zone has no observations.
            let computes_digest = base.into_iter().chain([overlay]).any(|it| it.has_computed_digest())
                || metazone.secondary.contains(&origin);
            let earlier = earlier.remove(overlay.origin());
            let zone = ViewZone::new((base, signed_base.as_ref()), overlay, serial, computes_digest, earlier);
            // A base can return with its keys, but the validators in the view trust those of the overlay.
            let own = signer.signed_view(overlay, &zone.composition.zone);
            let inherited = zone.signed.as_ref().map_or(&zone.composition.zone, SignedVersion::zone);
            sets[position].insert(own.unwrap_or_else(|| Arc::clone(inherited)));
            self.zones.insert(overlay.origin().clone(), zone);
        }
        (base, sets)
    }
}

impl ViewZone {
    fn new(
        (base, signed_base): (Option<&Arc<Zone>>, Option<&SignedVersion>),
        overlay: &Arc<Zone>,
        serial: u64,
        computes_digest: bool,
        earlier: Option<ViewZone>,
    ) -> ViewZone {
        let is_current = |it: &ViewZone| {
            Arc::ptr_eq(&it.composition.overlay, overlay)
                && it.composition.base.as_ref().map(Arc::as_ptr) == base.map(Arc::as_ptr)
                && it.composition.zone.serial() == serial
                && it.signed.is_some() == signed_base.is_some()
                && it.signed.iter().zip(signed_base).all(|(own, base)| own.has_signer_of(base))
        };
        let earlier = match earlier {
            Some(earlier) if is_current(&earlier) => return earlier,
            earlier => earlier,
        };
        let soa = match base.map(|base| base.soa()) {
            Some(soa) if overlay.inherits_soa() => soa.clone(),
            // The NSEC records that the view shares with the base have its negative TTL.
            Some(soa) if signed_base.is_some() => Soa { ttl: soa.ttl, minimum: soa.minimum, ..overlay.soa().clone() },
            _ => overlay.soa().clone(),
        };
        let composition =
            Composition::new(base, overlay, (soa, serial), computes_digest, earlier.as_ref().map(|it| &it.composition));
        let earlier = earlier.and_then(|it| it.signed).filter(|_| !composition.is_fresh());
        ViewZone { signed: signed_base.map(|base| base.variant(&composition.zone, earlier.as_ref())), composition }
    }
}

impl MetazoneFacts {
    fn new(source: &Arc<Zone>, zones: &ZoneSet) -> MetazoneFacts {
        let deleted = deleted_zones(source);
        let emptied =
            deleted.keys().filter(|it| it.has_view()).map(|it| Arc::new(Zone::empty_overlay(it.clone()))).collect();
        MetazoneFacts { source: Arc::clone(source), secondary: following_zones(zones), deleted, emptied }
    }
}
