//! What an operator sees on every node: why a name has its answer, and certificates that expire.

use crate::support::cluster::Cluster;
use crate::support::harness::*;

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
