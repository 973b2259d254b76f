//! Settings of the cluster: set on one node, and used by all.

use std::collections::BTreeSet;
use std::fs;
use std::net::SocketAddr;

use hickory_server::proto::rr::RecordType;

use crate::resolver::encrypted::certify;
use crate::support::client::{dig, resolve};
use crate::support::cluster::Cluster;
use crate::support::harness::*;

/// A name server outside the cluster, which answers about another zone.
pub(crate) fn outsider(scene: &Scene) -> Node {
    let mut node = scene.node("outside");
    node.key = None;
    node.save("corp.example", &outside_zone());
    node.start();
    until("the other server to answer", || resolves(node.dns));
    node
}

fn resolves(at: SocketAddr) -> bool {
    resolve(at, "www.corp.example.", RecordType::A).is_some_and(|answer| !answer.answers.is_empty())
}

#[test]
fn upstreams_that_are_set_on_one_node_serve_all_also_those_that_join_later() {
    let scene = Scene::new();
    let outside = outsider(&scene);
    let first = scene.serving_node("ns1");
    let mut nodes = vec![first];
    for name in ["ns2", "ns3"] {
        let mut node = scene.node(name).joining(&nodes[0]);
        node.start();
        nodes.push(node);
    }
    until("the cluster", || nodes.iter().all(|node| node.sees_alive(3)));
    assert!(nodes.iter().all(|node| !resolves(node.dns)), "nobody has set an upstream");
    assert!(nodes[0].told(&["settings"]).contains("resolver.upstreams = []  (default)\n"));

    let upstream = outside.dns.to_string();
    let said = nodes[1].told(&["settings", "set", "resolver.upstreams", &upstream]);
    assert_eq!(said, format!("resolver.upstreams = [\"{upstream}\"]: used by 3 of 3 nodes\n"));
    assert!(nodes.iter().all(|node| resolves(node.dns)), "the command returns when all use it");

    let mut late = scene.node("ns4").joining(&nodes[0]);
    late.start();
    let first = wait_for("its first response", || resolve(late.dns, "www.corp.example.", RecordType::A).ok_or("none"));
    assert!(!first.answers.is_empty(), "it has the settings before it answers: {first:?}");
    nodes.push(late);
    until("four nodes", || nodes.iter().all(|node| node.sees_alive(4)));
    for node in &mut nodes {
        node.terminate();
        node.start();
    }
    until("all to resolve after a restart", || nodes.iter().all(|node| resolves(node.dns)));

    // One node has an upstream of its own, and every place names it.
    let [.., own] = &mut nodes[..] else { panic!("four nodes") };
    own.terminate();
    own.flags.extend(["--upstream".to_owned(), "127.0.0.9:9".to_owned()]);
    own.start();
    until("four nodes again", || nodes.iter().all(|node| node.sees_alive(4)));
    let sentence = "ns4 uses [\"127.0.0.9:9\"]";
    let is_named =
        |node: &Node| node.status()["overview"]["settings"][0].as_str().is_some_and(|text| text.contains(sentence));
    until("the difference to be named", || nodes.iter().all(is_named));
    let listed = nodes[0].told(&["settings"]);
    assert!(listed.contains(&format!("{sentence}, from the flag --upstream\n")), "{listed}");
    assert_eq!(nodes[0].status()["overview"]["is_well"], true, "it is probably meant");
}

#[test]
fn a_change_that_would_leave_clients_without_answers_is_not_made_by_accident() {
    let scene = Scene::new();
    let outside = outsider(&scene);
    let node = scene.serving_node("ns1");
    let upstream = outside.dns.to_string();
    node.told(&["settings", "set", "resolver.upstreams", &upstream]);
    until("the node to resolve", || resolves(node.dns));

    let tried = node.told(&["settings", "set", "resolver.upstreams", "127.0.0.9:9", "--yes"]);
    let kept = format!("  ns1 uses [\"{upstream}\"]: none of these upstreams answers; it is tried again\n");
    assert!(tried.contains("used by 0 of 1 nodes") && tried.contains(&kept), "{tried}");
    assert!(resolves(node.dns));
    assert!(node.status()["overview"]["problems"].to_string().contains("none of these upstreams answers"));

    let refused = node.ctl(&["settings", "reset", "resolver.upstreams"]);
    assert_eq!(refused.status.code(), Some(2));
    assert!(said_on(&refused).contains("get no answers any more; confirm it with --yes"), "{refused:?}");
    let undone = node.told(&["settings", "undo"]);
    assert!(undone.contains("used by 1 of 1 nodes"), "the problem was that of the previous value: {undone}");
    assert!(resolves(node.dns));
    let log = node.told(&["settings", "log"]);
    let values: Vec<&str> = log.lines().map(|line| line.split("  ").next().expect("a change")).collect();
    let set = format!("resolver.upstreams = [\"{upstream}\"]");
    assert_eq!(values, [&set[..], "resolver.upstreams = [\"127.0.0.9:9\"]", &set[..]]);

    for (words, part) in [
        (&["resolver.upstream", "192.0.2.1"][..], "did you mean resolver.upstreams?"),
        (&["resolver.upstreams", "here"], "is not a resolver's address"),
        (&["gossip.listen", "192.0.2.1:1"], "belongs to each node"),
    ] {
        let refused = node.ctl(&[&["settings", "set"], words].concat());
        assert!(!refused.status.success() && said_on(&refused).contains(part), "{refused:?}");
    }

    let backup = node.home.join("backup");
    node.told(&["backup", text(&backup)]);
    node.told(&["settings", "reset", "resolver.upstreams", "--yes"]);
    assert!(!resolves(node.dns));
    let mut restored = scene.node("restored");
    let told = run(PROGRAM, &["restore", text(&backup), "--data", text(&restored.data)]);
    assert!(told.status.success(), "{}", said(&told));
    restored.start();
    until("the restored node to resolve", || resolves(restored.dns));
}

fn said_on(output: &std::process::Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[test]
fn concurrent_additions_and_removals_on_three_nodes_all_apply() {
    const KEY: &str = "dns.allow-transfer";
    let cluster = Cluster::start(3);
    let networks = |node: usize| Vec::from_iter((0..30).map(|number| format!("10.{node}.0.{number}/32")));
    let old = networks(2);
    cluster.nodes[2]
        .told(&[&["settings", "set", KEY, "--yes"][..], &Vec::from_iter(old.iter().map(String::as_str))].concat());
    cluster.await_equal();
    std::thread::scope(|scope| {
        for (index, (node, verb)) in cluster.nodes.iter().zip(["add", "add", "remove"]).enumerate() {
            scope.spawn(move || {
                networks(index).iter().for_each(|it| drop(node.told(&["settings", verb, KEY, it, "--yes"])))
            });
        }
    });
    let expected = BTreeSet::from_iter([0, 1].into_iter().flat_map(networks));
    for node in &cluster.nodes {
        wait_for("exactly the added networks", || {
            let shown = node.told(&["settings", "show", KEY]);
            let found = BTreeSet::from_iter(shown.split('"').skip(1).step_by(2).map(str::to_owned));
            if found == expected { Ok(()) } else { Err(&found ^ &expected) }
        });
    }
}

#[test]
fn what_people_add_to_a_list_on_several_nodes_at_once_all_counts() {
    let scene = Scene::new();
    let mut nodes = vec![scene.serving_node("ns1")];
    for name in ["ns2", "ns3"] {
        let mut node = scene.node(name).joining(&nodes[0]);
        node.start();
        nodes.push(node);
    }
    until("the cluster", || nodes.iter().all(|node| node.sees_alive(3)));
    let add = |node: &Node, network: &str| node.told(&["settings", "add", "dns.allow-transfer", network]);
    let networks: Vec<String> = (0..12).map(|number| format!("198.51.100.{number}/32")).collect();
    for few in networks.chunks(nodes.len()) {
        std::thread::scope(|scope| {
            for (node, network) in nodes.iter().zip(few) {
                scope.spawn(move || add(node, network));
            }
        });
    }
    let has_all = |node: &Node| {
        let listed = node.told(&["settings"]);
        let value =
            listed.lines().find(|line| line.starts_with("dns.allow-transfer = ")).unwrap_or_default().to_owned();
        networks.iter().all(|network| value.contains(network))
    };
    until("all networks on all nodes", || nodes.iter().all(has_all));

    nodes[2].told(&["settings", "remove", "dns.allow-transfer", &networks[0], "--yes"]);
    until("one network less", || nodes.iter().all(|node| !node.told(&["settings"]).contains(&networks[0])));
    // A command that changes nothing leaves nothing to take back.
    add(&nodes[1], &networks[1]);
    nodes[0].told(&["settings", "undo"]);
    until("the network again", || nodes.iter().all(has_all));
    let unknown = nodes[0].ctl(&["settings", "remove", "dns.allow-transfer", "203.0.113.0/24"]);
    assert!(said_on(&unknown).contains("is not in dns.allow-transfer"), "{unknown:?}");
    let single = nodes[0].ctl(&["settings", "add", "dns.rotate", "true"]);
    assert!(said_on(&single).contains("has a single value"), "{single:?}");
}

#[test]
fn settings_apply_while_the_certificate_cannot_be_read() {
    let scene = Scene::new();
    certify(&scene);
    let [config, certificate, key] = ["node.toml", "server.pem", "server.key"].map(|file| scene.path(file));
    fs::write(&config, format!("[dns.tls]\ncertificate = {certificate:?}\nkey = {key:?}\n")).expect("it is ours");
    let mut node = scene.node("ns1").flag("--config", text(&config));
    node.save(ORIGIN, ZONE);
    node.start();
    let is_transferred = || dig(node.dns, &[ORIGIN, "AXFR"]).contains("192.0.2.80");
    until("a transfer", is_transferred);
    fs::remove_file(&key).expect("it is ours");
    node.told(&["settings", "set", "dns.allow-transfer", "10.0.0.0/8", "--yes"]);
    assert!(!is_transferred());
}

#[test]
fn a_node_that_cannot_use_a_value_keeps_the_old_one() {
    let scene = Scene::new();
    let outside = outsider(&scene);
    let first = scene.serving_node("ns1");
    let mut second = scene.node("ns2").joining(&first);
    second.start();
    until("the cluster", || first.sees_alive(2) && second.sees_alive(2));
    let upstream = outside.dns.to_string();
    first.told(&["settings", "set", "resolver.upstreams", &upstream]);
    until("the second node to resolve", || resolves(second.dns));

    let said = first.told(&["settings", "set", "resolver.upstreams", &second.dns.to_string()]);
    assert!(said.contains(&format!("ns2 uses [\"{upstream}\"]: {} is this node itself", second.dns)), "{said}");
    assert!(resolves(second.dns));
}
