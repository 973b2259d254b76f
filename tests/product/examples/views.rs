//! The records that a view derives from its addresses.

use std::collections::BTreeSet;

use serde_json::json;

use super::fixture::*;
use crate::world::{Message, Node, PRIMARY};

const INSIDE: &str = "127.1.0.1";
const OUTSIDE: &str = "127.9.0.1";

/// Waits until a client gets this sorted data. The query is `NAME TYPE`.
fn expect(node: &Node, client: &str, query: &str, data: &str) {
    let (name, rtype) = query.split_once(' ').expect("a type");
    wait_for(&format!("{data:?} for {query} from {client}"), || {
        let answer = node.ask(client, name, rtype);
        let found = BTreeSet::from_iter(answer.records.iter().filter_map(|record| Some(record.split_once(' ')?.1)));
        if Vec::from_iter(found).join(" ") == data { Ok(()) } else { Err(answer) }
    });
}

#[test]
fn derived_records_follow_the_addresses_of_the_view() {
    let scene = Scene::new();
    scene.world.outside().dead.insert([127, 0, 0, 1].into());
    let node = scene.serving_node("one");
    node.run_all("view add inside 127.1.0.0/16\nlocal add p.lan A 10.0.0.1\nlocal add p.lan A 10.0.0.2 --view inside");
    expect(&node, OUTSIDE, "1.0.0.10.in-addr.arpa PTR", "p.lan.");
    expect(&node, INSIDE, "1.0.0.10.in-addr.arpa PTR", "");
    node.run_all("zone add 10.in-addr.arpa");
    expect(&node, INSIDE, "2.0.0.10.in-addr.arpa PTR", "p.lan.");
    assert!(node.run_all("record add 10.in-addr.arpa 2.0.0 HIDE --view inside").contains("arpa.@inside. 300"));
    expect(&node, INSIDE, "2.0.0.10.in-addr.arpa PTR", "");
    node.run_all("settings set checks.networks 127.0.0.0/8");
    for record in ["m MX 1 m1", "m MX 2 www", "m1 A 127.0.0.1", "m1 CHECK tcp:1", "m1 A 10.0.0.1 --view inside"] {
        node.run_all(&format!("record add {ORIGIN} {record}"));
    }
    expect(&node, OUTSIDE, "m.example.test MX", "2 www.example.test.");
    expect(&node, INSIDE, "m.example.test MX", "1 m1.example.test. 2 www.example.test.");
    node.run_all("undo --yes");
    expect(&node, INSIDE, "m.example.test MX", "2 www.example.test.");
}

#[test]
fn an_overlay_without_records_has_no_authors() {
    let node = Scene::new().serving_node("one");
    node.run("view add inside 127.1.0.0/16");
    node.run("record add example.test www A 10.0.0.1 --view inside");
    node.run("record remove example.test www --view inside");
    assert_eq!(node.get("/v1/zones/example.test.@inside./blame")["records"], serde_json::json!([]));
}

fn serial_for(node: &Node, client: &str, origin: &str) -> Option<u32> {
    node.ask(client, origin, "SOA").data("SOA").first()?.split(' ').nth(2)?.parse().ok()
}

#[test]
fn the_serial_of_a_view_rises_when_a_primary_supplies_its_base_with_a_lower_one() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run_all("view add inside 127.1.0.0/16\nrecord add example.test www A 10.0.0.1 --view inside");
    node.run("record remove example.test www --view inside");
    let serial = |client| serial_for(&node, client, ORIGIN);
    for given in [2_027_010_100, 2_027_010_099, 5, u32::MAX - 5, (1 << 31) - 9, 7, 1] {
        let before = serial(INSIDE).expect("the view has the zone");
        let records = [format!("SOA ns.test. admin.test. {given} 60 60 86400 60"), "NS ns.test.".to_owned()];
        let records = records.map(|record| format!("{ORIGIN}. 60 {record}"));
        scene.world.outside().zones.insert(format!("{ORIGIN}."), records.to_vec());
        node.run_all(&format!("zone remove {ORIGIN} --yes\nzone mirror {ORIGIN} {PRIMARY}"));
        until("the primary's serial", || serial(OUTSIDE) == Some(given));
        let after = serial(INSIDE).expect("the view has the zone");
        assert!((1..1 << 31).contains(&after.wrapping_sub(before)), "at {given}: {before}, then {after}");
    }
}

#[test]
fn a_change_that_lowers_the_serial_of_a_view_is_refused_or_says_so() {
    let directory = tempfile::tempdir().expect("a directory");
    let [high, highest] = [3_000_000_000, u32::MAX].map(|serial| {
        let path = directory.path().join(format!("{serial}.zone"));
        std::fs::write(&path, format!("@ 60 SOA a.test. b.test. {serial} 60 60 600 60\n@ NS a.test.\n"))
            .expect("a file");
        text(&path).to_owned()
    });
    let (low, signed) = ("tests/product/inputs/a.zone", "tests/product/inputs/p0.example.zone");
    let (in_view, base) = ("zone add p0.example --view inside --ns ns.test.", format!("apply p0.example {highest}"));
    for (first, file, falls) in
        [(in_view, signed, false), (&base, signed, false), (in_view, &high, true), (in_view, low, false)]
    {
        let node = Scene::new().serving_node("one");
        node.run_all(&format!("view add inside 127.1.0.0/16\n{first}"));
        node.run("record add p0.example www A 10.0.0.1 --view inside");
        let serial = || serial_for(&node, INSIDE, "p0.example");
        let said = |words: &[&str]| Vec::from_iter(node.ctl(words).said().split_whitespace()).join(" ");
        let before = serial().expect("the view has the zone");
        let outputs = [said(&["apply", "p0.example", file, "--dry-run"]), said(&["apply", "p0.example", file])];
        let after = serial().expect("the view has the zone");
        assert_eq!(after.wrapping_sub(before) >= 1 << 31, falls, "{file}: {before}, then {after}");
        let advice = format!("{after}, and then keep their old zone; force a full transfer");
        assert!(outputs.iter().all(|output| output.contains(&advice) == falls), "{file}: {outputs:?}");
        assert!(outputs.iter().all(|it| it.contains("would no longer be served") == (file == signed)), "{outputs:?}");
    }
}

#[test]
fn only_a_later_access_rule_prevents_the_undo_of_a_new_view() {
    let node = &Scene::new().serving_node("node");
    let add_rule = |client: &str| node.run(&format!("access add {client} update {ORIGIN} --view lab"));
    add_rule("10.9.0.1");
    node.run("view add lab 10.9.0.0/24");
    let change = word(&node.get("/v1/changes?limit=1")[0]["id"]);
    add_rule("10.9.0.2");
    assert!(node.ctl(&["undo", "--id", &change, "--yes"]).said().contains("access rules by now"));
    node.run_all(&format!("undo --yes\nundo --id {change} --yes"));
    assert!(!node.run("view list").contains("10.9.0.0/24"));
}

#[test]
fn an_edit_without_effect_creates_no_overlay() {
    let cluster = Cluster::start(2);
    let node = &cluster.nodes[0];
    node.run("view add inside 127.1.0.0/16");
    let before = node.run("change list");
    for (wait, is_ok) in [("", false), (" --yes", true), (" --yes --wait all", true)] {
        let removal = node.ctl(&Vec::from_iter(format!("record remove {ORIGIN} www A --view inside{wait}").split(' ')));
        assert!(
            removal.is_ok() == is_ok && removal.said().contains("the view inherits www.example.test. A"),
            "{removal:?}"
        );
        assert_eq!(node.run("change list"), before);
    }
    for edit in ["remove %Z www A --expect 5", "add %Z www A 10.0.0.1 --expect 5", "remove %Z @ SOA"] {
        let command = format!("record {} --view inside", edit.replace("%Z", ORIGIN));
        let outcome = node.ctl(&Vec::from_iter(command.split(' ')));
        assert_eq!(node.run("change list"), before, "{outcome:?}");
        let is_refused = !outcome.is_ok() && outcome.stderr.contains("has no zone example.test.@inside.");
        assert!(is_refused || !edit.contains("--expect"), "{outcome:?}");
    }
    let removal = json!({ "records": { "zone": format!("{ORIGIN}.@inside"), "verb": "delete", "lines": "www A" } });
    let (set, confirmed) = (json!({ "changes": [removal] }).to_string(), [("x-grapevine-confirm", "true")]);
    let response = node.request(None, ("POST", "/v1/changes"), &confirmed, &set);
    assert_eq!((response.status, node.run("change list")), (200, before), "{response:?}");
}

#[test]
fn a_change_set_creates_its_overlays_only_if_all_parts_are_valid() {
    let node = &Cluster::start(1).nodes[0];
    node.run_all("view add inside 127.1.0.0/16\nview add outside 127.9.0.0/16");
    let edit = |zone: &str, lines: &str| json!({ "records": { "zone": zone, "lines": lines } });
    let inside = edit("example.test.@inside", "add new A 10.0.0.1");
    let before = node.run("change list");
    let changes = [inside.clone(), edit(ORIGIN, "add www CNAME other.test.")];
    let response = node.control("POST", "/v1/changes", &json!({ "changes": changes }).to_string());
    assert_eq!((response.status, node.run("change list")), (422, before), "{response:?}");

    let changes = [edit(ORIGIN, "add new TXT all"), inside, edit("example.test.@outside", "add new A 10.0.0.2")];
    let response = node.control("POST", "/v1/changes", &json!({ "changes": changes }).to_string());
    assert_eq!(response.status, 200, "{response:?}");
    expect(node, INSIDE, "new.example.test A", "10.0.0.1");
    expect(node, OUTSIDE, "new.example.test A", "10.0.0.2");
}

#[test]
fn the_first_edit_of_an_overlay_can_expect_the_serial_of_its_dry_run() {
    let node = &Cluster::start(1).nodes[0];
    node.run("view add inside 127.1.0.0/16");
    let addition = json!({ "records": { "zone": "example.test.@inside", "lines": "add new A 10.0.0.1" } });
    // The serial continues after a deletion.
    for serial in [1, 3] {
        let response =
            node.control("POST", "/v1/changes", &json!({ "changes": [addition], "dry_run": true }).to_string());
        let tried: serde_json::Value = serde_json::from_str(&response.body).expect("JSON");
        assert_eq!(tried["zones"][0]["serial"], serial, "{tried}");
        node.run(&format!("record add {ORIGIN} new A 10.0.0.1 --view inside --expect {serial}"));
        expect(node, INSIDE, "new.example.test A", "10.0.0.1");
        node.run(&format!("zone remove {ORIGIN} --view inside --yes"));
    }
}

#[test]
fn an_update_without_effect_creates_no_overlay() {
    let node = &Cluster::start(1).nodes[0];
    node.run_all(&format!("view add inside 127.1.0.0/16\naccess add {INSIDE} update {ORIGIN} --view inside"));
    let before = node.run("change list");
    let removal = Message::update(ORIGIN, false, &format!("missing.{ORIGIN}"), "TXT", "one");
    let of_inherited = Message::update(ORIGIN, false, &format!("www.{ORIGIN}"), "TXT", "one").with_id(2);
    for update in [removal, of_inherited] {
        assert_eq!(node.exchange(INSIDE, &[update])[0].answer().rcode, "NOERROR");
        assert_eq!(node.run("change list"), before);
    }
}

#[test]
fn a_transfer_rule_is_in_use_although_the_setting_also_allows_its_client() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run_all(&format!("view add inside 127.1.0.0/16\naccess add {INSIDE} transfer all --view inside"));
    for client in [OUTSIDE, INSIDE] {
        assert_eq!(node.exchange(client, &[Message::query(ORIGIN, "AXFR")])[0].answer().rcode, "NOERROR");
    }
    until("the use of the rule", || node.run("access list").contains(&format!("from {INSIDE}")));
    assert!(!node.run("access refused").contains(OUTSIDE));
}

#[test]
fn a_published_zone_that_exists_only_in_a_view_is_in_the_catalog_that_the_follower_gets() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run_all(
        "view add inside 127.1.0.0/16\nzone add lab.test --view inside --ns ns.example.
         zone publish edge lab.test.@inside",
    );
    until("the member", || node.ctl(&["zone", "show", "edge.catalog.invalid"]).said().contains("PTR lab.test."));
}

#[test]
fn a_withdrawn_zone_is_published_in_no_view() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run_all("view add inside 127.1.0.0/16\nrecord add example.test www A 10.0.0.1 --view inside");
    for zones in ["example.test.@inside example.test", "example.test.@inside"] {
        node.run_all(&format!("zone publish edge {zones}\nzone publish edge example.test --remove"));
        assert!(!node.run("access list").contains(ORIGIN), "{zones}");
    }
}

#[test]
fn a_zone_that_exists_only_in_a_view_is_withdrawn_by_its_name() {
    let scene = Scene::new();
    let node = scene.serving_node("one");
    node.run_all(
        "view add inside 127.1.0.0/16\nzone add lab.test --view inside --ns ns.example.
         zone publish edge lab.test.@inside\nzone publish edge lab.test --remove",
    );
    assert!(!node.run("access list").contains("lab.test"));
    for zone in ["lab.test", "missing.test"] {
        let said = node.ctl(&["zone", "publish", "edge", zone, "--remove"]).said();
        assert!(said.contains("no rule") && !said.contains("gets no more changes"), "{said}");
    }
}
