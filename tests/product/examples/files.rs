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
