//! Declared directories: zone files that another program owns. Grapevine reads them and never writes there.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use hickory_server::proto::rr::RecordType;
use serde_json::Value;

use crate::support::client::lookup;
use crate::support::harness::{Node, ORIGIN, Scene, ZONE, said, text, until, wait_for, word};

/// Nodes with their own declared directories.
struct Fleet {
    nodes: Vec<Node>,
    directories: Vec<PathBuf>,
    scene: Scene,
}

impl Fleet {
    /// Three nodes, each with the directory that `make` gives it.
    fn start(make: impl Fn(&Scene, usize) -> PathBuf) -> Fleet {
        let scene = Scene::new();
        let (mut nodes, mut directories) = (Vec::<Node>::new(), Vec::new());
        for index in 0..3 {
            let directory = make(&scene, index);
            let node = scene.node(&format!("node{index}")).flag("--declared", directory.display());
            let mut node = nodes.iter().fold(node, Node::joining);
            node.start();
            nodes.push(node);
            directories.push(directory);
        }
        let fleet = Fleet { nodes, directories, scene };
        for node in &fleet.nodes {
            let is_synced = || node.ctl(&["record", "remove", ORIGIN, "nothing", "--dry-run"]).status.success();
            until("the node to take edits", || node.sees_alive(3) && is_synced());
        }
        fleet
    }

    fn await_answer(&self, label: &str, rtype: RecordType, expected: &[&str]) {
        for node in self.nodes.iter().filter(|node| node.is_running()) {
            wait_for("the answer everywhere", || {
                let answer = lookup(node.dns, &format!("{label}.{ORIGIN}."), rtype);
                if answer == expected { Ok(()) } else { Err((node.name.clone(), label.to_owned(), answer)) }
            });
        }
    }

    /// Waits until files are held on exactly these nodes, according to each node. Returns the reasons.
    fn await_held_on(&self, nodes: &[usize]) -> Vec<String> {
        let expected: Vec<&str> = nodes.iter().map(|index| self.nodes[*index].name.as_str()).collect();
        let mut reasons = Vec::new();
        for node in self.nodes.iter().filter(|node| node.is_running()) {
            reasons = wait_for("the held files to be shown on every node", || {
                let status = node.status();
                let lists = [&status["held"], &status["held_elsewhere"]].map(|list| list.as_array().expect("a list"));
                let held = lists.map(Vec::as_slice).concat();
                let mut on: Vec<String> = held.iter().map(|held| word(&held["node"])).collect();
                on.sort_unstable();
                if on == expected { Ok(reasons_of(&held)) } else { Err(held) }
            });
        }
        reasons
    }
}

fn reasons_of(held: &[Value]) -> Vec<String> {
    held.iter().map(|held| word(&held["reason"])).collect()
}

fn git(directory: &Path, arguments: &[&str]) -> String {
    let identity = ["-c", "user.name=operator", "-c", "user.email=operator@example.test", "-c", "commit.gpgsign=false"];
    let output = Command::new("git").current_dir(directory).args(identity).args(arguments).output();
    let output = output.expect("git is installed: scripts/setup test");
    assert!(output.status.success(), "git {arguments:?}: {}", said(&output));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn commit(repository: &Path, content: &str) {
    fs::write(repository.join("example.test.zone"), content).expect("the directory is ours");
    git(repository, &["add", "."]);
    git(repository, &["commit", "--quiet", "--message", "a change"]);
}

#[test]
fn git_checkouts_on_three_nodes_stay_clean_and_undo_no_edits_of_others() {
    let fleet = Fleet::start(|scene, index| {
        let repository = scene.path("repository");
        if index == 0 {
            fs::create_dir(&repository).expect("the directory is ours");
            git(&repository, &["init", "--quiet", "--initial-branch", "main"]);
            commit(&repository, ZONE);
        }
        let checkout = scene.path(&format!("checkout{index}"));
        git(&repository, &["clone", "--quiet", text(&repository), text(&checkout)]);
        checkout
    });
    let repository = fleet.scene.path("repository");
    let is_clean = |directory: &PathBuf| git(directory, &["status", "--porcelain"]).is_empty();
    fleet.nodes[1].told(&["record", "add", ORIGIN, "_acme-challenge", "TXT", "token"]);
    let mut labels = Vec::new();
    // Each node pulls on its own, while people edit.
    let mut pull = |round: &str| {
        for (index, directory) in fleet.directories.iter().enumerate() {
            let label = format!("{round}{index}");
            fleet.nodes[(index + 1) % 3].told(&["record", "add", ORIGIN, &label, "A", "10.8.0.1"]);
            git(directory, &["pull", "--quiet", "--ff-only"]);
            labels.push(label);
        }
    };
    commit(&repository, &(ZONE.replace("192.0.2.80", "192.0.2.81") + "api A 10.8.0.2\n"));
    pull("changed");
    fleet.await_answer("www", RecordType::A, &["192.0.2.81"]);
    fleet.await_answer("api", RecordType::A, &["10.8.0.2"]);

    git(&repository, &["revert", "--no-edit", "HEAD"]);
    pull("reverted");
    fleet.await_answer("www", RecordType::A, &["192.0.2.80"]);
    fleet.await_answer("api", RecordType::A, &[]);
    // To a node that has not read the reverted file, the reset below would change nothing.
    until("all nodes to read their files", || {
        fleet.nodes[2].ctl(&["zone", "wait", ORIGIN, "--converged"]).status.success()
    });
    fleet.await_held_on(&[]);

    // One node returns to an older commit. That is a deployment, and now the other checkouts differ from the zone.
    git(&fleet.directories[2], &["reset", "--quiet", "--hard", "HEAD~1"]);
    fleet.await_answer("api", RecordType::A, &["10.8.0.2"]);
    fleet.await_held_on(&[0, 1]);
    git(&fleet.directories[2], &["pull", "--quiet", "--ff-only"]);
    fleet.await_answer("api", RecordType::A, &[]);
    fleet.await_held_on(&[]);

    for label in &labels {
        fleet.await_answer(label, RecordType::A, &["10.8.0.1"]);
    }
    fleet.await_answer("_acme-challenge", RecordType::TXT, &["token"]);
    assert!(fleet.directories.iter().all(is_clean));
}

#[test]
#[ignore = "only with --all: runs Ansible"]
fn ansible_reports_no_change_on_the_second_run() {
    let fleet = Fleet::start(|scene, index| {
        let directory = scene.path(&format!("declared{index}"));
        fs::create_dir(&directory).expect("the directory is ours");
        fs::write(directory.join("example.test.zone"), ZONE).expect("the directory is ours");
        directory
    });
    let source = fleet.scene.path("source");
    fs::write(&source, ZONE.replace("192.0.2.80", "192.0.2.81")).expect("the directory is ours");
    let copy = |directory: &Path| {
        let target = directory.join("example.test.zone");
        let module = format!("src={} dest={}", source.display(), target.display());
        let arguments = ["localhost", "--connection", "local", "--module-name", "copy", "--args", &module];
        let output = Command::new("ansible").env("HOME", fleet.scene.path("")).args(arguments).output();
        let output = output.expect("ansible is installed: scripts/setup all");
        assert!(output.status.success(), "{}", said(&output));
        said(&output).contains("CHANGED")
    };
    assert!(copy(&fleet.directories[0]));
    fleet.await_answer("www", RecordType::A, &["192.0.2.81"]);
    fleet.nodes[1].told(&["record", "add", ORIGIN, "_acme-challenge", "TXT", "token"]);
    fleet.await_answer("_acme-challenge", RecordType::TXT, &["token"]);
    assert!(!copy(&fleet.directories[0]), "nothing is written into a declared directory");
}

#[test]
fn what_was_there_before_the_node_looked_declares_nothing() {
    let mut fleet = Fleet::start(|scene, index| {
        let directory = scene.path(&format!("declared{index}"));
        fs::create_dir(&directory).expect("the directory is ours");
        fs::write(directory.join("example.test.zone"), ZONE).expect("the directory is ours");
        directory
    });
    let file = |index: usize| fleet.directories[index].join("example.test.zone");
    let (here, other) = (file(0), file(1));
    // A node is away while the zone changes, and returns with last week's checkout.
    fleet.nodes[0].terminate();
    fs::write(&other, format!("{ZONE}api A 10.8.0.2\n")).expect("the directory is ours");
    fleet.await_answer("api", RecordType::A, &["10.8.0.2"]);
    fs::write(&here, ZONE.replace("192.0.2.80", "192.0.2.79")).expect("the directory is ours");
    fleet.nodes[0].start();
    let reasons = fleet.await_held_on(&[0, 2]);
    assert!(reasons.iter().all(|reason| reason.contains("this file")), "{reasons:?}");
    fleet.await_answer("www", RecordType::A, &["192.0.2.80"]);
    fleet.await_answer("api", RecordType::A, &["10.8.0.2"]);
    // That does not block a wait, and a deployment resolves it.
    fleet.nodes[0].told(&["zone", "wait", ORIGIN, "--converged"]);
    for directory in [&fleet.directories[0], &fleet.directories[2]] {
        fs::copy(&other, directory.join("example.test.zone")).expect("the directory is ours");
    }
    fleet.await_held_on(&[]);

    // Somebody unmounts the directory, so the mount point is empty.
    fs::remove_file(&here).expect("it is ours");
    let reasons = fleet.await_held_on(&[0]);
    assert!(reasons[0].contains("missing"), "{reasons:?}");
    let output = fleet.nodes[1].ctl(&["zone", "approve", ORIGIN]);
    assert!(!output.status.success() && said(&output).contains("--yes"), "{}", said(&output));
    fleet.await_answer("www", RecordType::A, &["192.0.2.80"]);
    fleet.nodes[1].told(&["zone", "approve", ORIGIN, "--yes"]);
    fleet.await_answer("www", RecordType::A, &[]);
    // The other declared files still exist, and do not create the zone again.
    let reasons = fleet.await_held_on(&[1, 2]);
    assert!(reasons.iter().all(|reason| reason.contains("deleted")) && other.exists(), "{reasons:?}");
    fleet.await_answer("www", RecordType::A, &[]);
}

#[test]
fn a_deleted_file_stays_held_after_a_restart_until_it_is_rejected() {
    let mut fleet = Fleet::start(|scene, index| {
        let directory = scene.path(&format!("declared{index}"));
        fs::create_dir(&directory).expect("the directory is ours");
        fs::write(directory.join("example.test.zone"), ZONE).expect("the directory is ours");
        directory
    });
    let restart = |node: &mut Node| {
        node.terminate();
        node.start();
        until("the node to rejoin", || node.sees_alive(3));
    };
    let wait = ["zone", "wait", ORIGIN, "--converged"];
    fleet.nodes[0].told(&wait);
    fs::remove_file(fleet.directories[0].join("example.test.zone")).expect("it is ours");
    fleet.await_held_on(&[0]);
    restart(&mut fleet.nodes[0]);
    let reasons = fleet.await_held_on(&[0]);
    assert!(reasons[0].contains("missing"), "{reasons:?}");

    fleet.nodes[0].told(&["zone", "reject", ORIGIN]);
    restart(&mut fleet.nodes[0]);
    fleet.nodes[0].told(&wait);
    fleet.await_held_on(&[]);
    fleet.await_answer("www", RecordType::A, &["192.0.2.80"]);
}

#[test]
fn no_hold_remains_when_a_zone_and_its_file_are_both_deleted() {
    let mut fleet = Fleet::start(|scene, index| {
        let directory = scene.path(&format!("declared{index}"));
        fs::create_dir(&directory).expect("the directory is ours");
        fs::write(directory.join("example.test.zone"), ZONE).expect("the directory is ours");
        directory
    });
    let files = Vec::from_iter(fleet.directories.iter().map(|directory| directory.join("example.test.zone")));
    fleet.nodes[0].told(&["zone", "wait", ORIGIN, "--converged"]);
    fs::remove_file(&files[0]).expect("it is ours");
    fleet.await_held_on(&[0]);
    fleet.nodes[0].told(&["zone", "remove", ORIGIN, "--yes"]);
    fleet.await_held_on(&[1, 2]);
    files[1..].iter().for_each(|file| fs::remove_file(file).expect("it is ours"));
    fleet.await_held_on(&[]);

    fleet.nodes[0].told(&["zone", "add", ORIGIN, "--ns", "ns.example.net"]);
    fleet.nodes[1].terminate();
    fleet.nodes[1].start();
    until("the node to rejoin", || fleet.nodes[1].sees_alive(3));
    fleet.nodes[1].told(&["zone", "wait", ORIGIN, "--converged"]);
    fleet.await_held_on(&[]);
}
