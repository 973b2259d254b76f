//! Everything that users change is in one list, and one command reverts any of it.

use std::fs;

use serde_json::json;

use super::fixture::*;
use crate::world::Node;

const SHOP: &str = "shop.test";

/// The lines of the list about changes that people made, without numbers and times.
fn listed(node: &Node) -> Vec<String> {
    let list = node.told(&["change", "list"]);
    list.lines().map(|line| line.splitn(3, "  ").last().expect("three columns").to_owned()).collect()
}

pub(super) fn number(node: &Node, part: &str) -> String {
    let list = node.told(&["change", "list"]);
    let line = list.lines().find(|line| line.contains(part)).unwrap_or_else(|| panic!("{part}: {list}"));
    line.split("  ").next().expect("a number").to_owned()
}

#[test]
fn a_deployment_that_creates_a_zone_keeps_its_note() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let file = node.home.join("shop.test.zone");
    fs::write(&file, "$TTL 60\n@ SOA ns.test. root.test. 1 60 60 600 60\n@ NS ns.test.\n").expect("a file");
    node.told(&["apply", text(&file), "--note", "release 7"]);
    assert_eq!(node.lookup("shop.test.", "NS"), ["ns.test."]);
    node.told(&["undo", "--note", "release 7", "--yes"]);
    until("the zone to be gone", || node.lookup("shop.test.", "NS").is_empty());
}

#[test]
fn a_change_of_any_kind_is_listed_and_taken_back() {
    let cluster = Cluster::start(2);
    let [one, two] = &cluster.nodes[..] else { panic!("two nodes") };
    one.told(&["zone", "add", SHOP, "--ns", "ns.test"]);
    until("the new zone on the other node", || !two.lookup("shop.test.", "SOA").is_empty());

    // A deployment of two zones, made on one node and taken back on the other one.
    for zone in [ORIGIN, SHOP] {
        one.told(&["record", "add", zone, "new 60 A 192.0.2.7", "--note", "release 7", "--wait", "all"]);
    }
    one.told(&["record", "add", SHOP, "later 60 A 192.0.2.8", "--wait", "all"]);
    until("the notes on the other node", || listed(two).iter().filter(|line| line.contains("release 7")).count() == 2);
    let planned = two.told(&["undo", "--note", "release 7", "--dry-run"]);
    assert_eq!(planned.matches("- new.").count(), 2, "{planned}");
    two.told(&["undo", "--note", "release 7"]);
    let addresses = |name: &str| one.lookup(name, "A");
    until("both records to be gone", || {
        addresses("new.example.test.").is_empty() && addresses("new.shop.test.").is_empty()
    });
    assert_eq!(addresses("later.shop.test."), ["192.0.2.8"]);

    // A deleted zone exists again.
    one.told(&["zone", "remove", SHOP, "--yes"]);
    until("the deletion on the other node", || listed(two)[0].contains("deleted"));
    let restored = two.told(&["undo"]);
    assert!(restored.contains("taken back: zone shop.test. deleted"), "{restored}");
    until("the zone again", || addresses("later.shop.test.") == ["192.0.2.8"]);

    // Changes of the configuration.
    one.told(&["access", "add", "192.0.2.0/24 transfer all"]);
    one.told(&["settings", "set", "dns.rotate", "true"]);
    one.told(&["token", "add", "ci", "--scope", "read"]);
    until("the configuration on the other node", || listed(two)[0].contains("token ci added: read"));
    assert!(listed(two)[1].starts_with("the cluster") && listed(two)[1].contains("dns.rotate = true"));
    let undone = two.told(&["undo", &number(two, "rule added")]);
    assert_eq!(undone, "taken back: rule added: 192.0.2.0/24 transfer all\n");
    assert_eq!(two.told(&["undo", &number(two, "dns.rotate = true")]), "taken back: dns.rotate = true\n");
    until("no rule and no setting", || {
        !one.told(&["access", "list"]).contains("192.0.2.0/24")
            && one.told(&["settings"]).contains("dns.rotate = false")
    });
    assert!(one.told(&["token", "list"]).contains("ci"), "later changes stay");
    one.told(&["token", "remove", "ci"]);
    one.told(&["undo"]);
    until("the token again", || two.told(&["token", "list"]).contains("ci"));

    let refused = one.ctl(&["undo", &number(one, "created")]);
    assert!(refused.said().contains("deletes zone shop.test.; confirm it with --yes"), "{refused:?}");
    assert!(one.ctl(&["undo", "999999"]).said().contains("no such change"));
}

#[test]
fn an_undo_reports_how_many_zones_it_deletes_and_which_records_become_declared() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let files = ["a.test", "b.test", "c.test"].map(|zone| node.home.join(format!("{zone}.zone")));
    for file in &files {
        fs::write(file, "$TTL 60\n@ SOA ns h 1 60 60 600 60\n@ NS ns\nns A 192.0.2.1\n")
            .expect("the directory is ours");
    }
    node.told(&["apply", text(&files[0]), text(&files[1]), text(&files[2])]);
    let refused = node.ctl(&["undo"]);
    assert!(refused.said().contains("deletes 3 zones, among them zone a.test."), "{refused:?}");

    for (zone, is_edited) in [("a.test", true), ("b.test", false)] {
        if is_edited {
            node.told(&["record", "add", zone, "mail", "A", "192.0.2.25"]);
        }
        node.told(&["zone", "remove", zone, "--yes"]);
        let deletion = number(node, "deleted");
        node.told(&["zone", "add", zone]);
        node.told(&["zone", "remove", zone, "--yes"]);
        let undone = node.ctl(&["undo", &deletion]);
        assert_eq!(undone.said().contains("return as declared ones"), is_edited, "{undone:?}");
        assert_eq!(node.lookup(&format!("mail.{zone}."), "A").len(), usize::from(is_edited));
    }
}

#[test]
fn several_zones_change_as_one_and_one_undo_takes_all_of_it_back() {
    let cluster = Cluster::start(2);
    let [one, two] = &cluster.nodes[..] else { panic!("two nodes") };
    let file = |zone: &str, last: u8| {
        let path = one.home.join(format!("{zone}.zone"));
        let records = format!("$TTL 60\n@ SOA ns h 1 60 60 600 60\n@ NS ns\nns A 192.0.2.1\nwww A 192.0.2.{last}\n");
        fs::write(&path, records).expect("the directory is ours");
        path
    };
    let zones = ["a.test", "b.test", "c.test"];
    let deploy = |node: &Node, last: u8, more: &[&str]| {
        let files = zones.map(|zone| file(zone, last));
        let files: Vec<&str> = files.iter().map(|file| text(file)).collect();
        node.ctl(&[&["apply", "--together"], &files[..], more].concat())
    };
    let addresses = |node: &Node| zones.map(|zone| node.lookup(&format!("www.{zone}."), "A").join(" "));
    let await_all = |last: u8| {
        let wanted = if last == 0 { String::new() } else { format!("192.0.2.{last}") };
        until("the zones on both nodes", || {
            [one, two].iter().all(|node| addresses(node).iter().all(|is| *is == wanted))
        });
    };
    let made = deploy(one, 7, &["--note", "three shops"]);
    assert!(made.said().contains("c.test.: created with serial 1"), "{made:?}");
    await_all(7);

    // A zone that would lose much holds back the others.
    let text_of_c = one.home.join("c.test.zone");
    let many: String = (0..50).map(|host| format!("host{host} A 192.0.2.{host}\n")).collect();
    one.told(&[
        "record",
        "add",
        "c.test",
        "--file",
        text(&{
            let path = one.home.join("more");
            fs::write(&path, many).expect("the directory is ours");
            path
        }),
        "--wait",
        "all",
    ]);
    let refused = deploy(two, 8, &["--prune"]);
    assert!(refused.said().contains("nothing was changed, because of c.test.") && refused.said().contains("--force"));
    assert!(text_of_c.exists() && addresses(two) == [(); 3].map(|()| "192.0.2.7"));

    let planned = deploy(two, 8, &["--dry-run"]);
    assert_eq!(planned.said().matches("+ www.").count(), 3, "{planned:?}");
    let made = deploy(two, 8, &["--wait", "all", "--note", "new address"]);
    assert_eq!(made.said().matches("stored on 2 of 2 members").count(), 3, "{made:?}");
    await_all(8);
    one.told(&["record", "add", "b.test", "later", "A", "192.0.2.9", "--wait", "all"]);

    // Any of its lines stands for all of it, on every node.
    until("the changes on the first node", || {
        listed(one).iter().filter(|line| line.contains("new address")).count() == 3
    });
    let undone = one.told(&["undo", &number(one, "new address")]);
    assert_eq!(undone.matches("+ www.").count(), 3, "{undone}");
    await_all(7);
    assert_eq!(two.lookup("later.b.test.", "A"), ["192.0.2.9"]);
    until("the undo on the other node", || listed(two)[0].contains("taken back: new address"));
    two.told(&["undo"]);
    await_all(8);

    // The zones were created together, and one was edited since.
    let kept = two.ctl(&["undo", "--note", "three shops"]);
    assert!(kept.said().contains("was edited since") && !kept.is_ok(), "{kept:?}");
    let gone = two.told(&["undo", "--note", "three shops", "--yes"]);
    assert_eq!(gone.matches("deleted").count(), 3, "{gone}");
    await_all(0);
}

#[test]
fn the_history_of_a_public_zone_names_no_private_part_of_its_changes() {
    let node = &Cluster::start(1).nodes[0];
    node.run_all("view add secret 10.7.0.0/16\ngroup add secret 10.7.0.9\nblock --group secret a.example");
    let content = "@ 300 SOA ns.example.net. h.example.net. 1 7200 900 1209600 300\n@ 300 NS ns.example.net.\n";
    let creation = |zone: &str| json!({ "declare": { "zone": zone, "content": content } });
    let edit = |zone: &str, lines: &str| json!({ "records": { "zone": zone, "lines": lines } });
    for changes in [
        vec![edit(ORIGIN, "add one TXT 1"), edit("secret.group", "add game.example CNAME .")],
        vec![edit(ORIGIN, "add two TXT 2"), json!({ "block": { "names": ["secret.example"] } })],
        vec![creation("one.test"), json!({ "block": { "names": ["secret.example.net"] } })],
        vec![creation("two.test"), edit("secret.group", "add video.example CNAME .")],
        vec![creation("three.test"), json!({ "group": { "name": "secret", "add": ["10.7.0.10"] } })],
        // The list of these zones is longer than a note.
        ["private.test.@secret", "a.public.test", "b.public.test", "c.public.test", "d.public.test"]
            .map(creation)
            .into(),
    ] {
        let response = node.control("POST", "/v1/changes", &json!({ "changes": changes }).to_string());
        assert_eq!(response.status, 200, "{response:?}");
        node.run_all("undo --yes\nundo --yes");
        let history = node.http("GET", "/v1/changes", &[], "").body;
        assert!(history.contains("taken back") && !history.contains("secret"), "{history}");
    }
}

#[test]
fn the_undo_of_several_zones_keeps_the_note_of_a_user_and_tells_a_redo_apart() {
    let node = &Cluster::start(1).nodes[0];
    node.run(&format!("zone add {SHOP} --ns ns.example.net."));
    let edit = |zone: &str, text: &str| json!({ "records": { "zone": zone, "lines": format!("add new TXT {text}") } });
    let setting = json!({ "setting": { "key": "dns.rotate", "value": ["true"] } });
    for (body, description) in [
        (json!({ "changes": [edit(ORIGIN, "1"), edit(SHOP, "1")], "note": "ticket 12, again" }), "ticket 12, again"),
        (json!({ "changes": [edit(ORIGIN, "2"), edit(SHOP, "2")] }), "edit of shop.test."),
        (json!({ "changes": [setting, edit(SHOP, "3")] }), "edit of shop.test."),
        (json!({ "changes": [setting, edit(SHOP, "4")], "note": "ticket 13" }), "ticket 13"),
    ] {
        let response = node.control("POST", "/v1/changes", &body.to_string());
        assert_eq!(response.status, 200, "{response:?}");
        for prefix in ["taken back", "made again", "taken back"] {
            let said = node.run("undo --yes");
            assert_eq!(said.matches("taken back").count() + said.matches("made again").count(), 1, "{said}");
            let log = node.get(&format!("/v1/zones/{SHOP}/log"));
            assert_eq!(log["entries"][0]["note"], format!("{prefix}: {description}"), "{log}");
        }
    }
}
