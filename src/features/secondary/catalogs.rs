//! Generates catalog zones (RFC 9432), from which external secondaries add and remove the cluster's zones
//! automatically.
//!
//! A catalog is an ordinary zone, so it replicates and has a history. One node maintains its member zones, and the
//! node that deletes a zone removes it at once. Other records stay, such as the properties `group` and `coo`, which users add.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::access::ClientAction;
use grapevine_configuration::cluster_state::{ClusterSnapshot, ZoneOperation};
use grapevine_configuration::secondary::member_owner;
use grapevine_control::api::ApiError;
use grapevine_control::cluster::Cluster;
use grapevine_control::cluster::jobs::{Job, Owner};
use grapevine_dns::zone::{Change, Name, Rdata, Record, RecordType, Soa, Zone, ZoneContent, wire_parent};
use grapevine_io::ports::PublishedZones;
use grapevine_membership::readiness::ReadinessState;
use grapevine_node::node::{Command, Edit, Part};
use grapevine_replication::{EditOrigin, EditSource, awaited_zones};
use tokio::time::Instant;

use super::properties::{parts_of, removed_properties, undone_deletion};

/// The TTL of the records. Nobody resolves them.
const TTL: u32 = 0;

/// The minimum and maximum interval between comparisons of a catalog with the zones.
const LEAST_PAUSE: Duration = Duration::from_millis(900);
const LONGEST_PAUSE: Duration = Duration::from_hours(1);

/// Keeps the member lists of the catalog zones up to date.
pub(crate) struct CatalogJob(pub(crate) Cluster);

impl Job for CatalogJob {
    type Key = Name;
    /// The generation of the zones at the last comparison, and its time.
    type State = Option<(u64, Instant)>;
    type Error = ApiError;
    const NAME: &'static str = "catalog update";
    const HAS_PUBLIC_ERRORS: bool = true;

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<Name> {
        zones.state().configuration().catalogs().into_iter().collect()
    }

    fn owner(&self, _: &Name) -> Owner {
        Owner::hashed(&"catalogs")
    }

    fn label(catalog: &Name) -> Option<String> {
        Some(catalog.to_string())
    }

    fn has_changed(&self, _: &Name, seen: &Self::State, _: &ClusterSnapshot) -> bool {
        let present = self.0.zones.load().generation();
        seen.is_some_and(|(generation, at)| generation != present && at.elapsed() >= LEAST_PAUSE)
    }

    async fn run(&self, origin: &Name, seen: &mut Self::State) -> Result<Duration, ApiError> {
        // A restarted node can lack zones that are in the catalog. Consumers would delete them.
        if self.0.status_handle.members().await.readiness.state == ReadinessState::Starting {
            return Ok(LEAST_PAUSE);
        }
        let zones = Arc::clone(&self.0.zones.load());
        *seen = Some((zones.generation(), Instant::now()));
        let catalogs = zones.state().configuration().catalogs();
        if !catalogs.contains(origin) {
            return Ok(LONGEST_PAUSE);
        }
        let members = members_by_part(origin, &catalogs, &zones);
        // The catalog can arrive before its members.
        let awaited = Vec::from_iter(awaited_zones(zones.zones()));
        for part in parts_of(origin, &zones) {
            let lacks = |owner: &Name| zones.get(&part).is_some_and(|it| !has_member(it, owner));
            for (_, zone) in members.get(&part).into_iter().flatten().filter(|(owner, _)| lacks(owner)) {
                restore_properties(&self.0, origin, &zone.in_view(part.view().as_ref()).unwrap_or(zone.clone()))
                    .await?;
            }
            if let Some(command) = command_for(&part, &members, &awaited, &zones) {
                self.0.submit_unless_exists(command).await?;
            }
        }
        Ok(LONGEST_PAUSE)
    }
}

/// Restores the properties of a zone that has returned. An undo does that itself, but a node can have removed them concurrently.
async fn restore_properties(cluster: &Cluster, catalog: &Name, member: &Name) -> Result<(), ApiError> {
    let Some(deletion) = undone_deletion(cluster, member, 0).await? else { return Ok(()) };
    for (zone, changes) in removed_properties(cluster, catalog, &deletion).await? {
        cluster.submit(Part::records(zone, changes).into_command(source())).await?;
    }
    Ok(())
}

/// Restores the properties of zones that this node has just created by a deployment. Another deletion would otherwise lose them.
pub(super) async fn restore_deployed(cluster: &Cluster, created: &[Name]) {
    for catalog in cluster.configuration().catalogs() {
        for zone in created {
            if let Err(error) = restore_properties(cluster, &catalog, zone).await {
                tracing::warn!(%catalog, %zone, %error, "the zone lacks its properties until the catalog's next update");
            }
        }
    }
}

/// Removes zones that this node has just deleted from the catalogs. If only the job did so, its node could be cut off and
/// then remove records that the others still use for the next zone of that name.
pub(super) async fn remove_deleted(cluster: &Cluster, deleted: &[&Name]) {
    let zones = Arc::clone(&cluster.zones.load());
    for catalog in zones.state().configuration().catalogs() {
        let parts = parts_of(&catalog, &zones);
        for (part, present) in parts.iter().filter_map(|part| Some((part, zones.get(part)?))) {
            let related = parts.iter().filter(|other| is_related(part, other));
            let exists = |zone: &Name| {
                let mut versions = related.clone().filter_map(|it| zones.get(&zone.in_view(it.view().as_ref()).ok()?));
                versions.any(|it| !it.inherits_soa())
            };
            let gone = deleted.iter().map(|zone| zone.without_view()).filter(|zone| !exists(zone));
            let owners = Vec::from_iter(gone.filter_map(|zone| member_owner(part, &zone)));
            let owners = BTreeSet::from_iter(owners.iter().map(Name::as_wire));
            if owners.is_empty() {
                continue;
            }
            let changes = removals(present, |member, _| owners.contains(member));
            if !changes.is_empty()
                && let Err(error) = cluster.submit(Part::records(part.clone(), changes).into_command(source())).await
            {
                tracing::warn!(catalog = %part, %error, "deleted zones stay in the catalog until its next update");
            }
        }
    }
}

fn source() -> EditSource {
    EditSource { who: "catalog".to_owned(), ..EditSource::new(EditOrigin::System) }
}

/// The member zones of a catalog, by the owners of their records.
type Members = BTreeMap<Name, Name>;

/// The members of a catalog and of its overlays, by origin. An overlay lists the zones that exist only in its view.
fn members_by_part(origin: &Name, catalogs: &BTreeSet<Name>, zones: &PublishedZones) -> BTreeMap<Name, Members> {
    let access = zones.state().configuration().access();
    // Its holder gets no other zones.
    let reader = access.catalog_reader(origin);
    let is_listed = |zone: &&Arc<Zone>| {
        let origin = zone.origin().without_view();
        let is_served = !zone.is_overlay() || !zone.inherits_soa() && zones.get(&origin).is_none();
        is_served
            && !catalogs.contains(&origin)
            && match &reader {
                Some(reader) => access.allows(reader, ClientAction::Transfer, &origin),
                None => !access.private.contains(&origin),
            }
    };
    let selected = |zone: &Name| access.rule_for(reader.as_ref()?, ClientAction::Transfer, zone)?.view().cloned();
    let mut parts = BTreeMap::<Name, Members>::new();
    for zone in zones.of_kinds(|kind| kind.allows(ZoneOperation::Export)).filter(is_listed).map(|zone| zone.origin()) {
        let (view, zone) = (zone.view(), zone.without_view());
        // The key can get a zone and its catalog in different views.
        let view = if view.is_some() && view == selected(&zone) { selected(origin) } else { view };
        let Ok(part) = origin.in_view(view.as_ref()) else { continue };
        let member = member_owner(&part, &zone).map(|owner| (owner, zone));
        parts.entry(part).or_default().extend(member);
    }
    parts
}

/// The command that brings a catalog or one of its overlays up to date. `None` if it already is.
fn command_for(
    origin: &Name,
    parts: &BTreeMap<Name, Members>,
    awaited: &[Name],
    zones: &PublishedZones,
) -> Option<Command> {
    let members = parts.get(origin).cloned().unwrap_or_default();
    let related = parts.iter().filter(|(part, _)| is_related(part, origin));
    let awaited = BTreeSet::from_iter(awaited.iter().filter_map(|zone| member_owner(origin, &zone.without_view())));
    let listed =
        BTreeSet::from_iter(related.flat_map(|(_, members)| members.keys()).chain(&awaited).map(Name::without_view));

    let Some(present) = zones.get(origin) else {
        let mut content = match origin.has_view() {
            true if members.is_empty() => return None,
            true => ZoneContent::new(origin.clone(), Soa::inherited()),
            false => empty_catalog(origin)?,
        };
        for (owner, zone) in members {
            content.add(record(owner, RecordType::PTR, zone.as_wire()));
        }
        return Some(Part::Create(Box::new(Zone::from_content(&content))).into_command(source()));
    };
    // A user can have created the zone beforehand.
    let version = version_record(origin).filter(|_| !origin.has_view() && !has_version(present));
    let mut changes = Vec::from_iter(version.map(Change::Add));
    changes.extend(removals(present, |member, is_property| {
        let member = Name::from_valid_wire(member);
        // A zone that is gone takes its properties along.
        if is_property {
            !listed.contains(&member.without_view())
        } else {
            !members.contains_key(&member) && !awaited.contains(&member)
        }
    }));
    for (owner, zone) in members {
        if !has_member(present, &owner) {
            changes.push(Change::Add(record(owner, RecordType::PTR, zone.as_wire())));
        }
    }
    (!changes.is_empty()).then(|| Command::Edit(Edit { zone: origin.clone(), changes, serial: None, source: source() }))
}

fn has_member(catalog: &Zone, owner: &Name) -> bool {
    catalog.rrset(owner, RecordType::PTR).is_some()
}

/// A view inherits the members and the properties of the base, so each can have the properties of the other's members.
fn is_related(part: &Name, other: &Name) -> bool {
    part == other || !part.has_view() || !other.has_view()
}

/// The removals of the names for which `is_gone` is true. It gets the owner of the member's record, and whether the name is a
/// property.
fn removals(catalog: &Zone, is_gone: impl Fn(&[u8], bool) -> bool) -> Vec<Change> {
    let Ok(above) = catalog.origin().child(b"zones") else { return Vec::new() };
    let mut changes = Vec::new();
    for entry in catalog.iter() {
        let mut ancestors = std::iter::successors(Some(entry.owner()), |name| wire_parent(name));
        let member = ancestors.find(|name| wire_parent(name) == Some(above.as_wire()));
        if member.is_some_and(|member| is_gone(member, member != entry.owner())) {
            let owner = entry.name();
            changes.extend(entry.rrsets().flat_map(|it| it.records(&owner)).map(|it| Change::Remove(it.key())));
        }
    }
    changes
}

fn empty_catalog(origin: &Name) -> Option<ZoneContent> {
    let invalid = Name::parse_to_wire(b"invalid.", None).ok()?;
    let [mname, rname] = [(); 2].map(|()| Rdata::new(invalid.as_slice()));
    let soa = Soa { ttl: TTL, mname, rname, serial: 1, refresh: 60, retry: 60, expire: 2_419_200, minimum: 0 };
    let mut content = ZoneContent::new(origin.clone(), soa);
    content.add(record(origin.clone(), RecordType::NS, &invalid));
    content.add(version_record(origin)?);
    Some(content)
}

/// Consumers reject a catalog without this record (RFC 9432 §4.2.1).
fn version_record(origin: &Name) -> Option<Record> {
    Some(record(origin.child(b"version").ok()?, RecordType::TXT, b"\x012"))
}

/// Whether a zone states a version of the catalog format. Version 1 is that of the drafts.
pub(super) fn has_version(zone: &Zone) -> bool {
    let texts = zone.origin().child(b"version").ok().and_then(|owner| zone.rrset(&owner, RecordType::TXT));
    texts.is_some_and(|texts| texts.rdatas().any(|text| matches!(text, b"\x011" | b"\x012")))
}

fn record(owner: Name, rtype: RecordType, rdata: &[u8]) -> Record {
    Record { owner, rtype, ttl: TTL, rdata: Rdata::new(rdata) }
}
