//! The dashboard shows the worst problem first, and its statistics count the queries that the test has sent.

use crate::resolver::filters::REAL;
use crate::support::cluster::{Cluster, await_level};
use crate::support::harness::*;
use crate::zones::views::clients::command;

use super::frame::follow;
use super::{answer, healthy_cluster, is_blocked, logged_in};

/// Two nodes, and their upstream.
fn forwarders() -> (Cluster, Node) {
    let cluster = healthy_cluster(2);
    let mut upstream = cluster.scene.node("upstream");
    upstream.save("example", &format!("$TTL 300\n@ SOA ns hostmaster 1 2 3 4 5\n@ NS ns\n* A {REAL}\n"));
    upstream.start();
    command(&cluster.nodes[0], &format!("settings set resolver.upstreams {}", upstream.dns));
    (cluster, upstream)
}

#[test]
fn dead_upstreams_are_the_first_problem_once_for_all_nodes() {
    let (cluster, mut upstream) = forwarders();
    let node = &cluster.nodes[0];
    (1..8).for_each(|number| {
        drop(node.told(&["settings", "add", "dns.also-notify", &format!("127.0.0.1:{number}#key{number}")]))
    });
    upstream.kill();
    let mut names = (0..).map(|number| format!("n{number}.example"));
    let status = wait_for("the first line", || {
        cluster.nodes.iter().zip(&mut names).for_each(|(node, name)| drop(answer(node, &name)));
        let status = node.told(&["status"]);
        if status.starts_with("recursive resolution fails on all 2 nodes\n") { Ok(status) } else { Err(status) }
    });
    assert!(status.contains("2 of 2 nodes serve"), "{status}");

    let browser = logged_in(node, "admin", "dashboard");
    browser.await_text("banner", "Resolution failing");
    assert_eq!(
        browser.script("return document.querySelector('h2').innerText"),
        "Recursive resolution is failing on all 2 nodes"
    );
    assert!(!browser.shows("main", "Problem on") && !browser.shows("main", "key7 does not"));
    browser.press("Show more");
    browser.await_text("main", "key7 does not");
    browser.press("Undo last change");
    browser.press("Continue anyway");
    browser.await_no_text("page", "failing");
}

#[test]
fn the_statistics_add_up_all_nodes_and_outlast_a_restart() {
    let (mut cluster, _upstream) = forwarders();
    command(&cluster.nodes[0], "block ads.example\nsettings set queries.disk true\nsettings set queries.keep 1d");
    await_level(&cluster.nodes);
    for node in &cluster.nodes {
        assert!(is_blocked(node, "127.0.0.17", "ads.example"));
    }
    let second = &cluster.nodes[1];
    (0..4).for_each(|_| assert_eq!(answer(second, "www.example"), REAL));
    assert_eq!(["a.example.net", "b.example.net"].map(|name| answer(second, name)), ["", ""]);
    for node in &mut cluster.nodes {
        node.terminate();
    }
    cluster.nodes.iter_mut().for_each(Node::start);
    until("the cluster", || cluster.nodes.iter().all(|node| node.sees_alive(2)));

    let browser = logged_in(&cluster.nodes[0], "admin", "dashboard");
    for (range, chart) in
        [("1 hour", "Queries per minute"), ("7 days", "Queries per day (UTC)"), ("24 hours", "Queries per hour")]
    {
        browser.click("switch", range);
        browser.await_text(chart, "Failed");
        browser.await_text("Queries", "2 failed (25.0%)");
        browser.await_text("Blocked", "25.0%");
        browser.await_text("Cache hit rate", "50.0%");
        assert_eq!(
            browser.locate("['answered', 'blocked', 'failed'].every(it => document.querySelector(`figure .${it}`))"),
            true
        );
    }
    follow(&browser, "View all", "#queries", "8 queries, 2 blocked");
}
