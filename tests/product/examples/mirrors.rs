//! Secondary zones whose primary fails, or returns with other data.

use std::sync::Arc;
use std::time::Duration;

use super::fixture::*;
use crate::world::{Message, Node, PRIMARY, Reply, Script};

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
fn a_secondary_zone_stays_current_while_one_node_reaches_its_primary() {
    for unrouted in 0..2 {
        let cluster = Cluster::start(2);
        cluster.nodes[unrouted].remove_route();
        serve(&cluster.scene, 7);
        cluster.nodes[0].told(&["zone", "mirror", OLD, PRIMARY]);
        until("the zone", || all_answer(&cluster, "NOERROR"));
        for _ in 0..40 {
            cluster.scene.world.run_for(Duration::from_secs(1));
            assert!(all_answer(&cluster, "NOERROR"));
        }
        serve(&cluster.scene, 8);
        cluster.await_answer(&format!("ns1.{OLD}."), "A", &["192.0.2.8"]);
        // A lower serial is accepted after the expiry.
        serve(&cluster.scene, 2);
        cluster.await_answer(&format!("ns1.{OLD}."), "A", &["192.0.2.2"]);
    }
}

/// Creates [`OLD`] as a secondary zone, or as a primary zone with a higher serial.
fn create(node: &Node, is_primary: bool) {
    match is_primary {
        true => node.save_zone(OLD, "@ 60 SOA ns1 host 50 2 2 12 60\n@ 60 NS ns1\nns1 60 A 192.0.2.99\n"),
        false => drop(node.run(&format!("zone mirror {OLD} {PRIMARY}"))),
    }
    until("the zone", || node.serial(OLD).is_some());
}

#[test]
fn a_primary_zone_that_won_over_a_secondary_one_does_not_expire_and_the_remedies_work() {
    for (remedy, address) in [
        (format!("zone adopt {OLD} --yes"), "192.0.2.99"),
        (format!("zone remove {OLD} --yes\nzone mirror {OLD} {PRIMARY}"), "192.0.2.7"),
        (format!("zone remove {OLD} --yes\nundo --yes"), "192.0.2.99"),
    ] {
        let cluster = Cluster::start(2);
        serve(&cluster.scene, 7);
        cluster.apart(|side, node| create(node, side == 0));
        cluster.scene.world.run_for(Duration::from_mins(1));
        assert!(all_answer(&cluster, "NOERROR"));
        assert!(cluster.nodes[0].run("zone mirror").contains("a primary zone with the same name is served"));
        cluster.nodes[0].run_all(&remedy);
        cluster.await_answer(&format!("ns1.{OLD}."), "A", &[address]);
        until("a clean status", || cluster.running().all(|node| node.ctl(&["status", "--check"]).is_ok()));
    }
}

#[test]
fn a_primary_zone_that_wins_over_an_expired_secondary_one_is_served_before_the_next_retry() {
    for primary_side in 0..2 {
        let cluster = Cluster::start(2);
        let records = [format!("{OLD}. 60 SOA ns.test. host.test. 7 20 3600 8 60"), format!("{OLD}. 60 NS ns.test.")];
        cluster.scene.world.outside().zones.insert(format!("{OLD}."), records.into());
        cluster.apart(|side, node| {
            create(node, side == primary_side);
            if side != primary_side {
                stop_primary(&cluster.scene);
                until("the expiry", || node.query(OLD, "SOA").answer().rcode == "SERVFAIL");
            }
        });
        cluster.await_answer(&format!("ns1.{OLD}."), "A", &["192.0.2.99"]);
    }
}

#[test]
fn an_alias_gets_no_addresses_from_an_expired_zone() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    serve(&cluster.scene, 7);
    create(node, false);
    node.run(&format!("record add {ORIGIN} early ALIAS ns1.{OLD}."));
    cluster.await_answer("early.example.test.", "A", &["192.0.2.7"]);
    stop_primary(&cluster.scene);
    until("the expiry", || all_answer(&cluster, "SERVFAIL"));
    node.run(&format!("record add {ORIGIN} late ALIAS ns1.{OLD}."));
    for label in ["early", "late"] {
        let notice = format!("{label}.example.test. is an alias of ns1.{OLD}., whose lookup has failed");
        until("the notice", || node.status().to_string().contains(&notice));
    }
    cluster.await_answer("early.example.test.", "A", &["192.0.2.7"]);
    cluster.await_answer("late.example.test.", "A", &[]);
    serve(&cluster.scene, 8);
    cluster.await_answer("late.example.test.", "A", &["192.0.2.8"]);
}

#[test]
fn a_secondary_zone_expires_between_two_retries() {
    let cluster = Cluster::start(1);
    let records = [format!("{OLD}. 60 SOA ns.test. host.test. 7 5 3600 20 60"), format!("{OLD}. 60 NS ns.test.")];
    cluster.scene.world.outside().zones.insert(format!("{OLD}."), records.into());
    create(&cluster.nodes[0], false);
    stop_primary(&cluster.scene);
    until("the expiry", || all_answer(&cluster, "SERVFAIL"));
}

#[test]
fn a_secondary_zone_expires_on_time_although_its_primary_drops_packets() {
    // It expires during the first attempt, or during the second.
    for expire_s in [12, 35] {
        let cluster = Cluster::start(1);
        let soa = format!("{OLD}. 60 SOA ns.test. host.test. 7 5 5 {expire_s} 60");
        cluster.scene.world.outside().zones.insert(format!("{OLD}."), vec![soa, format!("{OLD}. 60 NS ns.test.")]);
        cluster.nodes[0].told(&["zone", "mirror", OLD, PRIMARY]);
        until("the zone", || all_answer(&cluster, "NOERROR"));
        cluster.scene.world.outside().silent.insert(PRIMARY.parse().expect("an address"));
        cluster.scene.world.run_for(Duration::from_secs(expire_s - 6));
        assert!(all_answer(&cluster, "NOERROR"), "{expire_s}");
        cluster.scene.world.run_for(Duration::from_secs(9));
        assert!(all_answer(&cluster, "SERVFAIL"), "{expire_s}");
    }
}

#[test]
fn a_transfer_does_not_bring_up_the_primary_zone_that_lost_a_conflict() {
    let cluster = Cluster::start(3);
    serve(&cluster.scene, 7);
    cluster.nodes[2].isolate();
    cluster.nodes[2].ctl(&["zone", "add", OLD]);
    assert_eq!(cluster.nodes[2].serial(OLD), Some(1));
    cluster.nodes[0].told(&["zone", "mirror", OLD, PRIMARY]);
    until("the first transfer", || cluster.nodes[0].serial(OLD) == Some(7));
    cluster.scene.world.heal();
    for serial in 7..15 {
        serve(&cluster.scene, serial);
        let address = [format!("192.0.2.{serial}")];
        until("the new version", || cluster.running().all(|node| node.lookup(&format!("ns1.{OLD}."), "A") == address));
    }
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
        let notices = node.status()["overview"]["problems"].to_string();
        notices.contains("serial 3 is lower than 7") && notices.contains("mirror it again")
    });
    assert_eq!(node.serial(OLD), Some(7), "the last version is served until it expires");
    until("the new version", || node.lookup(&format!("ns1.{OLD}"), "A") == ["192.0.2.3"]);
    assert_eq!(node.serial(OLD), Some(3));
    // Deleting the zone and mirroring it again avoids the wait.
    node.told(&["zone", "remove", OLD, "--yes"]);
    serve(&scene, 1);
    node.told(&["zone", "mirror", OLD, PRIMARY]);
    until("the primary's new version", || node.serial(OLD) == Some(1));
}

/// Lets the primary serve the catalog `feed.example` with this number of members.
fn serve_catalog(scene: &Scene, serial: u32, members: usize) {
    let apex = |zone: &str| vec![format!("{zone} 60 SOA ns. host. {serial} 2 2 86400 60"), format!("{zone} 60 NS ns.")];
    let (mut outside, mut catalog) = (scene.world.outside(), apex("feed.example."));
    catalog.push("version.feed.example. 60 TXT 2".to_owned());
    for index in 0..members {
        let member = format!("m{index}.example.");
        catalog.push(format!("m{index}.zones.feed.example. 60 PTR {member}"));
        outside.zones.insert(member.clone(), apex(&member));
    }
    outside.zones.insert("feed.example.".to_owned(), catalog);
}

#[test]
fn a_primary_that_drops_packets_or_hangs_does_not_delay_each_zone() {
    const SILENT: &str = "198.51.100.55";
    const HUNG: &str = "198.51.100.56";
    struct Hung;
    impl Script for Hung {
        fn respond_to_datagram(&self, _: &[u8]) -> Option<Vec<u8>> {
            None
        }

        fn respond_on_stream(&self, _: &[u8]) -> Reply {
            Reply::Silence
        }
    }
    for primaries in [[SILENT, PRIMARY], [PRIMARY, SILENT], [HUNG, PRIMARY]].map(|both| both.join(" ")) {
        let scene = Scene::new();
        let node = scene.serving_node("one");
        scene.world.outside().silent.insert(SILENT.parse().expect("an address"));
        scene.world.outside().scripted.insert(HUNG.parse().expect("an address"), Arc::new(Hung));
        serve_catalog(&scene, 1, 150);
        node.run_all(&format!("zone mirror feed.example {primaries} --catalog"));
        // A firewall can pass what a primary sends.
        for _ in 0..40 {
            node.exchange(SILENT, &[Message::notify("feed.example")]);
            scene.world.run_for(Duration::from_secs(2));
        }
        let served = (0..150).filter(|index| node.serial(&format!("m{index}.example")).is_some());
        assert_eq!(served.count(), 150, "{primaries}");
    }
}

#[test]
fn a_primary_that_has_timed_out_twice_is_used_again_after_its_notify_or_a_probe() {
    // The primary returns after the first attempt to connect, during the second, or after it.
    let cases = [(15_500, false, 2), (25_000, true, 8), (35_000, true, 1), (35_000, false, 7)];
    for (outage_ms, sends_notify, limit_s) in cases {
        let scene = Scene::new();
        let node = scene.serving_node("one");
        serve(&scene, 7);
        scene.world.outside().silent.insert(PRIMARY.parse().expect("an address"));
        node.told(&["zone", "mirror", OLD, PRIMARY]);
        scene.world.run_for(Duration::from_millis(outage_ms));
        scene.world.outside().silent.clear();
        if sends_notify {
            assert_eq!(node.exchange(PRIMARY, &[Message::notify(OLD)])[0].answer().rcode, "NOERROR");
        }
        scene.world.run_for(Duration::from_secs(limit_s));
        assert_eq!(node.serial(OLD), Some(7), "after {outage_ms} ms");
    }
}

#[test]
fn zones_that_skipped_their_primary_do_not_wait_for_the_retry_time() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let serve_all = |serial| {
        serve_catalog(&scene, serial, 20);
        let mut outside = scene.world.outside();
        outside.zones.values_mut().for_each(|zone| zone[0] = zone[0].replace(" 2 2 86400", " 2 3600 86400"));
    };
    let count = |serial| (0..20).filter(|index| node.serial(&format!("m{index}.example")) == Some(serial)).count();
    serve_all(1);
    node.run_all(&format!("zone mirror feed.example {PRIMARY} --catalog"));
    until("the members", || count(1) == 20);
    scene.world.outside().silent.insert(PRIMARY.parse().expect("an address"));
    scene.world.run_for(Duration::from_secs(45));
    serve_all(2);
    scene.world.outside().silent.clear();
    scene.world.run_for(Duration::from_mins(1));
    assert_eq!(count(2), 20);
}

#[test]
fn all_zones_are_retried_as_soon_as_a_skipped_primary_is_heard() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let count = || (0..20).filter(|index| node.serial(&format!("m{index}.example")) == Some(2)).count();
    serve_catalog(&scene, 1, 20);
    for zone in scene.world.outside().zones.values_mut() {
        zone[0] = zone[0].replace(" 2 2 86400", " 2 3600 86400");
    }
    node.run_all(&format!("zone mirror feed.example {PRIMARY} --catalog"));
    scene.world.run_for(Duration::from_secs(10));
    scene.world.outside().silent.insert(PRIMARY.parse().expect("an address"));
    scene.world.run_for(Duration::from_secs(35));
    serve_catalog(&scene, 2, 20);
    scene.world.outside().silent.clear();
    node.exchange(PRIMARY, &[Message::notify("m0.example")]);
    scene.world.run_for(Duration::from_secs(5));
    assert_eq!(count(), 20);
}

#[test]
fn members_that_leave_a_catalog_are_deleted_at_once_and_the_others_are_adopted_with_it() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    let served = || (0..40).filter(|index| node.serial(&format!("m{index}.example")).is_some()).count();
    serve_catalog(&scene, 1, 40);
    node.run_all(&format!("zone mirror feed.example {PRIMARY} --catalog"));
    until("the members", || served() == 40);
    serve_catalog(&scene, 2, 2);
    until("the first deletion", || served() < 40);
    assert!(node.run_all("zone adopt feed.example --yes").contains("its member m1.example. is adopted"));
    assert_eq!(served(), 2);
    assert!(node.run_all("change list").contains("2 member zones"));
    node.run_all("record add m1.example www A 192.0.2.1");
    assert_eq!(node.lookup("www.m1.example", "A"), ["192.0.2.1"]);
}

/// Adds a record to the catalog of [`serve_catalog`].
fn add_to_catalog(scene: &Scene, record: &str) {
    scene.world.outside().zones.get_mut("feed.example.").expect("the catalog").push(record.to_owned());
}

#[test]
fn a_broken_catalog_deletes_no_member() {
    for (records, reason) in [
        ("m0.zones.feed.example. 60 PTR other.example.", "several PTR records"),
        ("coo.m0.zones.feed.example. 60 PTR a.\ncoo.m0.zones.feed.example. 60 PTR b.", "several PTR records"),
        ("again.zones.feed.example. 60 PTR m0.example.", "twice"),
        ("version.feed.example. 60 TXT 3", "version 2"),
    ] {
        let scene = Scene::new();
        let node = scene.serving_node("one");
        serve_catalog(&scene, 1, 2);
        node.run_all(&format!("zone mirror feed.example {PRIMARY} --catalog"));
        until("the members", || node.serial("m1.example").is_some());
        serve_catalog(&scene, 2, 1);
        records.lines().for_each(|record| add_to_catalog(&scene, record));
        until("the refusal", || node.ctl(&["status"]).said().contains(reason));
        assert_eq!(["feed.example", "m1.example"].map(|zone| node.serial(zone)), [Some(1); 2]);
    }
}

#[test]
fn a_broken_catalog_does_not_keep_the_former_members_of_another() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    serve_catalog(&scene, 1, 2);
    let broken = ["SOA ns. host. 1 2 2 86400 60", "NS ns."].map(|rest| format!("broken.example. 60 {rest}"));
    scene.world.outside().zones.insert("broken.example.".to_owned(), broken.into());
    node.run_all(&format!(
        "zone mirror feed.example {PRIMARY} --catalog\nzone mirror broken.example {PRIMARY} --catalog"
    ));
    until("the members", || node.serial("m1.example").is_some());
    serve_catalog(&scene, 2, 1);
    until("the deletion", || node.serial("m1.example").is_none());
}

#[test]
fn a_catalog_cannot_add_an_overlay_or_the_policy_zone() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run_all(&format!("view add inside {CLIENT}/32"));
    serve_catalog(&scene, 1, 1);
    for (label, zone) in [("view", "example.test.@inside."), ("policy", "rpz.")] {
        add_to_catalog(&scene, &format!("{label}.zones.feed.example. 60 PTR {zone}"));
        let records = ["SOA ns. host. 1 2 2 86400 60", "NS ns."].map(|rest| format!("{zone} 60 {rest}"));
        scene.world.outside().zones.insert(zone.to_owned(), records.into());
    }
    node.run_all(&format!("zone mirror feed.example {PRIMARY} --catalog"));
    until("the member", || node.serial("m0.example").is_some());
    let mirrors = node.run("zone mirror");
    assert!(!mirrors.contains("inside") && !mirrors.contains("rpz"), "{mirrors}");
    let status = node.http_as("", "GET", "/v1/status", "").body;
    assert!(status.contains("reserved") && !status.contains("inside"), "{status}");
    node.run_all("block ads.example\nrecord add example.test new A 192.0.2.1 --view inside");
}

#[test]
fn the_removal_of_a_zone_warns_if_it_returns_or_leaves_members() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    serve_catalog(&scene, 1, 2);
    node.run_all(&format!("zone mirror feed.example {PRIMARY} --catalog\nzone catalog cat.example"));
    until("the zones", || ["m0.example", "m1.example", "cat.example"].iter().all(|zone| node.zone(zone).is_some()));
    node.run_all("zone adopt m0.example --yes");
    for (zone, warning) in [("m0", "returns with its"), ("cat", "returns without"), ("feed", "its members, such as")] {
        let said = node.ctl(&["zone", "remove", &format!("{zone}.example"), "--yes"]).said();
        assert!(said.contains(warning), "{said}");
    }
}

#[test]
fn a_zone_that_returned_with_its_last_serial_is_answered_while_its_next_version_spreads() {
    let cluster = Cluster::start(3);
    serve(&cluster.scene, 7);
    for (line, serial) in [("mirror", Some(7)), ("remove", None), ("mirror", Some(7))] {
        cluster.nodes[0].told(&["zone", line, OLD, if serial.is_some() { PRIMARY } else { "--yes" }]);
        until(line, || cluster.running().all(|node| node.serial(OLD) == serial));
    }
    serve(&cluster.scene, 8);
    until("the next version", || cluster.running().all(|node| node.serial(OLD) == Some(8)));
    // The history notes even a gap that is too short for a query.
    for node in &cluster.nodes {
        let log = node.run(&format!("zone log {OLD}"));
        assert_eq!(log.lines().filter(|it| it.contains("deleted")).count(), 1, "{log}");
    }
}

#[test]
fn a_zone_that_was_mirrored_again_replaces_a_concurrent_transfer_with_a_higher_serial() {
    // One of the two nodes drops the outdated versions of the zone.
    for remover in 0..2 {
        let cluster = Cluster::start(2);
        let (one, other) = (&cluster.nodes[remover], &cluster.nodes[1 - remover]);
        serve(&cluster.scene, 3);
        one.told(&["zone", "mirror", OLD, PRIMARY]);
        until("the zone", || cluster.running().all(|node| node.serial(OLD) == Some(3)));
        one.isolate();
        one.told(&["zone", "remove", OLD, "--yes"]);
        serve(&cluster.scene, 50);
        until("the concurrent transfer", || other.serial(OLD) == Some(50));
        serve(&cluster.scene, 4);
        one.told(&["zone", "mirror", OLD, PRIMARY]);
        until("the new zone", || one.serial(OLD) == Some(4));
        cluster.scene.world.heal();
        cluster.await_answer(&format!("ns1.{OLD}"), "A", &["192.0.2.4"]);
    }
}

#[test]
fn the_keys_of_a_deleted_zone_sign_a_secondary_zone_only_after_its_adoption() {
    // The deleted zone is signed from serial 2 on.
    for serial in [1, 7] {
        let cluster = Cluster::start(1);
        let node = &cluster.nodes[0];
        serve(&cluster.scene, serial);
        node.run_all(&format!("zone add {OLD}\ndnssec sign {OLD}"));
        let keys = node.lookup(OLD, "DNSKEY");
        node.run_all(&format!("zone remove {OLD} --yes\nzone mirror {OLD} {PRIMARY}"));
        until("the zone", || node.serial(OLD) == Some(serial));
        assert_eq!(node.lookup(OLD, "DNSKEY"), [""; 0]);
        assert!(node.ctl(&["zone", "adopt", OLD, "--yes"]).said().contains("is signed with the keys"));
        assert_eq!((node.lookup(OLD, "DNSKEY"), node.serial(OLD)), (keys, Some(serial + 1)));
    }
}

#[test]
fn a_new_catalog_accepts_a_property_at_once() {
    // Only one of the nodes generates the catalogs.
    for (index, node) in Cluster::start(3).nodes.iter().enumerate() {
        let catalog = format!("cat{index}.example");
        node.run(&format!("zone catalog {catalog}"));
        assert!(node.zone(&catalog).is_some(), "{catalog}");
        node.run(&format!("record add {catalog} site.ext TXT office"));
    }
}

#[test]
fn a_catalog_keeps_the_property_of_a_zone_that_exists_only_in_a_view() {
    let node = &Cluster::start_each(1, |_| forwarding()).nodes.remove(0);
    node.run_all(
        "view add inside 10.77.1.0/24\nzone add only.example --ns ns.example. --view inside\nzone catalog cat.example",
    );
    let member = wait_for("the member", || {
        let overlay = node.ctl(&["zone", "show", "cat.example", "--view", "inside"]).stdout;
        overlay
            .lines()
            .find(|it| it.contains("only.example"))
            .and_then(|it| it.split(['.', ' ']).next())
            .map(str::to_owned)
            .ok_or(())
    });
    node.run_all(&format!(
        "record add cat.example group.{member}.zones TXT signed\nzone add later.example --ns ns.example."
    ));
    let catalog = || node.run("zone show cat.example");
    until("the next update of the catalog", || catalog().contains("later.example"));
    assert!(catalog().contains("signed"));
    node.run("zone remove only.example --view inside --yes");
    until("the removal of the property", || !catalog().contains("signed"));
    let overlay = || node.ctl(&["zone", "show", "cat.example", "--view", "inside"]).stdout;
    until("the removal of the member", || !overlay().contains("only.example"));
    let status = node.ctl(&["status"]).said();
    assert!(!status.contains("manual removal"), "{status}");
}

/// Fails if a node removes a record from the generated catalog after `rejoin`. Its consumers would delete the zone.
fn expect_no_removal_from_catalog(cluster: &Cluster, other: &Node, case: &str, rejoin: impl Fn()) {
    let removals = |node: &Node| {
        let changes = node.run("change list -n 1000");
        changes.lines().filter(|it| it.contains("by catalog") && !it.contains("(-0 ")).count()
    };
    // A deletion on `other` has removed its zone.
    let before = removals(other);
    rejoin();
    cluster.await_equal();
    // A wrong update can follow the synchronisation.
    cluster.scene.world.run_for(Duration::from_secs(5));
    for node in &cluster.nodes {
        assert_eq!(removals(node), before, "{case}: {}", node.name);
    }
}

#[test]
fn a_restarted_node_keeps_a_zone_in_the_catalog_that_was_created_again_meanwhile() {
    for away in 0..2 {
        let cluster = Cluster::start(2);
        let (other, away) = (&cluster.nodes[1 - away], &cluster.nodes[away]);
        other.run("zone catalog cat.example");
        cluster.await_equal();
        other.run("zone remove example.test --yes");
        until("the deletion", || away.serial(ORIGIN).is_none());
        away.terminate();
        other.run("zone add example.test --ns ns.example.");
        expect_no_removal_from_catalog(&cluster, other, &away.name, || away.start());
    }
}

#[test]
fn a_node_keeps_a_zone_in_the_catalog_that_it_is_still_fetching() {
    let cluster = Cluster::start(2);
    let (world, [other, away]) = (&cluster.scene.world, [0, 1].map(|index| &cluster.nodes[index]));
    let lists_zone = |node: &Node| node.run("zone show cat.example").contains("large.example");
    other.run("zone catalog cat.example");
    cluster.await_equal();
    away.terminate();
    // The zone needs more round trips than the catalog.
    let texts = String::from_iter((0..20_000).map(|index| format!("host{index} TXT {index:0200}\n")));
    other.save_zone(
        "large.example",
        &format!("$TTL 60\n@ SOA ns.example. host 1 1h 1h 1w 60\n@ NS ns.example.\n{texts}"),
    );
    until("the member", || lists_zone(other));
    world.degrade_network();
    away.launch();
    let deadline = world.now() + Duration::from_secs(10);
    while !(away.is_serving() && lists_zone(away)) && world.now() < deadline {
        world.run_for(Duration::from_millis(1));
    }
    away.isolate();
    assert_eq!((lists_zone(away), away.serial("large.example")), (true, None));
    world.run_for(Duration::from_secs(30));
    expect_no_removal_from_catalog(&cluster, other, &away.name, || world.heal());
}

#[test]
fn a_node_that_is_cut_off_after_a_deletion_removes_nothing_of_the_next_zone_from_the_catalog() {
    const PROPERTY: &str = "record add cat.example group.MEMBER TXT signed";
    let returns = ["undo --yes".to_owned(), format!("zone add {ORIGIN} --ns ns.example.\n{PROPERTY}")];
    for (away, commands) in (0..2).flat_map(|away| returns.iter().map(move |commands| (away, commands))) {
        let cluster = Cluster::start(2);
        let (world, other, away) = (&cluster.scene.world, &cluster.nodes[1 - away], &cluster.nodes[away]);
        other.run("zone catalog cat.example");
        let catalog = other.run("zone show cat.example");
        let member = catalog.lines().find(|it| it.contains("PTR")).and_then(|it| it.split_whitespace().next());
        let member = member.expect("a member");
        other.run(&PROPERTY.replace("MEMBER", member));
        cluster.await_equal();
        other.run(&format!("zone remove {ORIGIN} --yes"));
        until("the deletion", || away.serial(ORIGIN).is_none());
        away.isolate();
        other.run_all(&commands.replace("MEMBER", member));
        world.run_for(Duration::from_secs(30));
        let before = other.run("zone show cat.example");
        assert!(before.contains("signed") && before.contains(ORIGIN), "{before}");
        expect_no_removal_from_catalog(&cluster, other, &format!("{} {commands}", away.name), || world.heal());
        assert!(cluster.nodes.iter().all(|node| node.run("zone show cat.example").contains("signed")));
    }
}

#[test]
fn a_change_set_ends_a_secondary_zone_and_deletes_a_member_only_with_its_catalog() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    serve(&scene, 7);
    serve_catalog(&scene, 1, 1);
    node.run_all(&format!("zone mirror {OLD} {PRIMARY}\nzone mirror feed.example {PRIMARY} --catalog"));
    until("the zones", || [OLD, "m0.example"].iter().all(|zone| node.serial(zone).is_some()));
    let delete = |zones: &[&str]| {
        let changes = Vec::from_iter(zones.iter().map(|zone| serde_json::json!({ "delete": zone })));
        node.control("POST", "/v1/changes", &serde_json::json!({ "changes": changes }).to_string())
    };
    let refused = delete(&["m0.example"]);
    assert!(refused.status == 409 && refused.body.contains("would return"), "{refused:?}");
    assert_eq!(delete(&[OLD, "m0.example", "feed.example"]).status, 200);
    assert_eq!(node.get("/v1/mirrors"), serde_json::json!([]));
    assert_eq!((node.serial(OLD), node.serial("m0.example")), (None, None));
}

#[test]
fn a_member_is_reset_when_the_removal_of_its_catalog_passes_it_to_another() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    serve_catalog(&scene, 5, 1);
    node.run_all(&format!("zone mirror feed.example {PRIMARY} --catalog"));
    until("the member", || node.serial("m0.example") == Some(5));
    let feed = scene.world.outside().zones["feed.example."].clone();
    let other = feed.iter().map(|record| record.replace("feed.", "other.").replace("m0.zones", "x.zones")).collect();
    scene.world.outside().zones.insert("other.example.".to_owned(), other);
    node.run_all(&format!("zone mirror other.example {PRIMARY}:5353 --catalog"));
    until("the other catalog", || node.serial("other.example").is_some());
    serve_catalog(&scene, 2, 1);
    scene.world.run_for(Duration::from_secs(10));
    assert_eq!(node.serial("m0.example"), Some(5));
    node.run_all("zone remove feed.example --yes");
    until("the reset", || node.serial("m0.example") == Some(2));
}
