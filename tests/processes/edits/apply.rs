//! Zones that `grapevine apply` deploys, as from a Git checkout, Ansible or a pipeline.

use std::fs;
use std::path::{Path, PathBuf};

use hickory_server::proto::rr::RecordType;

use crate::support::cluster::Cluster;
use crate::support::harness::{Node, ORIGIN, ZONE, text};

const NEW: &str = "new.example.test.";

/// A zone file with this text outside all zone directories.
fn file(directory: &Path, content: &str) -> PathBuf {
    fs::create_dir_all(directory).expect("the directory is ours");
    let path = directory.join(format!("{ORIGIN}.zone"));
    fs::write(&path, content).expect("the directory is ours");
    path
}

fn apply(node: &Node, path: &Path, flags: &[&str]) -> String {
    node.told(&[&["apply", text(path)], flags].concat())
}

#[test]
fn deployments_to_any_node_make_the_zone_say_what_is_declared() {
    let cluster = Cluster::start(2);
    let [one, two] = &cluster.nodes[..] else { panic!("two nodes") };
    let (with, without) = (format!("{ZONE}new IN A 192.0.2.7\n"), ZONE.to_owned());
    let (with, without) = (file(&one.home.join("with"), &with), file(&one.home.join("without"), &without));
    let told = apply(one, &with, &["--wait", "all"]);
    assert!(told.contains("+ new.example.test. 3600 IN A 192.0.2.7\n"), "{told}");
    assert!(told.contains("stored on 2 of 2 members"), "{told}");
    assert!(apply(two, &with, &[]).contains("no change needed"));
    // certbot and the like.
    two.told(&["record", "add", ORIGIN, "_acme-challenge", "TXT", "token", "--wait", "all"]);
    apply(one, &without, &["--wait", "all"]);
    cluster.await_answer(NEW, RecordType::A, &[]);
    apply(two, &with, &["--wait", "all"]);
    cluster.await_answer(NEW, RecordType::A, &["192.0.2.7"]);
    cluster.await_answer("_acme-challenge.example.test.", RecordType::TXT, &["token"]);

    two.told(&["record", "set", ORIGIN, "www", "A", "192.0.2.99", "--wait", "all"]);
    assert_eq!(one.zone(ORIGIN).expect("the zone")["drift"], 1);
    let shown = apply(one, &with, &["--dry-run"]);
    assert!(shown.contains("- www.example.test. IN A 192.0.2.99\n") && shown.contains("dry run"), "{shown}");
    cluster.await_answer("www.example.test.", RecordType::A, &["192.0.2.99"]);
    apply(one, &with, &["--wait", "all"]);
    cluster.await_answer("www.example.test.", RecordType::A, &["192.0.2.80"]);
    assert_eq!(two.zone(ORIGIN).expect("the zone")["drift"], 0);

    apply(two, &with, &["--prune", "--wait", "all"]);
    cluster.await_answer("_acme-challenge.example.test.", RecordType::TXT, &[]);
    cluster.await_equal();
    cluster.await_files(ORIGIN);
}
