//! The set of files that a zone is read from, crossed with held files, deletions, deployments and copies on other nodes.

use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::time::UNIX_EPOCH;

use hickory_server::proto::rr::RecordType;

use crate::support::client::lookup;
use crate::support::cluster::Cluster;
use crate::support::harness::{Node, ORIGIN, Scene, said, text, until};

const HEAD: &str = "$TTL 60\n@ SOA ns.example. hm 1 7200 900 604800 60\n@ NS ns.example.\n";
const COMMON: &str = "mail 60 A 10.4.0.1\n";

fn write(node: &Node, file: &str, text: &str) {
    fs::write(node.zones.join(file), text).expect("the directory is ours");
}

fn await_addresses(node: &Node, name: &str, addresses: &[&str]) {
    until(&format!("{addresses:?} at {name}"), || lookup(node.dns, name, RecordType::A) == addresses);
}

fn await_report(node: &Node, report: &str) {
    until(report, || node.status().to_string().contains(report));
}

/// Starts a node whose zones `a.test` and `b.test` include `common.inc`.
fn start_with_common_file(mut node: Node) -> Node {
    ["a.test", "b.test"].iter().for_each(|zone| node.save(zone, &format!("{HEAD}$INCLUDE common.inc\n")));
    write(&node, "common.inc", COMMON);
    node.start();
    until("the markers", || ["a.test", "b.test"].iter().all(|zone| node.read_file(zone).contains("; grapevine:")));
    node
}

#[test]
fn a_file_stays_shared_while_an_error_hides_its_include_and_a_rejection_follows_its_changes() {
    let scene = Scene::new();
    let mut node = start_with_common_file(scene.node("node"));
    node.save("b.test", &node.read_file("b.test").replace("$INCLUDE", "typo TXT ( a\n$INCLUDE"));
    node.terminate();
    node.start();
    await_report(&node, "nothing changes until");
    node.told(&["record", "set", "a.test", "mail", "A", "10.4.0.2"]);
    until("the exclusion", || node.read_file("a.test").contains("; grapevine excludes:"));

    write(&node, "common.inc", &format!("{COMMON}new 60 A 10.4.0.3\n"));
    await_addresses(&node, "new.a.test.", &["10.4.0.3"]);
    node.told(&["zone", "reject", "b.test"]);
    await_addresses(&node, "new.b.test.", &["10.4.0.3"]);
    assert_eq!(lookup(node.dns, "mail.b.test.", RecordType::A), ["10.4.0.1"]);
}

#[test]
fn a_zone_follows_its_included_file_again_after_the_undo_of_its_deletion() {
    let scene = Scene::new();
    let node = start_with_common_file(scene.node("node"));
    node.told(&["zone", "remove", "b.test", "--yes"]);
    until("the removal of the file", || !node.file("b.test").exists());
    node.told(&["undo", "--yes"]);
    until("the file", || node.file("b.test").exists());
    write(&node, "common.inc", &COMMON.replace(".1\n", ".2\n"));
    await_addresses(&node, "mail.b.test.", &["10.4.0.2"]);
}

#[test]
fn a_file_that_a_declared_zone_includes_is_not_written() {
    let scene = Scene::new();
    let (declared, common) = (scene.path("declared"), scene.path("common"));
    let main = format!("{HEAD}$INCLUDE {}/mail.inc\n", text(&common));
    [&declared, &common].iter().for_each(|directory| fs::create_dir(directory).expect("the directory is ours"));
    fs::write(declared.join("b.test.zone"), &main).and(fs::write(common.join("mail.inc"), COMMON)).expect("it is ours");
    let mut node = scene.node("node").flag("--declared", text(&declared)).flag("--include", text(&common));
    node.save("a.test", &main);
    node.start();
    node.told(&["record", "set", "a.test", "mail", "A", "10.4.0.2"]);
    until("the exclusion", || node.read_file("a.test").contains("; grapevine excludes:"));
    assert_eq!(fs::read_to_string(common.join("mail.inc")).expect("it exists"), COMMON);
}

#[test]
fn a_main_file_is_written_again_once_no_other_zone_includes_it() {
    let scene = Scene::new();
    let mut node = scene.node("node");
    node.save("a.test", HEAD);
    node.save("b.test", "$INCLUDE a.test.zone\n");
    // A new file is read again at each scan.
    File::open(node.file("a.test")).and_then(|file| file.set_modified(UNIX_EPOCH)).expect("the file is ours");
    node.start();
    node.told(&["record", "add", "a.test", "own", "A", "10.4.0.2"]);
    await_report(&node, "b.test. shares it");
    node.told(&["record", "add", "b.test", "later", "A", "10.4.0.3"]);
    until("a later write-back", || node.read_file("b.test").contains("10.4.0.3"));
    node.save("b.test", HEAD);
    until("the write-back", || node.read_file("a.test").contains("10.4.0.2"));
}

#[test]
fn a_zone_with_a_shared_main_file_follows_removals_and_keeps_its_changes_through_an_undo() {
    let scene = Scene::new();
    let mut node = scene.node("node");
    node.save("a.test", HEAD);
    symlink("a.test.zone", node.file("b.test")).expect("the directory is ours");
    node.start();
    node.told(&["record", "add", "b.test", "token", "A", "10.4.0.9"]);
    await_report(&node, "a.test. shares it");
    write(&node, "a.test.zone", &format!("{HEAD}{COMMON}"));
    await_addresses(&node, "mail.b.test.", &["10.4.0.1"]);
    node.told(&["record", "remove", "b.test", "token"]);
    write(&node, "a.test.zone", HEAD);
    ["mail.a.test.", "mail.b.test."].iter().for_each(|name| await_addresses(&node, name, &[]));

    node.told(&["record", "add", "a.test", "own", "A", "10.4.0.2"]);
    node.told(&["zone", "remove", "a.test", "--yes"]);
    await_report(&node, "the zone was deleted");
    node.told(&["undo", "--yes"]);
    await_report(&node, "b.test. shares it");
    write(&node, "a.test.zone", &format!("{HEAD}{COMMON}"));
    await_addresses(&node, "mail.a.test.", &["10.4.0.1"]);
    assert_eq!(lookup(node.dns, "own.a.test.", RecordType::A), ["10.4.0.2"]);

    // Until the report, a save is concurrent with the removal.
    await_addresses(&node, "mail.b.test.", &["10.4.0.1"]);
    until("the end of the report", || !node.status().to_string().contains("a.test. shares it"));
    node.told(&["record", "remove", "b.test", "mail"]);
    await_report(&node, "a.test. shares it");
    write(&node, "a.test.zone", &format!("{HEAD}mail A 10.4.0.3\nnew A 10.4.0.4\n"));
    await_addresses(&node, "new.b.test.", &["10.4.0.4"]);
    assert_eq!(lookup(node.dns, "mail.b.test.", RecordType::A), [""; 0]);
}

#[test]
fn a_rejection_does_not_detach_a_zone_whose_own_record_contradicts_the_shared_file() {
    let scene = Scene::new();
    let node = start_with_common_file(scene.node("node"));
    node.told(&["record", "add", "a.test", "www", "CNAME", "own.example."]);
    until("the write-back", || node.read_file("a.test").contains("own.example."));
    write(&node, "common.inc", &format!("{COMMON}www 60 A 10.4.0.2\n"));
    until("the refusal", || said(&node.ctl(&["zone", "reject", "a.test"])).contains("comes from a shared file"));
    assert!(node.read_file("a.test").contains("$INCLUDE common.inc"));
}

#[test]
fn a_deployment_removes_what_the_previous_generation_of_an_included_file_had() {
    let scene = Scene::new();
    let (mut node, main) = (scene.node("node"), format!("{HEAD}$INCLUDE hosts.inc\n"));
    node.save("a.test", &main);
    write(&node, "hosts.inc", "first A 10.4.0.1\n");
    node.start();
    until("the marker", || node.read_file("a.test").contains("; grapevine:"));
    node.told(&["record", "add", "a.test", "dynamic", "A", "10.4.0.9"]);
    write(&node, "hosts.inc", "second A 10.4.0.2\n");
    until("the same marker in both files", || {
        let hosts = fs::read_to_string(node.zones.join("hosts.inc")).expect("it exists");
        hosts.lines().next() == node.read_file("a.test").lines().next()
    });
    node.signal("STOP");
    write(&node, "hosts.inc", "third A 10.4.0.3\n");
    node.save("a.test", &main);
    node.signal("CONT");
    await_addresses(&node, "third.a.test.", &["10.4.0.3"]);
    assert_eq!(["second.a.test.", "dynamic.a.test."].map(|name| lookup(node.dns, name, RecordType::A).len()), [0, 1]);
}

#[test]
fn a_copy_of_the_file_of_another_node_becomes_a_file_of_its_own() {
    let cluster = Cluster::start(2);
    cluster.await_files(ORIGIN);
    let [here, there] = &cluster.nodes[..] else { panic!("two nodes") };
    let copy = here.read_file(ORIGIN);
    for _ in 0..2 {
        there.save(ORIGIN, &copy);
        until("its own marker", || there.read_file(ORIGIN) != copy);
    }
    let opened = there.read_file(ORIGIN);
    here.save(ORIGIN, &format!("{copy}first A 10.4.0.1\n"));
    cluster.await_answer("first.example.test.", RecordType::A, &["10.4.0.1"]);
    there.save(ORIGIN, &format!("{opened}second A 10.4.0.2\n"));
    cluster.await_answer("second.example.test.", RecordType::A, &["10.4.0.2"]);
    assert_eq!(lookup(there.dns, "first.example.test.", RecordType::A), ["10.4.0.1"]);
}

#[test]
fn a_carried_copy_reverts_neither_a_record_that_got_its_ttl_nor_a_save_of_an_included_file() {
    let cluster = Cluster::start(2);
    let [here, there] = &cluster.nodes[..] else { panic!("two nodes") };
    [here, there].iter().for_each(|node| write(node, "common.inc", COMMON));
    here.save("a.test", &format!("{HEAD}$INCLUDE common.inc\nwww 60 A 10.4.0.5\n"));
    until("the files", || there.file("a.test").exists() && here.read_file("a.test").contains("; grapevine:"));
    let copy = here.read_file("a.test");
    write(here, "common.inc", &format!("{COMMON}new 60 A 10.4.0.2\n"));
    until("the write-back", || here.read_file("a.test") != copy);
    there.told(&["record", "add", "a.test", "www", "A", "10.4.0.6", "--wait", "all"]);
    let copy = copy.replace("www 60", "www 30");
    here.save("a.test", &format!("{copy}first A 10.4.0.7\n"));
    cluster.await_answer("first.a.test.", RecordType::A, &["10.4.0.7"]);
    there.save("a.test", &format!("{copy}second A 10.4.0.8\n"));
    cluster.await_answer("second.a.test.", RecordType::A, &["10.4.0.8"]);
    let counts = ["first", "new", "www"].map(|name| lookup(there.dns, &format!("{name}.a.test."), RecordType::A).len());
    assert_eq!(counts, [0, 1, 2], "{}", said(&there.ctl(&["zone", "show", "a.test"])));
}

#[test]
fn an_edit_of_a_large_zone_reports_its_outdated_zonemd_record() {
    let scene = Scene::new();
    let mut node = scene.node("node");
    let hosts: String = (0..30_000).map(|host| format!("host{host} A 10.4.{}.{}\n", host >> 8, host & 255)).collect();
    node.save("a.test", &format!("{HEAD}@ ZONEMD 1 1 241 {}\n{hosts}", "ab".repeat(48)));
    node.start();
    until("the marker", || node.read_file("a.test").contains("; grapevine:"));
    node.told(&["record", "add", "a.test", "new", "A", "10.4.0.2", "--yes"]);
    await_report(&node, "the ZONEMD record is not for serial 2");
}
