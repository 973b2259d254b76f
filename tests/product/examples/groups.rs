//! The history, undo and merge of groups, lists and pauses.

use grapevine_control::cli::Exit;
use serde_json::Value;

use super::fixture::*;
use crate::world::Node;

/// Nodes that resolve.
fn start(count: usize) -> Cluster {
    Cluster::start_each(count, |_| forwarding())
}

/// Whether the rule of a group blocks `games.example` for the client 127.0.0.`client`.
fn is_blocked(node: &Node, client: u8) -> bool {
    node.blocks(&format!("127.0.0.{client}"), "games.example", &[])
}

fn newest(node: &Node) -> Value {
    serde_json::from_str::<Value>(&node.run("change list --json")).expect("JSON")[0].clone()
}

#[test]
fn a_change_of_a_group_is_one_entry_in_the_history_of_rpz_which_zone_undo_and_rollback_revert() {
    let cluster = start(1);
    let node = &cluster.nodes[0];
    node.run("group add kids 127.0.0.2");
    node.run("block games.example --group kids");
    node.run("group add kids 127.0.0.3");
    let second = newest(node);
    assert_eq!((&second["origin"], &second["note"]), (&"rpz.".into(), &"group kids".into()));
    assert_eq!(second["changes"], serde_json::json!(["+group kids: clients 127.0.0.3/32"]));
    assert_eq!(node.run("change list").matches("group kids").count(), 2);
    assert!(node.lookup("kids.rpz-group.rpz.", "TXT").is_empty() && is_blocked(node, 3));

    node.run("group add kids 127.0.0.4");
    node.run(&format!("undo {}", second["number"]));
    assert!(is_blocked(node, 2) && !is_blocked(node, 3) && is_blocked(node, 4));
}

#[test]
fn clients_merge_and_two_sources_of_a_list_are_a_conflict_after_a_partition() {
    let cluster = start(2);
    for line in ["group add kids 127.0.0.2 127.0.0.3", "block games.example --group kids", "group add guests 127.0.0.9"]
    {
        cluster.nodes[0].run(line);
    }
    let first = ["group remove kids 127.0.0.2", "group remove guests", "blocklist add ads http://127.0.0.1:9/a"];
    let second = ["group add kids 127.0.0.4", "group add guests 127.0.0.8", "blocklist add ads http://127.0.0.1:9/b"];
    cluster.partition([&first, &second]);
    for node in &cluster.nodes {
        let groups = node.run("group list");
        assert!(
            is_blocked(node, 3) && is_blocked(node, 4) && !groups.contains("127.0.0.2") && !groups.contains("guests"),
            "{groups}"
        );
        assert!(node.run("conflict list").contains("blocklist ads: changed concurrently"));
    }
}

#[test]
fn an_undo_leaves_no_group_without_its_device() {
    let cluster = start(1);
    let node = &cluster.nodes[0];
    node.run("device set 127.0.0.2 tablet");
    let named = newest(node);
    node.run("group add kids tablet");
    node.run("block games.example --group kids");
    let refused = node.ctl(&["undo", &named["number"].to_string()]).said();
    assert!(refused.contains("a later change depends on it") && is_blocked(node, 2), "{refused}");

    for line in ["group remove kids", "undo", "undo --yes"] {
        node.run(line);
    }
    assert!(!node.run("group list").contains("kids"));
    node.run("undo");
    assert!(is_blocked(node, 2));
}

#[test]
fn an_undo_keeps_the_clients_that_another_node_has_added_concurrently() {
    let cluster = start(2);
    for line in ["group add kids 127.0.0.2", "block games.example --group kids"] {
        cluster.nodes[0].run(line);
    }
    cluster.partition([&["group add kids 127.0.0.3", "undo"], &["group add kids 127.0.0.4"]]);
    assert!(cluster.running().all(|node| is_blocked(node, 4) && !node.run("group list").contains("127.0.0.3")));
}

#[test]
fn removing_a_group_without_naming_a_client_says_so_and_how_to_undo_it() {
    let cluster = start(1);
    let node = &cluster.nodes[0];
    node.run("group add kids 127.0.0.2 127.0.0.3");
    node.run("block games.example --group kids");
    assert!(!node.run("group remove kids 127.0.0.3").contains("whole group"));
    let said = node.run("group remove kids");
    assert!(said.contains("the whole group was removed; `grapevine undo` restores it"), "{said}");
    assert_eq!(node.ctl(&["group", "show", "kids"]).exit, Exit::No);
    node.run("undo");
    assert!(node.run("group show kids").contains("127.0.0.2") && is_blocked(node, 2));
}

#[test]
fn the_only_client_of_a_group_moves_in_one_change_and_the_group_keeps_its_rules() {
    let cluster = start(1);
    let node = &cluster.nodes[0];
    node.run_all("group add kids 127.0.0.2\nblock games.example --group kids");
    assert!(node.run("group add adults 127.0.0.2").contains("127.0.0.2 has left the group kids"));
    assert!(!is_blocked(node, 2) && node.run("block --group kids").contains("games.example"));
    node.run("undo");
    assert!(is_blocked(node, 2));
}

#[test]
fn a_group_is_removed_with_its_own_lists_as_one_change() {
    let cluster = start(1);
    let node = &cluster.nodes[0];
    node.run_all("group add kids 127.0.0.2\nblocklist add ads http://lists.example/ads --group kids");
    assert!(node.ctl(&["group", "remove", "kids"]).stderr.contains("`grapevine group remove kids --with-lists`"));
    node.run("group remove kids --with-lists");
    assert!(node.run("group list").starts_with("no groups") && node.run("blocklist list").starts_with("no lists"));
    node.run("undo");
    assert!(node.run("group list").contains("ads"));
}

#[test]
fn a_list_whose_groups_were_removed_concurrently_is_shown_and_its_repair_and_removal_can_be_undone() {
    let cluster = start(2);
    let node = &cluster.nodes[0];
    node.run("group add kids 127.0.0.2");
    cluster.partition([&["group remove kids"], &["blocklist add ads http://127.0.0.1:9/a --group kids"]]);
    let is_without_group = || node.run("blocklist list").contains("there is no group kids");
    assert!(is_without_group() && !node.run("blocklist list").contains("no lists"));
    for repair in ["blocklist remove ads", "blocklist add ads http://127.0.0.1:9/a"] {
        node.run(repair);
        assert!(!is_without_group(), "{repair}");
        node.run("undo");
        assert!(is_without_group(), "{repair}");
    }
}
