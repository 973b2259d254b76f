//! Messages and exit codes report the cause of a failure, and only what is true.

use std::time::Duration;

use grapevine_control::cli::Exit;

use super::fixture::*;
use crate::world::{Message, Node, Output, PRIMARY};

fn ctl(node: &Node, line: &str) -> Output {
    node.ctl(&Vec::from_iter(line.split(' ')))
}

#[test]
fn a_change_of_something_unknown_exits_with_4() {
    let node = &Cluster::start(1).nodes.remove(0);
    let nouns = ["blocklist", "device", "filter", "group", "member", "nta", "token", "tsig", "user", "view", "zone"];
    let others = [
        "blocklist disable x",
        "blocklist refresh x",
        "block a.test --group x",
        "filter add safe-search --group x",
        "pause 5m --group x",
        "service remove 192.0.2.9",
        "unblock x.test",
        "undo 9999",
    ];
    for line in nouns.map(|noun| format!("{noun} remove x")).into_iter().chain(others.map(str::to_owned)) {
        let output = ctl(node, &line);
        assert_eq!(output.exit, Exit::Refused, "{line}: {}", output.said());
    }
}

#[test]
fn a_zone_that_exists_only_in_a_view_is_reported_as_such() {
    let node = &Cluster::start(1).nodes.remove(0);
    node.run_all("view add inside 10.0.0.0/8\nzone add test\nzone add v.test --view inside");
    for line in [
        "record add v.test www A 192.0.2.1",
        "record list v.test",
        "zone show v.test",
        "zone log v.test",
        "zone remove v.test --yes",
    ] {
        let said = ctl(node, line).said();
        assert!(said.contains("exists only in the view inside; add `--view inside`"), "{line}: {said}");
        node.run(&format!("{line} --view inside"));
    }
}

#[test]
fn only_a_node_with_other_members_says_that_they_follow() {
    for count in [1, 2] {
        let cluster = Cluster::start(count);
        let said = cluster.nodes[0].run_all("zone add z.test\nrecord add z.test www A 192.0.2.1");
        assert_eq!(said.contains("the other members follow"), count > 1, "{said}");
    }
}

#[test]
fn a_rollover_of_the_first_key_is_reported() {
    let node = &Cluster::start(1).nodes.remove(0);
    assert!(!node.run_all("zone add z.test\ndnssec sign z.test").contains("rollover"));
    assert!(node.run("dnssec roll z.test").contains("A key rollover is in progress"));
}

#[test]
fn the_log_has_the_cause_of_a_refused_update() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let records = ["shop.test. 60 SOA ns.test. host.test. 1 60 60 86400 60", "shop.test. 60 NS ns.test."];
    cluster.scene.world.outside().zones.insert("shop.test.".to_owned(), records.map(str::to_owned).to_vec());
    node.run(&format!("zone mirror shop.test {PRIMARY}"));
    until("the transfer", || node.zone("shop.test.").is_some());
    assert!(ctl(node, "access add 192.0.2.7 update shop.test").said().contains("is a secondary zone"));
    node.run("access add 192.0.2.7 update typo.test");
    for (zone, cause) in [("shop.test.", "it is a secondary zone"), ("typo.test.", "typo.test. is not a zone")] {
        node.exchange("192.0.2.7", &[Message::update(zone, true, &format!("pc.{zone}"), "A", "192.0.2.9")]);
        assert!(node.log().contains(&format!("an update was refused: {cause}")), "{}", node.log());
    }

    // Refusals of all kinds share one limit: each is logged once a minute, and a missing rule has only its own entry.
    let entries = || ["an update was refused", "a request was refused"].map(|it| node.log().matches(it).count());
    let repeat = || {
        for zone in ["shop.test.", "typo.test.", "example.test."] {
            node.exchange("192.0.2.7", &[Message::update(zone, true, &format!("pc.{zone}"), "A", "192.0.2.9")]);
        }
    };
    repeat();
    let before = entries();
    assert_eq!(before[0], 2, "{}", node.log());
    assert!(before[1] > 0, "{}", node.log());
    for _ in 0..3 {
        cluster.scene.world.run_for(Duration::from_secs(15));
        repeat();
        assert_eq!(entries(), before);
    }
    cluster.scene.world.run_for(Duration::from_secs(20));
    repeat();
    assert_eq!(entries(), before.map(|count| 2 * count), "a client that keeps trying is logged again");
}
