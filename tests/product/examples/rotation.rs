//! A new key for the whole cluster.

use std::fs;

use super::fixture::*;
use crate::world::Node;

fn keys(node: &Node) -> Vec<String> {
    node.cluster_key().lines().filter(|line| !line.starts_with('#')).map(str::to_owned).collect()
}

#[test]
fn a_key_is_not_changed_behind_the_back_of_a_node() {
    let Cluster { nodes, .. } = Cluster::start(3);
    until("all to be well", || nodes[0].run("status").starts_with("3 of 3 nodes serve the same zone"));
    let old = keys(&nodes[0]);

    // One node cannot read its key file any more.
    let (file, away) = (nodes[1].home.join("key"), nodes[1].home.join("away"));
    fs::rename(&file, &away).expect("the directory is ours");
    let refused = nodes[0].ctl(&["key", "rotate"]);
    assert!(!refused.is_ok(), "{refused:?}");
    assert!(refused.said().contains("the key stays as it was: node2: key file"), "{refused:?}");
    fs::rename(&away, &file).expect("the directory is ours");
    assert!(nodes.iter().all(|node| keys(node) == old));

    nodes[2].kill();
    until("it to be missed", || nodes[0].ctl(&["member", "list"]).said().contains("down"));
    let refused = nodes[0].ctl(&["key", "rotate"]);
    assert!(
        refused.said().contains("node3 is down") && refused.said().contains("grapevine member remove node3"),
        "{refused:?}"
    );
    assert!(nodes.iter().all(|node| keys(node) == old));
}
