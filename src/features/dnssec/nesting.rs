//! Warnings about a zone below another zone of the cluster that does not delegate it.

use std::collections::BTreeSet;

use crate::cluster::{Notice, Problem};
use crate::cluster_state::ClusterSnapshot;
use crate::zone::{Change, Name, RecordType, Zone};

/// The most zones that one list of warnings names.
const MAX_WARNINGS: usize = 10;
/// The types of a delegation and its glue, which belong in the parent zone.
const OF_DELEGATION: [RecordType; 4] = [RecordType::NS, RecordType::DS, RecordType::A, RecordType::AAAA];

/// The warnings for the zones whose parent is signed, and so proves that they do not exist.
pub(super) fn denied_zones(zones: &ClusterSnapshot, is_signed: impl Fn(&Zone) -> bool) -> Vec<Notice> {
    let denied = |origin| Some(denial(origin, undelegating_parent(zones, origin).filter(|parent| is_signed(parent))?));
    zones.ordinary_origins().into_iter().filter_map(denied).take(MAX_WARNINGS).collect()
}

/// The warnings for a new zone. `served` has the zones with their signatures.
pub(super) fn of_new_zone(served: &ClusterSnapshot, origin: &Name) -> Vec<String> {
    let Some(parent) = undelegating_parent(served, origin) else { return Vec::new() };
    let hidden = parent.get(origin.as_wire()).map(|_| {
        format!("{origin} hides the records that {} has at and below that name; move them into it", parent.origin())
    });
    parent.is_served_signed().then(|| denial(origin, parent).text).into_iter().chain(hidden).collect()
}

/// The warnings for an edit that adds records which a child zone hides, or removes the delegation of one.
pub(super) fn of_edit(served: &ClusterSnapshot, parent: &Zone, changes: &[Change]) -> Vec<String> {
    let (origin, is_signed) = (parent.origin(), served.get(parent.origin()).is_some_and(|it| it.is_served_signed()));
    let warning = |change: &Change| {
        let owner = change.owner()?;
        let child = served.find(owner.as_wire()).map(|it| it.origin()).filter(|it| *it != origin && !it.has_view())?;
        let is_delegated = parent.is_delegated(child);
        match change {
            Change::Add(record) if is_delegated && OF_DELEGATION.contains(&record.rtype) => None,
            // The editor need not be allowed to know its name.
            Change::Add(_) if served.state().private().contains(child) => {
                Some(format!("{owner} is in a private zone, which hides this record; add it there"))
            }
            Change::Add(_) => Some(format!("{owner} is in the zone {child}, which hides this record; add it there")),
            _ => (is_signed && !is_delegated && owner == child).then(|| denial(child, parent).text),
        }
    };
    let warnings = changes.iter().filter(|_| !origin.is_root() && !origin.has_view()).filter_map(warning);
    BTreeSet::from_iter(warnings.take(MAX_WARNINGS)).into_iter().collect()
}

fn undelegating_parent<'z>(zones: &'z ClusterSnapshot, origin: &Name) -> Option<&'z Zone> {
    // A copy of the root zone is above every internal zone, and cannot be edited.
    let parent = zones
        .find(origin.parent()?.as_wire())
        .filter(|it| !it.origin().is_root() && !it.is_hidden() && !origin.has_view())?;
    (!parent.is_delegated(origin)).then_some(parent)
}

fn denial(origin: &Name, parent: &Zone) -> Notice {
    let server = parent.apex().get(RecordType::NS).and_then(|servers| Name::from_wire(servers.rdatas().next()?).ok());
    let (parent, server) = (parent.origin(), server.as_ref().unwrap_or(origin));
    Problem::MissingDelegation { zone: origin.clone(), parent: parent.clone(), server: server.clone() }.says(format!(
        "the signed zone {parent} does not delegate {origin}, so validating resolvers reject its names; run \
         `grapevine record add {parent} '{origin} NS {server}'`"
    ))
}
