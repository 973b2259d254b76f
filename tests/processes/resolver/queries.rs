//! The queries of clients: searched on any node for all, gone when they are not wanted, and only for those who may see them.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::process::Stdio;

use hickory_server::proto::rr::RecordType;
use serde_json::Value;

use crate::operation::http::{curl, with_anonymous_http};
use crate::support::client::{ask, dig};
use crate::support::harness::*;

/// The lines of a search, each as client, name, answer, source and node.
fn found(node: &Node, arguments: &[&str]) -> Vec<String> {
    let report: Value = serde_json::from_str(&node.told(&[&["query", "list", "--json"], arguments].concat()))
        .expect("the answer is JSON");
    let lines = report["queries"].as_array().expect("a list").iter();
    lines
        .map(|line| {
            let client = line["device"].as_str().or(line["client"].as_str()).unwrap_or("-");
            let part = |key: &str| word(&line[key]);
            format!("{client} {} {} {} x{} {}", part("name"), part("rcode"), part("from"), line["count"], part("node"))
        })
        .collect()
}

#[test]
fn what_clients_ask_of_any_node_is_found_on_all() {
    let scene = Scene::new();
    let (node, at) = with_anonymous_http(&scene, "one");
    let mut one = node.flag("--upstream", free_address());
    one.start();
    let mut two = scene.node("two").joining(&one).flag("--upstream", free_address());
    two.start();
    until("the cluster", || one.sees_alive(2) && two.sees_alive(2));
    one.told(&["zone", "add", "corp.example"]);
    until("the zone on both", || two.zone("corp.example.").is_some());
    assert!(
        one.told(&["query", "list"]).contains("settings set queries.keep"),
        "nothing is kept until somebody says so"
    );
    dig(one.dns, &["early.corp.example"]);
    one.told(&["settings", "set", "queries.keep", "7d"]);
    one.told(&["settings", "set", "queries.disk", "true"]);
    one.told(&["block", "ads.example"]);
    one.told(&["device", "set", "127.0.0.17", "tablet"]);
    until("the setting on both", || two.told(&["settings"]).contains("queries.disk"));

    let of = |client: &'static str| move |node: &Node, name: &str| drop(dig(node.dns, &["+rec", "-b", client, name]));
    let (tablet, tv) = (of("127.0.0.17"), of("127.0.0.18"));
    tablet(&one, "ns1.corp.example");
    tablet(&two, "ADS.example");
    tv(&two, "missing.corp.example");
    let all = || found(&two, &["corp"]).len() + found(&one, &["ads.example"]).len();
    until("the queries", || all() == 3);
    assert_eq!(found(&one, &["--client", "tablet", "--blocked"]), ["tablet ads.example NXDOMAIN blocked x1 two"]);
    assert_eq!(found(&two, &["--client", "127.0.0.18"]), ["127.0.0.18 missing.corp.example NXDOMAIN own x1 two"]);
    assert!(found(&one, &["early"]).is_empty(), "what was asked before was not kept");
    assert!(found(&one, &["--until", "2020-01-01"]).is_empty());
    let told = one.told(&["query", "list", "--why", "ads.example"]);
    assert!(told.contains("`grapevine unblock ads.example`"), "{told}");

    // New ones come by themselves, also from the other node.
    let mut follow =
        one.command(&["query", "list", "--follow", "--limit", "1"]).stdout(Stdio::piped()).spawn().expect("it starts");
    let mut lines = BufReader::new(follow.stdout.take().expect("it is piped")).lines().map_while(Result::ok);
    assert!(lines.by_ref().any(|line| line.starts_with("kept since")));
    tv(&two, "live.corp.example");
    let line = lines.next().expect("a new query");
    assert!(line.contains("live.corp.example") && line.ends_with("two"), "{line}");
    // A burst needs several pages.
    (0..3500).for_each(|index| drop(ask(one.dns, &format!("burst{index}.corp.example."), RecordType::A)));
    // Queries of different threads can swap places until the node has collected them.
    until("the burst in the log", || found(&one, &["burst", "--limit", "4000"]).len() == 3500);
    tv(&one, "last.corp.example");
    let burst = lines.by_ref().take_while(|line| !line.contains("last.corp.example"));
    assert_eq!(burst.filter(|line| line.contains("burst")).count(), 3500);
    // Both commands end when their reader has gone.
    let mut top = one.command(&["top", "--interval", "100ms"]).stdout(Stdio::piped()).spawn().expect("it starts");
    drop((lines, top.stdout.take()));
    tv(&one, "unread.corp.example");
    for child in [&mut follow, &mut top] {
        until("its end", || child.try_wait().expect("a child").is_some());
        assert!(child.wait().expect("it has ended").success());
    }

    let top = one.told(&["top", "-n", "1", "--interval", "100ms"]);
    assert!(top.contains("MOST QUERIED") && top.contains("BUSIEST CLIENTS"), "{top}");

    // Who may read the cluster may not see this, and it is in no metric.
    let token = |name: &str, scope: &str| {
        let token = one.told(&["token", "add", name, "--scope", scope]);
        format!("Authorization: Bearer {}", token.trim())
    };
    let (reader, watcher) = (token("reader", "read"), token("watcher", "queries"));
    for path in ["/v1/queries", "/v1/figures"] {
        assert_eq!(curl(&at, path, &[]).0, "401", "{path}");
        assert_eq!(curl(&at, path, &["-H", &reader]).0, "403", "{path}");
        assert_eq!(curl(&at, path, &["-H", &watcher]).0, "200", "{path}");
    }
    let metrics = one.told(&["metrics"]);
    assert!(!metrics.contains("tablet") && !metrics.contains("ads.example") && !metrics.contains("127.0.0.17"));
    for (path, part) in
        [("?answers=some", "blocked, errors or slow"), ("?client=nobody", "no device nobody"), ("?after=x", "newest")]
    {
        let (status, text) = curl(&at, &format!("/v1/queries{path}"), &["-H", &watcher]);
        assert!(status == "400" && text.contains(part), "{path}: {text}");
    }

    // A node that is away is named, and has its queries again when it is back.
    let warnings = scene.path("warnings");
    let mut follow = one.command(&["query", "list", "--follow", "--limit", "1"]);
    follow.stdout(Stdio::piped()).stderr(File::create(&warnings).expect("the directory is ours"));
    let mut follow = follow.spawn().expect("it starts");
    let mut lines = BufReader::new(follow.stdout.take().expect("it is piped")).lines().map_while(Result::ok);
    assert!(lines.any(|line| line.starts_with("kept since")));
    two.terminate();
    until("it is away", || one.told(&["query", "list"]).contains("two: it "));
    let warnings = || fs::read_to_string(&warnings).expect("a text").matches("two: it ").count();
    until("the warning of --follow", || warnings() > 0);
    tv(&one, "later.corp.example");
    assert!(lines.any(|line| line.contains("later.corp.example")));
    follow.kill().and_then(|()| follow.wait()).expect("it ends");
    assert_eq!(warnings(), 1);
    two.start();
    until("its queries are back", || found(&one, &["ads.example"]).len() == 1);

    one.told(&["settings", "set", "queries.keep", "off", "--yes"]);
    until("nothing is left", || found(&one, &[]).is_empty() && found(&two, &[]).is_empty());
    for node in [&one, &two] {
        until("the disk is free of them", || !node.data.join("queries").exists());
    }
    one.terminate();
    two.terminate();
}
