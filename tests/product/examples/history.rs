//! The history of a zone on the command line: deleted zones, and conflicts after concurrent edits.

use grapevine_control::cli::Exit;
use serde_json::Value;

use super::fixture::*;
use crate::world::Node;

fn json(node: &Node, arguments: &[&str]) -> Value {
    serde_json::from_str(&node.told(&[arguments, &["--json"]].concat())).expect("JSON")
}

fn log(node: &Node) -> Vec<Value> {
    json(node, &["zone", "log", ORIGIN])["entries"].as_array().expect("a list").clone()
}

fn kinds(node: &Node) -> Vec<String> {
    log(node).iter().map(|entry| word(&entry["what"])).collect()
}

/// The records of the zone in the node's output, in the format of a zone file.
fn records(node: &Node, arguments: &[&str]) -> String {
    node.told(&[&["zone", "show", ORIGIN], arguments].concat())
}

fn www(node: &Node) -> Vec<String> {
    node.lookup("www.example.test.", "A")
}

#[test]
fn a_deleted_zone_has_its_log_and_can_be_brought_back_from_it() {
    let scene = Scene::new();
    let node = scene.serving_node("node1");
    let last = node.serial(ORIGIN).expect("the zone");
    let text = records(&node, &[]);
    node.told(&["zone", "remove", ORIGIN, "--yes"]);
    assert_eq!(kinds(&node), ["deleted", "created"]);
    assert_eq!(records(&node, &["--at", &last.to_string()]), text);
    let refused = node.ctl(&["zone", "rollback", ORIGIN, &last.to_string()]);
    assert_eq!(refused.exit, Exit::Refused);
    assert!(refused.said().contains("zone show"), "{}", refused.said());
    until("the file to be put aside", || !node.file(ORIGIN).exists());
    node.save_zone(ORIGIN, &text);
    until("the zone to be back", || www(&node) == ["192.0.2.80"]);
    assert_eq!(kinds(&node), ["created", "deleted", "created"]);
    let none = node.ctl(&["zone", "log", "never.test"]);
    assert_eq!(none.exit, Exit::Refused, "{}", none.said());
}

#[test]
fn a_shadowed_record_is_listed_with_what_is_served_instead_and_settled_by_an_edit() {
    let cluster = Cluster::start(2);
    let save = |node: &Node, line: &str| node.save_zone(ORIGIN, &(node.read_file(ORIGIN) + line));
    cluster.nodes[1].kill();
    save(&cluster.nodes[0], "alias.example.test. 60 A 192.0.2.9\n");
    let alias = |node: &Node, rtype| node.lookup("alias.example.test.", rtype);
    until("the address", || alias(&cluster.nodes[0], "A") == ["192.0.2.9"]);
    cluster.nodes[0].kill();
    cluster.nodes[1].start();
    save(&cluster.nodes[1], "alias.example.test. 60 CNAME www\n");
    until("the alias", || !alias(&cluster.nodes[1], "CNAME").is_empty());
    assert_eq!(cluster.nodes[1].told(&["conflict", "list"]), "no conflicts\n");
    cluster.nodes[0].start();
    cluster.await_equal();
    for node in &cluster.nodes {
        let zone = &json(node, &["conflict", "list"])["zones"][0];
        let shadowed = &zone["shadowed"][0];
        assert_eq!((&zone["origin"], &zone["shadowed_count"]), (&"example.test.".into(), &1.into()));
        assert_eq!(shadowed["record"], "alias.example.test. 60 IN A 192.0.2.9");
        assert_eq!(shadowed["edit"]["node"], "node1");
        assert_eq!(shadowed["instead"][0]["record"], "alias.example.test. 60 IN CNAME www.example.test.");
        let restore = "grapevine record remove example.test. 'alias.example.test. CNAME www.example.test.'";
        assert_eq!(shadowed["restore"][0], restore);
        let said = node.told(&["conflict", "list"]);
        assert!(said.contains("not served: alias.example.test. 60 IN A 192.0.2.9") && said.contains(restore), "{said}");
    }
    cluster.await_files(ORIGIN);
    let file = cluster.nodes[0].read_file(ORIGIN);
    let kept = file.split_inclusive('\n').filter(|line| !(line.starts_with("alias") && line.contains("CNAME")));
    cluster.nodes[0].save_zone(ORIGIN, &String::from_iter(kept));
    cluster.await_answer("alias.example.test.", "A", &["192.0.2.9"]);
    assert_eq!(cluster.nodes[1].told(&["conflict", "list"]), "no conflicts\n");
}
