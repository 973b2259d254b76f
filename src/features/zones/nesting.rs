//! Warnings about a zone below another zone of the cluster that does not delegate it.

use std::iter::successors;

use crate::cluster_state::ClusterSnapshot;
use crate::zone::{Name, RecordType, Zone};

/// The most zones that one list of warnings names.
const MAX_WARNINGS: usize = 10;

/// The warnings for the zones whose parent is signed, and so proves that they do not exist.
pub(crate) fn denied_zones(zones: &ClusterSnapshot, is_signed: impl Fn(&Zone) -> bool) -> Vec<String> {
    let denied = |origin| Some(denial(origin, undelegating_parent(zones, origin).filter(|parent| is_signed(parent))?));
    zones.ordinary_origins().into_iter().filter_map(denied).take(MAX_WARNINGS).collect()
}

/// The warnings for a new zone. `served` has the zones with their signatures.
pub(super) fn of_new_zone(served: &ClusterSnapshot, origin: &Name) -> Vec<String> {
    let Some(parent) = undelegating_parent(served, origin) else { return Vec::new() };
    let hidden = parent.get(origin.as_wire()).map(|_| {
        format!("{origin} hides the records that {} has at and below that name; move them into it", parent.origin())
    });
    is_signed(parent).then(|| denial(origin, parent)).into_iter().chain(hidden).collect()
}

pub(super) fn is_signed(served: &Zone) -> bool {
    served.is_signed() || served.signer().is_some()
}

fn undelegating_parent<'z>(zones: &'z ClusterSnapshot, origin: &Name) -> Option<&'z Zone> {
    // A copy of the root zone is above every internal zone, and cannot be edited.
    let parent = zones
        .find(origin.parent()?.as_wire())
        .filter(|it| !it.origin().is_root() && !it.is_hidden() && !origin.has_view())?;
    let mut between = successors(Some(origin.clone()), Name::parent).take_while(|name| name != parent.origin());
    let is_cut = |name: Name| parent.get(name.as_wire()).is_some_and(|entry| entry.get(RecordType::NS).is_some());
    (!between.any(is_cut)).then_some(parent)
}

fn denial(origin: &Name, parent: &Zone) -> String {
    let server = parent.apex().get(RecordType::NS).and_then(|servers| Name::from_wire(servers.rdatas().next()?).ok());
    let (parent, server) = (parent.origin(), server.as_ref().unwrap_or(origin));
    format!(
        "the signed zone {parent} does not delegate {origin}, so validating resolvers reject its names; run \
         `grapevine record add {parent} '{origin} NS {server}'`"
    )
}
