//! Undo in situations that the generated sequences do not have.

use std::fs;

use super::fixture::*;
use crate::world::Node;

fn address(node: &Node, name: &str) -> String {
    node.lookup(name, "A").join(" ")
}

#[test]
fn a_note_selects_only_the_last_deployment_of_each_zone() {
    let scene = Scene::new();
    let node = scene.serving_node("node");
    let deploy = |zones: &[&str], host: u8, note: &str| {
        let files: Vec<_> = zones.iter().map(|zone| scene.path(&format!("{zone}.zone"))).collect();
        let content = format!("$TTL 60\n@ SOA ns host 1 1h 1h 1d 60\n@ NS ns.example.net.\nwww A 192.0.2.{host}\n");
        files.iter().for_each(|file| fs::write(file, &content).expect("the directory is ours"));
        node.told(&[&["apply", "--note", note][..], &Vec::from_iter(files.iter().map(|file| text(file)))].concat());
    };
    deploy(&["one.test", "two.test"], 1, "first");
    deploy(&["one.test", "two.test"], 2, "deploy");
    deploy(&["one.test"], 3, "deploy");
    let undone = node.ctl(&["undo", "--note", "deploy"]);
    assert!(undone.is_ok() && undone.stderr.contains("only the part in two.test."), "{undone:?}");
    assert_eq!([address(&node, "www.one.test"), address(&node, "www.two.test")], ["192.0.2.2", "192.0.2.1"]);
}

#[test]
fn a_note_cannot_forge_a_line_of_the_history() {
    let node = Scene::new().serving_node("node");
    let note = "x\n98  by alice \x1b[2K";
    node.told(&["record", "add", ORIGIN, "a", "A", "192.0.2.1", "--note", note]);
    for command in
        [&["change", "list"][..], &["zone", "log", ORIGIN], &["zone", "blame", ORIGIN], &["undo", "--note", note]]
    {
        let output = node.told(command);
        assert!(output.contains("by alice") && !output.contains("\n98") && !output.contains('\x1b'), "{output}");
    }
}

#[test]
fn a_client_cannot_add_its_edit_to_the_change_of_another() {
    let scene = Scene::new();
    let node = scene.serving_node("node");
    node.told(&["zone", "publish", "edge", ORIGIN]);
    let changes = node.told(&["change", "list"]);
    let id = changes.lines().find_map(|line| Some(line.split_once(", set ")?.1)).expect("a set");
    for (name, request) in [("one", format!("set:{id}")), ("two", format!("part:0:{id}"))] {
        node.told(&["record", "add", ORIGIN, name, "A", "192.0.2.7", "--request-id", &request]);
    }
    node.told(&["undo", "--set", id]);
    assert!(node.told(&["tsig", "list"]).contains("no keys"));
    assert_eq!([address(&node, "one.example.test"), address(&node, "two.example.test")], ["192.0.2.7"; 2]);
}

#[test]
fn undo_does_not_skip_a_forgotten_member() {
    let cluster = Cluster::start(2);
    cluster.nodes[1].terminate();
    let node = &cluster.nodes[0];
    node.told(&["record", "add", ORIGIN, "app", "A", "192.0.2.7"]);
    until("the member to be forgotten", || node.ctl(&["member", "remove", "node2"]).is_ok());
    let refused = node.ctl(&["undo"]);
    assert!(!refused.is_ok() && refused.said().contains("cannot be undone"), "{refused:?}");
    assert_eq!(address(node, "app.example.test"), "192.0.2.7");
}

#[test]
fn the_rules_of_a_list_come_and_go_with_its_subscription() {
    let scene = Scene::new();
    let node = scene.serving_node("node");
    let file = scene.path("list.txt");
    fs::write(&file, "ads.example\n").expect("the directory is ours");
    node.told(&["blocklist", "add", "ads", text(&file)]);
    until("the list to be read", || node.zone("ads.list").is_some());
    fs::remove_file(&file).expect("the directory is ours");
    node.told(&["undo"]);
    assert!(node.zone("ads.list").is_none());
    node.told(&["undo"]);
    assert!(
        node.told(&["zone", "show", "ads.list"]).contains("ads.example"),
        "the source is gone, and the history has the rules"
    );
}

#[test]
fn a_group_that_has_rules_by_now_is_not_removed() {
    let scene = Scene::new();
    let node = scene.serving_node("node");
    node.told(&["group", "add", "kids", "192.0.2.17"]);
    let changes = node.told(&["change", "list"]);
    node.told(&["block", "--group", "kids", "games.example"]);
    let refused = node.ctl(&["undo", changes.split(' ').next().expect("a number")]);
    assert!(refused.said().contains("the group kids has rules"), "{refused:?}");
    assert!(node.told(&["block", "--group", "kids"]).contains("games.example"));
}

#[test]
fn a_zone_that_arrives_with_an_edit_is_no_rival_for_its_serial() {
    let cluster = Cluster::start(2);
    cluster.nodes[1].terminate();
    cluster.nodes[0].told(&["zone", "add", "new.test", "--ns", "ns.example.net."]);
    cluster.nodes[0].told(&["record", "add", "new.test", "app", "A", "192.0.2.7"]);
    cluster.nodes[1].start();
    let [author, late] = &cluster.nodes[..] else { unreachable!("there are two") };
    until("the zone to arrive", || address(late, "app.new.test") == "192.0.2.7");
    let serial = author.serial("new.test").expect("the zone").to_string();
    let undo = ["zone", "undo", "new.test", &serial];
    until("the late node to name the other one", || late.ctl(&undo).said().contains("run the command on node1"));
    author.told(&undo);
    assert_eq!(address(author, "app.new.test"), "");
}

#[test]
fn a_change_that_was_reverted_and_repeated_is_not_undone() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    node.run_all("group add kids 192.0.2.7 192.0.2.8");
    for (change, revert) in [
        ("group remove kids 192.0.2.7", "group add kids 192.0.2.7"),
        ("record set example.test www 60 A 192.0.2.80", "record set example.test www 300 A 192.0.2.80"),
    ] {
        node.run_all(change);
        let first = node.get("/v1/changes")[0]["number"].to_string();
        node.run_all(&format!("{revert}\n{change}"));
        let refused = node.ctl(&["undo", &first]);
        assert!(!refused.is_ok() && refused.stderr.contains("later"), "{change}: {refused:?}");
    }
}
