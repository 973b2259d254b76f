//! Node reports, and the member event log.

use std::time::Duration;

use serde_json::Value;

use super::fixture::*;
use crate::world::Node;

fn events(node: &Node, member: &str) -> Vec<Value> {
    serde_json::from_str(&node.told(&["member", "events", member, "--json"])).expect("JSON")
}

#[test]
fn every_node_knows_the_sites_and_the_history_of_the_members() {
    let site = |index: usize| if index == 2 { "site = 'lyon'".to_owned() } else { String::new() };
    let cluster = Cluster::start_each(3, site);
    for node in &cluster.nodes {
        until("the sites", || {
            let members: Vec<Value> = serde_json::from_str(&node.told(&["member", "list", "--json"])).expect("JSON");
            members.iter().map(|member| word(&member["site"])).eq(["default", "default", "lyon"])
        });
    }
    assert!(
        cluster.nodes[0]
            .told(&["member", "list"])
            .lines()
            .any(|line| line.starts_with("node3") && line.ends_with("lyon"))
    );
    cluster.nodes[2].kill();
    let last = |node: &Node, kind: &str| events(node, "node3").into_iter().rfind(|event| event["kind"] == kind);
    let failed = wait_for("the failure", || last(&cluster.nodes[0], "failed").ok_or(()));
    let mut witnesses: Vec<String> = failed["witnesses"].as_array().expect("a list").iter().map(word).collect();
    witnesses.sort();
    assert_eq!(witnesses, ["node1", "node2"]);
    cluster.nodes[2].start();
    until("the restart", || last(&cluster.nodes[0], "restarted").is_some());
    let table = cluster.nodes[0].told(&["member", "events"]);
    assert!(
        ["joined", "suspected", "no answer over UDP or TCP", "witnesses: "].iter().all(|it| table.contains(it)),
        "{table}"
    );
    let unknown = cluster.nodes[0].ctl(&["member", "events", "node9"]);
    assert!(!unknown.is_ok() && unknown.said().contains("no member is named"), "{}", unknown.said());
}

#[test]
fn details_that_do_not_fit_a_report_are_requested() {
    let cluster = Cluster::start(2);
    let errors: String = (0..20).map(|number| format!("broken{number} IN A 192.0.2.{}\n", 300 + number)).collect();
    cluster.nodes[1].save_zone(ORIGIN, &(cluster.nodes[1].read_file(ORIGIN) + &errors));
    let diagnostics = || cluster.nodes[0].status()["held_elsewhere"][0]["diagnostics"].as_array().map(Vec::len);
    until("all errors to be shown on the other node", || diagnostics() == Some(20));
}

#[test]
fn the_deletion_of_a_new_zone_reaches_the_members_without_waiting_for_anti_entropy() {
    let cluster = Cluster::start(3);
    let (world, nodes) = (&cluster.scene.world, &cluster.nodes);
    cluster.await_level();
    for zone in (0..6).map(|number| format!("z{number}.example.")) {
        nodes[0].run(&format!("zone add {zone}"));
        world.run_for(Duration::from_millis(50));
        assert!(nodes.iter().all(|node| node.serial(&zone).is_some()), "{zone} is not served yet");
        nodes[0].run(&format!("zone remove {zone} --yes"));
        world.run_for(Duration::from_millis(50));
        assert!(nodes.iter().all(|node| node.serial(&zone).is_none()), "{zone} is still served");
    }
}
