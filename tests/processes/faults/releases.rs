//! Zones and backups that the first releases wrote, opened with the present program. See `tests/releases/README.md`.

use std::collections::BTreeSet;
use std::{assert_matches, fs};

use hickory_server::proto::rr::RecordType;
use serde_json::Value;

use super::archives::{Release, differences, json, list};
use crate::support::client::lookup;
use crate::support::harness::*;

/// The releases whose archives have held files, conflicts and a second node.
const RELEASES: [&str; 2] = ["eff50b8", "4a3b72a"];

/// The zones whose files are held on the first node.
const HELD: [&str; 3] = ["broken.example.", "large.example.", "missing.example."];

fn held(node: &Node) -> BTreeSet<String> {
    list(&node.status()["held"]).iter().map(|file| word(&file["origin"])).collect()
}

fn has(node: &Node, owner: &str) -> bool {
    !lookup(node.dns, owner, RecordType::A).is_empty()
}

/// Compares what a node prints with what the old program printed about the same data.
fn assert_whole(release: &Release, node: &Node) {
    let mut found = differences("zones", &json(node, &["zone", "list"]), &release.said_json("1.zones"));
    found.extend(differences("conflicts", &json(node, &["conflict", "list"]), &release.said_json("1.conflicts")));
    for origin in release.origins() {
        assert_eq!(node.told(&["zone", "show", &origin]), release.said(&format!("1.show.{origin}")));
        let now = json(node, &["zone", "blame", &origin]);
        found.extend(differences("blame", &now, &release.said_json(&format!("1.blame.{origin}"))));
    }
    for origin in release.origins().iter().map(String::as_str).chain(["dead.example."]) {
        let now = json(node, &["zone", "log", origin, "-n", "1000"]);
        found.extend(differences(origin, &now, &release.said_json(&format!("1.log.{origin}"))));
    }
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn zones_of_the_first_releases_open_whole() {
    for commit in RELEASES {
        let release = Release::unpack(commit);
        let mut node = release.node("node1");
        node.start();
        assert!(node.log().contains("the store of an earlier release was converted"));
        assert_whole(&release, &node);
        // `4a3b72a` remembered a missing file by its path, which is another one in this test.
        let files: BTreeSet<String> =
            HELD[..if commit == "4a3b72a" { 2 } else { 3 }].iter().map(ToString::to_string).collect();
        wait_for("the same files to be held", || if held(&node) == files { Ok(()) } else { Err(held(&node)) });
        // Everything is the same after another start, which converts nothing.
        node.clear_log();
        node.terminate();
        node.start();
        assert!(!node.log().contains("converted"), "{}", node.log());
        assert_whole(&release, &node);
        wait_for("the same files to be held", || if held(&node) == files { Ok(()) } else { Err(held(&node)) });
        node.told(&["zone", "reject", "broken.example"]);
        assert!(node.read_file("broken.example").contains("; the web server"), "the comments are restored, too");
        node.told(&["zone", "approve", "large.example"]);
        until("the records to be deleted", || !has(&node, "h39.large.example."));
    }
}

#[test]
fn zones_of_the_first_releases_are_edited_like_any_other() {
    for commit in RELEASES {
        let release = Release::unpack(commit);
        let mut node = release.node("node1");
        node.start();
        // An editor has had the file open since before all edits.
        let editor = fs::read_to_string(release.home.join("editor/corp.example.zone")).expect("it is in the archive");
        node.save("corp.example", &(editor + "late A 192.0.2.200\n"));
        until("the save to be merged", || has(&node, "late.corp.example."));
        assert!(has(&node, "api.corp.example.") && !has(&node, "mail.corp.example."), "edits since are kept");

        // Nobody has declared the 24 records that were added one by one.
        let plain = "$ORIGIN busy.example.\n$TTL 1h\n@ SOA ns1 hostmaster 1 2h 15m 2w 5m\n@ NS ns1\nns1 A 192.0.2.1\n";
        let deployed = release.home.join("busy.example.zone");
        fs::write(&deployed, plain).expect("the directory is ours");
        node.told(&["apply", text(&deployed)]);
        until("the deployment", || !has(&node, "www.busy.example."));
        let left = (1..=24).filter(|number| has(&node, &format!("b{number}.busy.example.")));
        assert_eq!(left.count(), 24, "{}", node.told(&["zone", "show", "busy.example"]));

        // The request was carried out by the old program.
        let again = ["record", "add", "corp.example", "byrecord 60 A 192.0.2.7", "--note", "ticket 17"];
        let serial = json(&node, &[&again[..], &["--request-id", "r-1"]].concat())["serial"].clone();
        assert_eq!(serial, 2_026_010_102);

        // The old program had taken this record back.
        assert!(!has(&node, "extra.plain.example."));
        let log = release.said_json("1.log.plain.example.");
        let added = list(&log["entries"]).iter().find(|entry| entry["changes"].to_string().contains("+extra"));
        node.told(&["zone", "rollback", "plain.example", &added.expect("an edit")["serial"].to_string(), "--yes"]);
        until("the rollback", || has(&node, "extra.plain.example."));

        node.save("dead.example", &ZONE.replace(ORIGIN, "dead.example").replace("2026010100", "1"));
        until("the deleted zone to be created again", || has(&node, "www.dead.example."));
        let serial = node.zone("dead.example").expect("it is served")["serial"].as_u64();
        assert!(serial > Some(2_026_010_100), "it continues above the old zone: {serial:?}");
        assert!(!node.log().contains("ERROR"), "{}", node.log());
    }
}

#[test]
fn backups_of_the_first_releases_are_restored() {
    for commit in RELEASES {
        let release = Release::unpack(commit);
        let mut node = release.restored("restored");
        // Without this file, the node does not raise the serials yet.
        let (marker, aside) = (node.data.join("restored"), release.home.join("marker"));
        fs::rename(&marker, &aside).expect("the restore has left it");
        node.start();
        assert_whole(&release, &node);
        node.terminate();
        fs::rename(&aside, &marker).expect("the directory is ours");
        node.start();
        until("the end of the restore", || !marker.exists());
        let (now, before) = (node.told(&["zone", "show", "corp.example."]), release.said("1.show.corp.example."));
        let changed = Vec::from_iter(now.lines().zip(before.lines()).filter(|(now, before)| now != before));
        assert_matches!(changed[..], [(now, before)] if now.contains("; serial") && now > before, "{changed:?}");
        assert_eq!(now.lines().count(), before.lines().count());
        until("the files to be written", || node.read_file("corp.example").contains("byrecord"));
        node.told(&["record", "add", "corp.example", "more A 192.0.2.1"]);
    }
}

/// Nodes of `eff50b8` and of this release do not understand each other. So while such a cluster is upgraded, there are
/// two, and both take edits.
#[test]
fn edits_that_only_the_last_old_node_has_reach_the_others_when_it_is_upgraded() {
    for commit in RELEASES {
        let release = Release::unpack(commit);
        let mut first = release.node("node1");
        first.start();
        let mut second = release.restored("node2").joining(&first);
        second.start();
        until("two nodes to be upgraded", || first.sees_alive(2) && second.sees_alive(2));
        first.told(&["record", "add", "corp.example", "meanwhile A 192.0.2.201", "--wait", "all"]);
        second.told(&["record", "set", "corp.example", "www", "A", "192.0.2.202", "--wait", "all"]);

        let mut last = release.node("node3").joining(&first);
        last.start();
        let nodes = [&first, &second, &last];
        wait_for("the nodes to be equal", || {
            let states = nodes.map(|node| {
                let zones = json(node, &["zone", "list"]);
                let state = |zone: &Value| ["origin", "serial", "version", "digest"].map(|name| zone[name].to_string());
                list(&zones).iter().map(state).collect::<Vec<_>>()
            });
            let is_equal = last.sees_alive(3) && states[0] == states[1] && states[0] == states[2];
            if is_equal { Ok(()) } else { Err(states) }
        });
        for node in nodes {
            // The last two are edits of the old node.
            for owner in ["meanwhile", "ttl", "byrecord", "last"] {
                assert!(has(node, &format!("{owner}.corp.example.")), "{} lacks {owner}", node.name);
            }
            assert_eq!(lookup(node.dns, "www.corp.example.", RecordType::A), ["192.0.2.202"]);
            assert!(!node.log().contains("ERROR"), "{}", node.log());
        }
        if commit == "eff50b8" {
            until("the edit of the old node's file", || {
                nodes.iter().all(|node| has(node, "lastbyfile.plain.example."))
            });
        }
    }
}
