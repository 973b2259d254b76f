//! Nodes that are not fit to serve: they give no wrong answers, and leave the virtual IP to others.

use std::fs;
use std::net::SocketAddr;

use hickory_server::proto::op::ResponseCode;
use hickory_server::proto::rr::RecordType;

use crate::support::client::{dig, lookup, rcode};
use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::support::network::Net;

const WWW: &str = "www.example.test.";
const VIRTUAL_IP: &str = "10.98.0.53";

fn state(node: &Node) -> String {
    word(&node.status()["readiness"]["state"])
}

fn is_ready(http: SocketAddr) -> bool {
    ureq::get(format!("http://{http}/readyz")).call().is_ok()
}

#[test]
fn a_joining_node_forwards_nothing_and_is_ready_with_the_names_of_devices() {
    let scene = Scene::new();
    let mut upstream = scene.node("upstream").flag("--log-queries", 1);
    upstream.save(ORIGIN, &ZONE.replace("192.0.2.80", "203.0.113.66"));
    upstream.start();
    let (leases, config) = (scene.path("leases"), scene.path("first.toml"));
    fs::write(&leases, "0 00:00:5e:00:53:01 192.168.1.7 printer *\n").expect("the directory is ours");
    fs::write(&config, format!("[devices]\nleases = [{:?}]\n", text(&leases))).expect("the directory is ours");
    let mut first = scene.node("first").flag("--upstream", upstream.dns).flag("--config", text(&config));
    first.save(ORIGIN, ZONE);
    first.start();
    first.told(&["settings", "set", "devices.domain", "home.arpa"]);
    let printer = |node: &Node| dig(node.dns, &["+rec", "+short", "printer.home.arpa"]).trim().to_owned();
    until("the device", || printer(&first) == "192.168.1.7");
    first.terminate();

    let http = free_address();
    let mut new = scene.node("new").joining(&first).flag("--upstream", upstream.dns).flag("--http", http);
    new.start();
    until("the failure", || dig(new.dns, &["+rec", "+time=1", WWW]).contains("EDE: 14"));
    assert!(!is_ready(http) && !upstream.log().contains("www.example.test"), "{}", upstream.log());
    first.start();
    until("its readiness", || is_ready(http));
    assert_eq!(
        (printer(&new), lookup(new.dns, WWW, RecordType::A)),
        ("192.168.1.7".to_owned(), vec!["192.0.2.80".to_owned()])
    );
}

#[test]
fn a_signed_zone_fails_on_a_node_that_lacks_its_store_or_its_key() {
    let mut cluster = Cluster::start(2);
    let (other_key, http) = (cluster.scene.keygen("other"), free_address());
    let [first, second] = &mut cluster.nodes[..] else { unreachable!() };
    for origin in ["plain.test", "restored.test"] {
        first.save(origin, &ZONE.replace("$ORIGIN", ";"));
        until("the zone", || second.zone(origin).is_some());
    }
    for origin in [ORIGIN, "restored.test"] {
        first.told(&["dnssec", "sign", origin]);
    }
    first.told(&["zone", "remove", "restored.test", "--yes"]);
    first.told(&["undo"]);
    until("the keys", || !lookup(second.dns, "restored.test.", RecordType::DNSKEY).is_empty());
    until("the record", || {
        fs::read_to_string(first.data.join("peers")).is_ok_and(|it| it.matches("signed ").count() == 2)
    });
    until("the file", || first.file("restored.test").exists());
    first.terminate();
    second.terminate();

    fs::remove_dir_all(&first.data).expect("the directory is ours");
    second.key = Some(other_key);
    second.flags.extend(["--http".to_owned(), http.to_string()]);
    for (node, wanted) in [(first, "joining"), (second, "locked")] {
        node.start();
        until("the unsigned zone", || lookup(node.dns, "www.plain.test.", RecordType::A) == ["192.0.2.80"]);
        for name in [WWW, "www.restored.test."] {
            assert_eq!(rcode(node.dns, name, RecordType::A), Some(ResponseCode::ServFail), "{name} on {}", node.name);
        }
        assert!(state(node) == wanted && !node.ctl(&["status", "--check"]).status.success() && !is_ready(http));
    }
}

#[test]
fn a_rebuilt_node_without_seeds_serves_its_files_until_it_learns_of_a_deletion() {
    let mut cluster = Cluster::start(2);
    cluster.nodes[0].told(&["record", "add", ORIGIN, "new", "A", "192.0.2.9", "--wait", "all"]);
    cluster.await_files(ORIGIN);
    let [first, second] = &mut cluster.nodes[..] else { unreachable!() };
    let copy = first.read_file(ORIGIN);
    first.terminate();
    second.told(&["zone", "remove", ORIGIN, "--yes"]);
    second.signal("STOP");
    for directory in [&first.data, &first.zones] {
        fs::remove_dir_all(directory).and_then(|()| fs::create_dir(directory)).expect("the directory is ours");
    }
    first.save(ORIGIN, &copy);
    first.start();
    until("the answer from the file", || !lookup(first.dns, WWW, RecordType::A).is_empty() && state(first) == "ready");
    second.signal("CONT");
    until("the deletion", || first.sees_alive(2) && first.zone(ORIGIN).is_none() && !first.file(ORIGIN).exists());
    assert!([first, second].iter().all(|node| lookup(node.dns, WWW, RecordType::A).is_empty()));
}

#[test]
fn a_rebuilt_node_that_was_edited_alone_keeps_its_edits_and_learns_of_removed_records() {
    let mut cluster = Cluster::start(2);
    cluster.nodes[0].told(&["record", "add", ORIGIN, "old", "A", "192.0.2.9", "--wait", "all"]);
    cluster.await_files(ORIGIN);
    let [first, second] = &mut cluster.nodes[..] else { unreachable!() };
    let copy = first.read_file(ORIGIN);
    first.terminate();
    second.told(&["record", "remove", ORIGIN, "old"]);
    second.told(&["record", "add", ORIGIN, "both", "A", "192.0.2.7"]);
    second.told(&["record", "set", ORIGIN, "www", "A", "192.0.2.81"]);
    second.terminate();
    for directory in [&first.data, &first.zones] {
        fs::remove_dir_all(directory).and_then(|()| fs::create_dir(directory)).expect("the directory is ours");
    }
    first.save(ORIGIN, &copy);
    first.start();
    for name in ["a", "b", "both"] {
        first.told(&["record", "add", ORIGIN, name, "A", "192.0.2.7"]);
    }
    first.told(&["record", "remove", ORIGIN, "both"]);
    first.told(&["record", "set", ORIGIN, "www", "A", "192.0.2.82"]);
    first.told(&["record", "remove", ORIGIN, "old"]);
    first.told(&["undo", "--yes"]);
    first.told(&["record", "set", ORIGIN, "@", "60", "SOA", "ns", "hm", "2100000000", "7777", "900", "604800", "60"]);
    first.terminate();
    second.start();
    first.start();
    let has = |node: &Node, name| !lookup(node.dns, &format!("{name}.{ORIGIN}."), RecordType::A).is_empty();
    until("the edits of both", || [&*first, &*second].iter().all(|node| has(node, "a") && !has(node, "old")));
    assert!(second.told(&["zone", "show", ORIGIN]).contains("7777"));
    let conflicts = second.told(&["conflict", "list"]);
    assert!(
        conflicts.contains("incarnation") && conflicts.contains("192.0.2.82") && has(second, "both"),
        "{conflicts}"
    );
}

#[test]
fn the_records_of_a_view_on_a_rebuilt_node_lose_to_those_of_its_cluster() {
    let (cluster, scene) = (Cluster::start(1), Scene::new());
    let (node, mut rebuilt) = (&cluster.nodes[0], scene.node("rebuilt"));
    let in_view = |node: &Node, words: &[&str]| node.told(&[&["record"], words, &["--view", "inside"]].concat());
    let (view, file) = (["view", "add", "inside", "127.0.0.0/8"], format!("inside/{ORIGIN}"));
    node.told(&view);
    in_view(node, &["add", ORIGIN, "old", "A", "192.0.2.9"]);
    until("the files", || {
        node.read_file(&file).contains("192.0.2.9") && node.read_file(ORIGIN).contains("; grapevine:")
    });
    fs::create_dir(rebuilt.zones.join("inside")).expect("the directory is ours");
    for name in [ORIGIN, &file] {
        fs::copy(node.file(name), rebuilt.file(name)).expect("the directory is ours");
    }
    in_view(node, &["remove", ORIGIN, "old"]);
    rebuilt.key.clone_from(&node.key);
    rebuilt.start();
    rebuilt.told(&view);
    let has = |node: &Node, name| !lookup(node.dns, &format!("{name}.{ORIGIN}."), RecordType::A).is_empty();
    until("the import", || has(&rebuilt, "old"));
    ["a", "b", "c", "d"].iter().for_each(|name| drop(in_view(&rebuilt, &["add", ORIGIN, name, "A", "192.0.2.7"])));
    rebuilt.terminate();
    let mut rebuilt = rebuilt.joining(node);
    rebuilt.start();
    until("the edits of both", || [node, &rebuilt].iter().all(|node| has(node, "a") && !has(node, "old")));
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn a_clone_and_a_node_with_an_old_key_leave_the_virtual_ip_alone_but_a_lone_survivor_takes_it() {
    let (net, scene) = (Net::new(4), Scene::new());
    net.enter(3);
    let mut nodes = ["ns0", "ns1", "clone"].map(|name| scene.node(name));
    (0..3).for_each(|index| net.place(&mut nodes[index], index, 53));
    let [first, second, clone] = &mut nodes;
    first.save(ORIGIN, ZONE);
    [&mut *second, &mut *clone]
        .into_iter()
        .for_each(|it| it.flags.extend(["--join".to_owned(), first.gossip.to_string()]));
    first.start();
    first.told(&["service", "add", VIRTUAL_IP]);
    until("the virtual IP", || net.holder(VIRTUAL_IP) == Some(0));
    second.start();
    until("the second node", || state(second) == "ready" && second.zone(ORIGIN).is_some());
    second.terminate();
    assert!(run("cp", &["-aT", text(&second.data), text(&clone.data)]).status.success());
    second.start();
    until("the second node", || state(second) == "ready");

    let declines = |node: &Node, reason: &str| {
        until(reason, || said(&node.ctl(&["service", "list"])).contains(reason));
        assert!(!node.log().contains("holds the service address"), "{}", node.log());
    };
    clone.name = "ns1".to_owned();
    clone.start();
    declines(clone, "is in use by another live node");
    assert_eq!(state(clone), "rejected");
    clone.kill();
    fs::copy(scene.path("key"), scene.path("old")).expect("the directory is ours");
    second.terminate();
    first.told(&["member", "remove", "ns1"]);
    first.told(&["key", "rotate"]);
    second.key = Some(scene.path("old"));
    second.clear_log();
    second.start();
    declines(second, "another machine answers DNS queries");
    (clone.name, clone.key) = ("removed".to_owned(), second.key.clone());
    clone.flags.extend(["--join".to_owned(), second.gossip.to_string()]);
    clone.start();
    until("the other removed node", || said(&second.ctl(&["member", "list"])).contains("removed"));
    [&*clone, &*second].into_iter().for_each(|node| declines(node, "another machine answers DNS queries"));
    assert!(said(&second.ctl(&["status"])).contains("another machine answers DNS queries"));
    clone.kill();

    first.kill();
    until("the survivor", || net.holder(VIRTUAL_IP) == Some(1));
}
