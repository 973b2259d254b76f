//! The result of saving a zone file: it does what its author wanted, and undoes nothing that its author had not seen.

use std::fs;
use std::io::Write;
use std::os::unix::fs::symlink;
use std::process::{Child, ChildStdin, Command, Stdio};

use hickory_server::proto::rr::RecordType;
use serde_json::Value;

use crate::support::client::lookup;
use crate::support::cluster::Cluster;
use crate::support::harness::{Node, ORIGIN, Scene, ZONE, is_marked, text, until, wait_for, word};

/// The number of edits by others while a file is open. It exceeds any list of recent versions.
const MANY: usize = 40;

/// How often a node is killed while it applies a save.
const KILLS: usize = 12;

fn answers(node: &Node, label: &str) -> Vec<String> {
    lookup(node.dns, &format!("{label}.{ORIGIN}."), RecordType::A)
}

fn held(node: &Node) -> Vec<Value> {
    node.status()["held"].as_array().expect("a list").clone()
}

/// Waits until one file is held, and returns the reason.
fn held_for(node: &Node) -> String {
    wait_for("a file to be held", || match &held(node)[..] {
        [one] => Ok(word(&one["reason"])),
        other => Err(format!("{other:?}")),
    })
}

/// Makes different edits on a node, and returns their labels.
fn edit_many(node: &Node, prefix: &str, count: usize) -> Vec<String> {
    let labels: Vec<String> = (0..count).map(|number| format!("{prefix}{number}")).collect();
    for label in &labels {
        node.told(&["record", "add", ORIGIN, label, "A", "10.9.0.1"]);
    }
    labels
}

/// Waits until all earlier saves are processed, by making an edit in another zone.
fn barrier(node: &Node) {
    let origin = format!("barrier{}.test", node.status()["zones"].as_array().expect("a list").len());
    node.save(&origin, &ZONE.replace(ORIGIN, &origin));
    until("a later save to be served", || !lookup(node.dns, &format!("www.{origin}."), RecordType::A).is_empty());
    until("and written back", || node.read_file(&origin).contains("; grapevine:"));
}

#[test]
fn an_old_text_saved_after_many_edits_elsewhere_undoes_none_of_them() {
    let mut cluster = Cluster::start(2);
    let opened = cluster.nodes[0].read_file(ORIGIN);
    let mut labels = edit_many(&cluster.nodes[1], "before", MANY);
    cluster.await_files(ORIGIN);
    cluster.nodes[0].save(ORIGIN, &opened.replace("192.0.2.80", "192.0.2.81"));
    cluster.await_answer("www.example.test.", RecordType::A, &["192.0.2.81"]);
    // The same after a restart, and the author's own earlier save stays.
    labels.extend(edit_many(&cluster.nodes[1], "between", 3));
    cluster.nodes[0].kill();
    cluster.nodes[0].start();
    cluster.await_equal();
    cluster.await_files(ORIGIN);
    cluster.nodes[0].save(ORIGIN, &(opened.replace("192.0.2.80", "192.0.2.81") + "late A 10.9.0.2\n"));
    cluster.await_answer("late.example.test.", RecordType::A, &["10.9.0.2"]);
    cluster.await_answer("www.example.test.", RecordType::A, &["192.0.2.81"]);
    for label in &labels {
        cluster.await_answer(&format!("{label}.{ORIGIN}."), RecordType::A, &["10.9.0.1"]);
    }
    assert_eq!(held(&cluster.nodes[0]), Vec::<Value>::new());
}

#[test]
fn a_text_that_is_older_than_the_history_is_held() {
    let scene = Scene::new();
    let settings = scene.path("grapevine.toml");
    fs::write(&settings, "[history]\nedits = 3\n").expect("the directory is ours");
    let mut node = scene.node("node").flag("--config", settings.display());
    node.save(ORIGIN, ZONE);
    node.start();
    until("the file to be marked", || node.read_file(ORIGIN).contains("; grapevine:"));
    let opened = node.read_file(ORIGIN);
    // The file contains each of them for a while.
    for label in (0..8).map(|number| format!("since{number}")) {
        node.told(&["record", "add", ORIGIN, &label, "A", "10.9.0.1"]);
        until("the file to show it", || node.read_file(ORIGIN).contains(&label));
    }
    node.save(ORIGIN, &(opened + "late A 10.9.0.2\n"));
    let reason = held_for(&node);
    assert!(reason.contains("not found") && reason.contains("grapevine zone reject"), "{reason}");
    assert_eq!((answers(&node, "since0"), answers(&node, "late")), (vec!["10.9.0.1".to_owned()], Vec::new()));
}

#[test]
fn a_backup_that_is_copied_back_is_held_until_a_person_decides() {
    let cluster = Cluster::start(2);
    let [here, there] = &cluster.nodes[..] else { panic!("two nodes") };
    let backup = here.read_file(ORIGIN);
    for (decision, is_new_there) in [("reject", true), ("approve", false)] {
        there.told(&["record", "add", ORIGIN, decision, "A", "10.9.1.1"]);
        cluster.await_answer(&format!("{decision}.{ORIGIN}."), RecordType::A, &["10.9.1.1"]);
        cluster.await_files(ORIGIN);
        here.save(ORIGIN, &backup);
        let reason = held_for(here);
        assert!(reason.contains("changed back") && reason.contains("grapevine zone approve"), "{reason}");
        assert_eq!(answers(there, decision), ["10.9.1.1"], "nothing changes by itself");
        here.told(&["zone", decision, ORIGIN]);
        let expected: &[&str] = if is_new_there { &["10.9.1.1"] } else { &[] };
        cluster.await_answer(&format!("{decision}.{ORIGIN}."), RecordType::A, expected);
        until("nothing to be held any more", || held(here).is_empty());
        cluster.await_files(ORIGIN);
    }
    cluster.await_answer("reject.example.test.", RecordType::A, &[]);
}

#[test]
fn a_directorys_link_that_points_to_the_previous_release_again_reverts_the_zone() {
    let scene = Scene::new();
    let mut node = scene.node("node");
    fs::remove_dir(&node.zones).expect("it is empty");
    let release = |name: &str| node.home.join(name);
    fs::create_dir(release("first")).expect("the directory is ours");
    fs::write(release("first").join("example.test.zone"), ZONE).expect("the directory is ours");
    symlink("first", &node.zones).expect("the directory is ours");
    node.start();
    until("the zone to be served", || answers(&node, "www") == ["192.0.2.80"]);
    until("its file to be marked", || node.read_file(ORIGIN).contains("; grapevine:"));
    // The next release begins as a copy of the present one.
    let point_to = |name: &str| {
        symlink(name, node.home.join("next")).expect("the directory is ours");
        fs::rename(node.home.join("next"), &node.zones).expect("the directory is ours");
    };
    fs::create_dir(node.home.join("second")).expect("the directory is ours");
    let next = node.read_file(ORIGIN).replace("192.0.2.80", "192.0.2.81");
    fs::write(node.home.join("second/example.test.zone"), next).expect("the directory is ours");
    point_to("second");
    until("the second release to be served", || answers(&node, "www") == ["192.0.2.81"]);
    until("and written back", || {
        let zone = node.zone(ORIGIN).expect("the zone");
        is_marked(&node.read_file(ORIGIN), &zone)
    });
    point_to("first");
    until("the first release to be served again", || answers(&node, "www") == ["192.0.2.80"]);
    assert_eq!(held(&node), Vec::<Value>::new());
}

#[test]
fn a_file_without_a_marker_means_the_same_on_whichever_node_it_is_saved() {
    let cluster = Cluster::start(2);
    let [one, two] = &cluster.nodes[..] else { panic!("two nodes") };
    let with_new = format!("{ZONE}new A 10.9.2.1\n");
    for node in [one, two] {
        node.save(ORIGIN, &with_new);
        cluster.await_answer("new.example.test.", RecordType::A, &["10.9.2.1"]);
    }
    one.save(ORIGIN, ZONE);
    cluster.await_answer("new.example.test.", RecordType::A, &[]);
    cluster.await_files(ORIGIN);
    two.save(ORIGIN, &with_new);
    cluster.await_answer("new.example.test.", RecordType::A, &["10.9.2.1"]);
    cluster.await_files(ORIGIN);
    assert!(two.read_file(ORIGIN).contains("10.9.2.1"));
}

#[test]
fn a_deployment_leaves_what_others_added_and_repairs_what_was_changed_by_hand() {
    let cluster = Cluster::start(2);
    let [one, two] = &cluster.nodes[..] else { panic!("two nodes") };
    one.save(ORIGIN, &format!("{ZONE}first A 10.9.3.1\n"));
    cluster.await_answer("first.example.test.", RecordType::A, &["10.9.3.1"]);
    let labels = edit_many(two, "added", 10);
    // The other node has read another file last, or none.
    two.save(ORIGIN, &format!("{ZONE}second A 10.9.3.2\n"));
    cluster.await_answer("second.example.test.", RecordType::A, &["10.9.3.2"]);
    cluster.await_answer("first.example.test.", RecordType::A, &[]);
    for label in &labels {
        cluster.await_answer(&format!("{label}.{ORIGIN}."), RecordType::A, &["10.9.0.1"]);
    }
    for round in 1..=3 {
        let wrong = format!("10.9.4.{round}");
        one.told(&["record", "set", ORIGIN, "www", "A", &wrong]);
        cluster.await_answer("www.example.test.", RecordType::A, &[&wrong]);
        cluster.await_files(ORIGIN);
        two.save(ORIGIN, &format!("{ZONE}second A 10.9.3.2\n"));
        cluster.await_answer("www.example.test.", RecordType::A, &["192.0.2.80"]);
    }
    for label in &labels {
        cluster.await_answer(&format!("{label}.{ORIGIN}."), RecordType::A, &["10.9.0.1"]);
    }
}

#[test]
fn a_save_that_a_crash_interrupts_is_taken_over_once() {
    let mut cluster = Cluster::start(2);
    for round in 0..KILLS {
        let label = format!("once{round}");
        let file = cluster.nodes[0].read_file(ORIGIN);
        cluster.nodes[0].save(ORIGIN, &format!("{file}{label} A 10.9.5.1\n"));
        until("the other node to serve the save", || answers(&cluster.nodes[1], &label) == ["10.9.5.1"]);
        cluster.nodes[0].kill();
        cluster.nodes[1].told(&["record", "remove", ORIGIN, &label]);
        cluster.nodes[0].start();
        cluster.await_equal();
        cluster.await_files(ORIGIN);
        barrier(&cluster.nodes[0]);
        cluster.await_equal();
        cluster.await_answer(&format!("{label}.{ORIGIN}."), RecordType::A, &[]);
    }
}

#[test]
fn a_zone_that_arrives_while_its_file_cannot_be_written_gets_it_later() {
    let cluster = Cluster::start(2);
    let [here, there] = &cluster.nodes[..] else { panic!("two nodes") };
    // A directory at the path of the temporary file. It blocks even root.
    let obstacle = there.zones.join(".late.test.zone.grapevine");
    fs::create_dir(&obstacle).expect("the directory is ours");
    here.save("late.test", &ZONE.replace(ORIGIN, "late.test"));
    cluster.await_answer("www.late.test.", RecordType::A, &["192.0.2.80"]);
    let reason = held_for(there);
    assert!(reason.contains("cannot be written") && !reason.contains("missing"), "{reason}");
    assert_ne!(there.ctl(&["zone", "approve", "late.test", "--yes"]).status.code(), Some(0));
    fs::remove_dir(&obstacle).expect("it is empty");
    cluster.await_files("late.test");
    until("nothing to be held any more", || held(there).is_empty());
}

/// A session of vim that gets commands as if they were typed.
struct Vim {
    process: Child,
    keys: ChildStdin,
}

impl Vim {
    fn open(node: &Node) -> Vim {
        let mut process = Command::new("vim")
            .args(["-Nu", "NONE", "-i", "NONE", "-es", "-c", "set swapfile", text(&node.file(ORIGIN))])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("vim is installed: scripts/setup test");
        let keys = process.stdin.take().expect("a pipe");
        let lock = node.zones.join(format!(".{ORIGIN}.zone.swp"));
        until("vim to have the file open", || lock.exists());
        Vim { process, keys }
    }

    fn type_in(&mut self, command: &str) {
        writeln!(self.keys, "{command}").expect("vim reads");
    }

    fn quit(mut self) {
        self.type_in("q!");
        assert!(self.process.wait().expect("a child can be waited for").code().is_some());
    }
}

#[test]
fn two_saves_from_one_editor_session_mean_what_their_author_saw() {
    let cluster = Cluster::start(2);
    let [here, there] = &cluster.nodes[..] else { panic!("two nodes") };
    let mut vim = Vim::open(here);
    vim.type_in("call append('$', ['mine A 10.9.6.1', 'ours A 10.9.6.2'])");
    vim.type_in("write");
    cluster.await_answer("mine.example.test.", RecordType::A, &["10.9.6.1"]);
    let saved = here.read_file(ORIGIN);
    // Others add a record, and delete one that this author has just added.
    there.told(&["record", "add", ORIGIN, "theirs", "A", "10.9.6.3"]);
    there.told(&["record", "remove", ORIGIN, "ours"]);
    cluster.await_answer("theirs.example.test.", RecordType::A, &["10.9.6.3"]);
    cluster.await_answer("ours.example.test.", RecordType::A, &[]);
    barrier(here);
    assert_eq!(here.read_file(ORIGIN), saved, "nothing is written into a file that an editor has open");
    vim.type_in("global/^mine/delete");
    vim.type_in("call append('$', 'more A 10.9.6.4')");
    vim.type_in("write");
    cluster.await_answer("more.example.test.", RecordType::A, &["10.9.6.4"]);
    cluster.await_answer("mine.example.test.", RecordType::A, &[]);
    cluster.await_answer("theirs.example.test.", RecordType::A, &["10.9.6.3"]);
    cluster.await_answer("ours.example.test.", RecordType::A, &[]);
    vim.quit();
    cluster.await_files(ORIGIN);
    assert!(here.read_file(ORIGIN).contains("theirs"));
}

#[test]
fn files_named_as_for_other_servers_are_zones_and_copies_are_not() {
    let scene = Scene::new();
    let node = scene.serving_node("node");
    let zone = |origin: &str| ZONE.replace(ORIGIN, origin);
    let serves = |origin: &str| !lookup(node.dns, &format!("www.{origin}."), RecordType::A).is_empty();
    for (file, origin) in [("db.corp.test", "corp.test"), ("shop.test.db", "shop.test"), ("plain.test", "plain.test")] {
        fs::write(node.zones.join(file), zone(origin)).expect("the directory is ours");
        until("the zone to be served", || serves(origin));
        until("its own file to be marked", || {
            fs::read_to_string(node.zones.join(file)).unwrap_or_default().contains("; grapevine:")
        });
        assert!(!node.file(origin).exists(), "one file is enough");
    }
    // A copy with another name is not a new zone.
    fs::write(node.zones.join("Copy of shop.test.zone"), ZONE.replace("$ORIGIN example.test.\n", "")).expect("ours");
    let reason = held_for(&node);
    assert!(reason.contains("copy") && reason.contains("approve"), "{reason}");
    fs::remove_file(node.zones.join("Copy of shop.test.zone")).expect("it is ours");
    until("nothing to be held any more", || held(&node).is_empty());
    // Records of a zone in a file whose name contains no zone's name.
    fs::write(node.zones.join("corp-zone.txt"), zone("other.test")).expect("the directory is ours");
    assert!(held_for(&node).contains("name it other.test.zone"));
    fs::write(node.zones.join("README"), "How we name our zones.\n").expect("the directory is ours");
    barrier(&node);
    assert_eq!(held(&node).len(), 1, "a text that is no zone is nobody's business");
}
