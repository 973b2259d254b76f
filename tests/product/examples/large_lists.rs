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
    let longest = format!("{0}.{0}.{0}.{1}.n7.example", "a".repeat(63), "b".repeat(50));
    assert!(is_blocked(node, &longest), "a name that is too long for the list's zone is blocked too");
}

#[test]
fn the_undo_of_a_removal_restores_the_packed_rules_without_their_source() {
    for has_joined_since in [false, true] {
        let Cluster { nodes, scene } = Cluster::start_each(1, |_| forwarding());
        let (first, second, list) = (&nodes[0], &scene.node("node2"), scene.path("ads.txt"));
        write_list(first, &list, 0..10_000);
        first.told(&["blocklist", "add", "ads", text(&list)]);
        until("the list", || is_packed(first));
        first.run("blocklist remove ads");
        fs::remove_file(&list).expect("the file exists");
        let changes = first.run("change list");
        assert!(changes.contains("(-20003 +0)") && !is_blocked(first, "n7.example"), "{changes}");
        if has_joined_since {
            second.start_joining(Some(first));
            until("the second node", || second.is_serving() && second.sees_alive(2) && second.sees_all_in_sync());
        }
        let (id, node) = (word(&first.get("/v1/changes")[0]["id"]), if has_joined_since { second } else { first });
        node.run(&format!("undo --id {id} --yes"));
        until("the rules", || is_blocked(first, "n7.example") && is_blocked(first, "www.n9999.example"));
    }
}

#[test]
fn the_removal_of_a_packed_zone_advises_an_undo_and_the_reports_count_its_rules() {
    let cluster = Cluster::start_each(1, |_| forwarding());
    let (node, list) = (&cluster.nodes[0], cluster.scene.path("ads.txt"));
    write_list(node, &list, 0..10_000);
    node.told(&["blocklist", "add", "ads", text(&list)]);
    until("the list", || is_packed(node));
    fs::remove_file(&list).expect("the file exists");
    let removed = Vec::from_iter(node.run("zone remove ads.list --yes").split_whitespace()).join(" ");
    assert!(removed.contains("`grapevine undo`") && removed.contains("`grapevine blocklist remove ads`"), "{removed}");
    assert!(node.get("/v1/blocking")["lists"][0]["rules"].is_null());
    node.run("undo");
    assert!(is_packed(node) && is_blocked(node, "n7.example"));
}

#[test]
fn a_comparison_with_a_removed_list_is_refused_only_if_that_was_large() {
    for (names, is_refused) in [(10_000, false), (40_000, true)] {
        let cluster = Cluster::start_each(1, |_| forwarding());
        let (node, list) = (&cluster.nodes[0], cluster.scene.path("ads.txt"));
        write_list(node, &list, 0..names);
        node.told(&["blocklist", "add", "ads", text(&list)]);
        until("the list", || is_packed(node));
        node.run("blocklist remove ads");
        write_list(node, &list, 0..5);
        node.told(&["blocklist", "add", "ads", text(&list)]);
        until("the small list", || is_blocked(node, "n4.example"));
        for command in [&["zone", "diff", "ads.list", "1"][..], &["zone", "rollback", "ads.list", "1", "--dry-run"]] {
            let expected = if is_refused { "would have to unpack" } else { "n9999.example" };
            assert!(node.ctl(command).said().contains(expected), "{names}: {command:?}");
        }
        assert!(node.run("zone show ads.list --at 1").contains("n9999.example"));
    }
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
fn a_list_that_is_added_again_during_a_large_refresh_elsewhere_has_the_rules_of_its_source() {
    let cluster = Cluster::start_each(2, |_| forwarding());
    let publish = |numbers: Range<usize>| {
        let rules = String::from_iter(numbers.map(|number| format!("||n{number}.example^\n")));
        super::list_input::publish(&cluster.nodes[0], "http://l.test/ads", &rules);
    };
    publish(0..20_000);
    cluster.nodes[0].run("blocklist add ads http://l.test/ads");
    until("the list", || cluster.nodes.iter().all(|node| is_blocked(node, "n7.example")));
    publish(5000..25_000);
    cluster.partition_with(|side, node| {
        node.run_all(["blocklist refresh ads", "blocklist remove ads\nblocklist add ads http://l.test/ads"][side]);
        until("the new version", || is_blocked(node, "n24999.example"));
    });
    for node in &cluster.nodes {
        until("the merged list", || is_blocked(node, "n24999.example") && !is_blocked(node, "n7.example"));
        assert!(node.run("blocklist list").contains("20000"));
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
    assert!(!node.run_all("blocklist list").contains("--force"), "a refresh has no such flag");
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
