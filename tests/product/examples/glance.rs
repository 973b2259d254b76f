//! The cluster status, the authors of edits, and the undo hints in command output.

use grapevine_control::cli::Exit;
use serde_json::Value;

use super::fixture::*;
use crate::world::Node;

#[test]
fn any_node_tells_in_one_sentence_how_the_cluster_is() {
    let cluster = Cluster::start(3);
    until("all to be well", || cluster.nodes[1].told(&["status"]) == "3 of 3 nodes serve the same zone\n");
    let gone = cluster.nodes[2].name.clone();
    cluster.nodes[2].kill();
    let says = |cluster: &Cluster, words: &str| cluster.nodes[0].told(&["status"]).contains(words);
    until("its silence to be seen", || says(&cluster, &format!("2 of 3 nodes serve the same zone; {gone}")));
    let early = cluster.nodes[1].ctl(&["member", "remove", &cluster.nodes[0].name]);
    assert!(early.said().contains("must be stopped first"), "{}", early.said());
    until("it to count as down", || says(&cluster, &format!("member remove {gone}")));
    until("the other node to see it too", || cluster.nodes[1].ctl(&["member", "remove", &gone]).is_ok());
    until("it to be forgotten everywhere", || {
        cluster.running().all(|node| node.told(&["status"]) == "2 of 2 nodes serve the same zone\n")
    });
    cluster.nodes[2].start();
    until("it to be back", || says(&cluster, "3 of 3 nodes"));

    // A node that was stopped on purpose is missed like one that failed.
    cluster.nodes[2].terminate();
    let stopped = format!("2 of 3 nodes serve the same zone; {gone} was stopped");
    until("its absence to be seen", || cluster.running().all(|node| node.told(&["status"]).contains(&stopped)));
    assert_eq!(cluster.nodes[1].ctl(&["status", "--check"]).exit, Exit::No);
    cluster.nodes[1].told(&["member", "remove", &gone]);
    until("it to be forgotten everywhere", || cluster.running().all(|node| node.ctl(&["status", "--check"]).is_ok()));
}

#[test]
fn a_node_that_restarts_alone_misses_the_others() {
    let cluster = Cluster::start(3);
    until("all to be well", || cluster.nodes[2].told(&["status"]) == "3 of 3 nodes serve the same zone\n");
    cluster.nodes[0].terminate();
    cluster.nodes[1].kill();
    cluster.nodes[2].kill();
    cluster.nodes[2].start();
    let alone = &cluster.nodes[2];
    until("the others to be missed", || alone.told(&["status"]).starts_with("1 of 3 nodes"));
    assert_eq!(alone.ctl(&["status", "--check"]).exit, Exit::No);
    let refused = alone.ctl(&["key", "rotate"]);
    assert!(refused.said().contains("member remove"), "{}", refused.said());
    // Only their addresses are known.
    for (name, state) in alone.members().into_iter().filter(|(_, state)| state != "alive") {
        assert_eq!(state, "down");
        alone.told(&["member", "remove", &name]);
    }
    until("them to be forgotten", || alone.ctl(&["status", "--check"]).is_ok());
}

#[test]
fn a_node_that_joined_later_tells_who_made_earlier_edits() {
    let scene = Scene::new();
    let first = scene.node("one");
    first.save_zone(ORIGIN, ZONE);
    first.start();
    first.told(&["record", "add", ORIGIN, "www", "A", "192.0.2.81"]);
    let late = scene.node("late");
    late.start();
    until("the edit", || late.lookup("www.example.test", "A").concat().contains("192.0.2.81"));
    let line = |node: &Node, command: &[&str]| {
        let text = node.told(command).split_whitespace().collect::<Vec<_>>().join(" ");
        let (_, after) = text.split_once("A 192.0.2.81").expect("it has the record");
        after.split(" on one, api").next().expect("a part").to_owned()
    };
    for command in [&["zone", "blame", ORIGIN, "www"][..], &["explain", "www.example.test"]] {
        assert_eq!(line(&late, command), line(&first, command));
    }
    for node in [&late, &first] {
        let blame = node.told(&["zone", "blame", ORIGIN, "mail", "--json"]);
        let blame: Value = serde_json::from_str(&blame).expect("JSON");
        assert_eq!(blame["records"][0]["serial"], 2_026_010_100, "the zone's first serial on {}: {blame}", node.name);
    }
}

#[test]
fn one_edit_is_taken_back_and_later_ones_stay() {
    let cluster = Cluster::start(2);
    let node = &cluster.nodes[0];
    let serial = || node.serial(ORIGIN).expect("the zone").to_string();
    node.told(&["record", "set", ORIGIN, "www", "A", "192.0.2.81"]);
    let wrong = serial();
    node.told(&["record", "add", ORIGIN, "later.example.test", "A", "192.0.2.82"]);
    let shown = node.told(&["zone", "undo", ORIGIN, &wrong, "--dry-run"]);
    assert!(shown.contains("192.0.2.81") && shown.contains("dry run"), "{shown}");
    node.told(&["zone", "undo", ORIGIN, &wrong]);
    assert_eq!(node.lookup("www.example.test", "A"), ["192.0.2.80"]);
    assert_eq!(node.told(&["record", "list", ORIGIN, "later"]), "later.example.test. 3600 IN A 192.0.2.82\n");
    let unknown = node.ctl(&["zone", "undo", ORIGIN, "5"]);
    assert!(unknown.said().contains("no edit of example.test. led to serial 5"), "{}", unknown.said());
    node.told(&["zone", "add", "new.example", "--ns", "ns1.example.test"]);
    let again = node.ctl(&["zone", "add", "new.example"]);
    assert!(again.said().contains("exists already"), "{}", again.said());
    until("the new zone", || cluster.nodes[1].lookup("new.example", "NS") == ["ns1.example.test."]);
}

#[test]
fn an_undo_never_takes_back_another_edit_than_the_log_shows() {
    let cluster = Cluster::start(2);
    let serial = |node: &Node| node.serial(ORIGIN).expect("the zone").to_string();
    // Each edits while the other is away, so both editions get the same serial.
    cluster.nodes[1].kill();
    cluster.nodes[0].told(&["record", "add", ORIGIN, "first", "A", "192.0.2.1"]);
    let shared = serial(&cluster.nodes[0]);
    cluster.nodes[0].kill();
    cluster.nodes[1].start();
    cluster.nodes[1].told(&["record", "add", ORIGIN, "second", "A", "192.0.2.2"]);
    assert_eq!(serial(&cluster.nodes[1]), shared);
    cluster.nodes[0].start();
    cluster.await_equal();
    let node = &cluster.nodes[0];
    let refused = node.ctl(&["zone", "undo", ORIGIN, &shared]);
    assert!(refused.said().contains("add `--log-of node1` or `--log-of node2`"), "{}", refused.said());
    let here = node.told(&["zone", "undo", ORIGIN, &shared, "--log-of", "node1", "--dry-run"]);
    assert!(here.contains("- first.example.test."), "{here}");
    // Each got the other's edit when they met again, under the same serial too.
    let next = (shared.parse::<u32>().expect("a number") + 1).to_string();
    let refused = node.ctl(&["zone", "undo", ORIGIN, &next]);
    assert!(refused.said().contains("gave serial"), "{}", refused.said());
    let other = node.told(&["zone", "undo", ORIGIN, &next, "--log-of", "node2", "--dry-run"]);
    assert!(other.contains("- first.example.test."), "{other}");
    let there = node.told(&["zone", "undo", ORIGIN, &shared, "--log-of", "node2"]);
    assert!(there.contains("- second.example.test."), "{there}");
}
