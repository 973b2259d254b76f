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
fn a_deployment_of_a_packed_list_shows_only_the_rules_that_differ() {
    let cluster = Cluster::start_each(1, |_| forwarding());
    let (node, [list, file]) = (&cluster.nodes[0], ["ads.txt", "ads.list.zone"].map(|it| cluster.scene.path(it)));
    write_list(node, &list, 0..10_000);
    node.told(&["blocklist", "add", "ads", text(&list)]);
    until("the list", || is_packed(node));
    let changes = |content: &str, flags: &[&str]| {
        fs::write(&file, content).expect("it is ours");
        let output = node.told(&[&["apply", text(&file)], flags].concat());
        let words = |line: &str| Vec::from_iter(line.split(' ').take(2)).join(" ");
        Vec::from_iter(output.lines().filter(|line| line.starts_with(['+', '-'])).map(words))
    };
    let shown = node.told(&["zone", "show", "ads.list"]);
    assert_eq!(changes(&shown, &["--dry-run"]), [""; 0]);
    let edited = shown.replace("\nn7.example ", "\nnew.example ");
    for flags in [&["--dry-run"][..], &[]] {
        assert_eq!(changes(&edited, flags), ["- n7.example.ads.list.", "+ new.example.ads.list."]);
    }
    assert!(is_blocked(node, "new.example") && !is_blocked(node, "n7.example") && is_blocked(node, "n8.example"));
}

#[test]
fn a_disabled_list_is_unpacked_when_its_zone_is_signed() {
    let cluster = Cluster::start_each(1, |_| forwarding());
    let (node, file) = (&cluster.nodes[0], cluster.scene.path("ads.txt"));
    write_list(node, &file, 0..10_000);
    node.told(&["blocklist", "add", "ads", text(&file)]);
    until("the list", || is_packed(node));
    node.run_all("blocklist disable ads");
    node.run_all("dnssec sign ads.list");
    let query = [Message::query("n7.example.ads.list", "CNAME").without_recursion().with_dnssec()];
    until("a signed rule", || node.exchange(CLIENT, &query)[0].records().iter().any(|record| record[2] == "RRSIG"));
    assert!(node.run_all("blocklist list").contains(" 10001 "), "each rule has two records");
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
