//! The history, undo and merge of groups, lists and pauses on real nodes, observed by `dig`.

use serde_json::Value;

use super::examples::{partition, run};
use crate::support::client::dig;
use crate::support::cluster::Cluster;
use crate::support::harness::{Node, free_address, said};

/// Nodes that resolve. Blocked names need no upstream.
fn start(count: usize) -> Cluster {
    let upstream = free_address().to_string();
    Cluster::start_each(count, move |_| vec!["--upstream".to_owned(), upstream.clone()])
}

/// Whether the rule of a group blocks `games.example` for the client 127.0.0.`client`.
fn is_blocked(node: &Node, client: u8) -> bool {
    dig(node.dns, &["+rec", "-b", &format!("127.0.0.{client}"), "games.example"]).contains("(Blocked)")
}

fn newest(node: &Node) -> Value {
    serde_json::from_str::<Value>(&run(node, "changes --json")).expect("JSON")[0].clone()
}

#[test]
fn a_change_of_a_group_is_one_entry_in_the_history_of_rpz_which_zone_undo_and_rollback_revert() {
    let cluster = start(1);
    let node = &cluster.nodes[0];
    run(node, "group add kids 127.0.0.2");
    let first = newest(node);
    run(node, "block games.example --group kids");
    run(node, "group add kids 127.0.0.3");
    let second = newest(node);
    assert_eq!((&second["origin"], &second["note"]), (&"rpz.".into(), &"group kids".into()));
    assert_eq!(second["changes"], serde_json::json!(["+group kids: clients 127.0.0.3/32"]));
    assert_eq!(run(node, "changes").matches("group kids").count(), 2);
    assert!(!run(node, "zone show rpz").contains("kids") && is_blocked(node, 3));

    assert_eq!(
        run(node, &format!("zone diff rpz {}", first["serial"])).lines().last(),
        Some("+group kids: clients 127.0.0.3/32")
    );
    run(node, "group add kids 127.0.0.4");
    assert!(run(node, &format!("zone undo rpz {}", second["serial"])).contains("~ group kids changed"));
    assert!(!is_blocked(node, 3) && is_blocked(node, 4));
    for line in ["pause 1h --group kids", "group add guests 127.0.0.9", "group remove guests"] {
        run(node, line);
    }
    run(node, &format!("zone rollback rpz {} --yes", first["serial"]));
    assert!(is_blocked(node, 2) && !is_blocked(node, 4));
    run(node, "undo");
    assert!(!is_blocked(node, 2) && run(node, "group list").contains("127.0.0.4"));

    // A rollback leaves the zone with the rules of a group, and they do not prevent the undo of a new group.
    run(node, "zone rollback rpz 1 --yes");
    assert!(run(node, "group add kids 127.0.0.2").contains("it keeps 1 rule of an earlier group"));
    run(node, "undo");
}

#[test]
fn an_undo_returns_a_moved_group_to_the_zone_and_refuses_an_edit_of_its_former_records() {
    let cluster = start(1);
    let node = &cluster.nodes[0];
    run(node, "block ads.example");
    run(node, "record add rpz kids.rpz-group TXT 127.0.0.2");
    run(node, "block games.example --group kids");
    run(node, "group remove kids");
    run(node, "undo");
    assert!(is_blocked(node, 2));
    run(node, "record add rpz kids.rpz-group TXT 127.0.0.3");
    let by_hand = newest(node);
    run(node, "group add kids 127.0.0.4");
    let moved = newest(node);
    assert!(!run(node, "zone show rpz").contains("kids"));

    let refused = node.ctl(&["undo", &by_hand["number"].to_string()]);
    assert!(!refused.status.success() && is_blocked(node, 3), "{}", said(&refused));
    assert!(run(node, &format!("zone undo rpz {}", by_hand["serial"])).contains("= group kids was changed later"));
    run(node, "group add kids 127.0.0.5");
    let later = newest(node);
    assert!(!node.ctl(&["undo", &moved["number"].to_string()]).status.success() && is_blocked(node, 5));
    run(node, &format!("undo {}", later["number"]));
    run(node, &format!("undo {}", moved["number"]));
    run(node, &format!("undo {}", by_hand["number"]));
    assert!(is_blocked(node, 2) && run(node, "zone show rpz").contains("kids.rpz-group"));
    assert!(!run(node, "group list").contains("127.0.0.3") && !run(node, "group list").contains("127.0.0.4"));
}

#[test]
fn clients_merge_and_two_sources_of_a_list_are_a_conflict_after_a_partition() {
    let mut cluster = start(2);
    for line in ["group add kids 127.0.0.2 127.0.0.3", "block games.example --group kids", "group add guests 127.0.0.9"]
    {
        run(&cluster.nodes[0], line);
    }
    let first = ["group remove kids 127.0.0.2", "group remove guests", "blocklist add ads http://127.0.0.1:9/a"];
    let second = ["group add kids 127.0.0.4", "group add guests 127.0.0.8", "blocklist add ads http://127.0.0.1:9/b"];
    partition(&mut cluster, [&first, &second]);
    for node in &cluster.nodes {
        let groups = run(node, "group list");
        assert!(
            is_blocked(node, 3) && is_blocked(node, 4) && !groups.contains("127.0.0.2") && !groups.contains("guests"),
            "{groups}"
        );
        assert!(run(node, "conflicts").contains("blocklist ads: changed concurrently"));
    }
}

#[test]
fn groups_go_and_return_with_the_zone_rpz_and_an_undo_leaves_no_group_without_its_device() {
    let cluster = start(1);
    let node = &cluster.nodes[0];
    run(node, "device name 127.0.0.2 tablet");
    let named = newest(node);
    run(node, "group add kids tablet");
    run(node, "block games.example --group kids");
    let refused = said(&node.ctl(&["undo", &named["number"].to_string()]));
    assert!(refused.contains("a later change depends on it") && is_blocked(node, 2), "{refused}");

    for line in ["group remove kids", "undo", "undo --yes"] {
        run(node, line);
    }
    assert!(!run(node, "group list").contains("kids"));
    run(node, "undo");
    run(node, "zone delete rpz --yes");
    assert!(!run(node, "group list").contains("kids") && !node.ctl(&["group", "remove", "kids"]).status.success());
    run(node, "undo");
    assert!(is_blocked(node, 2));
}

#[test]
fn an_undo_keeps_the_clients_that_another_node_has_added_concurrently() {
    let mut cluster = start(2);
    for line in ["block ads.example", "record add rpz kids.rpz-group TXT 127.0.0.2", "block games.example --group kids"]
    {
        run(&cluster.nodes[0], line);
    }
    partition(&mut cluster, [&["group add kids 127.0.0.3", "undo"], &["group add kids 127.0.0.4"]]);
    assert!(cluster.running().all(|node| is_blocked(node, 4) && !run(node, "group list").contains("127.0.0.3")));

    run(&cluster.nodes[0], "group add kids 127.0.0.5");
    partition(&mut cluster, [&["zone delete rpz --yes"], &["group add kids 127.0.0.6"]]);
    let changes: Value = serde_json::from_str(&run(&cluster.nodes[0], "changes --json")).expect("JSON");
    let deletion = changes.as_array().and_then(|all| all.iter().find(|change| change["what"] == "deleted"));
    run(&cluster.nodes[0], &format!("undo {}", deletion.expect("it is listed")["number"]));
    assert!([2, 5, 6].into_iter().all(|client| is_blocked(&cluster.nodes[0], client)));
}

#[test]
fn removing_a_group_without_naming_a_client_says_so_and_how_to_undo_it() {
    let cluster = start(1);
    let node = &cluster.nodes[0];
    run(node, "group add kids 127.0.0.2 127.0.0.3");
    run(node, "block games.example --group kids");
    assert!(!run(node, "group remove kids 127.0.0.3").contains("whole group"));
    let said = run(node, "group remove kids");
    assert!(said.contains("the whole group was removed; `grapevine undo` restores it"), "{said}");
    assert_eq!(node.ctl(&["group", "show", "kids"]).status.code(), Some(1));
    run(node, "undo");
    assert!(run(node, "group show kids").contains("127.0.0.2") && is_blocked(node, 2));
}
