//! The history of a zone on the command line: who changed what, older versions, rollbacks, and conflicts after
//! concurrent edits.

use hickory_server::proto::rr::RecordType;
use serde_json::Value;

use crate::support::client::lookup;
use crate::support::cluster::Cluster;
use crate::support::harness::{Node, ORIGIN, Scene, ZONE, said, text, until, wait_for, word};

fn json(node: &Node, arguments: &[&str]) -> Value {
    serde_json::from_str(&node.told(&[arguments, &["--json"]].concat())).expect("JSON")
}

/// The served serial. The status may be a moment older.
fn serial(node: &Node) -> u64 {
    let soa = lookup(node.dns, "example.test.", RecordType::SOA);
    let serial = soa.first().and_then(|soa| soa.split_whitespace().nth(2)).expect("an SOA");
    serial.parse().expect("a number")
}

fn log(node: &Node) -> Vec<Value> {
    json(node, &["zone", "log", ORIGIN])["entries"].as_array().expect("a list").clone()
}

fn kinds(node: &Node) -> Vec<String> {
    log(node).iter().map(|entry| word(&entry["what"])).collect()
}

/// The records of the zone in the node's output, in the format of a zone file.
fn records(node: &Node, arguments: &[&str]) -> String {
    node.told(&[&["zone", "show", ORIGIN], arguments].concat())
}

fn www(node: &Node) -> Vec<String> {
    lookup(node.dns, "www.example.test.", RecordType::A)
}

#[test]
fn the_log_tells_who_changed_what_and_every_version_can_be_shown_and_gone_back_to() {
    let mut cluster = Cluster::start(2);
    let start = serial(&cluster.nodes[0]);
    let me = String::from_utf8(crate::support::harness::run("id", &["-un"]).stdout).expect("a name").trim().to_owned();
    let mut versions = vec![(start, records(&cluster.nodes[0], &[]))];
    for (author, script, answer) in
        [(0, "s/192.0.2.80/192.0.2.81/", "192.0.2.81"), (1, "s/192.0.2.81/192.0.2.82/", "192.0.2.82")]
    {
        cluster.nodes[author].sed(ORIGIN, script);
        cluster.await_answer("www.example.test.", RecordType::A, &[answer]);
        cluster.await_equal();
        cluster.await_files(ORIGIN);
        versions.push((serial(&cluster.nodes[0]), records(&cluster.nodes[0], &[])));
    }
    for node in &cluster.nodes {
        let entries = log(node);
        assert_eq!(kinds(node), ["edit", "edit", "created"], "{entries:#?}");
        assert_eq!((&entries[0]["node"], &entries[1]["node"]), (&"node2".into(), &"node1".into()));
        assert_eq!((&entries[0]["who"], &entries[0]["via"]), (&me.as_str().into(), &"file".into()));
        assert_eq!(entries[0]["note"], "example.test.zone");
        let changes = &entries[0]["changes"];
        assert_eq!(changes[0], "-www.example.test. 300 IN A 192.0.2.81");
        assert_eq!(changes[1], "+www.example.test. 300 IN A 192.0.2.82");
        for (at, text) in &versions {
            assert_eq!(records(node, &["--at", &at.to_string()]), *text, "{} at {at}", node.name);
        }
        let said = node.told(&["zone", "log", ORIGIN, "-n", "1"]);
        assert!(said.contains(&format!("by {me} on node2, file: example.test.zone (-1 +1)")), "{said}");
    }

    let here = &cluster.nodes[0];
    let ends = [versions[0].0.to_string(), versions[2].0.to_string()];
    let diff = here.told(&["zone", "diff", ORIGIN, &ends[0], &ends[1]]);
    assert!(
        diff.contains("\n-www.example.test. 300 IN A 192.0.2.80\n+www.example.test. 300 IN A 192.0.2.82\n"),
        "{diff}"
    );
    let blame = json(here, &["zone", "blame", ORIGIN, "www.example.test"]);
    let record = &blame["records"][0];
    assert_eq!((&record["serial"], &record["edit"]["node"]), (&versions[2].0.into(), &"node2".into()), "{blame}");
    let whole = here.told(&["zone", "blame", ORIGIN]);
    assert!(whole.contains(&format!("serial {start}, with the zone's first content")), "{whole}");

    let missing = here.ctl(&["zone", "show", ORIGIN, "--at", "4000000000"]);
    assert_eq!(missing.status.code(), Some(4));
    assert!(said(&missing).contains(&format!("nearest that it can show: {}", versions[2].0)), "{}", said(&missing));

    let plan = here.told(&["zone", "rollback", ORIGIN, &ends[0], "--dry-run"]);
    assert!(
        plan.contains("+www.example.test. 300 IN A 192.0.2.80\n") && plan.contains("nothing was changed"),
        "{plan}"
    );
    let done = here.told(&["zone", "rollback", ORIGIN, &ends[0]]);
    assert!(done.contains(&format!("its serial is now {}", versions[2].0 + 1)), "{done}");
    cluster.await_answer("www.example.test.", RecordType::A, &["192.0.2.80"]);
    cluster.await_equal();
    let entry = &log(&cluster.nodes[1])[0];
    assert_eq!((&entry["note"], &entry["who"]), (&format!("rollback to serial {}", ends[0]).into(), &me.into()));

    // The history survives kills completely.
    let before = log(&cluster.nodes[0]);
    cluster.nodes[0].kill();
    cluster.nodes[0].start();
    assert_eq!(log(&cluster.nodes[0]), before);
    assert_eq!(records(&cluster.nodes[0], &["--at", &ends[1]]), versions[2].1);
}

#[test]
fn of_two_clusters_joined_the_incarnation_that_lost_can_be_read_and_dropped() {
    let scene = Scene::new();
    let mut one = scene.serving_node("one");
    let mut two = scene.node("two");
    two.save(ORIGIN, &ZONE.replace("192.0.2.80", "192.0.2.99").replace("2026010100", "2026010105"));
    two.start();
    until("the other zone", || www(&two) == ["192.0.2.99"]);
    one.terminate();
    let gossip = two.gossip;
    one = one.flag("--join", gossip);
    one.start();
    wait_for("the higher serial to win on both", || {
        let found = (www(&one), www(&two));
        if found.0 == ["192.0.2.99"] && found.0 == found.1 { Ok(()) } else { Err(found) }
    });
    for node in [&one, &two] {
        let others = wait_for("the other incarnation to be here", || {
            let zone = json(node, &["conflict", "list"])["zones"][0].clone();
            if zone["others"][0]["records"].is_number() { Ok(zone["others"].clone()) } else { Err(zone) }
        });
        let id = word(&others[0]["incarnation"]);
        assert!(records(node, &["--incarnation", &id]).contains("192.0.2.80"), "{others}");
    }
    assert!(kinds(&one).contains(&"switched".to_owned()), "{:?}", kinds(&one));
    let zone = &json(&one, &["conflict", "list"])["zones"][0];
    let served = word(&zone["served"]["incarnation"]);
    let refused = one.ctl(&["zone", "incarnation", "remove", ORIGIN, &served]);
    assert_eq!(refused.status.code(), Some(4), "{}", said(&refused));
    let id = word(&zone["others"][0]["incarnation"]);
    one.told(&["zone", "incarnation", "remove", ORIGIN, &id[..8]]);
    for node in [&one, &two] {
        until("no conflict to be left", || node.told(&["conflict", "list"]) == "no conflicts\n");
        assert_eq!(www(node), ["192.0.2.99"]);
    }
}

#[test]
fn the_history_keeps_no_more_than_it_is_told_to() {
    let scene = Scene::new();
    let mut node = scene.node("node1");
    let config = scene.path("node1.toml");
    std::fs::write(&config, "[history]\nedits = 3\n").expect("writable");
    node = node.flag("--config", text(&config));
    node.save(ORIGIN, ZONE);
    node.start();
    until("the zone", || www(&node) == ["192.0.2.80"]);
    let first = serial(&node);
    for last in 81..90 {
        node.save(ORIGIN, &ZONE.replace("192.0.2.80", &format!("192.0.2.{last}")));
        until("the edit", || www(&node) == [format!("192.0.2.{last}")]);
    }
    assert_eq!(kinds(&node), ["edit", "edit", "edit"]);
    let refused = node.ctl(&["zone", "show", ORIGIN, "--at", &first.to_string()]);
    assert_eq!(refused.status.code(), Some(4));
    assert!(said(&refused).contains("nearest"), "{}", said(&refused));
}
