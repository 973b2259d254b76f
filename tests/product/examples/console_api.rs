//! The facts that the web console needs from the API: conflicts, side effects, pauses, and the past of queries and changes.

use serde_json::{Value, json};

use super::fixture::*;
use crate::world::{Node, UPSTREAM};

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
}

#[test]
fn the_query_log_tells_the_reason_of_that_time_from_the_present_one() {
    let cluster = resolver();
    let node = &cluster.nodes[0];
    node.run_all("settings set queries.keep 1d\nblock shop.example --from 00:00 --to 23:59");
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
    let then = "a rule of the cluster (*.shop.example from 00:00 to 23:59) blocked it; now, ";
    assert!(word(&blocked["why"]).starts_with(then), "{blocked}");
    assert_eq!(
        (&blocked["rule"]["rule"], &blocked["rule"]["schedule"]["to"]),
        (&json!("*.shop.example"), &json!("23:59"))
    );
    assert!(node.run("query list --csv").contains("\"bücher.shop.example\""));
    assert_eq!(blocked["unicode_name"], "bücher.shop.example");
    assert_eq!(found("--answered")["name"], "www.example.test");
}

#[test]
fn other_nodes_show_the_logged_rule_without_the_address_of_an_anonymous_client() {
    let cluster = Cluster::start_each(2, |_| forwarding());
    cluster.await_level();
    let [node, other] = [0, 1].map(|index| &cluster.nodes[index]);
    node.run_all(&format!(
        "settings set queries.keep 1d\nsettings set queries.addresses none --yes\nblock shop.example --device {KID}
        record add rpz 32.3.0.0.127.rpz-client-ip CNAME .\nrecord add rpz tv.example A 192.0.2.1"
    ));
    for (client, name) in [(KID, "shop.example."), (OTHER, "news.example."), (KID, "tv.example.")] {
        node.ask(client, name, "A");
    }
    wait_for("the rules", || {
        let report = json_of(other, "query list --json");
        let rule = |query: &Value| format!("{} {}", word(&query["rule"]["rule"]), query["rule"]["is_for_client"]);
        let mut rules = Vec::from_iter(report["queries"].as_array().expect("a list").iter().map(rule));
        rules.sort();
        assert!(!report.to_string().contains(KID) && !report.to_string().contains("0.127"), "{report}");
        if rules == ["* true", "shop.example true", "tv.example false"] { Ok(()) } else { Err(rules) }
    });
}

#[test]
fn an_added_element_does_not_copy_the_value_of_the_node_to_the_cluster() {
    // The node's own upstream does not respond, which must not hide that it overrides the cluster's.
    let cluster = Cluster::start_each(1, |_| "resolver.upstreams = ['198.51.100.77']".to_owned());
    let node = &cluster.nodes[0];
    let said = node.run(&format!("settings add resolver.upstreams {UPSTREAM} --yes"));
    assert!(said.contains("node1 uses") && said.contains("grapevine.toml"), "{said}");
    let stored = word(&json_of(node, "settings log --json")[0]["value"]);
    assert!(stored.contains(UPSTREAM) && !stored.contains(','), "{stored}");
    let said = node.ctl(&["settings", "remove", "resolver.upstreams", "198.51.100.77"]).said();
    assert!(said.contains("grapevine.toml"), "{said}");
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
fn pages_of_changes_are_bounded_and_know_of_distant_undos() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let add = |index: usize| node.run(&format!("record add example.test n{index} A 192.0.2.9"));
    let page = |query: &str| node.get(&format!("/v1/changes?{query}")).as_array().expect("a list").clone();
    let undo = |change: &Value| node.run(&format!("undo --id {}", word(&change["id"])));
    (0..520).for_each(|index| drop(add(index)));
    let newest = page("limit=100000");
    assert_eq!(newest.len(), 500);
    let older = page(&format!("limit=20&before={}", newest[499]["number"]));
    assert!(older[0]["changes"].to_string().contains("n19.") && older[19]["changes"].to_string().contains("n0."));

    let is_undone = |at: usize| page(&format!("limit=1&before={}", older[at - 1]["number"]))[0]["is_undone"] == true;
    undo(&older[5]);
    assert_eq!([is_undone(5), is_undone(6)], [true, false]);
    let first_undo = page("limit=1").remove(0);
    undo(&older[15]);
    assert_eq!([is_undone(15), is_undone(5)], [true, true]);
    undo(&first_undo);
    assert_eq!([is_undone(15), is_undone(5)], [true, false]);
}

#[test]
fn a_mistyped_address_is_not_taken_for_the_name_of_a_key() {
    let cluster = Cluster::start(1);
    let said = cluster.nodes[0].ctl(&["access", "add", "192.168.1.300", "transfer", ORIGIN]).said();
    assert!(said.contains("is not an IP address") && !cluster.nodes[0].run("access list").contains("300"), "{said}");
}
