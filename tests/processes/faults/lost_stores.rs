//! Nodes that lose their store or their whole data directory, and keep their zone files.

use std::fs;

use hickory_server::proto::rr::RecordType;

use crate::support::client::lookup;
use crate::support::cluster::Cluster;
use crate::support::harness::*;

const WWW: &str = "www.example.test.";

fn answers(node: &Node) -> bool {
    !lookup(node.dns, WWW, RecordType::A).is_empty()
}

/// A cluster of two nodes that have recorded each other.
fn pair() -> Cluster {
    let cluster = Cluster::start(2);
    until("the records", || cluster.nodes.iter().all(|node| node.data.join("peers").exists()));
    cluster
}

fn assert_waits(node: &Node) {
    until("the answer from the file", || answers(node));
    // An edit is refused only after the time in which new nodes start a cluster.
    assert!(!node.ctl(&["record", "add", ORIGIN, "new", "A", "192.0.2.9"]).status.success());
    assert_eq!(node.status()["initialised"], false);
    assert!(said(&node.ctl(&["backup", text(&node.home.join("backup"))])).contains("the backup would be empty"));
    let status = said(&node.ctl(&["status"]));
    assert!(status.contains("has lost its store") && status.contains("new-cluster"), "{status}");
    assert!(node.log().contains("grapevine member new-cluster"));
}

#[test]
fn a_first_node_that_lost_its_data_does_not_bring_back_a_deleted_zone() {
    let mut cluster = pair();
    let [first, second] = &mut cluster.nodes[..] else { unreachable!() };
    first.terminate();
    second.told(&["zone", "remove", ORIGIN, "--yes"]);
    second.terminate();
    fs::remove_dir_all(&first.data).expect("it is ours");
    first.start();
    assert_waits(first);

    second.start();
    until("the first node to join", || first.status()["initialised"] == true);
    until("the old file to be put aside", || !first.file(ORIGIN).exists());
    assert!(!answers(first) && !answers(second));
    assert!(said(&first.ctl(&["member", "new-cluster"])).contains("is in a cluster"));
}

#[test]
fn nodes_that_all_lost_their_stores_start_a_cluster_only_on_command() {
    let mut cluster = pair();
    for node in &mut cluster.nodes {
        node.terminate();
        fs::remove_file(node.data.join("grapevine.redb")).expect("it is ours");
    }
    cluster.nodes.iter_mut().for_each(Node::start);
    cluster.nodes.iter().for_each(assert_waits);
    cluster.nodes[1].told(&["member", "new-cluster"]);
    cluster.await_equal();
    cluster.nodes[0].told(&["record", "add", ORIGIN, "new", "A", "192.0.2.9"]);
    cluster.await_answer("new.example.test.", RecordType::A, &["192.0.2.9"]);
}

#[test]
fn a_node_without_peers_and_a_new_node_with_copied_files_import_them() {
    let cluster = pair();
    let mut alone = cluster.scene.node("alone");
    assert!(run("cp", &["-a", text(&cluster.nodes[0].zones), text(&alone.home)]).status.success());
    for _ in 0..2 {
        alone.start();
        until("the import", || alone.zone(ORIGIN).is_some_and(|zone| zone["provisional"] == false));
        alone.terminate();
        fs::remove_dir_all(&alone.data).expect("it is ours");
    }
}

#[test]
fn the_query_log_outlasts_the_store_with_its_settings() {
    let mut cluster = pair();
    let node = &mut cluster.nodes[0];
    node.told(&["settings", "set", "queries.keep", "7d"]);
    node.told(&["settings", "set", "queries.disk", "true"]);
    let is_logged = |node: &Node| said(&node.ctl(&["query", "list"])).contains("www.example.test");
    until("the query to be logged", || answers(node) && is_logged(node));
    node.terminate();
    fs::remove_file(node.data.join("grapevine.redb")).expect("it is ours");
    node.start();
    until("the log to be back", || is_logged(node));
}
