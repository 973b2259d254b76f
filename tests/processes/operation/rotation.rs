//! A new key for the whole cluster.

use std::fs;

use crate::support::client::dig;
use crate::support::harness::*;

/// Nodes with their own copies of the key, as on separate machines.
fn cluster(scene: &Scene) -> Vec<Node> {
    let mut nodes: Vec<Node> = Vec::new();
    for number in 1..=3 {
        let mut node = scene.node(&format!("ns{number}"));
        let key = node.home.join("cluster.key");
        fs::copy(scene.path("key"), &key).expect("the directory is ours");
        node.key = Some(key);
        if let Some(first) = nodes.first() {
            node = node.joining(first);
        } else {
            node.save(ORIGIN, ZONE);
        }
        node.start();
        nodes.push(node);
    }
    until("all to have the zone", || said(&nodes[0].ctl(&["status"])).starts_with("3 of 3 nodes serve the same zone"));
    nodes
}

fn keys(node: &Node) -> Vec<String> {
    let text = fs::read_to_string(node.key.as_ref().expect("a key file")).expect("it can be read");
    text.lines().filter(|line| !line.starts_with('#')).map(str::to_owned).collect()
}

#[test]
fn one_command_gives_all_nodes_a_new_key() {
    let scene = Scene::new();
    let mut nodes = cluster(&scene);
    let old = keys(&nodes[0]);
    assert!(nodes[1].ctl(&["tsig", "add", "deploy."]).status.success());
    let secret = said(&nodes[1].ctl(&["tsig", "show", "deploy."]));

    let rotated = nodes[2].ctl(&["key", "rotate"]);
    let advice =
        "earlier backups need the old key; take a new one with `grapevine backup FILE`, and keep a copy of the new key";
    assert_eq!(
        said(&rotated),
        format!("all 3 nodes use a new key, and the old one is not accepted any more\n{advice}\n")
    );
    let new = keys(&nodes[0]);
    assert!(new.len() == 1 && new != old && nodes.iter().all(|node| keys(node) == new), "{new:?}");

    // The cluster goes on, also after a restart, and can still open the keys of its clients.
    nodes[0].terminate();
    nodes[0].start();
    assert_eq!(said(&nodes[0].ctl(&["tsig", "show", "deploy."])), secret);
    let edit = ["record", "add", ORIGIN, "after", "A", "192.0.2.99", "--wait", "all"];
    assert!(nodes[0].ctl(&edit).status.success());
    let after = format!("after.{ORIGIN}");
    assert!(nodes.iter().all(|node| dig(node.dns, &["+short", &after]).trim() == "192.0.2.99"));

    // A machine with the old key stays outside.
    let mut stranger = scene.node("stranger").joining(&nodes[0]);
    stranger.start();
    until("the stranger to have knocked", || nodes[0].metric("gossip_unauthentic") >= 3);
    assert!(!said(&nodes[0].ctl(&["member", "list"])).contains("stranger"));
}

#[test]
fn two_exchanges_at_once_do_not_divide_the_cluster() {
    let scene = Scene::new();
    let nodes = cluster(&scene);
    until("all nodes to know each other", || nodes.iter().all(|node| node.sees_alive(3)));
    let results: Vec<_> = std::thread::scope(|scope| {
        let rotate = |node: usize| nodes[node].ctl(&["key", "rotate"]);
        let running: Vec<_> = [0, 0, 1, 2].map(|node| scope.spawn(move || rotate(node))).into_iter().collect();
        running.into_iter().map(|rotation| rotation.join().expect("the command ends")).collect()
    });
    for node in &nodes {
        let own = keys(node);
        assert!(nodes.iter().all(|other| keys(other).contains(&own[0])), "a node seals with a key that others refuse");
    }
    let edit = ["record", "add", ORIGIN, "after", "A", "192.0.2.99", "--wait", "all"];
    assert!(nodes[1].ctl(&edit).status.success(), "{results:?}");
}

#[test]
fn a_cluster_without_a_key_refuses_a_rotation_at_once() {
    let scene = Scene::new();
    let mut node = scene.node("n1");
    node.key = None;
    node.start();
    let refused = said(&node.ctl(&["key", "rotate"]));
    assert!(refused.starts_with("grapevine: this cluster has no key"), "{refused}");
    node.terminate();
}
