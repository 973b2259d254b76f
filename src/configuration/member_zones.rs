//! The member zones of consumed catalog zones (RFC 9432), and the catalog that owns each.
//!
//! Several catalogs can list the same zone, for example while it moves from one to another. It belongs to the one that
//! listed it first, until that one names a successor (`coo`) or drops the zone. So no catalog can take a zone from
//! another, and no zone is deleted that a consumed catalog lists.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::zone::{Name, NameEntry, RecordType, Zone, metazone_name, rdata, wire_parent};
use grapevine_replication::{SharedFactKind, is_deleted, shared_facts};

use crate::cluster_state::ClusterSnapshot;
use crate::policy::policy_zone;
use crate::secondary::SecondaryZone;

/// The label of the property that names the next catalog of a zone (RFC 9432 §4.3.1).
const CHANGE_OF_OWNERSHIP: &[u8] = b"coo";

/// A zone in a catalog.
#[derive(Clone, PartialEq, Eq, Debug)]
struct MetazoneEntry {
    /// The label that identifies it.
    label: Vec<u8>,
    /// The catalog that may take it over.
    successor: Option<Name>,
}

/// The consumed catalogs with their member zones.
#[derive(Clone, Debug)]
struct FollowedCatalogs {
    catalogs: Vec<(SecondaryZone, BTreeMap<Name, MetazoneEntry>)>,
    /// For zones that several catalogs list, the one that had it first.
    first: BTreeMap<Name, Name>,
}

/// The effect of a consumed catalog's new version on its member zones.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CatalogUpdate {
    /// The zones that no consumed catalog lists any more.
    pub gone: BTreeSet<Name>,
    /// Unlisted zones that have never arrived. A transfer may be in progress.
    pub gone_before: BTreeSet<Name>,
    /// The zones that wait for the consumed catalog that may take them over, with that catalog.
    pub awaited: Vec<(Name, Name)>,
    /// The zones whose content is reset, regardless of its serial (RFC 9432 §5.6).
    pub renewed: Vec<Name>,
    /// The zones that belong to another consumed catalog, as facts of [`SharedFactKind::Member`].
    pub taken: Vec<String>,
    /// Such observations that do not matter any more.
    pub outdated: Vec<String>,
}

impl FollowedCatalogs {
    fn read(zones: &ClusterSnapshot) -> FollowedCatalogs {
        let listed = |origin| zones.get(origin).map_or_default(|catalog| members(catalog));
        let catalogs = catalogs(zones).map(|mirror| (mirror.clone(), listed(&mirror.origin))).collect();
        let first = shared_facts(zones, SharedFactKind::Member);
        let first = first.iter().filter_map(|text| text.split_once(' '));
        let first = first.filter_map(|(zone, catalog)| Some((zone.parse().ok()?, catalog.parse().ok()?)));
        FollowedCatalogs { catalogs, first: first.collect() }
    }

    /// The catalogs that list a zone.
    fn listing<'c>(&'c self, zone: &Name) -> impl Iterator<Item = (&'c SecondaryZone, &'c MetazoneEntry)> {
        self.catalogs.iter().filter_map(move |(catalog, members)| Some((catalog, members.get(zone)?)))
    }

    /// The catalog that a zone belongs to.
    fn owner(&self, zone: &Name) -> Option<(&SecondaryZone, &MetazoneEntry)> {
        let among = |name: &Name| self.listing(zone).find(|(catalog, _)| catalog.origin == *name);
        let mut owner = self.first.get(zone).and_then(among).or_else(|| self.listing(zone).next())?;
        // Catalogs that name each other do not keep this from ending.
        for _ in 1..self.catalogs.len() {
            let Some(next) = owner.1.successor.as_ref().and_then(among) else { break };
            owner = next;
        }
        Some(owner)
    }

    fn is_followed(&self, catalog: &Name) -> bool {
        self.catalogs.iter().any(|(followed, _)| followed.origin == *catalog)
    }
}

impl CatalogUpdate {
    /// Compares a new version of a consumed catalog with the published one.
    pub fn of(zones: &ClusterSnapshot, new: &Zone) -> CatalogUpdate {
        let (before, following) = (FollowedCatalogs::read(zones), zones.state().secondaries());
        let (mut after, listed, mut update) = (before.clone(), members(new), CatalogUpdate::default());
        let mut concerned: BTreeSet<Name> = listed.keys().cloned().collect();
        for (catalog, members) in &mut after.catalogs {
            if catalog.origin == *new.origin() {
                concerned.extend(members.keys().cloned());
                *members = listed.clone();
            }
        }
        for zone in concerned.into_iter().filter(|zone| !is_named(zones, zone)) {
            let (owner, noted) = (before.owner(&zone), before.first.get(&zone));
            let fact = |catalog: &Name| format!("{zone} {catalog}");
            if after.listing(&zone).nth(1).is_none() {
                update.outdated.extend(noted.map(fact));
            } else if let Some((catalog, member)) = owner
                && catalog.origin != *new.origin()
                && member.successor.as_ref() != Some(new.origin())
                && noted != Some(&catalog.origin)
            {
                // A successor keeps the zone when the `coo` property is removed (RFC 9432 §4.3.1).
                update.outdated.extend(noted.map(fact));
                update.taken.push(fact(&catalog.origin));
                after.first.insert(zone.clone(), catalog.origin.clone());
            }
            let is_here = following.contains(&zone);
            match (owner, after.owner(&zone)) {
                (Some((_, member)), None) => match member.successor.clone().filter(|next| after.is_followed(next)) {
                    Some(successor) if is_here => update.awaited.push((zone, successor)),
                    Some(_) => {}
                    None => {
                        let gone = if is_here { &mut update.gone } else { &mut update.gone_before };
                        gone.insert(zone);
                    }
                },
                _ if !is_here => {}
                (Some((old, was)), Some((catalog, is))) => {
                    let is_handed_over = was.successor.as_ref() == Some(&catalog.origin);
                    if was.label != is.label || old.origin != catalog.origin && !is_handed_over {
                        update.renewed.push(zone);
                    }
                }
                (None, Some(_)) => update.renewed.push(zone),
                (None, None) => {}
            }
        }
        update
    }
}

/// All secondary zones, including the members of consumed catalogs. A primary zone of this cluster does not become
/// secondary because a catalog lists its name.
pub fn all_secondary_zones(zones: &ClusterSnapshot) -> Vec<SecondaryZone> {
    let mut mirrors = Vec::from_iter(zones.state().configuration().mirrors().cloned());
    let followed = FollowedCatalogs::read(zones);
    let listed: BTreeSet<&Name> = followed.catalogs.iter().flat_map(|(_, members)| members.keys()).collect();
    for zone in listed.into_iter().filter(|zone| !is_named(zones, zone) && !is_own(zones, zone)) {
        if let Some((catalog, _)) = followed.owner(zone) {
            mirrors.push(SecondaryZone { origin: zone.clone(), is_catalog: false, ..catalog.clone() });
        }
    }
    mirrors
}

/// The members that have got other primaries since an earlier snapshot, because a catalog zone was added or removed.
pub fn reassigned_members(before: &ClusterSnapshot, zones: &ClusterSnapshot) -> Vec<Name> {
    if catalogs(before).map(|it| &it.origin).eq(catalogs(zones).map(|it| &it.origin)) {
        return Vec::new();
    }
    let before = BTreeMap::from_iter(all_secondary_zones(before).into_iter().map(|zone| (zone.origin.clone(), zone)));
    let is_changed = |zone: &SecondaryZone| before.get(&zone.origin).is_some_and(|old| old != zone);
    let changed = all_secondary_zones(zones).into_iter().filter(is_changed);
    changed.map(|zone| zone.origin).filter(|zone| !is_named(zones, zone)).collect()
}

/// Whether no catalog may add a zone with this name. Its primary could otherwise write the cluster's views or policy.
pub fn is_reserved(origin: &Name) -> bool {
    origin.has_view() || [policy_zone(), metazone_name()].contains(origin)
}

/// Whether the name is reserved, or belongs to a zone that does not follow a primary.
fn is_own(zones: &ClusterSnapshot, origin: &Name) -> bool {
    (zones.get(origin).is_some() || is_reserved(origin)) && !zones.state().secondaries().contains(origin)
}

fn catalogs(zones: &ClusterSnapshot) -> impl Iterator<Item = &SecondaryZone> {
    zones.state().configuration().mirrors().filter(|mirror| mirror.is_catalog)
}

/// Whether a secondary zone was configured individually. Catalogs do not affect it.
fn is_named(zones: &ClusterSnapshot, origin: &Name) -> bool {
    zones.state().configuration().mirror(origin).is_some()
}

/// The zones that came from a primary, and that nothing refreshes any more: they left their catalog, or it is no longer
/// consumed.
pub fn abandoned_zones(zones: &ClusterSnapshot) -> BTreeSet<Name> {
    let mut abandoned = zones.state().secondaries().clone();
    // A catalog that this node is still fetching from another node can list any zone.
    if catalogs(zones).any(|it| abandoned.contains(&it.origin) && zones.get(&it.origin).is_none()) {
        return BTreeSet::new();
    }
    all_secondary_zones(zones).iter().for_each(|mirror| _ = abandoned.remove(&mirror.origin));
    abandoned
}

/// The members of a catalog that nothing else refreshes. Some can have arrived after its adoption, or not yet.
pub fn dependent_members(zones: &ClusterSnapshot, catalog: &Name) -> Vec<Name> {
    let listed = zones.get(catalog).map_or_default(|zone| members(zone));
    if listed.is_empty() {
        return Vec::new();
    }
    let followed = FollowedCatalogs::read(zones);
    let is_secondary = |zone: &Name| match zones.get(zone) {
        Some(_) => zones.state().secondaries().contains(zone),
        None => followed.is_followed(catalog) && !is_reserved(zone),
    };
    let has_other_source =
        |zone: &Name| is_named(zones, zone) || followed.listing(zone).any(|(other, _)| other.origin != *catalog);
    listed.into_keys().filter(|zone| is_secondary(zone) && !has_other_source(zone)).collect()
}

/// Whether a transfer is still wanted at its end. The zone or its catalog can have been removed meanwhile.
pub fn is_still_followed(zones: &ClusterSnapshot, mirror: &SecondaryZone) -> bool {
    let origin = &mirror.origin;
    // Searching the catalogs for each of their members would take quadratic time.
    let is_removed = || {
        zones.get(origin).is_none()
            && is_deleted(zones, origin) == Some(true)
            && !catalogs(zones).filter_map(|it| zones.get(&it.origin)).any(|catalog| lists_member(catalog, origin))
    };
    is_named(zones, origin)
        || !mirror.is_catalog && catalogs(zones).any(|it| it.primaries == mirror.primaries) && !is_removed()
}

/// The zones that a consumed catalog lists and does not own, each with the catalog that had it first.
pub fn contested_zones(zones: &ClusterSnapshot) -> Vec<(Name, Name)> {
    let followed = FollowedCatalogs::read(zones);
    let is_kept = |(zone, first): &(&Name, &Name)| {
        let is_in_several = followed.listing(zone).nth(1).is_some();
        is_in_several && followed.owner(zone).is_some_and(|(catalog, _)| catalog.origin == **first)
    };
    followed.first.iter().filter(is_kept).map(|(zone, first)| (zone.clone(), first.clone())).collect()
}

/// The members of a consumed catalog that are ignored, because they are primary zones of this cluster (RFC 9432 §5.2), or
/// have reserved names.
pub fn clashing_zones(zones: &ClusterSnapshot, catalog: &Zone) -> Vec<Name> {
    members(catalog).into_keys().filter(|zone| is_own(zones, zone)).collect()
}

/// A function that returns the consumed catalog that a zone belongs to. It reads the catalogs at its first call.
pub fn catalog_lookup(zones: &ClusterSnapshot) -> impl Fn(&Name) -> Option<Name> {
    let followed = LazyCell::new(|| FollowedCatalogs::read(zones));
    move |origin| {
        let (catalog, _) = followed.owner(origin)?;
        (!is_own(zones, origin)).then(|| catalog.origin.clone())
    }
}

/// Whether a catalog has a member node for a zone.
pub fn lists_member(catalog: &Zone, zone: &Name) -> bool {
    member_pointers(catalog).any(|(_, pointer)| pointer.eq_ignore_ascii_case(zone.as_wire()))
}

/// The member nodes of a catalog, each with a zone that it names (RFC 9432 §4.1).
pub fn member_nodes(catalog: &Zone) -> impl Iterator<Item = (Name, Name)> {
    member_pointers(catalog).filter_map(|(entry, pointer)| Some((entry.name(), Name::from_wire(pointer).ok()?)))
}

fn member_pointers(catalog: &Zone) -> impl Iterator<Item = (NameEntry<'_>, &[u8])> {
    let above = catalog.origin().child(b"zones").ok();
    let nodes = catalog.iter().filter(move |entry| wire_parent(entry.owner()) == above.as_ref().map(Name::as_wire));
    nodes.filter_map(|entry| Some(entry.get(RecordType::PTR)?.rdatas().map(move |pointer| (entry, pointer)))).flatten()
}

/// The zones that a catalog of another name server lists.
fn members(catalog: &Zone) -> BTreeMap<Name, MetazoneEntry> {
    let mut found = BTreeMap::<Name, MetazoneEntry>::new();
    let first = |entry: NameEntry<'_>| Name::from_wire(entry.get(RecordType::PTR)?.rdatas().next()?).ok();
    for (owner, zone) in member_nodes(catalog) {
        let label = owner.labels().next().unwrap_or_default().to_vec();
        let property = owner.child(CHANGE_OF_OWNERSHIP).ok();
        let successor = property.and_then(|property| first(catalog.get(property.as_wire())?));
        // Earlier releases accepted a catalog that has a zone twice. The choice is the same on all nodes.
        if found.get(&zone).is_none_or(|known| label < known.label) {
            found.insert(zone, MetazoneEntry { label, successor });
        }
    }
    found
}

/// Why a catalog must not be processed (RFC 9432 §4.1, §4.2.1, §4.3.1).
pub fn catalog_defect(catalog: &Zone) -> Option<String> {
    let texts = catalog.origin().child(b"version").ok().and_then(|it| catalog.rrset(&it, RecordType::TXT));
    let versions = Vec::from_iter(texts.into_iter().flat_map(|it| it.rdatas()).map(rdata::joined_strings));
    if versions != [Some("2".to_owned())] {
        return Some("this zone is not a catalog of version 2".to_owned());
    }
    let has_several = |owner: &Name| {
        let pointers = catalog.rrset(owner, RecordType::PTR);
        pointers.is_some_and(|rrset| rrset.rdatas().nth(1).is_some())
    };
    let mut zones = BTreeSet::new();
    member_nodes(catalog).find_map(|(owner, zone)| {
        match owner.child(CHANGE_OF_OWNERSHIP).into_iter().chain([owner]).find(has_several) {
            Some(owner) => Some(format!("the catalog is broken: {owner} has several PTR records")),
            None => zones.replace(zone).map(|zone| format!("the catalog is broken: it lists {zone} twice")),
        }
    })
}

#[cfg(test)]
mod tests;
