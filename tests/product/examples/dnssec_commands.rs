//! DNSSEC commands that a crash interrupts, or that are concurrent with an automatic step or another command.

use std::time::Duration;

use serde_json::json;

use super::fixture::*;
use crate::world::{Node, PRIMARY};

const MOVED: &str = "moved.example.";
/// The example key of RFC 6605 §6.1.
const KEY: &str = "Private-key-format: v1.2\nAlgorithm: 13\nPrivateKey: GU6SnQ/Ou+xC5RumuIUIuJZteXT2z0O/ok1s38Et6mQ=\n";

fn sign_with_key(node: &Node) -> bool {
    node.save("key.private", KEY);
    node.ctl(&["dnssec", "sign", MOVED, "--key", text(&node.home.join("key.private"))]).is_ok()
}

/// The records of [`MOVED`], signed with [`KEY`].
fn signed_records() -> Vec<String> {
    let cluster = Cluster::start(1);
    cluster.nodes[0]
        .save_zone("moved.example", "@ 60 SOA ns1 host 100 60 60 86400 60\n@ 60 NS ns1\nns1 60 A 192.0.2.1\n");
    until("the zone", || cluster.nodes[0].zone(MOVED).is_some());
    assert!(sign_with_key(&cluster.nodes[0]));
    let mut records = cluster.nodes[0].query(MOVED, "AXFR").records();
    records.pop();
    // The primary cannot encode type bitmaps.
    records.retain(|[.., rtype, data]| rtype != "NSEC" && !data.starts_with("NSEC"));
    Vec::from_iter(records.iter().map(|fields| fields.join(" ")))
}

fn mirror(cluster: &Cluster, records: &[String]) {
    cluster.scene.world.outside().zones.insert(MOVED.to_owned(), records.to_vec());
    cluster.nodes[0].run(&format!("zone mirror {MOVED} {PRIMARY}"));
    until("the transfer", || cluster.running().all(|node| node.zone(MOVED).is_some_and(|it| it["signed"] == true)));
}

/// The number of keys, and whether the zone uses NSEC3.
fn signing(node: &Node, zone: &str) -> (usize, bool) {
    (node.lookup(zone, "DNSKEY").len(), !node.lookup(zone, "NSEC3PARAM").is_empty())
}

/// Runs `work` for each millisecond of a command, until it returns that the command has succeeded before the crash.
fn at_each_moment(work: impl FnMut(Duration) -> bool) {
    let last = (1..100).map(Duration::from_millis).position(work);
    assert!(last.is_some_and(|runs| runs > 1), "the command has succeeded in run {last:?}");
}

fn restart_after(cluster: &Cluster, delay: Duration) {
    cluster.scene.world.run_for(delay);
    cluster.nodes[0].kill();
    cluster.nodes[0].start();
    cluster.await_equal();
}

#[test]
fn an_interrupted_signing_takes_no_effect_later() {
    at_each_moment(|delay| {
        let cluster = Cluster::start(2);
        let node = &cluster.nodes[0];
        node.kill_after(delay);
        let is_done = node.ctl(&["dnssec", "sign", ORIGIN]).is_ok();
        restart_after(&cluster, delay);
        let before = signing(node, ORIGIN);
        node.run_all(&format!("record add {ORIGIN} new A 192.0.2.9\nzone remove {ORIGIN} --yes\nundo --yes"));
        assert_eq!(signing(node, ORIGIN), before, "after {delay:?}");
        is_done
    });
}

#[test]
fn an_interrupted_takeover_leaves_a_secondary_zone_or_is_completed() {
    let signed = signed_records();
    at_each_moment(|delay| {
        let cluster = Cluster::start(2);
        let node = &cluster.nodes[0];
        mirror(&cluster, &signed);
        node.kill_after(delay);
        let is_done = sign_with_key(node);
        restart_after(&cluster, delay);
        wait_within(Duration::from_secs(90), "a primary or the cluster to renew the signatures", || {
            let is_kept = node.run("zone mirror").contains(MOVED) || node.ctl(&["dnssec", "show", MOVED]).is_ok();
            is_kept.ok_or(delay)
        });
        assert_eq!(signing(node, MOVED), (1, false));
        is_done
    });
}

#[test]
fn a_zone_gets_no_new_key_while_another_node_takes_it_over() {
    let signed = signed_records();
    let cluster = Cluster::start(2);
    let (world, nodes) = (&cluster.scene.world, &cluster.nodes);
    mirror(&cluster, &signed);
    let key = nodes[0].lookup(MOVED, "DNSKEY");
    world.slow_down_disks();
    nodes[0].post_in_background(&format!("/v1/zones/{MOVED}/sign"), &json!({ "keys": [KEY] }).to_string());
    let is_done = (0..5_000).any(|_| {
        world.run_for(Duration::from_millis(1));
        let output = nodes[1].ctl(&["dnssec", "sign", MOVED]);
        assert!(output.is_ok() || output.said().contains("is signed elsewhere"), "{}", output.said());
        output.is_ok()
    });
    assert!(is_done);
    cluster.await_equal();
    nodes.iter().for_each(|node| assert_eq!(node.lookup(MOVED, "DNSKEY"), key));
}

#[test]
fn an_automatic_step_reverts_no_simultaneous_command() {
    let cluster = Cluster::start(2);
    let (world, nodes) = (&cluster.scene.world, &cluster.nodes);
    world.degrade_network();
    for zone in (0..6).map(|number| format!("z{number}.example")) {
        // The step that confirms the new key waits for all members.
        nodes[1].terminate();
        nodes[0].run_all(&format!("zone add {zone}\ndnssec sign {zone}\ndnssec roll {zone}"));
        let signed = nodes[0].serial(&zone);
        nodes[1].start();
        let stepped = (0..70_000).find_map(|_| {
            world.run_for(Duration::from_millis(1));
            nodes.iter().position(|node| node.serial(&zone) > signed)
        });
        nodes[1 - stepped.expect("a step")].run(&format!("dnssec sign {zone} --denial nsec3"));
        cluster.await_equal();
        assert!(nodes.iter().all(|node| signing(node, &zone) == (2, true)), "{zone}");
    }
}

#[test]
fn a_takeover_retires_the_keys_of_a_deleted_zone() {
    let signed = signed_records();
    let cluster = Cluster::start(2);
    let node = &cluster.nodes[0];
    node.run_all(&format!("zone add {MOVED}\ndnssec sign {MOVED}\nzone remove {MOVED} --yes"));
    mirror(&cluster, &signed);
    assert!(sign_with_key(node));
    let keys = node.lookup(MOVED, "DNSKEY");
    node.run_all(&format!("zone remove {MOVED} --yes\nundo --yes"));
    assert_eq!(node.lookup(MOVED, "DNSKEY"), keys);
}
