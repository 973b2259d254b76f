//! Zone files that are saved while their zones change.

use std::fs;

use super::fixture::*;

#[test]
fn a_file_that_is_saved_right_after_the_deletion_of_its_zone_creates_it_again() {
    for (is_missing, address) in [(false, "192.0.2.80"), (false, "192.0.2.81"), (true, "192.0.2.80")] {
        let cluster = Cluster::start(2);
        let node = &cluster.nodes[0];
        if is_missing {
            node.kill();
            fs::remove_file(node.file(ORIGIN)).expect("the file exists");
            node.start();
            until("the missing file to be reported", || node.status()["held"][0].is_object());
        }
        node.told(&["zone", "remove", ORIGIN, "--yes"]);
        node.save_zone(ORIGIN, &ZONE.replace("192.0.2.80", address));
        cluster.await_answer("www.example.test.", "A", &[address]);
        cluster.await_files(ORIGIN);
    }
}

#[test]
fn a_file_that_is_saved_right_before_the_deletion_of_its_zone_goes_with_it() {
    let cluster = Cluster::start(2);
    let node = &cluster.nodes[0];
    node.save_zone(ORIGIN, &ZONE.replace("192.0.2.80", "192.0.2.81"));
    node.told(&["zone", "remove", ORIGIN, "--yes"]);
    until("the files to be renamed", || cluster.running().all(|node| !node.file(ORIGIN).exists()));
    cluster.await_answer("www.example.test.", "A", &[]);
}

#[test]
fn a_second_file_with_the_usual_name_replaces_the_first_one_at_once() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let text = |address| format!("@ 60 SOA ns.example. admin.example. 1 1 1 1 1\n@ NS ns.example.\nwww A {address}\n");
    node.save("zones/db.a.test", &text("192.0.2.1"));
    until("the marker", || {
        fs::read_to_string(node.home.join("zones/db.a.test")).is_ok_and(|it| it != text("192.0.2.1"))
    });
    node.told(&["zone", "wait", "a.test", "--converged"]);
    node.save_zone("a.test", &text("192.0.2.2"));
    cluster.await_answer("www.a.test.", "A", &["192.0.2.2"]);
    node.run_all("record add a.test new A 192.0.2.3");
    until("the edit in the new file", || node.read_file("a.test").contains("192.0.2.3"));
    let status = node.ctl(&["status"]).stdout;
    assert!(status.starts_with("a file or directory on node1 ") && status.contains("db.a.test"), "{status}");
}

#[test]
fn hard_linked_files_go_with_their_zones() {
    let (scene, origins) = (Scene::new(), ["a.test", "b.test"]);
    let node = scene.node("node1");
    node.save_zone(origins[0], "@ 60 SOA ns.example. admin.example. 1 1 1 1 1\n@ NS ns.example.\n");
    fs::hard_link(node.file(origins[0]), node.file(origins[1])).expect("one file system");
    node.start();
    for origin in origins {
        node.told(&["zone", "wait", origin, "--converged"]);
        node.told(&["zone", "remove", origin, "--yes"]);
        until("the file to be renamed", || !node.file(origin).exists());
    }
}

#[test]
fn a_save_that_ends_a_hard_link_is_an_edit_of_the_previous_text() {
    for (saves, is_stopped) in [(1, false), (1, true), (2, false), (2, true)] {
        let cluster = Cluster::start(1);
        let (node, backup) = (&cluster.nodes[0], cluster.scene.path("backup"));
        cluster.await_files(ORIGIN);
        let (marked, address) = (node.read_file(ORIGIN), |save: u8| format!("192.0.2.{}", 80 + save));
        let text = |save| marked.replace(&address(0), &address(save));
        fs::hard_link(node.file(ORIGIN), &backup).expect("one file system");
        for save in 1..=saves {
            fs::write(&backup, text(save)).expect("the directory is ours");
            cluster.await_answer("www.example.test.", "A", &[&address(save)]);
        }
        node.run("record add example.test own A 10.4.0.8");
        until("the report", || node.status().to_string().contains("a hard link shares it"));
        if is_stopped {
            node.terminate();
        }
        node.save_zone(ORIGIN, &text(9));
        if is_stopped {
            node.start();
        }
        until("the zone in its own file", || node.read_file(ORIGIN).contains("10.4.0.8"));
        assert_eq!(node.lookup("www.example.test.", "A"), [address(9)], "{saves} saves, stopped: {is_stopped}");
        // The editor is still open.
        node.run("record add example.test later A 10.4.0.9");
        node.save_zone(ORIGIN, &text(10));
        cluster.await_answer("www.example.test.", "A", &[&address(10)]);
        assert_eq!(["own", "later"].map(|it| node.lookup(&format!("{it}.example.test."), "A").len()), [1, 1]);
    }
}

#[test]
fn a_generated_file_that_ends_a_hard_link_keeps_the_records_of_others() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    node.run("record add example.test own A 10.4.0.8");
    until("the record in the file", || node.read_file(ORIGIN).contains("10.4.0.8"));
    fs::hard_link(node.file(ORIGIN), cluster.scene.path("backup")).expect("one file system");
    node.terminate();
    node.start();
    node.run("record add example.test later A 10.4.0.9");
    until("the report", || node.status().to_string().contains("a hard link shares it"));
    node.save_zone(ORIGIN, &ZONE.replace("192.0.2.80", "192.0.2.81"));
    cluster.await_answer("www.example.test.", "A", &["192.0.2.81"]);
    assert_eq!(node.lookup("own.example.test.", "A"), ["10.4.0.8"]);
}

#[test]
fn the_last_zone_of_a_generated_file_keeps_no_earlier_generation() {
    let (scene, origins) = (Scene::new(), ["a.test", "b.test"]);
    let node = scene.node("node1");
    let text = |host| format!("@ 60 SOA ns.example. admin.example. 1 1 1 1 1\n@ NS ns.example.\n{host} A 10.4.0.8\n");
    let expect = |host| {
        until("the generation", || !node.lookup(&format!("{host}.a.test."), "A").is_empty());
        assert_eq!(node.run("zone show a.test").matches("10.4.0.8").count(), 1, "{host}");
    };
    node.save_zone(origins[0], &text("first"));
    fs::hard_link(node.file(origins[0]), node.file(origins[1])).expect("one file system");
    node.start();
    expect("first");
    fs::write(node.file(origins[0]), text("second")).expect("the directory is ours");
    expect("second");
    node.told(&["zone", "remove", origins[1], "--yes"]);
    until("the marker", || node.read_file(origins[0]).contains("; grapevine:"));
    node.save_zone(origins[0], &text("third"));
    expect("third");
}

#[test]
fn a_generated_file_with_a_hard_link_replaces_its_records_also_after_a_restart() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let generate = |host: &str| fs::write(node.file(ORIGIN), format!("{ZONE}{host} A 10.4.0.8\n")).expect("it is ours");
    let expect = |host: &str| {
        cluster.await_answer(&format!("{host}.example.test."), "A", &["10.4.0.8"]);
        assert_eq!(node.run("zone show example.test").matches("10.4.0.8").count(), 1, "{host}");
        assert_eq!(node.zone(ORIGIN).expect("the zone")["drift"], 0, "{host}");
    };
    cluster.await_files(ORIGIN);
    fs::hard_link(node.file(ORIGIN), cluster.scene.path("backup")).expect("one file system");
    generate("first");
    expect("first");
    node.run("record add example.test own A 10.4.0.9");
    generate("second");
    expect("second");
    node.terminate();
    generate("third");
    node.start();
    expect("third");
    fs::remove_file(cluster.scene.path("backup")).expect("it is ours");
    until("the marker", || node.read_file(ORIGIN).contains("; grapevine:"));
    generate("fourth");
    expect("fourth");
    assert_eq!(node.lookup("own.example.test.", "A"), ["10.4.0.9"]);
}

#[test]
fn the_first_save_of_a_newly_shared_file_removes_the_records_of_others_only_if_its_author_saw_them() {
    for keeps_marker in [false, true] {
        let cluster = Cluster::start(1);
        let node = &cluster.nodes[0];
        let generated = "@ 60 SOA ns.example. admin.example. 1 1 1 1 1\n@ NS ns.example.\n";
        node.save_zone("a.test", generated);
        node.run_all("zone wait a.test --converged\nrecord add a.test own A 10.4.0.8");
        until("the record in the file", || node.read_file("a.test").contains("10.4.0.8"));
        std::os::unix::fs::symlink(node.file("a.test"), node.file("b.test")).expect("the directory is ours");
        until("the parked zone", || node.serial("b.test").is_some());
        let text = if keeps_marker { node.read_file("a.test").replace("own ", ";") } else { generated.to_owned() };
        node.save_zone("a.test", &format!("{text}new A 10.4.0.9\n"));
        cluster.await_answer("new.a.test.", "A", &["10.4.0.9"]);
        assert_eq!(node.lookup("own.a.test.", "A").is_empty(), keeps_marker);
    }
}

#[test]
fn a_directory_link_that_is_switched_back_leaves_no_drift() {
    let cluster = Cluster::start(1);
    let (node, link) = (&cluster.nodes[0], cluster.nodes[0].home.join("zones"));
    node.terminate();
    fs::rename(&link, node.home.join("first"))
        .and_then(|()| std::os::unix::fs::symlink("first", &link))
        .expect("a link");
    node.save(format!("second/{ORIGIN}.zone"), &ZONE.replace("192.0.2.80", "192.0.2.81"));
    node.start();
    for (release, address) in [("second", "192.0.2.81"), ("first", "192.0.2.80")] {
        node.run("zone wait example.test --converged");
        fs::remove_file(&link).and_then(|()| std::os::unix::fs::symlink(release, &link)).expect("a link");
        cluster.await_answer("www.example.test.", "A", &[address]);
        cluster.await_files(ORIGIN);
        assert_eq!(node.zone(ORIGIN).expect("the zone")["drift"], 0, "{release}");
    }
}
