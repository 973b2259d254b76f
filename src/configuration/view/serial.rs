//! The serial of a zone in a view.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_dns::zone::{Name, Zone, ZoneSet, metazone_name, serial_gt, served_serial};
use grapevine_replication::{Stub, deleted_zones, serial_in_views};

/// The distance between the serials of a base zone and of its views. An IXFR query with a view's serial then finds no version of the
/// base. With an overlay whose serial is a date, the step from the base is still an increase (RFC 1982 §3.1).
pub const SERIAL_OFFSET: u32 = 100_000_000;

/// Written zones, with the deletions that count for the serials of their views.
pub(super) struct ViewSerials<'z> {
    zones: &'z ZoneSet,
    deleted: BTreeMap<Name, Stub>,
}

impl<'z> ViewSerials<'z> {
    pub(super) fn new(zones: &'z ZoneSet) -> ViewSerials<'z> {
        let deleted = zones.get(&metazone_name()).map_or_default(|metazone| deleted_zones(metazone));
        ViewSerials { zones, deleted }
    }

    /// The serial that the clients of an overlay get.
    pub(super) fn of(&self, overlay: &Name) -> u32 {
        served_serial(match [self.zones.get(&overlay.without_view()), self.zones.get(overlay)] {
            [Some(base), _] if base.is_signed() || !self.has_existed(overlay) => base.serial(),
            parts => sum_of_serials(&self.deleted, overlay, parts),
        })
    }

    pub(super) fn has_existed(&self, origin: &Name) -> bool {
        self.zones.get(origin).is_some() || self.deleted.contains_key(origin)
    }

    /// Whether the view has had a whole zone, which a secondary may still have.
    pub(super) fn was_served(&self, overlay: &Name) -> bool {
        self.has_existed(&overlay.without_view()) || self.zones.get(overlay).is_some_and(|it| !it.inherits_soa())
    }
}

/// The overlays of these base zones whose serial a change has lowered (RFC 1982), each with the new one. That cannot be avoided if
/// the step is 2³¹ or more.
pub fn fallen_serials(before: &ZoneSet, after: &ZoneSet, bases: &BTreeSet<Name>) -> BTreeMap<Name, u32> {
    let [before, after] = [before, after].map(ViewSerials::new);
    let origins = after.zones.iter().map(|zone| zone.origin()).chain(after.deleted.keys());
    // A dry run does not know the serials of other parts, which the node raises as needed.
    let has_own_serial =
        |part: &Name| after.zones.get(part).is_some_and(|it| it.is_signed() || !before.has_existed(part));
    origins
        .filter(|origin| origin.has_view() && bases.contains(&origin.without_view()) && before.was_served(origin))
        .filter(|overlay| has_own_serial(overlay) || has_own_serial(&overlay.without_view()))
        .map(|overlay| (overlay.clone(), after.of(overlay)))
        .filter(|(overlay, serial)| serial_gt(before.of(overlay), *serial))
        .collect()
}

/// A view's serial. It rises with each edit, deletion and creation of either part.
pub(super) fn sum_of_serials(
    deleted: &BTreeMap<Name, Stub>,
    origin: &Name,
    [base, overlay]: [Option<&Arc<Zone>>; 2],
) -> u64 {
    let of_part = |origin: &Name, zone: Option<&Arc<Zone>>| {
        let stub = deleted.get(origin);
        Some(zone.map(|zone| zone.serial()).or(stub.map(|it| it.serial))? + stub.map_or(0, |it| it.generation))
    };
    let last = deleted.get(&origin.without_view()).map_or(0, |stub| stub.serial);
    let of_base = of_part(&origin.without_view(), base)
        .map_or(0, |serial| serial_in_views(serial, last) + u64::from(SERIAL_OFFSET));
    of_base + of_part(origin, overlay).unwrap_or_default()
}
