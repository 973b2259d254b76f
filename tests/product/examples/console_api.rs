//! The facts that the web console needs from the API: conflicts, side effects, pauses, and the past of queries and changes.

use serde_json::{Value, json};

use super::fixture::*;
use crate::world::Node;

const KID: &str = "127.0.0.2";
const OTHER: &str = "127.0.0.3";

fn resolver() -> Cluster {
    let cluster = Cluster::start_each(1, |_| forwarding());
    cluster.await_level();
    cluster
}

fn json_of(node: &Node, line: &str) -> Value {
    serde_json::from_str(&node.run(line)).expect("JSON")
}

#[test]
fn concurrent_replacements_of_one_record_in_a_larger_rrset_are_a_conflict() {
    for as_text in [false, true] {
        let cluster = Cluster::start(2);
        cluster.nodes[0].run("record set example.test pool A 192.0.2.1 192.0.2.22 --wait all");
        let token = cluster.nodes[0].run("token add ci --scope edit");
        cluster.apart(|side, node| {
            let (base, new) = (node.run("zone show example.test"), format!("192.0.2.{}", 10 + side));
            let (route, body) = if as_text {
                ("text", json!({ "content": base.replace("192.0.2.22\n", &format!("{new}\n")), "base": base }))
            } else {
                let lines = format!("remove pool A 192.0.2.22\nadd pool A {new}");
                ("records", json!({ "lines": lines, "seen": "pool A 192.0.2.22" }))
            };
            let response = node.http_as(&token, "POST", &format!("/v1/zones/example.test/{route}"), &body.to_string());
            assert_eq!(response.status, 200, "{}", response.body);
        });
        for node in &cluster.nodes {
            let conflicts = json_of(node, "conflict list --json");
            let values = conflicts["zones"][0]["contested"][0]["values"].as_array().expect("a conflict");
            let keeps_the_other = |value: &Value| word(&value["records"][0]).ends_with(" 192.0.2.1");
            assert!(values.len() == 2 && values.iter().all(keeps_the_other), "{conflicts}");
        }
    }
}

#[test]
fn a_new_record_that_changes_the_ttl_of_others_says_so() {
    let cluster = resolver();
    let said = |line: &str| cluster.nodes[0].ctl(&Vec::from_iter(line.split(' '))).said();
    for (noun, name) in [("record", "example.test pool"), ("local", "nas.lan")] {
        for (verb, record, warns) in [
            ("add", "A 192.0.2.1 --ttl 300", false),
            ("add", "A 192.0.2.2", false),
            ("add", "A 192.0.2.3 --ttl 77", true),
            ("set", "A 192.0.2.1 192.0.2.2 --ttl 88", false),
        ] {
            let said = Vec::from_iter(said(&format!("{noun} {verb} {name} {record}")).split_whitespace()).join(" ");
            assert_eq!(said.contains("also changes the TTL"), warns, "{noun} {verb} {record}: {said}");
            assert!(!warns || said.contains("2 other A records") && said.contains("from 300 to 77"), "{said}");
        }
    }
}

#[test]
fn a_pause_can_leave_the_groups_alone() {
    let cluster = resolver();
    let node = &cluster.nodes[0];
    let blocked = || [KID, OTHER].map(|client| node.blocks(client, "ads.example", &[]));
    node.run_all(&format!("group add kids {KID}\nblock ads.example\npause 1h --ungrouped"));
    assert_eq!(blocked(), [true, false]);
    assert_eq!(json_of(node, "pause --json")[0]["ungrouped"], true);
    assert!(node.run("pause").contains("pause --end --ungrouped"));
    node.run("pause --end --ungrouped");
    assert_eq!(blocked(), [true, true]);
    node.run("undo");
    assert_eq!(blocked(), [true, false]);
    // The records of the zone `rpz` do not have this pause.
    node.told(&["record", "add", "rpz", "teens.rpz-group", "TXT", "127.0.0.9"]);
    assert_eq!(blocked(), [true, false]);
}

#[test]
fn the_query_log_tells_the_reason_of_that_time_from_the_present_one() {
    let cluster = resolver();
    let node = &cluster.nodes[0];
    node.run_all("settings set queries.keep 1d\nblock shop.example");
    assert!(node.blocks(KID, "xn--bcher-kva.shop.example", &[]));
    node.query("www.example.test.", "A");
    node.run_all("unblock shop.example\nallow shop.example");
    let found = |filter: &str| {
        wait_for("one query", || {
            let queries = json_of(node, &format!("query list --json {filter}"))["queries"].clone();
            if queries.as_array().is_some_and(|all| all.len() == 1) { Ok(queries[0].clone()) } else { Err(queries) }
        })
    };
    let blocked = found("--blocked");
    assert!(word(&blocked["why"]).starts_with("a rule of the cluster blocked it; now, "), "{blocked}");
    assert_eq!(blocked["unicode_name"], "bücher.shop.example");
    assert_eq!(found("--answered")["name"], "www.example.test");
}

#[test]
fn a_change_is_marked_as_undone_until_its_undo_is_undone() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let token = node.run("token add ci --scope read");
    node.run("record add example.test new A 192.0.2.9");
    let number = json_of(node, "change list --json")[0]["number"].as_u64().expect("a number");
    let is_undone = || {
        let page = node.http_as(&token, "GET", &format!("/v1/changes?limit=1&before={}", number + 1), "");
        serde_json::from_str::<Value>(&page.body).expect("JSON")[0]["is_undone"].clone()
    };
    assert_eq!(is_undone(), false);
    for expected in [true, false, true] {
        node.run("undo");
        assert_eq!(is_undone(), expected);
    }
}

#[test]
fn a_mistyped_address_is_not_taken_for_the_name_of_a_key() {
    let cluster = Cluster::start(1);
    let said = cluster.nodes[0].ctl(&["access", "add", "192.168.1.300", "transfer", ORIGIN]).said();
    assert!(said.contains("is not an IP address") && !cluster.nodes[0].run("access list").contains("300"), "{said}");
}
