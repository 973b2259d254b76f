//! A write that is concurrent with a removal, an adoption, a rename or a replacement takes effect, or is a listed conflict.

use std::time::Duration;

use serde_json::json;

use super::fixture::*;
use crate::world::{Message, Node, PRIMARY};

const INSIDE: &str = "10.77.1.1";
const TABLET: &str = "192.0.2.31";

impl Cluster {
    fn run_apart(&self, sides: [&str; 2]) {
        self.apart(|side, node| drop(node.run_all(sides[side])));
    }

    #[track_caller]
    fn await_conflict(&self, text: &str) -> String {
        until(text, || self.running().all(|node| node.run("conflict list").contains(text)));
        self.nodes[0].run("conflict list")
    }

    #[track_caller]
    fn await_no_problem(&self) {
        self.await_conflict("no conflicts");
        until("a clean status", || self.running().all(|node| node.ctl(&["status", "--check"]).is_ok()));
    }

    fn serve_at_primary(&self, serial: u32) {
        let soa = format!("old.example. 60 SOA ns.example. host.example. {serial} 5 5 86400 60");
        let records =
            [soa, "old.example. 60 NS ns.example.".to_owned(), format!("www.old.example. 60 A 192.0.2.{serial}")];
        self.scene.world.outside().zones.insert("old.example.".to_owned(), records.into());
    }
}

fn await_serial(node: &Node, serial: u32) {
    until("the transfer", || node.serial("old.example") == Some(serial));
}

#[test]
fn an_adoption_wins_over_a_concurrent_transfer_of_the_same_or_a_later_version() {
    for last in [8, 20] {
        let cluster = Cluster::start(2);
        cluster.serve_at_primary(7);
        cluster.nodes[0].run(&format!("zone mirror old.example {PRIMARY}"));
        cluster.running().for_each(|node| await_serial(node, 7));
        cluster.apart(|side, node| {
            cluster.serve_at_primary([8, last][side]);
            await_serial(node, [8, last][side]);
            if side == 0 {
                node.run_all("zone adopt old.example --yes\nrecord add old.example new A 192.0.2.77");
            }
        });
        cluster.await_answer("new.old.example.", "A", &["192.0.2.77"]);
        cluster.await_answer("www.old.example.", "A", &["192.0.2.8"]);
        cluster.await_no_problem();
        assert!(cluster.nodes[1].serial("old.example") > Some(last));
        cluster.nodes[1].run("record add old.example later A 192.0.2.78 --wait all");
        cluster.nodes[1].run("zone remove old.example --yes");
        until("the removal", || cluster.running().all(|node| node.zone("old.example").is_none()));
    }
}

#[test]
fn the_removal_of_a_secondary_zone_wins_over_a_concurrent_transfer_also_the_first() {
    for has_arrived in [true, false] {
        let cluster = Cluster::start(2);
        if has_arrived {
            cluster.serve_at_primary(7);
        }
        cluster.nodes[0].run(&format!("zone mirror old.example {PRIMARY}"));
        until("the configuration", || cluster.nodes[1].run("zone mirror").contains("old.example"));
        cluster.running().filter(|_| has_arrived).for_each(|node| await_serial(node, 7));
        cluster.apart(|side, node| match side {
            0 => drop(node.run("zone remove old.example --yes")),
            _ => {
                cluster.serve_at_primary(9);
                await_serial(node, 9);
            }
        });
        until("the removal", || cluster.running().all(|node| node.zone("old.example").is_none()));
        cluster.await_no_problem();
        cluster.nodes[1].run(&format!("zone mirror old.example {PRIMARY}"));
        cluster.running().for_each(|node| await_serial(node, 9));
    }
}

#[test]
fn concurrent_updates_delete_inherited_records_of_a_view_as_in_its_base_zone() {
    for (inherited, deleted, left) in [
        (&["one", "two", "three"][..], ["one", "two"], &["\"three\""][..]),
        (&["one", "two"], ["one", "two"], &[]),
        (&["one", "two"], ["", "two"], &[]),
    ] {
        let cluster = Cluster::start(2);
        inherited.iter().for_each(|text| drop(cluster.nodes[0].run(&format!("record add {ORIGIN} x TXT {text}"))));
        cluster.nodes[0]
            .run_all(&format!("view add inside {INSIDE}\naccess add {INSIDE} update {ORIGIN} --view inside"));
        cluster.apart(|side, node| {
            let update = Message::update(ORIGIN, false, "x.example.test", "TXT", deleted[side]);
            assert_eq!(node.exchange(INSIDE, &[update])[0].answer().rcode, "NOERROR");
        });
        until("both deletions", || {
            cluster.running().all(|it| it.ask(INSIDE, "x.example.test", "TXT").data("TXT") == left)
        });
        assert_eq!(cluster.nodes[0].lookup("x.example.test.", "TXT").len(), inherited.len());
    }
}

#[test]
fn groups_and_rules_follow_a_device_whose_name_changes_concurrently() {
    let before = format!(
        "device set {TABLET} tablet\ngroup add kids\ngroup add guests tablet\nblock kids.example --group kids\n\
         block guests.example --group guests\nblock old.example --device tablet\nblock kept.example --device tablet"
    );
    let concurrent = "group add kids tablet\nblock new.example --device tablet\nunblock old.example --device tablet";
    for rename in ["device set tablet pad", "device remove tablet"] {
        let cluster = Cluster::start_each(2, |_| forwarding() + "\nresolver.allow = ['192.0.2.0/24']");
        cluster.nodes[0].run_all(&before);
        cluster.run_apart([rename, concurrent]);
        let blocked = |node: &Node| {
            ["kids", "new", "kept", "guests", "old"].map(|it| node.blocks(TABLET, &format!("{it}.example"), &[]))
        };
        until(rename, || cluster.running().all(|node| blocked(node) == [true, true, true, false, false]));
        cluster.await_no_problem();
        // A repair is made once.
        cluster.nodes[0].run(&format!("block old.example --device {TABLET}"));
        cluster.run_apart(["block a.example", "block b.example"]);
        cluster.scene.world.run_for(std::time::Duration::from_secs(5));
        assert!(cluster.running().all(|node| node.blocks(TABLET, "old.example", &[])));
    }
}

#[test]
fn the_zone_of_a_group_goes_with_it_although_its_first_rule_is_concurrent() {
    let cluster = Cluster::start(2);
    cluster.nodes[0].run("group add kids 192.0.2.31");
    cluster.run_apart(["group remove kids", "block games.example --group kids"]);
    until("the zone to be deleted", || cluster.running().all(|node| node.zone("kids.group").is_none()));
    cluster.nodes[1].run_all("group add kids 192.0.2.31\nblock other.example --group kids");
    cluster.await_equal();
    assert!(cluster.nodes[0].zone("kids.group").is_some());
}

#[test]
fn concurrent_replacements_of_a_local_name_or_a_probe_are_a_conflict_and_additions_are_none() {
    let cluster = Cluster::start(2);
    cluster.run_apart([
        "local add a.lan A 10.0.0.1\nlocal set b.lan A 10.0.0.3",
        "local add a.lan A 10.0.0.2\nlocal set b.lan A 10.0.0.3",
    ]);
    cluster.await_no_problem();
    for remedy in ["local set nas.lan A 10.0.0.9", "local remove nas.lan A 10.0.0.1"] {
        cluster.run_apart(["local set nas.lan A 10.0.0.1", "local set nas.lan A 10.0.0.2"]);
        cluster.await_conflict("local name nas.lan. A: set concurrently");
        assert!(!cluster.nodes[0].ctl(&["status", "--check"]).is_ok());
        cluster.nodes[1].run(remedy);
        cluster.await_no_problem();
    }
    cluster.run_apart(["check add www.example.test tcp:80", "check add www.example.test tcp:443"]);
    cluster.await_conflict("www.example.test. CHECK has conflicting concurrent edits");
    cluster.nodes[0].run("check set www.example.test tcp:80");
    cluster.await_conflict("no conflicts");
}

#[test]
fn concurrent_changes_of_powerdns_metadata_are_a_conflict_until_it_is_set_again() {
    let cluster = Cluster::start(2);
    let add = |node: &Node, value: &str| {
        let body = json!({ "kind": "X-NOTE", "metadata": [value] }).to_string();
        assert_eq!(node.control("POST", "/api/v1/servers/localhost/zones/example.test./metadata", &body).status, 201);
    };
    cluster.apart(|side, node| add(node, ["first", "second"][side]));
    assert!(cluster.await_conflict("metadata were changed concurrently").contains("first"));
    assert!(cluster.nodes[0].ctl(&["status"]).said().contains("lacks a concurrent change"));
    assert!(!cluster.nodes[0].http("GET", "/v1/conflicts", &[], "").body.contains("first"));
    add(&cluster.nodes[0], "first");
    cluster.await_no_problem();
}

#[test]
fn a_zone_that_is_restored_from_its_text_or_was_deleted_twice_gets_the_concurrent_edit() {
    let (edit, removal) = ("record add example.test late A 192.0.2.8", "zone remove example.test --yes");
    for is_deleted_twice in [false, true] {
        let cluster = Cluster::start(2);
        let text = cluster.nodes[0].run("zone show example.test");
        cluster.run_apart([removal, &if is_deleted_twice { format!("{edit}\n{removal}") } else { edit.to_owned() }]);
        cluster.await_conflict("had not seen 1 change, such as +late.example.test.");
        let changes = cluster.nodes[0].get("/v1/changes");
        let deletion =
            changes.as_array().and_then(|all| all.iter().find(|it| it["what"] == "deleted")).expect("an entry");
        match is_deleted_twice {
            true => drop(cluster.nodes[0].run(&format!("undo {}", deletion["number"]))),
            false => assert!(cluster.nodes[0].command(&["apply", ORIGIN, "-"], &text).is_ok()),
        }
        cluster.await_answer("late.example.test.", "A", &["192.0.2.8"]);
        cluster.await_no_problem();
    }
}

#[test]
fn many_restored_zones_get_their_concurrent_edits_at_once() {
    let cluster = Cluster::start(2);
    let for_each_zone =
        |lines: &str| String::from_iter((0..20).map(|it| lines.replace("ZONE", &format!("z{it}.test"))));
    cluster.nodes[0].run_all(&for_each_zone("zone add ZONE --ns ns.example.net.\n"));
    let sides = ["zone remove ZONE --yes\nundo --yes\n", "record add ZONE late A 192.0.2.8\n"].map(for_each_zone);
    cluster.run_apart([&sides[0], &sides[1]]);
    cluster.scene.world.run_for(Duration::from_secs(6));
    for name in for_each_zone("late.ZONE\n").lines() {
        assert_eq!(cluster.nodes[0].ask(INSIDE, name, "A").data("A"), ["192.0.2.8"], "{name}");
    }
}

#[test]
fn an_edit_that_a_new_zone_of_the_same_name_lacks_is_a_conflict_until_it_is_discarded() {
    let cluster = Cluster::start(2);
    let anew = "zone remove example.test --yes\nzone add example.test --ns ns.example.net.";
    cluster.run_apart([anew, "record add example.test late A 192.0.2.8"]);
    let conflict = cluster.await_conflict("the new zone lacks them");
    assert!(!cluster.nodes[0].ctl(&["status", "--check"]).is_ok());
    let command = conflict.split('`').nth(1).and_then(|it| it.strip_prefix("grapevine ")).expect("a command");
    cluster.nodes[1].run(command);
    cluster.await_no_problem();
    cluster.nodes.iter().for_each(Node::kill);
    cluster.nodes.iter().for_each(Node::start);
    cluster.scene.world.run_for(std::time::Duration::from_secs(5));
    cluster.await_no_problem();
    cluster.await_answer("late.example.test.", "A", &[]);
}

#[test]
fn a_concurrent_edit_is_kept_whenever_its_node_crashes_while_it_learns_of_the_deletion() {
    for delay_ms in 0..6 {
        let cluster = Cluster::start(2);
        let [first, second] = &cluster.nodes[..] else { unreachable!() };
        second.terminate();
        first.run("zone remove example.test --yes");
        first.terminate();
        second.launch();
        second.run("record add example.test late A 192.0.2.8");
        first.launch();
        let step = std::time::Duration::from_millis(1);
        let has_learned = |_| {
            cluster.scene.world.run_for(step);
            second.log().contains("they apply if the deletion is undone")
        };
        assert!((0..10_000).any(has_learned));
        cluster.scene.world.run_for(step * delay_ms);
        second.kill();
        second.start();
        cluster.await_conflict("+late.example.test.");
    }
}

#[test]
fn concurrent_changes_follow_a_device_through_several_renames_although_another_one_takes_its_name() {
    let (other, second) = ("192.0.2.32", "192.0.2.33");
    let cluster = Cluster::start_each(2, |_| forwarding() + "\nresolver.allow = ['192.0.2.0/24']");
    cluster.nodes[0].run_all(&format!(
        "device set {TABLET} tab\ngroup add kids\nblock kids.example --group kids\nblock old.example --device tab"
    ));
    cluster.run_apart([
        &format!("device set tab pad\ndevice set pad old-tab\ndevice set {other} tab"),
        "group add kids tab\nblock new.example --device tab\nunblock old.example --device tab",
    ]);
    let blocked = |client: &str| {
        Vec::from_iter(
            cluster
                .running()
                .map(|node| ["kids", "new", "old"].map(|it| node.blocks(client, &format!("{it}.example"), &[]))),
        )
    };
    until("the repair", || blocked(TABLET) == [[true, true, false]; 2] && blocked(other) == [[false; 3]; 2]);
    cluster.run_apart(["device set old-tab spare", &format!("device set {second} old-tab")]);
    until("the second address", || blocked(second) == blocked(TABLET));
    cluster.await_no_problem();
    cluster.run_apart(["device set spare a-tab", "device set spare b-tab"]);
    cluster.await_conflict("is also the device a-tab");
}

#[test]
fn an_undo_that_replaces_a_record_conflicts_with_a_concurrent_replacement() {
    for (set, conflict) in
        [("record set example.test www A", "conflicting concurrent edits"), ("local set nas.lan A", "set concurrently")]
    {
        let cluster = Cluster::start(2);
        cluster.nodes[0].run_all(&format!("{set} 192.0.2.10\n{set} 192.0.2.11"));
        cluster.run_apart(["undo", &format!("{set} 192.0.2.12")]);
        cluster.await_conflict(conflict);
    }
}

#[test]
fn an_edit_is_not_applied_again_to_a_zone_that_was_restored_with_it() {
    let (cluster, removal) = (Cluster::start(3), "zone remove example.test --yes");
    cluster.nodes[0].isolate();
    cluster.nodes[0].run(removal);
    cluster.nodes[1].run_all(&format!("record add example.test late A 192.0.2.8\n{removal}"));
    until("the deletion", || cluster.nodes[2].zone(ORIGIN).is_none());
    cluster.nodes[2].run_all("undo\nrecord remove example.test late A");
    cluster.scene.world.heal();
    cluster.await_equal();
    cluster.scene.world.run_for(std::time::Duration::from_secs(10));
    cluster.await_answer("late.example.test.", "A", &[]);
    cluster.await_no_problem();
}

#[test]
fn the_last_change_of_a_group_holds_although_both_sides_use_the_names_of_a_device() {
    let other = "192.0.2.32";
    let reuse = format!("device set tab pad\ndevice set {other} tab\ngroup add kids tab");
    for (member, sides, expected) in [
        ("tab", ["device set tab pad", "group remove kids tab\ngroup add kids tab"], [true, false]),
        ("tab", ["device set tab pad", "device set tab pad\ngroup remove kids pad"], [false, false]),
        ("", [&reuse, "group add kids tab"], [true, true]),
    ] {
        let cluster = Cluster::start_each(2, |_| forwarding() + "\nresolver.allow = ['192.0.2.0/24']");
        cluster.nodes[0]
            .run_all(&format!("device set {TABLET} tab\ngroup add kids {member}\nblock a.example --group kids"));
        cluster.run_apart(sides);
        // A wrong repair can follow the merge.
        cluster.scene.world.run_for(std::time::Duration::from_secs(12));
        for node in &cluster.nodes {
            assert_eq!([TABLET, other].map(|client| node.blocks(client, "a.example", &[])), expected, "{sides:?}");
        }
    }
}

#[test]
fn a_restored_zone_keeps_the_catalog_properties_that_another_node_removes_concurrently() {
    for undoer in 0..2 {
        let cluster = Cluster::start(2);
        let node = &cluster.nodes[undoer];
        node.run_all("view add inside 127.1.0.0/16\nzone catalog cat.example");
        let catalog = |node: &Node| node.ctl(&["zone", "show", "cat.example"]).stdout;
        let line =
            wait_for("the member", || catalog(node).lines().find(|it| it.contains("PTR")).map(str::to_owned).ok_or(()));
        let owner = format!("group.{}", line.split_whitespace().next().expect("an owner"));
        node.run_all(&format!(
            "record add cat.example {owner} TXT blue\nrecord add cat.example {owner} TXT red --view inside"
        ));
        node.run("zone remove example.test --yes");
        until("the deletion", || cluster.running().all(|node| node.serial(ORIGIN).is_none()));
        node.isolate();
        node.run("undo --yes");
        until("the removal", || !catalog(&cluster.nodes[1 - undoer]).contains("blue"));
        cluster.scene.world.heal();
        cluster.await_equal();
        let has_both = |node: &Node| {
            catalog(node).contains("blue") && node.run("zone show cat.example --view inside").contains("red")
        };
        until("the properties", || cluster.running().all(has_both));
    }
}

#[test]
fn a_device_keeps_a_name_and_its_rules_if_one_side_renames_it_back() {
    for name in ["pad", "spare"] {
        let cluster = Cluster::start_each(2, |_| forwarding() + "\nresolver.allow = ['192.0.2.0/24']");
        cluster.nodes[0].run_all(&format!("device set {TABLET} tab\nblock old.example --device tab"));
        cluster.run_apart([
            "device set tab pad\ndevice set pad tab\nblock new.example --device tab",
            &format!("device set tab {name}"),
        ]);
        let is_repaired = |node: &Node| {
            node.run("device list").contains(name)
                && ["old.example", "new.example"].iter().all(|it| node.blocks(TABLET, it, &[]))
        };
        until(name, || cluster.running().all(is_repaired));
        cluster.await_no_problem();
        cluster.nodes[0].run(&format!("device remove {name}"));
        cluster.run_apart(["block a.example", "block b.example"]);
        cluster.await_no_problem();
        assert!(!cluster.nodes[0].run("device list").contains(name));
    }
}

#[test]
fn a_new_rule_does_not_restore_the_deleted_zone_of_rules() {
    let cluster = Cluster::start_each(2, |_| forwarding());
    cluster.nodes[0].run_all("block old.example\nunblock old.example");
    cluster.run_apart(["zone remove rpz --yes", "block kept.example"]);
    cluster.await_conflict("the undo of the deletion applies them");
    cluster.nodes[0].run("block new.example");
    cluster.await_conflict("the new zone lacks them");
}

#[test]
fn a_first_rule_keeps_the_rules_of_a_policy_zone_that_is_just_arriving() {
    let text = "$TTL 60\n@ SOA ns.example. hm 1 7200 900 604800 60\n@ NS ns.example.\nads.example CNAME .\n";
    // One of the commands meets the moment between the zone's arrival and its publication.
    for delay in 0..4 {
        let cluster = Cluster::start_each(2, |_| forwarding());
        assert!(cluster.nodes[0].command(&["apply", "rpz", "-"], text).is_ok());
        cluster.scene.world.run_for(Duration::from_millis(delay));
        cluster.nodes[1].run("block games.example");
        cluster.await_equal();
        for node in cluster.running() {
            let blocked = ["ads.example", "games.example"].map(|name| node.blocks("127.0.0.1", name, &[]));
            assert_eq!(blocked, [true; 2], "after {delay} ms");
        }
    }
}
