//! Warnings about a zone below another zone of the cluster that does not delegate it.

use std::collections::BTreeSet;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_control::cluster::{Notice, Problem};
use grapevine_control::transaction::{Diagnostic, WarningCode, ZoneEffect};
use grapevine_dns::master::RecordWarning;
use grapevine_dns::zone::{Change, Name, Record, RecordType, Zone};

/// The most zones that one list of warnings names.
const MAX_WARNINGS: usize = 10;

/// The warnings for the zones whose parent is signed, and so proves that they do not exist.
pub(super) fn denied_zones(zones: &ClusterSnapshot, is_signed: impl Fn(&Zone) -> bool) -> Vec<Notice> {
    let denied = |origin| Some(denial(origin, undelegating_parent(zones, origin).filter(|parent| is_signed(parent))?));
    zones.ordinary_origins().into_iter().filter_map(denied).take(MAX_WARNINGS).collect()
}

/// The warnings for a new zone. `zones` are the written ones after the change, and `served` has the signatures.
pub(super) fn of_new_zone(zones: &ClusterSnapshot, served: &ClusterSnapshot, origin: &Name) -> Vec<Diagnostic> {
    let Some(parent) = undelegating_parent(zones, origin) else { return Vec::new() };
    let hidden = parent.get(origin.as_wire()).map(|_| {
        format!("{origin} hides the records that {} has at and below that name; move them into it", parent.origin())
    });
    let denied = is_signed(served, parent).then(|| denial(origin, parent).text);
    [WarningCode::NestedZone.about(origin, denied), WarningCode::Loss.about(origin, hidden)].concat()
}

/// The warnings for an edit that adds records which a child zone hides, or removes the delegation of one.
pub(super) fn of_edit(zones: &ClusterSnapshot, served: &ClusterSnapshot, edit: &ZoneEffect<'_>) -> Vec<Diagnostic> {
    let (parent, base) = (&*edit.zone, edit.zone.origin().without_view());
    let warning = |change: &Change| {
        let owner = change.owner()?.without_view();
        let child = zones.find(owner.as_wire())?.origin();
        (*child != base && child.is_at_or_below(&base)).then_some(())?;
        let is_delegated = zones.get(&base).is_some_and(|it| it.is_delegated(child)) || parent.is_overlay();
        match change {
            Change::Add(record) if is_delegated && is_of_delegation(record, &owner, child, parent) => None,
            // The editor need not be allowed to know its name.
            Change::Add(_) if zones.state().private().contains(child) => {
                Some((true, format!("{owner} is in a private zone, which hides this record; add it there")))
            }
            Change::Add(_) => {
                Some((true, format!("{owner} is in the zone {child}, which hides this record; add it there")))
            }
            _ => (!is_delegated && owner == *child && is_signed(served, parent))
                .then(|| (false, denial(child, parent).text)),
        }
    };
    let warnings = edit.changes.iter().filter(|_| !base.is_root()).filter_map(warning);
    let distinct = BTreeSet::from_iter(warnings.take(MAX_WARNINGS)).into_iter();
    let warnings = distinct.map(|(is_void, text)| RecordWarning { text, is_void });
    WarningCode::NestedZone.about_records(parent.origin(), warnings.collect())
}

/// Whether a record belongs in the parent zone. The checks of a base zone find the addresses that are no glue.
fn is_of_delegation(record: &Record, owner: &Name, child: &Name, parent: &Zone) -> bool {
    match record.rtype {
        RecordType::NS | RecordType::DS => owner == child,
        RecordType::A | RecordType::AAAA => !parent.is_overlay(),
        _ => false,
    }
}

fn is_signed(served: &ClusterSnapshot, zone: &Zone) -> bool {
    served.get(zone.origin()).is_some_and(|it| it.is_served_signed())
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
