//! The reasons for which a node does not start, and its messages: the problem and its solution.

use std::fs::{self, Permissions};
use std::net::{TcpListener, UdpSocket};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use hickory_server::proto::rr::RecordType;
use redb::{Database, TableDefinition};

use crate::support::client::lookup;
use serde_json::Value;

use crate::support::harness::{Node, ORIGIN, PROGRAM, Scene, ZONE, is_root, run, said, text, until, wait_for};

/// A usage error.
const USAGE: i32 = 2;
/// The command failed.
const NO: i32 = 1;

#[track_caller]
fn assert_says(message: &str, words: &[&str]) {
    for word in words {
        assert!(message.contains(word), "{word:?} is not in:\n{message}");
    }
    assert!(!message.contains("please report it"), "{message}");
}

/// The node has ended with this exit code, and its message contains all of these words.
#[track_caller]
fn assert_refused((actual, message): (i32, String), code: i32, words: &[&str]) {
    assert_eq!(actual, code, "{message}");
    assert_says(&message, words);
}

fn serves_the_example(node: &Node) -> bool {
    lookup(node.dns, "www.example.test.", RecordType::A) == ["192.0.2.80"]
}

// -- resources that only one node at a time can use --

#[test]
fn the_second_node_on_a_gossip_address_says_so_and_ends() {
    let scene = Scene::new();
    let first = scene.serving_node("first");
    let mut second = scene.node("second").joining(&first);
    second.gossip = first.gossip;
    assert_refused(second.refuse(), NO, &[&first.gossip.to_string(), "another process uses it", "choose another port"]);
    assert!(serves_the_example(&first));
}

#[test]
fn a_dead_nodes_name_and_address_are_free_again() {
    let scene = Scene::new();
    let mut first = scene.serving_node("first");
    first.kill();
    let mut second = scene.serving_node("second");
    second.kill();
    // A machine that replaces a dead one, with its name and address but an empty disk.
    let mut heir = scene.node("heir");
    (heir.name, heir.gossip) = (first.name.clone(), first.gossip);
    heir.save(ORIGIN, ZONE);
    heir.start();
    until("it to serve in the other's place", || serves_the_example(&heir));
}

#[test]
fn a_data_directory_belongs_to_one_process() {
    let scene = Scene::new();
    let first = scene.serving_node("first");
    let mut second = scene.node("second");
    second.data = first.data.clone();
    let holder = first.status()["process"]["pid"].to_string();
    assert_refused(second.refuse(), NO, &[text(&first.data), "in use by another grapevine", &holder, "--data"]);
    assert!(serves_the_example(&first));
}

#[test]
fn a_taken_dns_port_is_named_for_udp_and_for_tcp() {
    let scene = Scene::new();
    let mut node = scene.node("node");
    let udp = UdpSocket::bind(node.dns).expect("it is free");
    assert_refused(node.refuse(), NO, &[&format!("{}/udp", node.dns), "another process uses it", "ss -lnp"]);
    drop(udp);
    let _tcp = TcpListener::bind(node.dns).expect("it is free");
    node.clear_log();
    assert_refused(node.refuse(), NO, &[&format!("{}/tcp", node.dns), "another process uses it", "ss -lnp"]);
}

#[test]
fn an_address_that_no_interface_has_yet_is_named_and_the_others_are_served() {
    let scene = Scene::new();
    let mut node = scene.node("node").flag("--dns", "192.0.2.53:5300");
    node.save(ORIGIN, ZONE);
    node.start();
    until("the other address", || serves_the_example(&node));
    until("the missing address", || node.told(&["status"]).contains("192.0.2.53:5300"));
}

// -- directories --

/// A node of a user with few rights. The test must be root to switch to that user.
fn unprivileged(scene: &Scene, name: &str) -> Node {
    let mut node = scene.node(name);
    if is_root() {
        // Other users may have no access to the build directory.
        let program = scene.path("grapevine");
        if !program.exists() {
            fs::copy(PROGRAM, &program).expect("the program can be copied");
            fs::set_permissions(scene.path("key"), Permissions::from_mode(0o644)).expect("it is ours");
        }
        let [user, group] = ["--reuid=65534", "--regid=65534"];
        node.wrapper = ["setpriv", user, group, "--clear-groups", "--", text(&program)].map(str::to_owned).to_vec();
        for path in [&node.home, &node.zones, &node.data] {
            assert!(run("chown", &["65534:65534", text(path)]).status.success());
        }
    }
    node
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, Permissions::from_mode(mode)).expect("it is ours");
}

#[test]
fn directories_that_cannot_be_used_are_named() {
    let scene = Scene::new();
    for (name, mode) in [("closed", 0o000), ("unwritable", 0o555)] {
        let mut node = unprivileged(&scene, &format!("data-{name}"));
        set_mode(&node.data, mode);
        assert_refused(node.refuse(), NO, &[text(&node.data), "Permission denied", "--data"]);
        set_mode(&node.data, 0o755);
    }
    let mut node = unprivileged(&scene, "zones-closed");
    set_mode(&node.zones, 0o000);
    assert_refused(node.refuse(), NO, &[text(&node.zones), "Permission denied"]);
    set_mode(&node.zones, 0o755);
    let mut node = unprivileged(&scene, "nowhere");
    node.zones = scene.path("key").join("zones");
    assert_refused(node.refuse(), NO, &[text(&node.zones), "zone directory"]);
    let mut node = unprivileged(&scene, "a-file");
    node.zones = scene.path("key");
    assert_refused(node.refuse(), USAGE, &[text(&node.zones), "is a file", "--zones"]);
}

#[test]
fn a_key_file_that_cannot_be_read_is_named() {
    let scene = Scene::new();
    let mut node = unprivileged(&scene, "node");
    let closed = scene.keygen("closed");
    set_mode(&closed, 0o000);
    node.key = Some(closed.clone());
    if is_root() {
        assert!(run("chown", &["0:0", text(&closed)]).status.success());
    }
    assert_refused(node.refuse(), USAGE, &["--key-file", text(&closed), "Permission denied"]);
}

// -- files on disk --

fn database(node: &Node) -> std::path::PathBuf {
    node.data.join("grapevine.redb")
}

/// A node that has been used and then stopped.
fn used_node(scene: &Scene) -> Node {
    let mut node = scene.serving_node("node");
    node.terminate();
    node.clear_log();
    node
}

#[test]
fn a_damaged_database_is_refused_and_a_node_without_it_starts_anew() {
    let scene = Scene::new();
    let mut node = used_node(&scene);
    let path = database(&node);
    let mut bytes = fs::read(&path).expect("the database");
    // Every page except the first, which identifies the file.
    for page in bytes.chunks_mut(4096).skip(1) {
        page.iter_mut().skip(2048).for_each(|byte| *byte ^= 0x55);
    }
    fs::write(&path, &bytes).expect("the file is ours");
    assert_refused(node.refuse(), NO, &[text(&path), "is damaged", "move the file away"]);
    assert_eq!(fs::read(&path).expect("the database"), bytes, "nothing was changed");
    fs::write(&path, &bytes[..bytes.len() / 2]).expect("the file is ours");
    node.clear_log();
    assert_refused(node.refuse(), NO, &[text(&path), "is damaged", "move the file away"]);
    fs::rename(&path, scene.path("aside")).expect("the file is ours");
    node.start();
    until("the zone to be served from its file", || serves_the_example(&node));
}

#[test]
fn a_file_that_is_no_store_of_grapevines_is_left_alone() {
    let scene = Scene::new();
    for (name, content) in [("empty", &b""[..]), ("text", b"someone's diary, dearly kept\n")] {
        let mut node = scene.node(name);
        let path = database(&node);
        fs::write(&path, content).expect("the file is ours");
        assert_refused(node.refuse(), NO, &[text(&path), "is not a grapevine store", "move it away"]);
        assert_eq!(fs::read(&path).expect("the file"), content);
    }
    let mut node = scene.node("other-program");
    let path = database(&node);
    let other = Database::create(&path).expect("a database");
    let write = other.begin_write().expect("a transaction");
    write.open_table(TableDefinition::<u64, u64>::new("theirs")).expect("a table").insert(1, 2).expect("a row");
    write.commit().expect("it fits");
    drop(other);
    assert_refused(node.refuse(), NO, &[text(&path), "is not a grapevine store"]);
}

#[test]
fn a_database_of_another_format_is_refused_with_the_way_out() {
    let scene = Scene::new();
    let mut node = used_node(&scene);
    for (format, words) in
        [(1_000_000u32, ["newer grapevine", "upgrade this node"]), (0, ["before its first release", "move"])]
    {
        let meta = TableDefinition::<&str, &[u8]>::new("grapevine");
        let database = Database::create(database(&node)).expect("the node's database");
        let write = database.begin_write().expect("a transaction");
        write.open_table(meta).expect("the table").insert("format", &format.to_be_bytes()[..]).expect("a row");
        write.commit().expect("it fits");
        drop(database);
        node.clear_log();
        assert_refused(node.refuse(), NO, &words);
    }
}

// -- configuration --

#[test]
fn gossip_beyond_loopback_wants_a_key() {
    let scene = Scene::new();
    let mut node = scene.node("node").flag("--advertise", "192.0.2.1:7946");
    node.key = None;
    node.gossip.set_ip([0, 0, 0, 0].into());
    assert_refused(
        node.refuse(),
        USAGE,
        &["--gossip", "without a key", "grapevine key generate", "--key-file", "--insecure"],
    );
    // On loopback no key is needed.
    let mut node = scene.node("local");
    node.key = None;
    node.start();
    // Beyond loopback it is not needed either, if that was requested.
    let mut node = scene.node("open").flag("--advertise", "127.0.0.1:9");
    node.key = None;
    node.gossip.set_ip([0, 0, 0, 0].into());
    node.flags.push("--insecure".to_owned());
    node.start();
}

#[test]
fn everything_wrong_with_a_configuration_is_told_at_once() {
    let scene = Scene::new();
    let file = scene.path("bad.toml");
    let content = "\
name = \"two words\"
zoens = \"zones\"

[dns]
listen = [\"127.0.0.1\", \"127.0.0.1:5399\"]
allow-transfer = [\"192.0.2.0/33\"]

[gossip]
join = 7
";
    fs::write(&file, content).expect("the file is ours");
    for command in [&["serve"][..], &["local-config", "show"]] {
        let output = run(PROGRAM, &[command, &["--config", text(&file), "--workers", "none"]].concat());
        assert_eq!(output.status.code(), Some(USAGE));
        let place = |line: usize| format!("{}:{line}:", file.display());
        let mut words: Vec<String> = [1, 2, 5, 6, 9].map(place).to_vec();
        words.extend(["did you mean zones?", "--workers"].map(str::to_owned));
        assert_says(&said(&output), &words.iter().map(String::as_str).collect::<Vec<_>>());
    }
    fs::write(&file, "name = \"a\"\n[dns\nlisten = []\n").expect("the file is ours");
    let output = run(PROGRAM, &["serve", "--config", text(&file)]);
    assert_eq!(output.status.code(), Some(USAGE));
    assert_says(&said(&output), &[&format!("{}:2:", file.display())]);
    let output = run(PROGRAM, &["serve", "--config", text(&scene.path("missing.toml"))]);
    assert_eq!(output.status.code(), Some(USAGE));
    assert_says(&said(&output), &["missing.toml", "--config"]);
}

#[test]
fn an_unknown_flag_and_an_unknown_command_are_wrong_usage() {
    for arguments in [&["serve", "--jion", "127.0.0.1:1"][..], &["sevre"], &[]] {
        let output = run(PROGRAM, arguments);
        assert_eq!(output.status.code(), Some(USAGE), "{output:?}");
        assert_says(&said(&output), &["Usage:"]);
    }
    assert_says(&said(&run(PROGRAM, &["serve", "--jion", "x"])), &["--join"]);
}

#[test]
fn commands_without_a_daemon_say_so() {
    let scene = Scene::new();
    for command in [&["status"][..], &["zone", "list"], &["zone", "remove", "example.test"], &["metrics"]] {
        let node = scene.node("absent");
        let output = node.ctl(command);
        assert_eq!(output.status.code(), Some(3), "{output:?}");
        assert_says(&said(&output), &["grapevine.sock", "serve"]);
    }
}

// -- a full disk --

/// A small file system for a node's data. It is removed when this is dropped.
pub(crate) struct SmallDisk<'n>(&'n str);

impl SmallDisk<'_> {
    pub(crate) fn mount(path: &str) -> Option<SmallDisk<'_>> {
        SmallDisk::of_size(path, 4)
    }

    /// One of this many mebibytes.
    pub(crate) fn of_size(path: &str, mebibytes: u32) -> Option<SmallDisk<'_>> {
        let size = format!("size={mebibytes}m");
        let mounted = is_root() && run("mount", &["-t", "tmpfs", "-o", &size, "tmpfs", path]).status.success();
        mounted.then_some(SmallDisk(path))
    }
}

impl Drop for SmallDisk<'_> {
    fn drop(&mut self) {
        // Lazily, because a node may still use it after a failed test.
        run("umount", &["-l", self.0]);
    }
}

#[test]
#[ignore = "needs root: mounts a small disk"]
fn an_edit_on_a_full_disk_is_refused_and_nothing_else_suffers() {
    let scene = Scene::new();
    let mut node = scene.node("node");
    let data = text(&node.data).to_owned();
    let _disk = SmallDisk::mount(&data).expect("a small disk: run this test as root");
    let origins: Vec<String> = (0..40).map(|i| format!("zone{i}.test")).collect();
    for origin in &origins {
        node.save(origin, &ZONE.replace("example.test", origin));
    }
    node.start();
    let served = |node: &Node, origin: &str| lookup(node.dns, &format!("www.{origin}."), RecordType::A);
    until("all zones to be served", || origins.iter().all(|origin| served(&node, origin) == ["192.0.2.80"]));
    let is_stored = |zone: &Value| zone["provisional"] == false;
    until("all to be stored", || node.status()["zones"].as_array().expect("a list").iter().all(is_stored));
    let ballast = node.data.join("ballast");
    let mut refused = None;
    let (mut deleted, mut still_served) = (Vec::new(), Vec::new());
    for origin in &origins {
        // The space that the last refusal or edit has returned is filled again.
        fill(&ballast);
        let output = node.ctl(&["zone", "remove", origin, "--yes"]);
        if output.status.success() {
            deleted.push(origin);
            // The deletion is stored, and what follows from it is not.
            still_served.extend(said(&output).contains("still answers for it").then_some(origin));
            continue;
        }
        assert_eq!(output.status.code(), Some(4), "{output:?}");
        refused = Some((origin, said(&output)));
        break;
    }
    let (origin, message) = refused.expect("a full disk takes no more edits");
    // A saved file is an edit too. It waits, and the person is informed.
    let edited = origins.iter().rev().find(|other| !deleted.contains(other)).expect("not all are deleted");
    node.sed(edited, "s/192.0.2.80/192.0.2.81/");
    until("the file to be held", || node.told(&["status"]).contains("free some space"));
    assert_eq!(served(&node, edited), ["192.0.2.80"]);
    assert_says(&message, &["No space left", "free some space", "a restart is not needed"]);
    assert_eq!(served(&node, origin), ["192.0.2.80"], "what could not be deleted goes on");
    for origin in &deleted {
        assert_eq!(served(&node, origin).is_empty(), !still_served.contains(origin), "{origin}");
    }
    assert!(node.metric("edits_refused") >= 1);
    fs::remove_file(&ballast).expect("it is ours");
    node.told(&["zone", "remove", origin, "--yes"]);
    wait_for("the zone to be gone", || match served(&node, origin) {
        gone if gone.is_empty() => Ok(()),
        still => Err(still),
    });
    until("the saved file to be accepted by itself", || served(&node, edited) == ["192.0.2.81"]);
    // The same after a crash.
    node.kill();
    node.start();
    deleted.push(origin);
    until("what it kept to be served", || served(&node, edited) == ["192.0.2.81"]);
    for other in &origins {
        assert_eq!(served(&node, other).is_empty(), deleted.contains(&other), "{other}");
    }
    drop(node);
}

#[test]
#[ignore = "needs root: mounts a small disk"]
fn a_node_whose_disk_is_full_serves_what_it_has_and_catches_up_when_there_is_room() {
    let scene = Scene::new();
    let writer = scene.serving_node("writer");
    let mut full = scene.node("full").joining(&writer);
    let data = text(&full.data).to_owned();
    let _disk = SmallDisk::mount(&data).expect("a small disk: run this test as root");
    full.start();
    until("the zone to be there", || serves_the_example(&full));
    until("its file to be there", || full.read_file(ORIGIN).contains("192.0.2.80"));
    let ballast = full.data.join("ballast");
    let has = |node: &Node, label: String| !lookup(node.dns, &format!("{label}.{ORIGIN}."), RecordType::A).is_empty();
    let troubled = |full: &Node| full.log().contains("edits of other nodes cannot be stored");
    // Long notes, so that the free space in the database is soon used up.
    let long = |i: usize| (0..40).map(|_| format!("\"{i:0>200}\"")).collect::<Vec<_>>().join(" ");
    let mut last = 0;
    while !troubled(&full) {
        fill(&ballast);
        last += 1;
        assert!(last < 500, "the disk never gets full");
        let text = writer.read_file(ORIGIN);
        let kept = text.lines().filter(|line| !line.starts_with("note")).map(|line| {
            format!(
                "{line}
"
            )
        });
        writer.save(
            ORIGIN,
            &format!(
                "{}note TXT {}
step{last} A 192.0.2.1
",
                kept.collect::<String>(),
                long(last)
            ),
        );
        until("the edit to be answered where it was made", || has(&writer, format!("step{last}")));
    }
    assert!(serves_the_example(&full), "what it has is served");
    for i in 1..=5 {
        writer.sed(ORIGIN, &format!("$ a more{i} A 192.0.2.{i}"));
        until("the edit to be answered where it was made", || has(&writer, format!("more{i}")));
    }
    let glance = || writer.told(&["status"]);
    until("others to say which node is behind, and why", || {
        glance().starts_with("full lacks ") && glance().contains(": its disk is full")
    });
    fs::remove_file(&ballast).expect("it is ours");
    wait_for("the node to catch up", || {
        let [here, there] = [&writer, &full].map(|node| node.zone(ORIGIN).map(|zone| zone["digest"].clone()));
        let served = (1..=5).all(|i| has(&full, format!("more{i}")));
        if here == there && served { Ok(()) } else { Err(full.log()) }
    });
    full.kill();
    full.start();
    until("what it kept to be served", || has(&full, "more5".to_owned()));
    drop(full);
}

#[test]
fn a_zone_directory_that_cannot_be_written_is_shown_and_the_edits_are_served() {
    let scene = Scene::new();
    let writer = scene.serving_node("writer");
    let mut reader = unprivileged(&scene, "reader").joining(&writer);
    reader.start();
    until("its file to be there", || reader.read_file(ORIGIN).contains("192.0.2.80"));
    set_mode(&reader.zones, 0o555);
    writer.sed(ORIGIN, "s/192.0.2.80/192.0.2.81/");
    until("the edit to be served", || lookup(reader.dns, "www.example.test.", RecordType::A) == ["192.0.2.81"]);
    until("the trouble to be shown", || {
        let status = reader.told(&["status"]);
        status.contains("cannot be written") && status.contains("Permission denied")
    });
    assert!(reader.read_file(ORIGIN).contains("192.0.2.80"));
    set_mode(&reader.zones, 0o755);
    until("the file to be written after all", || reader.read_file(ORIGIN).contains("192.0.2.81"));
}

/// Writes until nothing fits any more.
pub(crate) fn fill(path: &Path) {
    use std::io::Write;
    let mut file = fs::OpenOptions::new().create(true).append(true).open(path).expect("the file is ours");
    for size in [65536, 4096, 1] {
        while file.write_all(&vec![0; size]).is_ok() {}
    }
}
