//! Health checks while nodes fail and restart, and during a maintenance.

use std::fs;
use std::time::Duration;

use grapevine_control::cli::Exit;
use serde_json::{Value, json};

use super::fixture::*;
use crate::world::Node;

const WWW: &str = "www.example.test.";

const ONE: &str = "127.0.68.1";

const TWO: &str = "127.0.68.2";

/// Gives `www` these addresses and a check with the shortest interval, and permits its probes.
fn check(node: &Node, addresses: &[&str], probe: &str) {
    node.told(&[&["record", "set", ORIGIN, "www", "30", "A"], addresses].concat());
    node.told(&["check", "set", WWW, probe, "--interval", "1s", "--yes", "--wait", "all"]);
}

/// Waits until the addresses of `www` have these reasons, or without one these states.
fn await_states(node: &Node, expected: &[&str]) {
    wait_for(&format!("{expected:?}"), || {
        let report: Value = serde_json::from_str(&node.told(&["check", "show", WWW, "--json"])).expect("JSON");
        let state = |it: &Value| word(&it[if it["reason"].is_null() { "state" } else { "reason" }]);
        let found: Vec<String> = report["addresses"].as_array().expect("a list").iter().map(state).collect();
        if found == expected { Ok(()) } else { Err(report) }
    });
}

fn set_dead(cluster: &Cluster, addresses: &[&str]) {
    cluster.scene.world.outside().dead = addresses.iter().map(|it| it.parse().expect("an address")).collect();
}

#[test]
fn the_survivor_of_two_machines_removes_the_address_of_the_other() {
    let cluster = Cluster::start(2);
    check(&cluster.nodes[0], &[ONE, TWO], "tcp:80");
    await_states(&cluster.nodes[0], &["up"; 2]);
    cluster.nodes[1].kill();
    set_dead(&cluster, &[TWO]);
    cluster.await_answer(WWW, "A", &[ONE]);
    set_dead(&cluster, &[ONE, TWO]);
    until("the warning", || cluster.nodes[0].ctl(&["status"]).said().contains("health checks find no address dead"));
    assert_eq!(cluster.nodes[0].lookup(WWW, "A"), [ONE]);
}

#[test]
fn a_node_that_has_failed_during_a_partition_does_not_revive_a_dead_address() {
    for count in [2, 3] {
        let cluster = Cluster::start(count);
        let (survivor, failed) = (&cluster.nodes[0], &cluster.nodes[1]);
        cluster.scene.world.slow_down_disks();
        check(survivor, &[ONE, TWO], "tcp:80");
        await_states(survivor, &["up"; 2]);
        failed.isolate();
        until("the others to be down", || failed.members().iter().any(|(_, state)| state == "down"));
        failed.kill();
        set_dead(&cluster, &[TWO]);
        cluster.await_answer(WWW, "A", &[ONE]);
        cluster.scene.world.heal();
        failed.launch();
        for _ in 0..2000 {
            cluster.scene.world.run_for(Duration::from_millis(1));
            assert_eq!(survivor.lookup(WWW, "A"), [ONE]);
        }
        assert_eq!(failed.lookup(WWW, "A"), [ONE]);
    }
}

#[test]
fn a_restart_forgets_no_dead_address() {
    for count in [1, 3] {
        let cluster = Cluster::start(count);
        set_dead(&cluster, &[ONE]);
        let connections = || cluster.scene.world.outside().connections[&TWO.parse().expect("an address")];
        check(&cluster.nodes[0], &[ONE, TWO], "tcp:80");
        cluster.await_answer(WWW, "A", &[TWO]);
        until("the check in the file", || cluster.nodes[0].read_file(ORIGIN).contains("CHECK"));
        let file = cluster.nodes[0].read_file(ORIGIN);
        cluster.nodes.iter().for_each(Node::kill);
        let probes = connections();
        cluster.nodes.iter().for_each(Node::launch);
        until("several rounds of probes", || {
            let mut serving = cluster.nodes.iter().filter(|node| node.is_serving());
            assert!(serving.all(|node| !node.lookup(WWW, "A").contains(&ONE.to_owned())));
            connections() > probes + 3 * count
        });
        assert_eq!(cluster.nodes[0].read_file(ORIGIN), file);
        set_dead(&cluster, &[]);
        cluster.await_answer(WWW, "A", &[ONE, TWO]);
    }
}

#[test]
fn the_maintenance_of_the_last_working_address_needs_a_confirmation() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    set_dead(&cluster, &[TWO]);
    check(node, &[ONE, TWO], "tcp:80");
    cluster.await_answer(WWW, "A", &[ONE]);
    let (serial, token) = (node.serial(ORIGIN), node.run("token add ci --scope edit"));
    let refused = node.ctl(&["check", "maintenance", WWW, ONE]);
    assert!(refused.exit == Exit::Usage && refused.said().contains("last working address"), "{}", refused.said());
    let lines = format!("add www CHECK maintenance={ONE}");
    for (path, body) in [
        ("/v1/zones/example.test/records", json!({ "lines": lines })),
        ("/v1/changes", json!({ "changes": [{ "records": { "zone": ORIGIN, "lines": lines } }] })),
    ] {
        assert_eq!(node.http_as(&token, "POST", path, &body.to_string()).status, 428, "{path}");
    }
    assert_eq!(node.serial(ORIGIN), serial);

    node.told(&["check", "maintenance", WWW, TWO]);
    node.told(&["check", "maintenance", WWW, TWO, "--end"]);
    node.told(&["check", "maintenance", WWW, ONE, "--yes"]);
    cluster.await_answer(WWW, "A", &[TWO]);
    node.told(&["check", "maintenance", WWW, ONE, "--end"]);
    let refused = node.ctl(&["undo"]);
    assert!(refused.exit == Exit::Usage && refused.said().contains("last working address"), "{}", refused.said());
    cluster.await_answer(WWW, "A", &[ONE]);
    node.run("undo --yes");
    cluster.await_answer(WWW, "A", &[TWO]);

    node.run_all("record add example.test dual A 192.0.2.1\nrecord add example.test dual AAAA 2001:db8::1");
    assert!(node.ctl(&["check", "maintenance", "dual.example.test", "192.0.2.1"]).said().contains("working IPv4"));
    node.told(&["check", "maintenance", "dual.example.test", "2001:db8::1"]);
}

#[test]
fn a_deployment_that_restores_the_probe_keeps_a_maintenance() {
    let cluster = Cluster::start(1);
    set_dead(&cluster, &[ONE, TWO]);
    let (node, file) = (&cluster.nodes[0], cluster.scene.path("example.test.zone"));
    fs::write(&file, format!("{ZONE}app A {ONE}\napp A {TWO}\napp CHECK tcp:1\n")).expect("the directory is ours");
    assert!(node.ctl(&["apply", text(&file)]).said().contains("--yes"), "the addresses would not be probed");
    node.told(&["apply", text(&file), "--yes"]);
    node.told(&["check", "maintenance", "app.example.test", ONE, "--yes"]);
    node.told(&["check", "set", "app.example.test", "tcp:2"]);
    node.told(&["apply", text(&file)]);
    let zone = node.told(&["zone", "show", ORIGIN]);
    assert!(zone.contains("maintenance=") && zone.contains("tcp:1") && !zone.contains("tcp:2"), "{zone}");
    cluster.await_answer("app.example.test.", "A", &[TWO]);
}
