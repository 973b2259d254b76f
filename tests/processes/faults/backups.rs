//! Data directories that are backed up and restored, copied, or replaced by an earlier state.

use std::fs;
use std::os::unix::fs::{MetadataExt, symlink};

use hickory_server::proto::rr::RecordType;

use crate::support::client::lookup;
use crate::support::cluster::Cluster;
use crate::support::harness::{Node, ORIGIN, PROGRAM, Scene, ZONE, run, said, text, until};

fn actor(node: &Node) -> Option<String> {
    node.status()["actor"].as_str().map(str::to_owned)
}

/// Adds a record and waits until all live members have it.
fn add(node: &Node, owner: &str) {
    node.told(&["record", "add", ORIGIN, owner, "A", "192.0.2.99", "--wait", "all"]);
}

fn has(node: &Node, owner: &str) -> bool {
    lookup(node.dns, &format!("{owner}.{ORIGIN}."), RecordType::A) == ["192.0.2.99"]
}

#[test]
fn the_files_of_interrupted_attempts_neither_expose_a_backup_nor_prevent_its_restore() {
    let scene = Scene::new();
    let (node, mut restored) = (scene.serving_node("original"), scene.node("restored"));
    add(&node, "before");
    let [file, other] = ["cluster.bak", "other"].map(|name| scene.path(name));
    fs::write(&other, "another file").expect("a file");
    symlink(&other, scene.path("cluster.bak.part")).expect("a link");
    node.told(&["backup", text(&file)]);
    assert_eq!(fs::read(&other).expect("the file"), b"another file");
    assert_eq!(fs::symlink_metadata(&file).expect("the backup").mode(), 0o100_600);

    for leftover in ["grapevine.lock", "grapevine.new"].map(|name| restored.data.join(name)) {
        symlink(&other, &leftover).expect("a link");
        let refused = run(PROGRAM, &["restore", text(&file), "--data", text(&restored.data)]);
        assert!(said(&refused).contains("is not empty"), "{}", said(&refused));
        fs::remove_file(&leftover).and_then(|()| fs::write(&leftover, "1")).expect("a file");
    }
    let output = run(PROGRAM, &["restore", text(&file), "--data", text(&restored.data)]);
    assert!(output.status.success(), "{}", said(&output));
    restored.start();
    until("the zone to be served", || has(&restored, "before"));
}

#[test]
fn a_backup_taken_while_edits_go_on_becomes_a_node_of_its_own() {
    let scene = Scene::new();
    let node = scene.serving_node("original");
    for i in 0..5 {
        add(&node, &format!("before{i}"));
    }
    let file = scene.path("cluster.bak");
    let told = std::thread::scope(|scope| {
        let editor = scope.spawn(|| (0..10).for_each(|i| add(&node, &format!("during{i}"))));
        let told = node.told(&["backup", text(&file)]);
        editor.join().expect("edits go on");
        told
    });
    assert!(told.contains("example.test. serial 20260101"), "{told}");
    assert!(told.contains("1 zone, ") && told.contains("from original of cluster grapevine"), "{told}");
    assert!(told.contains("only the key of that time decrypts"), "{told}");
    assert!(!scene.path("cluster.bak.part").exists());
    add(&node, "after");

    let mut restored = scene.node("restored");
    fs::remove_dir(&restored.data).expect("it is empty");
    let listed = run(PROGRAM, &["restore", text(&file), "--list", "--json"]);
    let listed: serde_json::Value = serde_json::from_slice(&listed.stdout).expect("JSON");
    let output = run(PROGRAM, &["restore", text(&file), "--data", text(&restored.data)]);
    assert!(output.status.success(), "{}", said(&output));
    let again = run(PROGRAM, &["restore", text(&file), "--data", text(&restored.data)]);
    assert_eq!(again.status.code(), Some(1), "{}", said(&again));
    assert!(said(&again).contains("is not empty"), "{}", said(&again));
    // Without other members it serves the backup, with all zones as of one moment, and accepts edits.
    restored.start();
    until("the zone to be served", || has(&restored, "before4"));
    assert!(!has(&restored, "after"));
    let serial = &listed["zones"][0]["serial"];
    let last = node.zone(ORIGIN).expect("the zone")["serial"].as_u64();
    assert!(serial.as_u64() < last);
    until("a serial above the original's", || restored.zone(ORIGIN).is_some_and(|zone| zone["serial"].as_u64() > last));
    let during = (0..10).map(|i| has(&restored, &format!("during{i}"))).collect::<Vec<_>>();
    assert!(during.is_sorted_by(|a, b| a >= b), "a later edit without an earlier one: {during:?}");
    add(&restored, "own");
    until("it to be an actor of its own", || actor(&restored).is_some_and(|own| Some(own) != actor(&node)));
    restored.terminate();
    // It can also join the node that the backup was taken from. Nothing is lost on either side, and no number is used
    // twice.
    let mut restored = restored.joining(&node);
    restored.start();
    until("both to have all", || has(&node, "own") && has(&restored, "after") && has(&restored, "during9"));
    for log in [node.log(), restored.log()] {
        assert!(!log.contains("ERROR"), "{log}");
    }
}

#[test]
fn each_restore_raises_the_serials_above_all_that_were_served() {
    let scene = Scene::new();
    let mut node = scene.serving_node("original");
    node.told(&["view", "add", "inside", "10.0.0.0/8"]);
    node.told(&["zone", "add", "only.test", "--ns", "ns.test.", "--view", "inside"]);
    node.told(&["block", "ads.example"]);
    let file = scene.path("cluster.bak");
    node.told(&["backup", text(&file)]);
    let serials = |node: &Node| {
        let metazone = lookup(node.dns, "catalog.grapevine.invalid.", RecordType::SOA);
        let of_metazone = metazone.first().and_then(|soa| soa.split(' ').nth(2)?.parse().ok());
        let serial = |origin| node.zone(origin).and_then(|zone| zone["serial"].as_u64());
        [serial(ORIGIN), serial("only.test.@inside"), serial("rpz"), of_metazone]
    };
    for (name, age_ms) in [("first", 0), ("second", 60_000)] {
        add(&node, name);
        node.told(&["record", "add", "only.test.@inside", name, "A", "10.0.0.1"]);
        node.told(&["block", &format!("{name}.example")]);
        for number in 0..3 {
            node.told(&["zone", "add", &format!("{name}{number}.test"), "--ns", "ns.test."]);
        }
        let last = serials(&node);
        node.terminate();
        node = scene.node(name);
        assert!(run(PROGRAM, &["restore", text(&file), "--data", text(&node.data)]).status.success());
        // The step depends on the age of the backup, so the second restore is a minute later.
        let marker = node.data.join("restored");
        let taken_ms: u64 = fs::read_to_string(&marker).expect("the restore has left it").parse().expect("a time");
        fs::write(&marker, (taken_ms - age_ms).to_string()).expect("the directory is ours");
        node.start();
        until("higher serials", || serials(&node).iter().zip(&last).all(|(now, last)| last.is_some() && now > last));
        until("the end of the restore", || !marker.exists());
    }
}

#[test]
fn a_stopped_node_is_backed_up_from_its_directory_and_a_running_one_is_not() {
    let scene = Scene::new();
    let mut node = scene.serving_node("alone");
    let file = scene.path("offline.bak");
    let data = node.data.clone();
    let offline = ["backup", text(&file), "--data", text(&data)];
    let refused = run(PROGRAM, &offline);
    assert_eq!(refused.status.code(), Some(1), "{}", said(&refused));
    assert!(said(&refused).contains("in use by another grapevine"), "{}", said(&refused));
    assert!(!file.exists());
    node.terminate();
    let output = run(PROGRAM, &offline);
    assert!(output.status.success() && said(&output).contains("a stopped node"), "{}", said(&output));
    let mut bytes = fs::read(&file).expect("the backup");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&file, bytes).expect("the backup");
    let refused = run(PROGRAM, &["restore", text(&file), "--data", text(&scene.path("new"))]);
    assert_eq!(refused.status.code(), Some(1), "{}", said(&refused));
    assert!(said(&refused).contains("damaged") && !scene.path("new").exists(), "{}", said(&refused));
}

#[test]
fn a_backup_replaces_only_a_regular_file() {
    let scene = Scene::new();
    let node = scene.serving_node("alone");
    assert!(run("mkfifo", &[text(&scene.path("pipe"))]).status.success());
    fs::create_dir(scene.path("directory")).expect("the directory is ours");
    for name in ["pipe", "directory"] {
        let refused = node.ctl(&["backup", text(&scene.path(name))]);
        assert!(!refused.status.success() && said(&refused).contains("not a regular file"), "{}", said(&refused));
        assert!(!scene.path(name).is_file() && !scene.path(&format!("{name}.part")).exists(), "{name}");
    }
}

#[test]
fn a_backup_replaces_a_link_and_keeps_the_older_backup_behind_it() {
    let scene = Scene::new();
    let node = scene.serving_node("alone");
    let [link, target] = ["latest.bak", "monday.bak"].map(|name| scene.path(name));
    fs::write(&target, "an older backup").expect("the directory is ours");
    symlink(&target, &link).expect("the directory is ours");
    node.told(&["backup", text(&link)]);
    assert!(said(&run(PROGRAM, &["restore", "--list", text(&link)])).contains(ORIGIN));
    assert_eq!(fs::read_to_string(&target).expect("it stays"), "an older backup");
}

#[test]
fn a_whole_cluster_comes_back_from_one_backup() {
    let scene = Scene::new();
    let node = scene.serving_node("lost");
    add(&node, "kept");
    node.save(ORIGIN, &(node.read_file(ORIGIN) + "byhand A 192.0.2.99\n"));
    until("the edit of the file", || has(&node, "byhand"));
    let file = scene.path("all.bak");
    node.told(&["backup", text(&file)]);
    drop(node);
    let mut first = scene.node("first");
    let output = run(PROGRAM, &["restore", text(&file), "--data", text(&first.data)]);
    assert!(output.status.success(), "{}", said(&output));
    first.start();
    let mut second = scene.node("second").joining(&first);
    second.start();
    until("both to serve it", || has(&first, "kept") && has(&second, "kept"));
    until("both to have its file", || first.file(ORIGIN).exists() && second.file(ORIGIN).exists());
    until("both to have its file", || first.file(ORIGIN).exists() && second.file(ORIGIN).exists());
    add(&second, "new");
    assert!(has(&first, "new") && first.read_file(ORIGIN).contains("kept"));
}

#[test]
fn a_copied_data_directory_beside_the_original_edits_as_another() {
    let mut cluster = Cluster::start(2);
    add(&cluster.nodes[1], "first");
    cluster.nodes[1].terminate();
    let scene = Scene::new();
    let mut clone = scene.node("clone").joining(&cluster.nodes[0]);
    clone.key.clone_from(&cluster.nodes[0].key);
    fs::copy(cluster.nodes[1].data.join("grapevine.redb"), clone.data.join("grapevine.redb")).expect("a copy");
    cluster.nodes[1].start();
    clone.start();
    assert!(clone.log().contains("this data directory is a copy"), "{}", clone.log());
    assert!(!cluster.nodes[1].log().contains("is a copy"));
    until("all to be there", || cluster.nodes[0].sees_alive(3) && clone.sees_alive(3));
    add(&clone, "there");
    add(&cluster.nodes[1], "here");
    cluster.nodes.push(clone);
    cluster.await_equal();
    assert!(cluster.nodes.iter().all(|node| has(node, "there") && has(node, "here")));
    assert_ne!(actor(&cluster.nodes[1]), actor(&cluster.nodes[2]));
    assert!(cluster.nodes.iter().all(|node| !node.log().contains("ERROR")));
}

/// Like a snapshot of a virtual machine: the same file with yesterday's bytes.
#[test]
fn a_node_put_back_in_place_notices_and_uses_no_number_twice() {
    let mut cluster = Cluster::start(3);
    add(&cluster.nodes[1], "first");
    until("it to be an actor", || actor(&cluster.nodes[1]).is_some());
    let before = actor(&cluster.nodes[1]);
    cluster.nodes[1].terminate();
    let file = cluster.nodes[1].data.join("grapevine.redb");
    let yesterday = fs::read(&file).expect("the store");
    cluster.nodes[1].start();
    // A restarted node keeps its actor only if it has the edits of all members.
    cluster.nodes[1].await_in_sync(3);
    add(&cluster.nodes[1], "second");
    add(&cluster.nodes[1], "third");
    assert_eq!(actor(&cluster.nodes[1]), before);
    cluster.nodes[1].kill();
    fs::write(&file, yesterday).expect("the store");
    cluster.nodes[1].start();
    until("it to be noticed", || cluster.nodes[1].log().contains("this node continues as a new actor"));
    assert!(!cluster.nodes[1].log().contains("is a copy"));
    cluster.await_equal();
    add(&cluster.nodes[1], "fourth");
    cluster.await_equal();
    for node in &cluster.nodes {
        assert!(["first", "second", "third", "fourth"].iter().all(|owner| has(node, owner)), "{}", node.name);
        assert!(!node.log().contains("ERROR"), "{}", node.log());
    }
    assert_ne!(actor(&cluster.nodes[1]), before);
}

#[test]
#[ignore = "needs root: mounts a file system"]
fn a_node_does_not_start_where_it_cannot_write() {
    let scene = Scene::new();
    let mut node = scene.node("fixed");
    node.save(ORIGIN, ZONE);
    let data = node.data.display().to_string();
    let script = format!("mount -t tmpfs none {data} && mount -o remount,ro {data} && exec \"$@\"");
    node.wrapper = ["unshare", "-m", "sh", "-c", &script, "sh", PROGRAM].map(str::to_owned).to_vec();
    let (code, log) = node.refuse();
    assert_ne!(code, 0);
    assert!(log.contains("Read-only file system") && log.contains("--data"), "{log}");
}
