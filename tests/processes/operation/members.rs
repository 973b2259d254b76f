//! The cost of node reports, and members whose UDP is filtered.

use std::time::Instant;

use serde_json::Value;

use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::support::network::{Net, ip};

fn events(node: &Node, member: &str) -> Vec<Value> {
    serde_json::from_str(&node.told(&["member", "events", member, "--json"])).expect("JSON")
}

/// The status with single spaces in place of line breaks.
fn plain_status(node: &Node) -> String {
    node.told(&["status"]).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn scrapes_and_the_status_of_a_healthy_cluster_send_no_requests() {
    let cluster = Cluster::start(3);
    let [first, second, _] = &cluster.nodes[..] else { panic!("three nodes") };
    until("all clocks to be measured", || {
        first.get("/metrics").matches("\ngrapevine_member_clock_offset_seconds{").count() == 3
    });
    until("all to be well", || first.ctl(&["status", "--check"]).status.success());
    let (began, before) = (Instant::now(), second.metric("gossip_requests"));
    for _ in 0..100 {
        assert!(first.get("/metrics").contains("grapevine_member_lag_edits{member=\"node2\"} 0"));
        assert!(first.get("/v1/status").contains("3 of 3 nodes serve the same zone"));
    }
    // Each member compares its zones with one other every second, and measures one.
    let (requests, background) = (second.metric("gossip_requests") - before, 10 + 5 * began.elapsed().as_secs());
    assert!(requests <= background, "{requests} requests in {:?}", began.elapsed());
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn a_node_whose_datagrams_are_dropped_stays_a_member_and_status_names_the_cause() {
    let (net, scene) = (Net::new(4), Scene::new());
    let mut nodes: Vec<Node> = Vec::new();
    for index in 0..4 {
        let mut node = scene.node(&format!("ns{}", index + 1));
        net.place(&mut node, index, 53);
        match nodes.first() {
            Some(first) => node = node.joining(first),
            None => node.save(ORIGIN, ZONE),
        }
        node.start();
        nodes.push(node);
    }
    until("the cluster to form", || nodes.iter().all(|node| node.sees_alive(4)));
    let nft = |space: &str, script: &str| ip(&["netns", "exec", space, "nft", script]);
    for (rule, cause) in [("", "ns4: UDP datagrams"), ("ip length > 600", "ns4: large UDP datagrams")] {
        // The receivers drop them, so the senders notice nothing.
        for (index, space) in net.spaces.iter().enumerate() {
            let from = if index == 3 { "iifname eth" } else { "ip saddr 10.98.0.4" };
            let chain = format!("chain i {{ type filter hook input priority 0; {from} ip protocol udp {rule} drop; }}");
            nft(space, &format!("table ip f {{ {chain}; }}"));
        }
        until(cause, || plain_status(&nodes[0]).contains(cause));
        for at in [0, 3] {
            let record = format!("t{}-{at} TXT {}", rule.len(), "x".repeat(250));
            let told = nodes[at].told(&["record", "add", ORIGIN, &record, "--wait", "all"]);
            assert!(told.contains("stored on 4 of 4 members"), "{told}");
        }
        nodes[3].terminate();
        nodes[3].start();
        until("it to join again", || nodes.iter().all(|node| node.sees_alive(4)));
        net.spaces.iter().for_each(|space| nft(space, "delete table ip f"));
        until("the warning to end", || nodes[0].ctl(&["status", "--check"]).status.success());
    }
    let kinds: Vec<String> = events(&nodes[0], "ns4").iter().map(|event| word(&event["kind"])).collect();
    assert!(kinds.contains(&"tcp-fallback".to_owned()), "{kinds:?}");
    assert!(nodes.iter().all(|node| !node.log().contains("is down")), "{}", nodes[0].log());
}
