//! What an operator sees: the state of the cluster at a glance, and why a name has its answer.

use serde_json::Value;

use crate::support::client::dig;
use crate::support::cluster::Cluster;
use crate::support::harness::*;

#[test]
fn any_node_tells_in_one_sentence_how_the_cluster_is() {
    let mut cluster = Cluster::start(3);
    until("all to be well", || cluster.nodes[1].told(&["status"]) == "3 of 3 nodes serve the same zone\n");
    let gone = cluster.nodes[2].name.clone();
    cluster.nodes[2].kill();
    let says = |cluster: &Cluster, words: &str| cluster.nodes[0].told(&["status"]).contains(words);
    until("its silence to be seen", || says(&cluster, &format!("2 of 3 nodes serve the same zone; {gone}")));
    let early = cluster.nodes[1].ctl(&["members", "forget", &cluster.nodes[0].name]);
    assert!(said(&early).contains("must be stopped first"), "{}", said(&early));
    until("it to count as down", || says(&cluster, &format!("member remove {gone}")));
    until("the other node to see it too", || cluster.nodes[1].ctl(&["members", "forget", &gone]).status.success());
    until("it to be forgotten everywhere", || {
        cluster.running().all(|node| node.told(&["status"]) == "2 of 2 nodes serve the same zone\n")
    });
    cluster.nodes[2].start();
    until("it to be back", || says(&cluster, "3 of 3 nodes"));

    // A node that was stopped on purpose is missed like one that failed.
    cluster.nodes[2].terminate();
    let stopped = format!("2 of 3 nodes serve the same zone; {gone} was stopped");
    until("its absence to be seen", || cluster.running().all(|node| node.told(&["status"]).contains(&stopped)));
    assert_eq!(cluster.nodes[1].ctl(&["status", "--check"]).status.code(), Some(1));
    cluster.nodes[1].told(&["members", "forget", &gone]);
    until("it to be forgotten everywhere", || {
        cluster.running().all(|node| node.ctl(&["status", "--check"]).status.success())
    });
}

#[test]
fn a_node_that_restarts_alone_misses_the_others() {
    let mut cluster = Cluster::start(3);
    until("all to be well", || cluster.nodes[2].told(&["status"]) == "3 of 3 nodes serve the same zone\n");
    cluster.nodes[0].terminate();
    cluster.nodes[1].kill();
    cluster.nodes[2].kill();
    cluster.nodes[2].start();
    let alone = &cluster.nodes[2];
    until("the others to be missed", || alone.told(&["status"]).starts_with("1 of 3 nodes"));
    assert_eq!(alone.ctl(&["status", "--check"]).status.code(), Some(1));
    let refused = alone.ctl(&["keys", "rotate"]);
    assert!(said(&refused).contains("member remove"), "{}", said(&refused));
    // Only their addresses are known.
    for (name, state) in alone.members().into_iter().filter(|(_, state)| state != "alive") {
        assert_eq!(state, "down");
        alone.told(&["members", "forget", &name]);
    }
    until("them to be forgotten", || alone.ctl(&["status", "--check"]).status.success());
}

#[test]
fn every_answer_is_explained_on_every_node() {
    let cluster = Cluster::start(3);
    let node = &cluster.nodes[1];
    node.told(&["record", "add", ORIGIN, "*.dev", "A", "192.0.2.5", "--wait", "all"]);
    node.told(&["record", "add", ORIGIN, "alias", "CNAME", "x.dev.example.test", "--wait", "all"]);
    let same = node.told(&["ask", "alias.example.test"]);
    assert!(same.contains("192.0.2.5") && same.contains("all 3 nodes give the same answer"), "{same}");
    let plain = |text: String| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let why = plain(cluster.nodes[2].told(&["explain", "alias.example.test"]));
    for words in ["as an alias for x.dev.example.test.", "*.dev.example.test. matches it", "on node2, api"] {
        assert!(why.contains(words), "{words}: {why}");
    }
    let why = plain(node.told(&["explain", "nothing.example.test"]));
    assert!(why.contains("NXDOMAIN") && why.contains("the closest name above it is example.test."), "{why}");
    let why = plain(node.told(&["explain", "example.com"]));
    assert!(why.contains("REFUSED") && why.contains("no upstream resolver"), "{why}");
}

#[test]
fn a_node_that_joined_later_tells_who_made_earlier_edits() {
    let scene = Scene::new();
    let mut first = scene.node("one");
    first.save(ORIGIN, ZONE);
    first.start();
    first.told(&["record", "add", ORIGIN, "www", "A", "192.0.2.81"]);
    let mut late = scene.node("late").joining(&first);
    late.start();
    until("the edit", || dig(late.dns, &["+short", "www.example.test"]).contains("192.0.2.81"));
    let line = |node: &Node, command: &[&str]| {
        let text = node.told(command).split_whitespace().collect::<Vec<_>>().join(" ");
        let (_, after) = text.split_once("A 192.0.2.81").expect("it has the record");
        after.split(" on one, api").next().expect("a part").to_owned()
    };
    for command in [&["zone", "blame", ORIGIN, "www"][..], &["explain", "www.example.test"]] {
        assert_eq!(line(&late, command), line(&first, command));
    }
    for node in [&late, &first] {
        let blame = node.told(&["zone", "blame", ORIGIN, "mail", "--json"]);
        let blame: Value = serde_json::from_str(&blame).expect("JSON");
        assert_eq!(blame["records"][0]["serial"], 2_026_010_100, "the zone's first serial on {}: {blame}", node.name);
    }
}

#[test]
fn one_edit_is_taken_back_and_later_ones_stay() {
    let cluster = Cluster::start(2);
    let node = &cluster.nodes[0];
    let serial = || dig(node.dns, &["+short", ORIGIN, "SOA"]).split(' ').nth(2).expect("a serial").to_owned();
    node.told(&["record", "replace", ORIGIN, "www", "A", "192.0.2.81"]);
    let wrong = serial();
    node.told(&["record", "add", ORIGIN, "later.example.test", "A", "192.0.2.82"]);
    let shown = node.told(&["zone", "undo", ORIGIN, &wrong, "--dry-run"]);
    assert!(shown.contains("192.0.2.81") && shown.contains("dry run"), "{shown}");
    node.told(&["zone", "undo", ORIGIN, &wrong]);
    assert_eq!(dig(node.dns, &["+short", "www.example.test"]).trim(), "192.0.2.80");
    assert_eq!(node.told(&["record", "list", ORIGIN, "later"]), "later.example.test. 3600 IN A 192.0.2.82\n");
    let unknown = node.ctl(&["zone", "undo", ORIGIN, "5"]);
    assert!(said(&unknown).contains("no edit of example.test. led to serial 5"), "{}", said(&unknown));
    node.told(&["zone", "create", "new.example", "--ns", "ns1.example.test"]);
    let again = node.ctl(&["zone", "create", "new.example"]);
    assert!(said(&again).contains("exists already"), "{}", said(&again));
    until("the new zone", || dig(cluster.nodes[1].dns, &["+short", "new.example", "NS"]).trim() == "ns1.example.test.");
}

#[test]
fn an_undo_never_takes_back_another_edit_than_the_log_shows() {
    let mut cluster = Cluster::start(2);
    let serial = |node: &Node| {
        let soa = dig(node.dns, &["+short", ORIGIN, "SOA"]);
        soa.split(' ').nth(2).expect("a serial").to_owned()
    };
    // Each edits while the other is away, so both editions get the same serial.
    cluster.nodes[1].kill();
    cluster.nodes[0].told(&["record", "add", ORIGIN, "first", "A", "192.0.2.1"]);
    let shared = serial(&cluster.nodes[0]);
    cluster.nodes[0].kill();
    cluster.nodes[1].start();
    cluster.nodes[1].told(&["record", "add", ORIGIN, "second", "A", "192.0.2.2"]);
    assert_eq!(serial(&cluster.nodes[1]), shared);
    cluster.nodes[0].start();
    cluster.await_equal();
    let node = &cluster.nodes[0];
    let refused = node.ctl(&["zone", "undo", ORIGIN, &shared]);
    assert!(said(&refused).contains("add `--log-of node1` or `--log-of node2`"), "{}", said(&refused));
    let here = node.told(&["zone", "undo", ORIGIN, &shared, "--log-of", "node1", "--dry-run"]);
    assert!(here.contains("- first.example.test."), "{here}");
    // Each got the other's edit when they met again, under the same serial too.
    let next = (shared.parse::<u32>().expect("a number") + 1).to_string();
    let refused = node.ctl(&["zone", "undo", ORIGIN, &next]);
    assert!(said(&refused).contains("gave serial"), "{}", said(&refused));
    let other = node.told(&["zone", "undo", ORIGIN, &next, "--log-of", "node2", "--dry-run"]);
    assert!(other.contains("- first.example.test."), "{other}");
    let there = node.told(&["zone", "undo", ORIGIN, &shared, "--log-of", "node2"]);
    assert!(there.contains("- second.example.test."), "{there}");
}

#[test]
fn a_certificate_that_expires_is_reported_by_every_node() {
    let scene = Scene::new();
    let [certificate, key, config] = ["server.pem", "server.key", "grapevine.toml"].map(|file| scene.path(file));
    let request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 5 -subj /CN=dns.example.net";
    let files = ["-keyout", text(&key), "-out", text(&certificate)];
    assert!(run("openssl", &[&request.split(' ').collect::<Vec<_>>()[..], &files].concat()).status.success());
    let tls = format!("[dns.tls]\nlisten = [\"{}\"]\ncertificate = {certificate:?}\nkey = {key:?}\n", free_address());
    std::fs::write(&config, tls).expect("the directory is ours");
    let mut first = scene.node("ns1").flag("--config", text(&config));
    first.save(ORIGIN, ZONE);
    first.start();
    let mut second = scene.node("ns2").joining(&first);
    second.start();
    until("the warning", || {
        let status = second.told(&["status"]).split_whitespace().collect::<Vec<_>>().join(" ");
        status.contains("ns1") && status.contains("expires in 4 days")
    });
}
