//! The console's certificates and their authority, as curl and OpenSSL see them.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use crate::support::harness::*;

/// The cluster key from which the release `135870b` derived `unconstrained-authority.pem`.
const OLD_KEY: &str = "ldc5m8cm+ydoaQjUDvS9hRRIBjAS+t28FTEHMFZnGgI=";

/// A running node with a console, and the console's address.
fn console(scene: &Scene, name: &str, hosts: &[&str], seed: Option<&Node>) -> (Node, SocketAddr) {
    let (mut node, address) = (scene.node(name), free_address());
    std::fs::write(node.home.join("grapevine.toml"), format!("[http]\nhosts = {hosts:?}\n")).expect("it is ours");
    node = node.flag("--http", address);
    if let Some(seed) = seed {
        node = node.joining(seed);
    }
    node.start();
    until("the cluster", || node.status()["initialised"] == true);
    (node, address)
}

fn export(node: &Node) -> PathBuf {
    let path = node.home.join("authority.pem");
    std::fs::write(&path, node.told(&["ca", "show"])).expect("it is ours");
    path
}

/// The output of curl for the console at this address under this name.
fn open(authority: &Path, name: &str, at: SocketAddr) -> String {
    let (url, connect) = (format!("https://{name}/livez"), format!("::{at}"));
    said(&run("curl", &["-sS", "--noproxy", "*", "--cacert", text(authority), "--connect-to", &connect, &url]))
}

#[test]
fn one_authority_covers_the_consoles_of_all_members_and_no_other_name() {
    let scene = Scene::new();
    let (first, at_first) = console(&scene, "com", &["dns.example.org"], None);
    let (second, at_second) = console(&scene, "ns2", &["console.example.net"], Some(&first));
    until("both members", || first.sees_alive(2));
    let authority = export(&first);
    assert_eq!(second.told(&["ca", "show"]), first.told(&["ca", "show"]));
    for name in ["com", "dns.example.org", "localhost", "127.0.0.1"] {
        assert_eq!(open(&authority, name, at_first), "ok\n", "{name}");
    }
    for name in ["ns2", "console.example.net"] {
        assert_eq!(open(&authority, name, at_second), "ok\n", "{name}");
    }
    assert!(open(&authority, "bank.com", at_first).contains("(60)"));
    until("the advice", || first.log().contains("bank.com") && first.log().contains("http.hosts"));

    // A later node has valid signatures, so only the constraints refuse its names.
    let (later, at_later) = console(&scene, "ns3", &["bank.com"], Some(&first));
    assert_eq!(open(&authority, "127.0.0.1", at_later), "ok\n");
    for name in ["ns3", "bank.com"] {
        let refusal = open(&authority, name, at_later);
        assert!(refusal.contains("subtree violation"), "{name}: {refusal}");
    }
    until("the advice", || later.log().contains("grapevine ca show"));
    until("a new export", || open(&export(&first), "ns3", at_later) == "ok\n");
}

#[test]
fn the_authority_of_an_earlier_release_still_verifies_the_console() {
    let scene = Scene::new();
    std::fs::write(scene.path("key"), OLD_KEY).expect("it is ours");
    let (_node, at) = console(&scene, "ns1", &["dns.example.org"], None);
    let authority =
        Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/processes/console/unconstrained-authority.pem"));
    for name in ["ns1", "dns.example.org", "localhost", "127.0.0.1"] {
        assert_eq!(open(authority, name, at), "ok\n", "{name}");
    }
    assert!(open(authority, "bank.example", at).contains("(60)"));
}
