//! Tests of member zones that appear in catalog zones, move between them, and leave them.

use std::sync::Arc;

use grapevine_dns::zone::{Change, Rdata, Record, Soa, ZoneContent, ZoneSet};
use grapevine_replication::{IncarnationId, ListedZone, Metazone, change_shared_facts, metazone_genesis};

use super::*;
use crate::registry::TABLES;
use crate::tables::{Author, RowChange, TableDraft, Tables};

const ZONE: &str = "m.example.";

fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

fn soa() -> Soa {
    let invalid = Rdata::new(name("invalid.").as_wire());
    Soa { ttl: 0, mname: invalid.clone(), rname: invalid, serial: 1, refresh: 60, retry: 60, expire: 600, minimum: 0 }
}

/// A catalog with these zones: the label, the zone, and perhaps the next catalog.
fn catalog(origin: &str, zones: &[(&str, &str, Option<&str>)]) -> Zone {
    let mut content = ZoneContent::new(name(origin), soa());
    let mut point = |owner: String, to: &str| {
        content.add(Record {
            owner: name(&owner),
            rtype: RecordType::PTR,
            ttl: 0,
            rdata: Rdata::new(name(to).as_wire()),
        });
    };
    for (label, zone, successor) in zones {
        point(format!("{label}.zones.{origin}"), zone);
        successor.iter().for_each(|next| point(format!("coo.{label}.zones.{origin}"), next));
    }
    Zone::from_content(&content)
}

/// The published zones of a cluster that consumes the catalogs `old.` and `new.`, and serves the zone as one that came
/// from a primary. `taken` are the facts about zones in several catalogs.
fn published(catalogs: [&Zone; 2], taken: &[String]) -> ClusterSnapshot {
    let mut draft = TableDraft::new(Tables::new(&TABLES, Default::default()), Author::default());
    for mirror in ["new. 192.0.2.2:53 catalog", "old. 192.0.2.1:53 catalog"] {
        draft.change(&RowChange::put(&mirror.parse::<SecondaryZone>().expect("a zone"))).expect("a valid row");
    }
    let mut changes = draft.finish();
    changes.extend(change_shared_facts(SharedFactKind::Member, &[], taken));
    for (id, origin) in [(7, ZONE), (8, "old."), (9, "new.")] {
        let member = ListedZone { origin: name(origin), generation: 1, incarnation: IncarnationId([id; 16]) };
        changes.extend(Metazone::list(&member).into_iter().chain([Metazone::list_as_mirrored(&member)]));
    }
    let mut own = metazone_genesis().served().to_content();
    for change in changes {
        if let Change::Add(record) = change {
            own.add(record);
        }
    }
    let zone = Zone::from_content(&ZoneContent::new(name(ZONE), soa()));
    let catalogs = catalogs.map(|catalog| Arc::new(catalog.clone()));
    ZoneSet::new([Zone::from_content(&own), zone].map(Arc::new).into_iter().chain(catalogs)).into()
}

/// The zone's primary.
fn followed(zones: &ClusterSnapshot) -> Option<String> {
    let mirror = all_secondary_zones(zones).into_iter().find(|mirror| mirror.origin == name(ZONE))?;
    Some(mirror.primaries[0].ip().to_string())
}

#[test]
fn a_zone_moves_to_the_catalog_that_its_catalog_names() {
    let (old, empty) = (catalog("old.", &[("a", ZONE, Some("new."))]), catalog("new.", &[]));
    let before = published([&old, &empty], &[]);
    assert_eq!(followed(&before).as_deref(), Some("192.0.2.1"), "the next catalog does not list it yet");
    // The usual order: the next catalog lists it, then the old one lists it no longer.
    let new = catalog("new.", &[("a", ZONE, None)]);
    assert_eq!(CatalogUpdate::of(&before, &new), CatalogUpdate::default(), "it keeps its content");
    let both = published([&old, &new], &[]);
    assert_eq!(followed(&both).as_deref(), Some("192.0.2.2"));
    let left = catalog("old.", &[]);
    assert_eq!(CatalogUpdate::of(&both, &left), CatalogUpdate::default());
    // The other order.
    let awaited = CatalogUpdate { awaited: vec![(name(ZONE), name("new."))], ..CatalogUpdate::default() };
    assert_eq!(CatalogUpdate::of(&before, &left), awaited);
    let between = published([&left, &empty], &[]);
    assert_eq!((followed(&between), abandoned_zones(&between).len()), (None, 1), "it is served, and reported");
    assert_eq!(CatalogUpdate::of(&between, &new).renewed, [name(ZONE)]);
}

#[test]
fn no_zone_is_abandoned_while_a_catalog_is_still_being_fetched() {
    let all = published([&catalog("old.", &[("a", ZONE, None)]), &catalog("new.", &[])], &[]);
    let arrived = ZoneSet::new(all.iter().filter(|zone| *zone.origin() != name("old.")).cloned());
    assert_eq!(abandoned_zones(&arrived.into()), BTreeSet::new());
}

#[test]
fn another_label_begins_a_zone_anew() {
    let [old, new] = ["a", "b"].map(|label| catalog("old.", &[(label, ZONE, None)]));
    let update = CatalogUpdate::of(&published([&old, &catalog("new.", &[])], &[]), &new);
    assert_eq!(update, CatalogUpdate { renewed: vec![name(ZONE)], ..CatalogUpdate::default() });
    let handed_over = catalog("old.", &[("a", ZONE, Some("new."))]);
    let before = published([&handed_over, &catalog("new.", &[])], &[]);
    assert_eq!(CatalogUpdate::of(&before, &catalog("new.", &[("b", ZONE, None)])).renewed, [name(ZONE)]);
}

#[test]
fn no_catalog_takes_a_zone_from_another_that_still_lists_it() {
    let [old, new] = ["old.", "new."].map(|origin| catalog(origin, &[("a", ZONE, None)]));
    let taken = CatalogUpdate::of(&published([&old, &catalog("new.", &[])], &[]), &new).taken;
    assert_eq!(taken, ["m.example. old."]);
    let both = published([&old, &new], &taken);
    assert_eq!((followed(&both).as_deref(), contested_zones(&both).len()), (Some("192.0.2.1"), 1));
    // Once the first catalog lists it no longer, the zone is that of the other one.
    let update = CatalogUpdate::of(&both, &catalog("old.", &[]));
    let expected = CatalogUpdate { renewed: vec![name(ZONE)], outdated: taken.clone(), ..CatalogUpdate::default() };
    assert_eq!(update, expected);
    assert_eq!(followed(&published([&catalog("old.", &[]), &new], &taken)).as_deref(), Some("192.0.2.2"));
}

#[test]
fn a_successor_keeps_a_zone_when_the_old_catalog_removes_only_the_property() {
    let (moving, new) = (catalog("old.", &[("a", ZONE, Some("new."))]), catalog("new.", &[("x", ZONE, None)]));
    let (old, outdated) = (catalog("old.", &[("a", ZONE, None)]), vec!["m.example. old.".to_owned()]);
    let update = CatalogUpdate::of(&published([&moving, &new], &outdated), &old);
    let taken = vec!["m.example. new.".to_owned()];
    assert_eq!(update, CatalogUpdate { taken, outdated, ..CatalogUpdate::default() });
    assert_eq!(followed(&published([&old, &new], &update.taken)).as_deref(), Some("192.0.2.2"));
}

#[test]
fn a_zone_is_gone_when_no_followed_catalog_lists_it() {
    let members = [("a", ZONE, Some("unknown.")), ("b", "late.example.", None), ("c", "moving.example.", Some("new."))];
    let (old, empty) = (catalog("old.", &members), catalog("new.", &[]));
    let update = CatalogUpdate::of(&published([&old, &empty], &[]), &catalog("old.", &[]));
    let (gone, gone_before) = ([name(ZONE)].into(), [name("late.example.")].into());
    assert_eq!(update, CatalogUpdate { gone, gone_before, ..CatalogUpdate::default() });
}

#[test]
fn catalogs_that_name_each_other_still_have_an_owner() {
    let old = catalog("old.", &[("a", ZONE, Some("new."))]);
    let new = catalog("new.", &[("a", ZONE, Some("old."))]);
    assert!(followed(&published([&old, &new], &[])).is_some());
}
