//! Seeing and deciding on one node about the zone files of another, and waits that cover saves on any node.

use std::io::Write;
use std::time::Duration;

use hickory_server::proto::rr::RecordType;

use crate::support::client::lookup;
use crate::support::cluster::Cluster;
use crate::support::harness::{Node, ORIGIN, Scene, ZONE, rounds, said, text, until, wait_for, word};

/// Waits for convergence on a node. Returns the exit code and the output.
fn converge(node: &Node, origin: &str) -> (Option<i32>, String) {
    let output = node.ctl(&["zone", "wait", origin, "--converged", "--timeout", "40s"]);
    (output.status.code(), said(&output))
}

fn addresses(node: &Node, label: &str, origin: &str) -> Vec<String> {
    lookup(node.dns, &format!("{label}.{origin}."), RecordType::A)
}

#[test]
fn a_wait_right_after_a_save_returns_when_every_node_serves_it() {
    let cluster = Cluster::start(3);
    for round in 0..rounds(30) {
        let (saved_on, waits_on) = (&cluster.nodes[round % 3], &cluster.nodes[(round / 3) % 3]);
        let address = format!("10.9.0.{round}");
        saved_on.sed(ORIGIN, &format!("s/^www .*/www 300 IN A {address}/"));
        let (code, text) = converge(waits_on, ORIGIN);
        assert_eq!(code, Some(0), "round {round}: {text}");
        for node in &cluster.nodes {
            assert_eq!(addresses(node, "www", ORIGIN), [address.as_str()], "round {round} on {}", node.name);
        }
        // The next save starts from the served zone.
        cluster.await_files(ORIGIN);
    }
    // A first save creates a zone that exists nowhere yet.
    cluster.nodes[2].save("new.test", &ZONE.replace(ORIGIN, "new.test"));
    let (code, text) = converge(&cluster.nodes[0], "new.test");
    assert_eq!(code, Some(0), "{text}");
    assert!(cluster.nodes.iter().all(|node| addresses(node, "www", "new.test") == ["192.0.2.80"]));
}

#[test]
fn a_held_file_is_shown_on_every_node_and_decided_about_from_any() {
    let cluster = Cluster::start(3);
    let [first, second, third] = &cluster.nodes[..] else { panic!("three nodes") };
    second.sed(ORIGIN, "s/192.0.2.80/192.0.2.800/");
    let line = second.read_file(ORIGIN).lines().position(|line| line.contains("192.0.2.800")).expect("it is there") + 1;
    let place = format!("example.test.zone:{line}:");
    let (code, text) = converge(first, ORIGIN);
    assert_eq!(code, Some(1), "{text}");
    assert!(text.contains("is held on node2") && text.contains(&place), "{text}");
    for node in [first, third] {
        let status = node.status();
        assert_eq!((&status["held"], &status["silent"]), (&serde_json::json!([]), &serde_json::json!([])));
        let held = &status["held_elsewhere"][0];
        assert_eq!((word(&held["node"]), word(&held["origin"])), ("node2".to_owned(), format!("{ORIGIN}.")));
        assert_eq!(held["diagnostics"][0]["line"], line);
        let text = node.told(&["status"]);
        assert!(text.contains("node2") && text.contains(&place), "{text}");
    }
    let refused = third.ctl(&["zone", "approve", ORIGIN]);
    assert_eq!(refused.status.code(), Some(4), "a file with errors cannot be approved: {}", said(&refused));
    let text = third.told(&["zone", "reject", ORIGIN]);
    assert!(text.contains("on node2: the file is restored"), "{text}");
    assert!(!second.read_file(ORIGIN).contains("192.0.2.800"));
    let (code, text) = converge(first, ORIGIN);
    assert_eq!(code, Some(0), "{text}");
    assert_eq!(first.status()["held_elsewhere"], serde_json::json!([]));
}

#[test]
fn a_command_that_waits_for_all_members_covers_saves_and_tells_of_a_held_one() {
    let cluster = Cluster::start(2);
    let [first, second] = &cluster.nodes[..] else { panic!("two nodes") };
    let add = |label: &str| first.ctl(&["record", "add", ORIGIN, label, "A", "10.7.0.1", "--wait", "all"]);
    for round in 0..5 {
        let label = format!("saved{round}");
        first.save(ORIGIN, &(first.read_file(ORIGIN) + &format!("{label} A 10.7.0.2\n")));
        assert!(add(&format!("added{round}")).status.success());
        assert_eq!(addresses(second, &label, ORIGIN), ["10.7.0.2"], "it was saved before the command began");
        cluster.await_files(ORIGIN);
    }
    second.save(ORIGIN, &(second.read_file(ORIGIN) + "wrong A 10.7.0.999\n"));
    let output = add("last");
    assert_eq!(output.status.code(), Some(5), "{}", said(&output));
    assert!(said(&output).contains("is held on node2") && said(&output).contains("error"), "{}", said(&output));
    assert_eq!(addresses(second, "last", ORIGIN), ["10.7.0.1"], "the edit itself is made");
    let file = cluster.scene.path("deployed");
    std::fs::write(&file, format!("{ZONE}deployed A 10.7.0.3\n")).expect("it is ours");
    let output = first.ctl(&["apply", ORIGIN, text(&file), "--together", "--wait", "all"]);
    assert!(output.status.code() == Some(5) && said(&output).contains("is held on node2"), "{}", said(&output));
}

#[test]
fn a_wait_for_all_members_tells_of_a_save_that_is_not_complete_in_time() {
    let cluster = Cluster::start(2);
    let [first, second] = &cluster.nodes[..] else { panic!("two nodes") };
    cluster.await_files(ORIGIN);
    let mut file = std::fs::File::options().append(true).open(second.file(ORIGIN)).expect("it is there");
    file.write_all(b"; first\n").expect("room");
    let output = std::thread::scope(|scope| {
        let command = scope.spawn(|| {
            first.ctl(&["record", "add", ORIGIN, "new", "A", "10.7.0.1", "--wait", "all", "--timeout", "3s"])
        });
        while !command.is_finished() {
            file.write_all(b"; more\n").expect("room");
            std::thread::sleep(Duration::from_millis(5));
        }
        command.join().expect("no panic")
    });
    assert_eq!(output.status.code(), Some(5), "{}", said(&output));
    assert!(said(&output).contains("may still be waiting on node2"), "{}", said(&output));
}

#[test]
fn a_wait_for_all_members_includes_the_first_sync_of_a_joining_one() {
    let scene = Scene::new();
    let mut first = scene.node("first");
    for origin in (0..500).map(|number| format!("zone{number}.test")) {
        first.save(&origin, &ZONE.replace(ORIGIN, &origin));
    }
    first.start();
    let mut joining = scene.node("joining").joining(&first);
    joining.launch();
    until("the new member", || first.sees_alive(2));
    first.told(&["record", "add", "zone1.test", "new", "A", "10.7.0.1", "--wait", "all", "--timeout", "120s"]);
    assert_eq!(addresses(&joining, "new", "zone1.test"), ["10.7.0.1"]);
}

#[test]
fn a_missing_file_deletes_its_zone_only_when_that_is_confirmed() {
    let cluster = Cluster::start(3);
    let [first, second, _] = &cluster.nodes[..] else { panic!("three nodes") };
    std::fs::remove_file(second.file(ORIGIN)).expect("it is there");
    let shown = wait_for("the missing file to be shown elsewhere", || {
        let status = first.status();
        status["held_elsewhere"].get(0).cloned().ok_or(status)
    });
    assert_eq!(shown["missing"], true);
    for node in [first, second] {
        let refused = node.ctl(&["zone", "approve", ORIGIN]);
        let text = said(&refused);
        assert_eq!(refused.status.code(), Some(2), "{text}");
        assert!(text.contains("on every node") && text.contains("--yes"), "{text}");
    }
    assert!(cluster.nodes.iter().all(|node| !addresses(node, "www", ORIGIN).is_empty()), "nothing was deleted");
    first.told(&["zone", "approve", ORIGIN, "--yes"]);
    until("the zone to be gone everywhere", || cluster.nodes.iter().all(|node| node.zone(ORIGIN).is_none()));
}
