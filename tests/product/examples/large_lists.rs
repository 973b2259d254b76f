//! Large blocklists, whose rules are packed. Clients and users still get one record for each rule.

use std::fs;
use std::ops::Range;
use std::path::Path;

use super::fixture::*;
use crate::world::{Message, Node};

/// Replaces a list that blocks these domains, with one exception.
fn write_list(node: &Node, file: &Path, numbers: Range<usize>) {
    let rules = String::from_iter(numbers.map(|number| format!("||n{number}.example^\n")));
    node.save(file, &format!("! ads\n@@||good.n5000.example^\n{rules}"));
}

fn is_blocked(node: &Node, name: &str) -> bool {
    // The upstream knows the name, so only a rule can deny it.
    node.world.outside().records = vec![format!("{name}. 300 A 192.0.2.1")];
    node.ask(CLIENT, name, "A").rcode == "NXDOMAIN"
}

/// Whether the list's file on a node lacks its blocked names, and has its exception.
fn is_packed(node: &Node) -> bool {
    fs::read_to_string(node.file("ads.list")).is_ok_and(|file| file.len() < 1000 && file.contains("good.n5000"))
}

#[test]
fn operations_that_would_unpack_a_list_are_refused() {
    let cluster = Cluster::start_each(1, |_| forwarding());
    let (node, list) = (&cluster.nodes[0], cluster.scene.path("ads.txt"));
    write_list(node, &list, 0..10_000);
    node.told(&["blocklist", "add", "ads", text(&list)]);
    until("the list", || is_packed(node));
    let edited = node.told(&["zone", "show", "ads.list"]).replace("\nn7.example ", "\nnew.example ");
    for line in ["apply ads.list - --dry-run", "apply ads.list -", "dnssec sign ads.list"] {
        let refused = node.command(&Vec::from_iter(line.split(' ')), &edited);
        assert!(!refused.is_ok() && refused.stderr.contains("would have to unpack"), "{line}: {}", refused.said());
    }
    assert!(!is_blocked(node, "new.example") && is_blocked(node, "n7.example") && is_packed(node));
    assert_eq!(node.query("example.ads.list", "A").answer().rcode, "NOERROR", "the parent of rules exists");
}

#[test]
fn a_list_that_is_signed_while_another_node_packs_it_keeps_its_signatures_and_its_rules() {
    let cluster = Cluster::start_each(2, |_| forwarding());
    let (node, file) = (&cluster.nodes[0], cluster.scene.path("ads.txt"));
    write_list(node, &file, 0..100);
    node.told(&["blocklist", "add", "ads", text(&file)]);
    until("the list", || is_blocked(&cluster.nodes[1], "n7.example"));
    cluster.partition_with(|side, node| {
        if side == 0 {
            write_list(node, &file, 0..10_000);
            until("the packed list", || is_packed(node));
        } else {
            until("the node", || node.is_serving());
            node.run_all("dnssec sign ads.list");
        }
    });
    let query = [Message::query("n9999.example.ads.list", "CNAME").without_recursion().with_dnssec()];
    for node in &cluster.nodes {
        until("a signed rule", || node.exchange(CLIENT, &query)[0].records().iter().any(|record| record[2] == "RRSIG"));
        assert!(is_blocked(node, "n9999.example"));
    }
}

#[test]
fn a_manual_refresh_accepts_a_shrunk_list_only_once_and_has_no_undo() {
    let cluster = Cluster::start_each(1, |_| forwarding());
    let file = cluster.scene.path("ads.txt");
    let node = &cluster.nodes[0];
    write_list(node, &file, 0..1000);
    node.told(&["blocklist", "add", "ads", text(&file)]);
    until("the list", || is_blocked(node, "n999.example"));
    let is_refused = |node: &Node| node.run_all("blocklist list").contains("blocklist refresh ads");
    write_list(node, &file, 0..200);
    until("the refusal", || is_refused(node));
    node.run_all("blocklist refresh ads");
    until("the shorter list", || !node.read_file("ads.list").contains("n999.") && !is_refused(node));
    assert!(node.ctl(&["undo"]).said().contains("cannot be undone"));

    write_list(node, &file, 0..2);
    until("the next refusal", || is_refused(node));
    node.terminate();
    node.start();
    until("the refusal after a restart", || is_refused(node));
    assert!(is_blocked(node, "n199.example"));
}
