//! Files that a node does not have to itself: other zones include them, links lead to them, or programs have them open.

use std::fs;
use std::io::Write;

use hickory_server::proto::rr::RecordType;

use crate::support::client::lookup;
use crate::support::cluster::Cluster;
use crate::support::harness::{Node, ORIGIN, Scene, ZONE, said, until};

const WWW: &str = "www.example.test.";

#[test]
fn zones_keep_following_a_common_file_after_edits_and_a_restart() {
    let mut cluster = Cluster::start(2);
    let head = "$TTL 60\n@ SOA ns.example. hm 2026010101 7200 900 604800 60\n@ NS ns.example.\nmail A 10.4.0.1\nftp A 10.4.0.2\n";
    let (here, path) = (&cluster.nodes[0], cluster.nodes[0].zones.join("head.inc"));
    fs::write(&path, head).expect("the directory is ours");
    for zone in ["a.test", "b.test"] {
        here.save(zone, "$INCLUDE head.inc\nwww A 10.4.0.3\n");
        cluster.await_answer(&format!("www.{zone}."), RecordType::A, &["10.4.0.3"]);
    }
    cluster.nodes[1].told(&["record", "add", "a.test", "_acme-challenge", "TXT", "token"]);
    cluster.nodes[1].told(&["record", "set", "a.test", "ftp", "A", "10.4.0.20"]);
    until("the write-back", || here.read_file("a.test").contains("10.4.0.20"));
    until("the report", || here.status().to_string().contains("the zone differs from this shared file"));
    assert_eq!(fs::read_to_string(&path).expect("it exists"), head);

    for address in ["10.4.0.10", "10.4.0.11"] {
        fs::write(&path, head.replace("10.4.0.1", address)).expect("the directory is ours");
        for zone in ["a.test", "b.test"] {
            cluster.await_answer(&format!("mail.{zone}."), RecordType::A, &[address]);
        }
        cluster.await_answer("ftp.a.test.", RecordType::A, &["10.4.0.20"]);
        cluster.await_answer("ftp.b.test.", RecordType::A, &["10.4.0.2"]);
        cluster.nodes[0].kill();
        cluster.nodes[0].start();
    }
    assert!(cluster.nodes[0].read_file("a.test").contains("$INCLUDE head.inc"));
}

#[test]
fn a_save_and_a_command_that_replace_the_same_address_are_a_conflict() {
    let cluster = Cluster::start(2);
    let [here, there] = &cluster.nodes[..] else { panic!("two nodes") };
    let opened = here.read_file(ORIGIN);
    there.told(&["record", "set", ORIGIN, "www", "A", "192.0.2.81", "--wait", "all"]);
    cluster.await_files(ORIGIN);
    here.save(ORIGIN, &opened.replace("192.0.2.80", "192.0.2.82"));
    cluster.await_answer(WWW, RecordType::A, &["192.0.2.81", "192.0.2.82"]);
    let conflicts = |node: &Node| said(&node.ctl(&["conflict", "list"]));
    assert!(
        [WWW, "192.0.2.81", "192.0.2.82"].iter().all(|part| conflicts(there).contains(part)),
        "{}",
        conflicts(there)
    );
    cluster.await_files(ORIGIN);
    there.sed(ORIGIN, "/192.0.2.82/d");
    until("the end of the conflict", || !conflicts(here).contains(WWW));
}

#[test]
fn a_file_that_is_open_for_writing_at_the_start_is_complete_once_it_is_closed() {
    let scene = Scene::new();
    let mut node = scene.node("node");
    node.save(ORIGIN, ZONE);
    node.save("other.test", &ZONE.replace(ORIGIN, "other.test"));
    let mut writer = fs::OpenOptions::new().append(true).open(node.file(ORIGIN)).expect("it exists");
    node.start();
    node.told(&["record", "add", "other.test", "later", "A", "10.4.0.8"]);
    until("a later write-back", || node.read_file("other.test").contains("10.4.0.8"));
    writer.write_all(b"last A 10.4.0.9\n").expect("the disk has room");
    drop(writer);
    until("the rest", || lookup(node.dns, "last.example.test.", RecordType::A) == ["10.4.0.9"]);
    until("the marker", || node.read_file(ORIGIN).contains("; grapevine:"));
}

#[test]
fn a_hard_link_to_a_file_outside_the_directory_stays() {
    let scene = Scene::new();
    let (mut node, outside) = (scene.node("node"), scene.path("outside"));
    node.save(ORIGIN, ZONE);
    fs::hard_link(node.file(ORIGIN), &outside).expect("it is one file system");
    node.start();
    node.told(&["record", "add", ORIGIN, "later", "A", "10.4.0.8"]);
    until("the report", || node.status().to_string().contains("a hard link shares it"));
    fs::write(&outside, ZONE.replace("192.0.2.80", "192.0.2.81")).expect("the directory is ours");
    until("the edit", || lookup(node.dns, WWW, RecordType::A) == ["192.0.2.81"]);
}
