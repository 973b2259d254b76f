//! Zone files that take long: on a file system that does not answer, or from a slow writer.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};

use hickory_server::proto::rr::RecordType;

use crate::support::client::lookup;
use crate::support::harness::*;

/// Takes a lease on a file (fcntl(2)) and keeps it until its standard input is closed.
const LEASE: &str = "
import fcntl, signal, sys
signal.signal(signal.SIGIO, signal.SIG_IGN)
file = open(sys.argv[1], 'r+')
fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
print('leased', flush=True)
sys.stdin.read()
";

/// A file that nobody can open, like one on a server that is gone. The kernel gives up after `/proc/sys/fs/lease-break-time`,
/// which is 45 s.
struct SilentFile(Child);

impl SilentFile {
    fn new(path: &std::path::Path) -> SilentFile {
        let mut command = Command::new(installed("python3"));
        command.args(["-c", LEASE, text(path)]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = command.spawn().expect("python3 runs");
        let mut said = String::new();
        BufReader::new(process.stdout.take().expect("a pipe")).read_line(&mut said).expect("python3 prints text");
        assert_eq!(said, "leased\n");
        SilentFile(process)
    }
}

impl Drop for SilentFile {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn a_disk_that_does_not_answer_holds_up_only_the_zone_with_a_file_there() {
    let scene = Scene::new();
    let mut node = scene.serving_node("node");
    fs::create_dir(node.zones.join("parts")).expect("the directory is ours");
    let part = node.zones.join("parts/hosts");
    fs::write(&part, "host A 192.0.2.90\n").expect("the directory is ours");
    let answers = |node: &Node, name: &str| lookup(node.dns, name, RecordType::A);
    let silent = SilentFile::new(&part);
    node.save("silent.test", &format!("{}$INCLUDE parts/hosts\n", ZONE.replace(ORIGIN, "silent.test")));
    for round in 1..=5 {
        node.sed(ORIGIN, &format!("$ a saved{round} A 192.0.2.{round}"));
        until("the save", || !answers(&node, &format!("saved{round}.{ORIGIN}.")).is_empty());
        node.told(&["record", "add", ORIGIN, &format!("added{round}"), "A", "192.0.2.9"]);
        until("its line in the file", || node.read_file(ORIGIN).contains(&format!("added{round}")));
    }
    let held = |node: &Node| node.status()["held"].to_string();
    until("the reason to be shown", || held(&node).contains("still being read"));
    assert!(answers(&node, "www.silent.test.").is_empty());
    // It can be stopped and started all the same.
    node.terminate();
    node.start();
    until("the other zone", || !answers(&node, &format!("saved5.{ORIGIN}.")).is_empty());
    drop(silent);
    until("the zone of the file", || answers(&node, "host.silent.test.") == ["192.0.2.90"]);
    until("nothing to be held", || held(&node) == "[]");
}

#[test]
fn a_large_file_that_is_being_written_at_the_start_is_not_served_in_part() {
    let scene = Scene::new();
    let mut node = scene.node("node");
    let mut file = fs::File::create(node.file(ORIGIN)).expect("the directory is ours");
    let mut write = |text: &str| file.write_all(text.as_bytes()).expect("the disk has room");
    let line = |number: u32| format!("host{number} A 192.0.2.1\n");
    write(&(0..30_000).fold(ZONE.to_owned(), |text, number| text + &line(number)));
    node.launch();
    let mut numbers = 30_000..;
    until("the node to notice the writer", || {
        write(&line(numbers.next().expect("the range has no end")));
        node.log().contains("still being written")
    });
    write("last A 192.0.2.2\n");
    drop(file);
    node.await_up();
    let answers = |name: &str| lookup(node.dns, &format!("{name}.{ORIGIN}."), RecordType::A);
    until("the zone to be served", || !answers("host0").is_empty());
    assert_eq!(answers("last"), ["192.0.2.2"]);
}

#[test]
fn a_small_file_whose_writer_has_it_open_at_the_start_is_not_served_in_part() {
    let scene = Scene::new();
    let mut node = scene.node("node");
    let mut file = fs::File::create(node.file(ORIGIN)).expect("the directory is ours");
    let mut write = |text: &str| file.write_all(text.as_bytes()).expect("the disk has room");
    write(ZONE);
    node.launch();
    until("the node to notice the writer", || {
        write("\n");
        node.log().contains("still being written")
    });
    write("last A 192.0.2.2\n");
    drop(file);
    node.await_up();
    let answers = |name: &str| lookup(node.dns, &format!("{name}.{ORIGIN}."), RecordType::A);
    until("the zone to be served", || !answers("www").is_empty());
    assert_eq!(answers("last"), ["192.0.2.2"]);
}

#[test]
fn a_declared_file_whose_writer_outlasts_a_restart_is_deployed() {
    let scene = Scene::new();
    let path = scene.path("declared").join(format!("{ORIGIN}.zone"));
    fs::create_dir(scene.path("declared")).expect("the directory is ours");
    fs::write(&path, ZONE).expect("the directory is ours");
    let mut node = scene.node("node").flag("--declared", scene.path("declared").display());
    let answers = |node: &Node, name: &str| lookup(node.dns, name, RecordType::A);
    node.start();
    until("the zone to be served", || !answers(&node, &format!("www.{ORIGIN}.")).is_empty());
    node.terminate();
    let mut file = fs::File::create(&path).expect("the directory is ours");
    let mut write = |text: &str| file.write_all(text.as_bytes()).expect("the disk has room");
    write(ZONE);
    node.start();
    // The node reads this file after the unfinished one.
    fs::write(scene.path("declared").join("other.test.zone"), ZONE.replace(ORIGIN, "other.test")).expect("room");
    until("the other zone", || !answers(&node, "www.other.test.").is_empty());
    write("last A 192.0.2.2\n");
    drop(file);
    until("the whole file to be served", || answers(&node, &format!("last.{ORIGIN}.")) == ["192.0.2.2"]);
}
