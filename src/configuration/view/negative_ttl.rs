//! Marks the signed zones that views change. A validating resolver that moves into a view would otherwise go on denying its
//! names from cached NSEC records (RFC 8198).
//!
//! The mark is an observation, so the lower TTL comes with a new serial and reaches the secondaries.

use std::collections::{BTreeMap, HashSet};

use grapevine_dns::observation::{Observation, replace_observations};
use grapevine_dns::zone::{Change, Name, ZoneSet};

/// The change for each written zone whose mark is missing or outdated.
pub fn negative_ttl_changes(zones: &ZoneSet, is_signed_here: impl Fn(&Name) -> bool) -> BTreeMap<Name, Change> {
    let overlays = zones.iter().filter(|zone| zone.is_overlay() && zone.written_count() > 0);
    // A zone that exists only in a view is denied by the zone above it.
    let changed = overlays.filter_map(|overlay| Some(zones.find(overlay.origin().without_view().as_wire())?.origin()));
    let wanted: HashSet<&Name> = changed.filter(|origin| is_signed_here(origin)).collect();
    let wrong = zones.iter().filter(|zone| zone.has_views() != wanted.contains(zone.origin()));
    let mark = |is_listed: bool| is_listed.then_some(Observation::HasViews);
    wrong
        .map(|it| (it.origin().clone(), replace_observations(it.origin(), mark(it.has_views()), mark(!it.has_views()))))
        .collect()
}
