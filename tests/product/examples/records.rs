//! Records that operators and their scripts edit directly on running nodes.

use std::time::Duration;

use grapevine_control::cli::Exit;

use super::fixture::*;
use crate::world::Message;

#[test]
fn an_edit_that_waited_for_all_is_answered_by_every_node_at_once() {
    let cluster = Cluster::start(5);
    for i in 0..20 {
        let (author, owner, address) = (&cluster.nodes[i % 5], format!("new{i}"), format!("10.1.0.{i}"));
        let told = author.told(&["record", "add", ORIGIN, &owner, "300", "A", &address, "--wait", "all"]);
        assert!(told.contains(&format!("+ {owner}.{ORIGIN}. 300 IN A {address}\n")), "{told}");
        assert!(told.contains("stored on 5 of 5 members"), "{told}");
        for node in &cluster.nodes {
            let answer = node.lookup(&format!("{owner}.{ORIGIN}"), "A");
            assert_eq!(answer, [&address[..]], "{} right after the edit on {}", node.name, author.name);
        }
    }
    cluster.await_equal();
    cluster.await_files(ORIGIN);
}

#[test]
fn an_empty_argument_removes_nothing() {
    let node = &Cluster::start(1).nodes[0];
    node.run_all(&format!("local add nas.lan A 10.0.0.1\nrecord add {ORIGIN} mx A 192.0.2.9"));
    let before = node.run("change list");
    for words in [
        &["record", "remove", ORIGIN, "www", "A", ""][..],
        &["record", "remove", ORIGIN, "www", " "],
        &["record", "remove", ORIGIN, "", "MX"],
        &["record", "remove", ORIGIN, "", "TXT", "first"],
        &["local", "remove", "nas.lan", "A", ""],
        &["record", "batch", ORIGIN, "remove", "www", "A", ""],
        &["record", "batch", ORIGIN, "remove", "", "MX"],
        &["record", "batch", ORIGIN, "remove www", ""],
    ] {
        assert_eq!(node.ctl(words).exit, Exit::Usage, "{words:?}");
    }
    assert!(node.told(&["record", "remove", ORIGIN, "note", "TXT", ""]).contains("it has no such record"));
    assert_eq!(node.run("change list"), before);
}

#[test]
fn the_arguments_of_a_batch_mean_the_same_as_those_of_its_verb() {
    let node = &Scene::new().serving_node("one");
    for (verb, words) in [
        ("add", &["x", "", "A", "192.0.2.5"][..]),
        ("add", &["x", "TXT", ""]),
        ("add", &["x", "TXT", "a;b c"]),
        ("set", &["mx", "A", "192.0.2.5", "192.0.2.6"]),
        ("remove", &["note", "TXT", ""]),
    ] {
        let said = |head: &[&str]| node.told(&[&["record"], head, words, &["--dry-run"]].concat());
        assert_eq!(said(&["batch", ORIGIN, verb]), said(&[verb, ORIGIN]));
    }
}

#[test]
fn an_nsec_record_needs_a_type() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run(&format!("access add {CLIENT} update all"));
    let update = Message::update(ORIGIN, true, "x.example.test", "NSEC", "y.example.test.");
    assert_eq!(node.exchange(CLIENT, &[update])[0].answer().rcode, "REFUSED");
    assert!(node.ctl(&["record", "add", ORIGIN, "x", "NSEC", "y"]).said().contains("no types"));
}

#[test]
fn an_obsolete_type_from_an_update_is_written_and_can_be_removed() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run(&format!("access add {CLIENT} update all"));
    for rtype in ["MD", "MF"] {
        assert!(node.ctl(&["record", "add", ORIGIN, "x", rtype, "a."]).said().contains("obsolete"));
        let update = Message::update(ORIGIN, true, "x.example.test", rtype, "a.");
        assert_eq!(node.exchange(CLIENT, &[update])[0].answer().rcode, "NOERROR");
        let is_written = || node.read_file(ORIGIN).contains(r"\# 3 016100");
        until("the record in the file", is_written);
        let applied = node.command(&["apply", ORIGIN, "-", "--dry-run"], &node.told(&["zone", "show", ORIGIN]));
        assert!(applied.is_ok(), "{}", applied.said());
        node.told(&["record", "remove", ORIGIN, "x", rtype]);
        until("its removal from the file", || !is_written());
    }
}

#[test]
fn an_unsigned_update_is_applied_once_although_a_minute_ends_before_its_retransmission() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run(&format!("access add {CLIENT} update all"));
    let send_after = |seconds| {
        scene.world.run_for(Duration::from_secs(seconds));
        let update = Message::update(ORIGIN, true, "new.example.test", "A", "192.0.2.9");
        assert_eq!(node.exchange(CLIENT, &[update])[0].answer().rcode, "NOERROR");
        node.lookup("new.example.test", "A").len()
    };
    // Ten seconds before the end of a minute.
    assert_eq!(send_after(110 - scene.world.unix_time().as_secs() % 60), 1);
    node.told(&["record", "remove", ORIGIN, "new", "A"]);
    assert_eq!(send_after(20), 0);
    assert_eq!(send_after(45), 1, "after a minute, it is another update");
}
