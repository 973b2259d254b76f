//! Secondary zones whose primary fails, or returns with other data.

use super::fixture::*;
use crate::world::PRIMARY;

const OLD: &str = "old.example";

/// Lets the primary serve [`OLD`], which expires after 12 seconds.
fn serve(scene: &Scene, serial: u32) {
    let zone = format!("{OLD}.");
    let records = [
        format!("{zone} 60 SOA ns1.{zone} host.{zone} {serial} 2 2 12 60"),
        format!("{zone} 60 NS ns1.{zone}"),
        format!("ns1.{zone} 60 A 192.0.2.{serial}"),
    ];
    let mut outside = scene.world.outside();
    outside.zones.insert(zone, records.into());
    outside.dead.clear();
}

fn stop_primary(scene: &Scene) {
    scene.world.outside().dead.insert(PRIMARY.parse().expect("an address"));
}

fn all_answer(cluster: &Cluster, rcode: &str) -> bool {
    cluster.nodes.iter().all(|node| node.query(OLD, "SOA").answer().rcode == rcode)
}

#[test]
fn a_mirrored_zone_expires_and_returns_with_its_primary() {
    let cluster = Cluster::start(2);
    serve(&cluster.scene, 7);
    cluster.nodes[0].told(&["zone", "mirror", OLD, PRIMARY]);
    until("the zone", || all_answer(&cluster, "NOERROR"));
    assert!(cluster.running().all(|node| !node.query(OLD, "AXFR").records().is_empty()));
    stop_primary(&cluster.scene);
    until("its end", || all_answer(&cluster, "SERVFAIL"));
    for node in &cluster.nodes {
        let transfer = node.query(OLD, "AXFR").answer();
        assert!(transfer.rcode != "NOERROR" && transfer.records.is_empty(), "{transfer:?}");
    }
    serve(&cluster.scene, 7);
    until("its return", || all_answer(&cluster, "NOERROR"));
}

#[test]
fn a_mirrored_zone_expires_although_its_nodes_restart() {
    let cluster = Cluster::start(2);
    serve(&cluster.scene, 7);
    cluster.nodes[0].told(&["zone", "mirror", OLD, PRIMARY]);
    until("the zone", || all_answer(&cluster, "NOERROR"));
    stop_primary(&cluster.scene);
    // Each node runs only for a part of the time after which the zone expires.
    until("its end", || {
        for node in &cluster.nodes {
            node.kill();
            node.start();
        }
        until("an attempt", || cluster.nodes[0].told(&["zone", "mirror"]).contains("refused"));
        all_answer(&cluster, "SERVFAIL")
    });
}

#[test]
fn an_expired_zone_begins_anew_with_a_lower_serial() {
    let scene = Scene::new();
    let node = scene.node("one");
    node.start();
    serve(&scene, 7);
    node.told(&["zone", "mirror", OLD, PRIMARY]);
    until("the zone", || node.serial(OLD) == Some(7));
    // It is set up again on the same address, and counts from the start.
    serve(&scene, 3);
    until("the reason in the status", || {
        let notices = node.status()["overview"]["notices"].to_string();
        notices.contains("serial 3 is lower than 7") && notices.contains("mirror it again")
    });
    assert_eq!(node.serial(OLD), Some(7), "the last version is served until it expires");
    until("the new version", || node.lookup(&format!("ns1.{OLD}"), "A") == ["192.0.2.3"]);
    assert_eq!(node.serial(OLD), Some(3));
    // Deleting the zone and mirroring it again avoids the wait.
    node.told(&["zone", "delete", OLD, "--yes"]);
    serve(&scene, 1);
    node.told(&["zone", "mirror", OLD, PRIMARY]);
    until("the primary's new version", || node.serial(OLD) == Some(1));
}
