//! Files that a node does not have to itself: other zones include them, links lead to them, or programs have them open.

use std::fs;
use std::io::Write;
use std::os::unix::fs::symlink;
use std::path::PathBuf;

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
    until("the first write-back", || here.read_file("a.test").contains("token"));
    cluster.await_files("a.test");
    let warns =
        |name| said(&here.ctl(&["record", "remove", "a.test", name, "--dry-run"])).contains("head.inc is shared");
    assert!(warns("ftp") && !warns("www"));
    let add = |ttl| said(&here.ctl(&["record", "add", "a.test", "ftp", ttl, "A", "10.4.0.9", "--dry-run"]));
    assert_eq!(["60", "70"].map(|ttl| add(ttl).contains("head.inc is shared")), [false, true]);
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

#[test]
fn a_copy_that_is_saved_on_one_node_after_another_is_merged_as_on_one_node() {
    let cluster = Cluster::start(2);
    cluster.await_files(ORIGIN);
    let copy = cluster.nodes[0].read_file(ORIGIN);
    cluster.nodes[1].told(&["record", "add", ORIGIN, "other", "A", "10.4.0.9", "--wait", "all"]);
    for (node, address, more) in [(0, "10.4.0.1", "trial A 10.4.0.7\n"), (1, "10.4.0.2", ""), (0, "10.4.0.3", "")] {
        cluster.nodes[node].save(ORIGIN, &(copy.replace("192.0.2.80", address) + more));
        cluster.await_answer(WWW, RecordType::A, &[address]);
        assert_eq!(lookup(cluster.nodes[0].dns, "trial.example.test.", RecordType::A).is_empty(), more.is_empty());
    }
    cluster.await_answer("other.example.test.", RecordType::A, &["10.4.0.9"]);
}

#[test]
fn a_regenerated_or_rejected_included_file_keeps_the_edits_of_others() {
    let mut cluster = Cluster::start(1);
    let (path, hosts) = (cluster.nodes[0].zones.join("hosts.inc"), "h1 A 10.4.0.1 ; first\nh2 A 10.4.0.2\n");
    let is_written = || fs::read_to_string(&path).is_ok_and(|text| text.contains("h1 A 10.4.0.11 ; first"));
    fs::write(&path, hosts).expect("the directory is ours");
    cluster.nodes[0].sed(ORIGIN, "$ a $INCLUDE hosts.inc");
    cluster.await_answer("h1.example.test.", RecordType::A, &["10.4.0.1"]);
    cluster.nodes[0].told(&["record", "set", ORIGIN, "h1", "A", "10.4.0.11"]);
    cluster.await_files(ORIGIN);
    cluster.nodes[0].kill();
    fs::write(&path, hosts.replace("h2", "h3")).expect("the directory is ours");
    cluster.nodes[0].start();
    for (host, addresses) in [("h3", &["10.4.0.2"][..]), ("h2", &[]), ("h1", &["10.4.0.11"])] {
        cluster.await_answer(&format!("{host}.example.test."), RecordType::A, addresses);
    }
    until("the write-back", is_written);

    fs::write(&path, "h1 A wrong\n").expect("the directory is ours");
    until("the rejection", || cluster.nodes[0].ctl(&["zone", "reject", ORIGIN]).status.success());
    assert!(is_written() && cluster.nodes[0].read_file(ORIGIN).contains("$INCLUDE hosts.inc"));
}

#[test]
fn an_edit_does_not_reach_a_zone_that_includes_the_main_file() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    node.save("a.test", "$TTL 60\n@ SOA ns.example. hm 1 7200 900 604800 60\n@ NS ns.example.\nwww A 10.4.0.1\n");
    node.save("b.test", "$INCLUDE a.test.zone\n");
    ["www.a.test.", "www.b.test."].iter().for_each(|name| cluster.await_answer(name, RecordType::A, &["10.4.0.1"]));
    assert!(said(&node.ctl(&["record", "add", "a.test", "only", "A", "10.4.0.2"])).contains("a.test.zone is shared"));
    until("the report", || node.status().to_string().contains("b.test. shares it"));
    node.sed("a.test", "s/10.4.0.1/10.4.0.3/");
    ["www.a.test.", "www.b.test."].iter().for_each(|name| cluster.await_answer(name, RecordType::A, &["10.4.0.3"]));
    assert_eq!(["only.a.test.", "only.b.test."].map(|name| lookup(node.dns, name, RecordType::A).len()), [1, 0]);
}

#[test]
fn a_record_of_a_view_stays_out_of_a_view_with_the_same_directory() {
    let cluster = Cluster::start(2);
    let (node, directory) = (&cluster.nodes[0], cluster.nodes[0].zones.join("office"));
    fs::create_dir(node.zones.join("guests")).and_then(|()| symlink("guests", &directory)).expect("it is ours");
    fs::write(directory.join("faulty.test.zone"), "www A wrong\n").expect("the directory is ours");
    node.told(&["view", "add", "office", "10.4.0.0/16"]);
    until("the scan of the first view", || node.status().to_string().contains("faulty.test.zone"));
    until("its arrival", || cluster.nodes[1].told(&["view", "list"]).contains("office"));
    // The node receives the second view and the record at once.
    node.signal("STOP");
    cluster.nodes[1].told(&["view", "add", "guests", "127.0.0.0/8"]);
    cluster.nodes[1].told(&["record", "add", ORIGIN, "secret", "A", "10.4.0.1", "--view", "office"]);
    node.signal("CONT");
    until("the report", || node.status().to_string().contains("shares its directory"));
    fs::write(directory.join("example.test.zone"), "www 60 A 10.4.0.2\n").expect("the directory is ours");
    cluster.await_answer(WWW, RecordType::A, &["10.4.0.2"]);
    until("the report", || node.status().to_string().contains("the zone differs from its file"));
    assert_eq!(lookup(node.dns, "secret.example.test.", RecordType::A), [""; 0]);
}

#[test]
fn a_removal_that_an_included_file_without_its_marker_cannot_make_is_reported() {
    let cluster = Cluster::start(1);
    let (node, path) = (&cluster.nodes[0], cluster.nodes[0].zones.join("hosts.inc"));
    fs::write(&path, "h1 A 10.4.0.1\nh2 A 10.4.0.2\n").expect("the directory is ours");
    node.sed(ORIGIN, "$ a $INCLUDE hosts.inc");
    cluster.await_answer("h1.example.test.", RecordType::A, &["10.4.0.1"]);
    node.told(&["record", "set", ORIGIN, "h1", "A", "10.4.0.11"]);
    cluster.await_files(ORIGIN);
    fs::write(&path, "h2 A 10.4.0.2\n").expect("the directory is ours");
    let is_reported = || node.status().to_string().contains("removed h1.example.test. A 10.4.0.11");
    until("the report", is_reported);
    node.told(&["record", "remove", ORIGIN, "h1"]);
    until("its end", || !is_reported());
}

/// A stopped node whose zone includes `hosts.inc`.
fn with_hosts(scene: &Scene) -> (Node, PathBuf) {
    let node = scene.node("node");
    node.save(ORIGIN, &format!("{ZONE}$INCLUDE hosts.inc\n"));
    let path = node.zones.join("hosts.inc");
    fs::write(&path, "h1 A 10.4.0.1\n").expect("the directory is ours");
    (node, path)
}

/// Waits until `h1` has this address, and the main file has the marker of that version.
fn await_host(node: &Node, address: &str, earlier_text: &str) {
    until(address, || lookup(node.dns, "h1.example.test.", RecordType::A) == [address]);
    until("the write-back", || {
        node.read_file(ORIGIN) != earlier_text && node.read_file(ORIGIN).contains("; grapevine:")
    });
}

#[test]
fn a_backup_of_an_included_file_is_held_until_it_is_approved() {
    let scene = Scene::new();
    let (mut node, path) = with_hosts(&scene);
    node.start();
    await_host(&node, "10.4.0.1", "");
    let mut backup = String::new();
    for (old, new) in [("10.4.0.1", "10.4.0.2"), ("10.4.0.2", "10.4.0.3")] {
        let main = node.read_file(ORIGIN);
        backup = fs::read_to_string(&path).expect("it exists");
        fs::write(&path, backup.replace(old, new)).expect("the directory is ours");
        await_host(&node, new, &main);
    }
    fs::write(&path, backup).expect("the directory is ours");
    until("the report", || node.status().to_string().contains("was changed back"));
    await_host(&node, "10.4.0.3", "");
    node.told(&["zone", "approve", ORIGIN]);
    await_host(&node, "10.4.0.2", "");
}

#[test]
fn an_included_link_can_be_switched_between_two_files() {
    let scene = Scene::new();
    let (mut node, path) = with_hosts(&scene);
    node.start();
    await_host(&node, "10.4.0.1", "");
    let targets = [("blue.inc", "10.4.0.2"), ("green.inc", "10.4.0.3")];
    for (file, address) in targets {
        fs::write(node.zones.join(file), format!("h1 A {address}\n")).expect("the directory is ours");
    }
    for (file, address) in targets.repeat(2) {
        let (main, link) = (node.read_file(ORIGIN), node.zones.join(".link"));
        symlink(file, &link).and_then(|()| fs::rename(&link, &path)).expect("the directory is ours");
        await_host(&node, address, &main);
    }
}

#[test]
fn an_edit_outlasts_the_writer_that_had_an_included_file_open_at_the_start() {
    let scene = Scene::new();
    let (mut node, path) = with_hosts(&scene);
    let mut writer = fs::OpenOptions::new().append(true).open(path).expect("it exists");
    node.start();
    await_host(&node, "10.4.0.1", "");
    node.told(&["record", "set", ORIGIN, "h1", "A", "10.4.0.2"]);
    writer.write_all(b"last A 10.4.0.9\n").expect("the disk has room");
    drop(writer);
    until("the rest", || lookup(node.dns, "last.example.test.", RecordType::A) == ["10.4.0.9"]);
    await_host(&node, "10.4.0.2", "");
}

#[test]
fn a_link_to_the_directory_of_a_view_counts_before_its_own_view_exists() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    symlink("office", node.zones.join("guests")).expect("the directory is ours");
    node.told(&["view", "add", "office", "10.4.0.0/16"]);
    node.told(&["record", "add", ORIGIN, "secret", "A", "10.4.0.1", "--view", "office"]);
    until("the report", || node.status().to_string().contains("shares its directory"));
    assert!(!node.zones.join("guests/example.test.zone").exists());
}
