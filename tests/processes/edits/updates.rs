//! Dynamic updates by nsupdate, with keys and rules, at any node.

use std::io::Write;
use std::process::{Command, Output, Stdio};

use crate::support::client::dig;
use crate::support::cluster::Cluster;
use crate::support::harness::*;
use crate::support::stock::StockProgram;

/// A cluster with a key that may change everything in the zone.
pub(crate) struct Updatable {
    pub(crate) cluster: Cluster,
    /// The key as `dig -y` takes it.
    pub(crate) key: String,
}

impl Updatable {
    pub(crate) fn start(nodes: usize) -> Updatable {
        let cluster = Cluster::start_each(nodes, |_| vec!["--http".to_owned(), free_address().to_string()]);
        let shown = cluster.nodes[0].told(&["tsig", "add", "deploy"]);
        let key = shown.lines().find_map(|line| line.strip_prefix("-y ")).expect("the form for nsupdate").to_owned();
        let added = cluster.nodes[0].told(&["access", "add", "deploy", "update", ORIGIN]);
        assert_eq!(added, format!("added on all nodes: deploy. update {ORIGIN}.\n"));
        until("the key and the rule on all nodes", || {
            let knows = |node: &Node| {
                node.told(&["tsig", "list"]).contains("deploy.") && node.told(&["access", "list"]).contains("deploy.")
            };
            cluster.nodes.iter().all(knows)
        });
        Updatable { cluster, key }
    }

    /// The secret of the key.
    pub(crate) fn secret(&self) -> &str {
        self.key.rsplit(':').next().expect("a secret")
    }

    fn send(&self, node: usize, flags: &[&str], lines: &str) -> Output {
        nsupdate(&self.cluster.nodes[node], &[&["-y", &self.key], flags].concat(), lines)
    }
}

fn nsupdate(node: &Node, flags: &[&str], lines: &str) -> Output {
    let mut client = Command::new("nsupdate")
        .args(flags)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("nsupdate runs");
    let script = format!("server 127.0.0.1 {}\nzone {ORIGIN}\n{lines}\nsend\n", node.dns.port());
    client.stdin.take().expect("it is piped").write_all(script.as_bytes()).expect("it reads");
    client.wait_with_output().expect("it ends")
}

fn values(node: &Node, name: &str) -> Vec<String> {
    let answer = dig(node.dns, &["+short", name, "TXT"]);
    answer.lines().map(str::to_owned).collect()
}

#[test]
fn an_update_at_any_node_is_served_by_all_when_it_is_answered() {
    let mut zone = Updatable::start(3);
    for number in 0..30 {
        let flags: &[&str] = if number % 2 == 0 { &[] } else { &["-v"] };
        let name = format!("_acme-challenge.h{number}.{ORIGIN}");
        let sent = zone.send(number % 3, flags, &format!("update add {name} 60 TXT token{number}"));
        assert!(sent.status.success(), "{}", said(&sent));
        for node in &zone.cluster.nodes {
            assert_eq!(values(node, &name), [format!("\"token{number}\"")], "{} after {number}", node.name);
        }
    }
    let log = zone.cluster.nodes[2].told(&["zone", "log", ORIGIN]);
    assert!(log.contains("by deploy. on"), "{log}");

    // A dead member is not waited for, and gets the update when it returns.
    zone.cluster.nodes[2].kill();
    let sent = zone.send(0, &[], &format!("update add late.{ORIGIN} 60 TXT late"));
    assert!(sent.status.success(), "{}", said(&sent));
    assert_eq!(values(&zone.cluster.nodes[1], &format!("late.{ORIGIN}")), ["\"late\""]);
    zone.cluster.nodes[2].start();
    until("the update on the node that was away", || {
        values(&zone.cluster.nodes[2], &format!("late.{ORIGIN}")) == ["\"late\""]
    });
}

#[test]
fn updates_have_the_codes_of_the_rfc_and_change_nothing_if_they_fail() {
    let zone = Updatable::start(1);
    let node = &zone.cluster.nodes[0];
    let send = |lines: &str| {
        let sent = zone.send(0, &[], lines);
        if sent.status.success() { "NOERROR".to_owned() } else { said(&sent).trim().to_owned() }
    };
    let before = node.told(&["zone", "show", ORIGIN]);
    for (lines, code) in [
        ("prereq nxdomain www.example.test\nupdate add a.example.test 60 A 192.0.2.1", "YXDOMAIN"),
        ("prereq yxdomain nope.example.test\nupdate add a.example.test 60 A 192.0.2.1", "NXDOMAIN"),
        ("prereq yxrrset www.example.test TXT\nupdate add a.example.test 60 A 192.0.2.1", "NXRRSET"),
        ("prereq nxrrset www.example.test A\nupdate add a.example.test 60 A 192.0.2.1", "YXRRSET"),
        ("prereq yxrrset www.example.test A 192.0.2.99\nupdate add a.example.test 60 A 192.0.2.1", "NXRRSET"),
        ("update add www.other.example 60 A 192.0.2.1", "NOTZONE"),
        // These are ignored (RFC 2136 §3.4.2).
        ("update add www.example.test 60 CNAME mail.example.test.", "NOERROR"),
        ("update delete example.test SOA", "NOERROR"),
        ("update delete example.test NS", "NOERROR"),
        ("update delete nope.example.test", "NOERROR"),
    ] {
        assert!(send(lines).contains(code), "{lines}: {}", send(lines));
        assert_eq!(node.told(&["zone", "show", ORIGIN]), before, "{lines}");
    }
    assert_eq!(
        send("prereq yxrrset www.example.test A 192.0.2.80\nupdate add a.example.test 60 A 192.0.2.1"),
        "NOERROR"
    );
    assert!(dig(node.dns, &["+short", "a.example.test"]).contains("192.0.2.1"));

    let refused = |flags: &[&str], code: &str| {
        let sent = said(&nsupdate(node, flags, "update add b.example.test 60 A 192.0.2.1"));
        assert!(sent.contains(code), "{sent}");
    };
    refused(&[], "REFUSED");
    refused(&["-y", "hmac-sha256:deploy:c2VjcmV0IHNlY3JldA=="], "BADSIG");
    refused(&["-y", "hmac-sha256:stranger:c2VjcmV0IHNlY3JldA=="], "BADKEY");
    until("the missing rule in the log", || node.log().contains("grapevine access add 127.0.0.1 update example.test."));
    node.told(&["access", "add", "127.0.0.1", "update", ORIGIN, "*.dyn.example.test", "A"]);
    let reversed = node.told(&["access", "add", ORIGIN, "update", "deploy"]);
    assert!(reversed.contains("there is no key example.test., and no zone deploy.\n"), "{reversed}");
    refused(&[], "REFUSED");
    let sent = nsupdate(node, &[], "update add host.dyn.example.test 60 A 192.0.2.7");
    assert!(sent.status.success(), "{}", said(&sent));
}

#[test]
fn keys_sign_transfers_and_survive_a_change_of_the_clusters_key() {
    let zone = Updatable::start(2);
    let (first, second) = (&zone.cluster.nodes[0], &zone.cluster.nodes[1]);
    let transfer = |node: &Node| dig(node.dns, &["-y", &zone.key, ORIGIN, "AXFR"]);
    assert!(transfer(second).contains("www.example.test.") && transfer(second).contains("TSIG"));

    let path = first.key.clone().expect("the cluster has a key");
    let old = std::fs::read_to_string(&path).expect("it is ours");
    let new = path.with_extension("new");
    run(PROGRAM, &["key", "generate", text(&new)]);
    let new = std::fs::read_to_string(&new).expect("it was made");
    for keys in [format!("{old}{new}"), format!("{new}{old}")] {
        std::fs::write(&path, keys).expect("it is ours");
        for node in [first, second] {
            node.signal("HUP");
            until("the new keys", || node.log().contains("the cluster's keys, now 2"));
        }
    }
    let is_sealed = |node: &Node| node.log().contains("the stored secrets are sealed with");
    until("the key to be sealed again", || is_sealed(first) || is_sealed(second));
    std::fs::write(&path, new).expect("it is ours");
    for node in [first, second] {
        node.signal("HUP");
        until("the new key alone", || node.log().contains("the cluster's keys, now 1"));
        assert!(transfer(node).contains("www.example.test."), "{}", transfer(node));
    }
}

#[test]
fn a_secondary_that_accepts_only_signed_messages_hears_of_changes() {
    let (scene, at) = (Scene::new(), free_address());
    let mut node = scene.node("n1").flag("--also-notify", format!("{at}#xfr"));
    node.save(ORIGIN, ZONE);
    node.start();
    let secret = "c2VjcmV0IHNlY3JldCBzZWNyZXQ=";
    node.told(&["tsig", "add", "xfr", "--secret", secret]);
    let home = scene.path("secondary");
    std::fs::create_dir(&home).expect("it is ours");
    let directory = text(&home);
    let config = format!(
        "server:\n  listen: 127.0.0.1@{}\n  rundir: {directory}\nlog:\n  - target: stderr\n    any: info
database:\n  storage: {directory}\nkey:\n  - id: xfr\n    algorithm: hmac-sha256\n    secret: {secret}
remote:\n  - id: primary\n    address: 127.0.0.1@{}\n    key: xfr
acl:\n  - id: signed\n    key: xfr\n    action: notify
zone:\n  - domain: {ORIGIN}\n    master: primary\n    acl: signed\n    storage: {directory}\n",
        at.port(),
        node.dns.port()
    );
    std::fs::write(home.join("conf"), config).expect("it is ours");
    let _secondary = StockProgram::start("knotd", &home, &["-c", "conf"], &[]);
    until("the first transfer", || dig(at, &["+short", "www.example.test"]).contains("192.0.2.80"));
    node.told(&["record", "add", ORIGIN, "new A 192.0.2.3"]);
    until("the change", || dig(at, &["+short", "new.example.test"]).contains("192.0.2.3"));
}
