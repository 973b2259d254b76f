//! Merges of concurrent commands and undos, and polls of the query log, after a network partition.

use std::time::Duration;

use serde_json::{Value, json};

use super::fixture::*;
use crate::world::Node;

#[test]
fn edits_that_are_concurrent_with_the_deletion_of_a_zone_apply_when_it_is_restored() {
    let cluster = Cluster::start(2);
    let edits = ["record add example.test new 60 A 192.0.2.7", "record remove example.test www A"];
    cluster.partition([&["zone remove example.test --yes", "undo"], &edits]);
    cluster.await_answer("new.example.test.", "A", &["192.0.2.7"]);
    cluster.await_answer("www.example.test.", "A", &[]);

    cluster.partition([&["zone remove example.test --yes"], &["record add example.test late 60 A 192.0.2.8"]]);
    until("the deletion to win", || cluster.running().all(|node| node.zone(ORIGIN).is_none()));
    assert!(cluster.nodes[1].log().contains("they apply if the deletion is undone"));
    let changes: Value = serde_json::from_str(&cluster.nodes[0].run("change list --json")).expect("JSON");
    let deletion = changes.as_array().and_then(|all| all.iter().find(|change| change["what"] == "deleted"));
    cluster.nodes[0].run(&format!("undo {}", deletion.expect("it is listed")["number"]));
    cluster.await_answer("late.example.test.", "A", &["192.0.2.8"]);
}

#[test]
fn lists_merge_by_element_and_conflicts_are_listed_until_they_are_resolved() {
    let cluster = Cluster::start(2);
    let networks = Vec::from_iter((0..3000).map(|number| format!("10.{}.{}.0/24", number / 256, number % 256)));
    cluster.nodes[0].run(&format!("settings set dns.allow-transfer {} --yes", networks.join(" ")));
    let first = ["settings remove dns.allow-transfer 10.0.7.0/24 --yes", "settings set dns.rrl.slip 3", "tsig add k"];
    let second = ["settings add dns.allow-transfer 192.0.2.0/24", "settings set dns.rrl.slip 4", "tsig add k"];
    cluster.partition([&first, &second]);
    for node in &cluster.nodes {
        let (settings, conflicts) = (node.run("settings --json"), node.run("conflict list"));
        let value = |settings: Value| {
            let list = settings["settings"].as_array()?.iter().find(|it| it["key"] == "dns.allow-transfer")?;
            Some(list["value"].as_str()?.to_owned())
        };
        let value = value(serde_json::from_str(&settings).expect("JSON")).expect("a value");
        assert!(!value.contains("10.0.7.0") && value.contains("192.0.2.0") && value.matches("/24").count() == 3000);
        assert!(
            conflicts.contains("key k.: added twice") && conflicts.contains("setting dns.rrl.slip:"),
            "{conflicts}"
        );
        assert!(node.ctl(&["status"]).said().contains("conflict for 1 of the keys"));
    }
    let anonymous = cluster.nodes[0].http("GET", "/v1/conflicts", &[], "").body;
    assert!(
        anonymous.contains("dns.rrl.slip") && !anonymous.contains("set 3") && !anonymous.contains("\"k.\""),
        "{anonymous}"
    );
    cluster.nodes[0].run("tsig remove k");
    let undone = cluster.nodes[0].run("settings undo dns.rrl.slip");
    assert!(undone.contains("dns.rrl.slip = 3"), "the other side's value stays: {undone}");
    assert_eq!(cluster.nodes[0].run("conflict list"), "no conflicts\n");
}

#[test]
fn a_node_that_joined_later_fetches_a_change_to_undo_it() {
    let mut cluster = Cluster::start(1);
    let mut ids = Vec::new();
    for line in ["record set example.test www 60 A 192.0.2.99", "token add ci"] {
        cluster.nodes[0].run(line);
        let changes: Value = serde_json::from_str(&cluster.nodes[0].run("change list -n 1 --json")).expect("JSON");
        ids.push(changes[0]["id"].as_str().expect("an id").to_owned());
    }
    let late = cluster.scene.node("late");
    late.start();
    cluster.nodes.push(late);
    cluster.await_equal();
    let late = &cluster.nodes[1];
    for id in &ids {
        late.told(&["undo", "--id", id]);
    }
    assert_eq!(late.lookup("www.example.test.", "A"), ["192.0.2.80"]);
    until("the token to be gone", || cluster.nodes[0].run("token list").starts_with("no tokens"));
}

#[test]
fn an_edit_is_undone_in_a_restored_zone_but_not_in_another_one_with_its_name() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let mut numbers = Vec::new();
    for line in ["record remove example.test www A", "record remove example.test note TXT"] {
        node.run(line);
        let changes: Value = serde_json::from_str(&node.run("change list -n 1 --json")).expect("JSON");
        numbers.push(changes[0]["number"].to_string());
    }
    for line in
        ["zone remove example.test --yes", "undo", &format!("undo {}", numbers[0]), "zone remove example.test --yes"]
    {
        node.run(line);
    }
    node.run("zone add example.test --ns ns.example.net.");
    assert!(node.ctl(&["undo", &numbers[1]]).said().contains("has been replaced by another zone"));
    assert_eq!(node.lookup("note.example.test.", "TXT"), [""; 0]);
}

/// Sets a password with `user add` or `user set password`, logs in with it, and returns the session cookie.
fn set_password(node: &Node, verb: &str, user: &str, password: &str) -> String {
    let output = node.command(&Vec::from_iter(format!("user {verb} {user}").split(' ')), &format!("{password}\n"));
    assert!(output.is_ok(), "{output:?}");
    let body = json!({"name": user, "password": password}).to_string();
    node.http("POST", "/v1/session", &[], &body).cookie.expect("the new password works")
}

fn accepts(node: &Node, cookie: &str) -> bool {
    let session = node.http("GET", "/v1/session", &[("cookie", cookie)], "").body;
    serde_json::from_str::<Value>(&session).expect("JSON")["who"].is_string()
}

#[test]
fn a_removal_a_demotion_and_a_new_password_survive_concurrent_changes_of_the_user() {
    let cluster = Cluster::start(2);
    let old = ["u0", "u1", "u2"].map(|user| set_password(&cluster.nodes[0], "add", user, "the old password"));
    let users = |node: &Node| {
        let describe = |user: &Value| format!("{} {}", word(&user["name"]), word(&user["rights"]));
        Vec::from_iter(node.get("/v1/people").as_array().expect("a list").iter().map(describe))
    };
    assert_eq!(users(&cluster.nodes[0]), ["u0 admin", "u1 admin", "u2 admin"]);
    assert!(old.iter().all(|cookie| accepts(&cluster.nodes[0], cookie)));
    let sides = [(&["u2"][..], "user remove u0\nuser set scope u1 read"), (&["u0", "u1"], "user set scope u2 read")];
    let mut new = Vec::new();
    cluster.partition_with(|side, node| {
        let (users, lines) = sides[side];
        new.extend(users.iter().map(|user| (*user, set_password(node, "set password", user, "the new password"))));
        node.run_all(lines);
    });
    for node in &cluster.nodes {
        assert_eq!(users(node), ["u1 read", "u2 read"]);
        assert!(!old.iter().any(|cookie| accepts(node, cookie)));
        let accepted = Vec::from_iter(new.iter().map(|(user, cookie)| (*user, accepts(node, cookie))));
        assert_eq!(accepted, [("u2", true), ("u0", false), ("u1", true)]);
    }
}

#[test]
fn a_node_that_has_just_restarted_does_not_lock_a_member_out_by_a_key_rotation() {
    let cluster = Cluster::start(2);
    cluster.nodes[0].run("tsig add k");
    let secret = cluster.nodes[0].run("tsig show k");
    cluster.partition_with(|side, node| {
        if side == 1 {
            let refused = node.ctl(&["key", "rotate"]);
            assert!(!refused.is_ok(), "{refused:?}");
        }
    });
    assert_eq!(cluster.nodes[0].cluster_key(), cluster.nodes[1].cluster_key());
    cluster.nodes[1].run("record add example.test after A 192.0.2.9 --wait all");
    assert!(cluster.running().all(|node| node.run("tsig show k") == secret));
}

#[test]
fn the_end_of_signing_wins_over_a_concurrent_rollover() {
    for is_first in [true, false] {
        let cluster = Cluster::start(2);
        cluster.nodes[0].run(&format!("dnssec sign {ORIGIN}"));
        let (unsign, roll) = (format!("dnssec unsign {ORIGIN} --now --yes"), format!("dnssec roll {ORIGIN}"));
        cluster.partition_with(|side, node| drop(node.run(if (side == 0) == is_first { &unsign } else { &roll })));
        cluster.await_answer("example.test.", "DNSKEY", &[]);
    }
}

#[test]
fn a_poll_of_the_query_log_gets_what_a_node_answered_while_it_was_cut_off() {
    let cluster = Cluster::start(2);
    cluster.nodes[0].run("settings set queries.keep 1d");
    cluster.await_equal();
    let mut newest = word(&cluster.nodes[0].get("/v1/queries")["newest"]);
    let mut poll_for = |seconds| {
        let poll = |_| {
            cluster.scene.world.run_for(Duration::from_secs(1));
            let after = percent_encoding::utf8_percent_encode(&newest, percent_encoding::NON_ALPHANUMERIC);
            let report = cluster.nodes[0].get(&format!("/v1/queries?name=apart&after={after}"));
            newest = word(&report["newest"]);
            report["queries"].as_array().expect("a list").len()
        };
        (0..seconds).map(poll).sum::<usize>()
    };
    assert_eq!(poll_for(3), 0);
    cluster.nodes[1].isolate();
    cluster.nodes[1].query("apart.example.test", "A");
    assert_eq!(poll_for(20), 0);
    cluster.scene.world.heal();
    assert_eq!(poll_for(60), 1);
}
