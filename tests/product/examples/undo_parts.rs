//! An undo reverts every part of its change and nothing of another one, also where the values alone cannot tell.

use grapevine_control::cli::Exit;
use serde_json::{Value, json};

use super::fixture::*;
use crate::world::Node;

const POWERDNS: &str = "/api/v1/servers/localhost/zones/example.test.";
const HEAD: &str = "$TTL 60\n@ SOA ns.example. hm 1 7200 900 604800 60\n@ NS ns.example.\n";

const MEMBER_FILE: &str = "tests/product/inputs/a.zone";

fn start() -> Node {
    Cluster::start_each(1, |_| forwarding()).nodes.remove(0)
}

/// Runs a command, and returns the id of its change.
fn change(node: &Node, line: &str) -> String {
    node.run(line);
    word(&node.get("/v1/changes?limit=1")[0]["id"])
}

/// The message of an undo that must be refused.
fn refused(node: &Node, id: &str) -> String {
    let output = node.ctl(&["undo", "--id", id, "--yes"]);
    assert_eq!(output.exit, Exit::Refused, "{}", output.said());
    output.said()
}

fn deploy(node: &Node, records: &str, options: &[&str]) {
    let output = node.command(&[&["apply", "corp.test", "-", "--yes"], options].concat(), &format!("{HEAD}{records}"));
    assert!(output.is_ok(), "{}", output.said());
}

fn comment(node: &Node, content: &str, address: Option<&str>) {
    let records = address.map(|address| json!([{ "content": address }]));
    let rrset = json!({
        "name": "www.example.test.", "type": "A", "ttl": 300, "changetype": "REPLACE", "records": records,
        "comments": [{ "content": content, "account": "ops" }],
    });
    assert_eq!(node.control("PATCH", POWERDNS, &json!({ "rrsets": [rrset] }).to_string()).status, 204);
}

fn comments(node: &Node) -> Vec<String> {
    let zone: Value = node.get(POWERDNS);
    let all = zone["rrsets"].as_array().into_iter().flatten().flat_map(|rrset| rrset["comments"].as_array()).flatten();
    all.map(|comment| word(&comment["content"])).collect()
}

#[test]
fn the_undo_of_a_deployment_and_its_undo_restore_the_declared_records() {
    let node = &start();
    let has = |name: &str| !node.lookup(&format!("{name}.corp.test."), "A").is_empty();
    for undos in ["undo", "undo\nundo"] {
        deploy(node, "old A 192.0.2.5\n", &[]);
        deploy(node, "new A 192.0.2.7\n", &[]);
        node.run_all(undos);
        assert_eq!([has("old"), has("new")], [undos == "undo", undos != "undo"]);
        assert!(!node.run("status").contains("corp.test"), "{}", node.run("status"));
        deploy(node, "", &[]);
        assert!(!has("old") && !has("new"), "{undos}");
    }
}

#[test]
fn the_undo_of_a_pruning_deployment_does_not_declare_a_record_that_was_added_by_hand() {
    let node = &start();
    deploy(node, "", &[]);
    node.run("record add corp.test manual A 192.0.2.9");
    deploy(node, "", &["--prune"]);
    assert!(node.ctl(&["undo"]).said().contains("differs from its last deployment"));
    deploy(node, "", &[]);
    assert_eq!(node.lookup("manual.corp.test.", "A"), ["192.0.2.9"]);
}

#[test]
fn the_undo_of_a_deployment_names_a_record_that_it_has_taken_over() {
    let node = &start();
    deploy(node, "", &[]);
    node.run("record add corp.test manual A 192.0.2.9");
    deploy(node, "manual A 192.0.2.9\nnew A 192.0.2.7\n", &[]);
    assert!(node.ctl(&["undo"]).said().contains("stay declared, such as manual.corp.test. A"));
}

#[test]
fn a_node_that_has_joined_since_does_not_declare_a_record_of_unknown_origin() {
    let Cluster { nodes, scene } = Cluster::start(1);
    deploy(&nodes[0], "", &[]);
    nodes[0].run("record add corp.test manual A 192.0.2.9");
    let node = &scene.node("node2");
    node.start_joining(Some(&nodes[0]));
    until("the zone to arrive", || node.is_serving() && !node.lookup("manual.corp.test.", "A").is_empty());
    deploy(node, "", &["--prune"]);
    node.run("undo");
    deploy(node, "", &[]);
    assert_eq!(node.lookup("manual.corp.test.", "A"), ["192.0.2.9"]);
}

#[test]
fn a_comment_is_a_change_of_its_own_or_a_part_of_the_change_of_its_records() {
    let node = &start();
    node.run(&format!("record add {ORIGIN} older A 192.0.2.10"));
    comment(node, "first", None);
    node.run("undo");
    assert!(comments(node).is_empty() && !node.lookup("older.example.test.", "A").is_empty());
    node.run("undo");
    let before = node.get("/v1/changes?limit=100").as_array().map(Vec::len);
    comment(node, "second", Some("192.0.2.81"));
    assert_eq!(node.get("/v1/changes?limit=100").as_array().map(|all| all.len() - 1), before);
    let id = word(&node.get("/v1/changes?limit=1")[0]["id"]);
    comment(node, "third", None);
    assert!(refused(node, &id).contains("comments or metadata"));
    node.run_all(&format!("undo\nundo --id {id}"));
    assert_eq!(
        (comments(node), node.lookup("www.example.test.", "A")),
        (vec!["first".to_owned()], vec!["192.0.2.80".to_owned()])
    );
}

#[test]
fn only_an_editor_of_its_zone_can_undo_a_comment() {
    let node = &start();
    let [own, other] = [ORIGIN, "other.example"]
        .map(|zone| node.told(&["token", "add", &zone[..5], "--scope", &format!("edit:{zone}")]));
    comment(node, "first", None);
    assert_eq!(node.http_as(other.trim(), "POST", "/v1/undo", "{}").status, 403);
    assert_eq!(comments(node), ["first"]);
    assert_eq!(node.http_as(own.trim(), "POST", "/v1/undo", "{}").status, 200);
    assert!(comments(node).is_empty());
}

#[test]
fn a_deleted_zone_takes_its_comments_rules_and_catalog_properties_along_and_returns_with_them() {
    let node = &start();
    comment(node, "ticket", None);
    let rule = node.control("PUT", &format!("{POWERDNS}/metadata/ALLOW-AXFR-FROM"), r#"{"metadata":["192.0.2.0/24"]}"#);
    assert_eq!(rule.status, 200);
    node.run("zone catalog cat.example");
    let catalog = || node.ctl(&["zone", "show", "cat.example"]).stdout;
    let member =
        wait_for("the member", || catalog().lines().find(|it| it.contains("PTR")).map(str::to_owned).ok_or(()));
    node.run(&format!(
        "record add cat.example group.{} TXT signed",
        member.split_whitespace().next().expect("an owner")
    ));
    node.run(&format!("zone remove {ORIGIN} --yes"));
    until("the catalog to drop the zone", || !catalog().contains("signed"));
    assert!(!node.run("access list").contains("192.0.2.0/24"));
    node.run("undo");
    assert!(node.run("access list").contains("192.0.2.0/24") && catalog().contains("signed"));
    assert_eq!(comments(node), ["ticket"]);
    node.run_all("undo --yes\nundo --yes");
    assert!(catalog().contains("signed") && comments(node) == ["ticket"]);
    let token = node.told(&["token", "add", "weak", "--scope", "records:other.example"]);
    let changes = node.http_as(token.trim(), "GET", "/v1/changes", "").body;
    assert!(changes.contains("deleted") && !changes.contains("192.0.2.0/24"), "{changes}");
}

#[test]
fn an_addition_that_was_removed_and_repeated_is_not_undone_unless_the_removal_was_undone() {
    let node = &start();
    for (noun, what) in [("record", format!("{ORIGIN} app TXT one")), ("local", "nas.lan A 192.0.2.9".to_owned())] {
        let first = change(node, &format!("{noun} add {what}"));
        node.run_all(&format!("{noun} remove {what}\nundo\nundo --id {first}"));
        let first = change(node, &format!("{noun} add {what}"));
        node.run(&format!("{noun} remove {what}"));
        assert!(noun == "local" || refused(node, &first).contains("later"));
        node.run(&format!("{noun} add {what}"));
        assert!(refused(node, &first).contains("later"), "{noun}");
    }
    assert!(!node.lookup("app.example.test.", "TXT").is_empty() && !node.lookup("nas.lan.", "A").is_empty());
}

#[test]
fn a_view_or_a_device_name_that_is_in_use_is_not_undone() {
    let node = &start();
    node.run("device set 02:00:00:00:00:01 tablet");
    let (view, rename) = (change(node, "view add inside 192.0.2.0/24"), change(node, "device set tablet pad"));
    for (id, dependent) in [
        (&view, "local add nas.lan A 192.0.2.9 --view inside"),
        (&view, &format!("record add {ORIGIN} www A 192.0.2.9 --view inside")),
        (&view, "access add 192.0.2.7 transfer all --view inside"),
        (&rename, "block games.example --device pad"),
        (&rename, "settings add queries.ignore-clients pad"),
    ] {
        node.run(dependent);
        assert!(refused(node, id).contains("by now"), "{dependent}");
        node.run("undo");
    }
    node.run_all(&format!("undo --id {view}\nundo --id {rename}"));
    assert!(!node.run("view list --json").contains("inside") && node.run("device list").contains("tablet"));
}

#[test]
fn another_node_undoes_the_change_that_has_created_a_zone() {
    let Cluster { nodes, .. } = Cluster::start_each(3, |_| forwarding());
    nodes[0].run("block ads.example");
    nodes[2].run("undo");
    until("the name to resolve", || nodes.iter().all(|node| !node.blocks(CLIENT, "ads.example", &[])));
    assert_eq!(nodes[2].lookup("www.example.test.", "A"), ["192.0.2.80"]);
}

#[test]
fn zone_undo_leaves_what_a_later_change_has_added_again() {
    let node = &start();
    let add = "record add example.test x A 192.0.2.1";
    node.run(add);
    let serial = node.serial(ORIGIN).expect("a serial");
    node.run_all(&format!("record remove example.test x A\n{add}"));
    assert!(node.run(&format!("zone undo {ORIGIN} {serial}")).contains("stay"));
    assert_eq!(node.lookup("x.example.test.", "A"), ["192.0.2.1"]);
}

#[test]
fn the_removal_of_a_record_that_a_repeated_import_has_kept_is_an_ordinary_edit() {
    let (node, import) = (&start(), "resolver import tests/product/inputs/AdGuardHome.yaml");
    node.run_all(&format!(
        "{import}\nrecord add imported own.example CNAME .\n{import}\nrecord remove imported own.example"
    ));
    assert_eq!(node.zone("imported").expect("the zone")["drift"], 0);
}

#[test]
fn zone_undo_reverts_no_half_of_a_replacement() {
    let (node, set) = (&start(), "record set example.test www A");
    node.run(&format!("{set} 192.0.2.2"));
    let serial = node.serial(ORIGIN).expect("a serial");
    node.run_all(&format!("{set} 192.0.2.3\n{set} 192.0.2.2\nzone undo example.test {serial}"));
    assert_eq!(node.lookup("www.example.test.", "A"), ["192.0.2.2"]);
}

#[test]
fn an_undo_gives_no_network_to_a_second_view() {
    let node = &start();
    node.run("view add inside 10.1.0.0/16");
    let removal = change(node, "view remove inside --yes");
    node.run("view add office 10.1.0.0/16");
    assert!(refused(node, &removal).contains("belongs to the view office"));
}

/// Adds `member.example` and a catalog, in which that zone has the property `signed`.
fn add_member_with_property(node: &Node) {
    node.run_all(&format!("apply member.example {MEMBER_FILE}\nzone catalog cat.example"));
    let catalog = node.run("zone show cat.example");
    let member = catalog.lines().find(|it| it.contains("member.example")).and_then(|it| it.split_whitespace().next());
    node.run(&format!("record add cat.example group.{} TXT signed", member.expect("a member")));
}

fn has_property(node: &Node) -> bool {
    node.run("zone show cat.example").contains("signed")
}

#[test]
fn a_catalog_property_survives_quick_deletions_and_deployments() {
    let node = &start();
    add_member_with_property(node);
    for _ in 0..3 {
        node.run("zone remove member.example --yes");
        assert!(!has_property(node));
        node.run(&format!("apply member.example {MEMBER_FILE}"));
    }
    assert!(has_property(node));
}

#[test]
fn a_catalog_property_returns_with_the_same_file() {
    let (node, text) = (&start(), std::fs::read_to_string(MEMBER_FILE).expect("an input file"));
    add_member_with_property(node);
    until("the file", || node.file("member.example").exists());
    let recreate = |text: &str| {
        node.run("zone remove member.example --yes");
        until("the removal of the file", || !node.file("member.example").exists());
        node.save_zone("member.example", text);
        until("the zone", || node.serial("member.example").is_some());
    };
    recreate(&text);
    until("the property", || has_property(node));
    recreate(&text);
    // This deletion precedes the next update of the catalog.
    node.run_all("zone remove member.example --yes\nundo --yes");
    assert!(has_property(node));
    until("the file", || node.file("member.example").exists());
    recreate(&format!("{text}other TXT zone\n"));
    until("the member", || node.run("zone show cat.example").contains("member.example"));
    assert!(!has_property(node));
}

#[test]
fn a_zone_with_an_overlay_leaves_the_catalog_at_once() {
    let node = &start();
    add_member_with_property(node);
    node.run_all("view add inside 10.77.1.0/24\nrecord add member.example own A 10.0.0.1 --view inside");
    node.run("zone remove member.example --yes");
    assert!(!node.run("zone show cat.example").contains("member.example") && !has_property(node));
}

#[test]
fn an_editor_of_a_zone_can_revert_the_undo_that_restored_its_catalog_property() {
    let node = &start();
    add_member_with_property(node);
    let token = node.told(&["token", "add", "own", "--scope", "edit:member.example"]);
    node.run(&format!("zone remove member.example --yes --token {}", token.trim()));
    for exists in [true, false, true] {
        node.run(&format!("undo --yes --token {}", token.trim()));
        assert_eq!((node.serial("member.example").is_some(), has_property(node)), (exists, exists));
    }
}

#[test]
fn an_undo_asks_before_it_deletes_a_catalog_with_later_records() {
    let node = &start();
    node.run("zone catalog cat.example");
    until("the catalog", || node.serial("cat.example").is_some());
    let changes = node.get("/v1/changes");
    let change = changes.as_array().expect("a list").iter().find(|it| it["via"] != "system").expect("the command");
    node.run("record add cat.example note.ext TXT mine");
    let said = node.ctl(&["undo", "--id", &word(&change["id"])]).said();
    assert!(said.contains("edited since") && node.serial("cat.example").is_some(), "{said}");
}

#[test]
fn the_undo_of_a_tsig_key_warns_if_a_rule_uses_it() {
    let node = Scene::new().serving_node("n1");
    node.run_all("access add dhcp update example.test\ntsig add dhcp");
    for command in [&["undo", "--dry-run"][..], &["undo"]] {
        let undone = node.ctl(command);
        assert!(undone.is_ok() && undone.stderr.contains("use the TSIG key dhcp."), "{undone:?}");
    }
}

#[test]
fn a_note_cannot_make_a_change_an_undo() {
    for count in [1, 2] {
        let cluster = Cluster::start(count);
        let node = &cluster.nodes[0];
        cluster.await_level();
        node.told(&["record", "add", ORIGIN, "a", "A", "192.0.2.1", "--note", "taken back: ticket 17"]);
        node.run("undo");
        cluster.await_equal();
        let node = cluster.nodes.last().expect("a node");
        node.kill();
        node.start();
        let changes = node.get("/v1/changes?limit=2");
        assert_eq!([0, 1].map(|index| changes[index]["is_undo"] == true), [true, false], "{changes}");
        assert_eq!(
            [0, 1].map(|it| &changes[it]["note"]),
            ["taken back: taken back: ticket 17", "taken back: ticket 17"]
        );
    }
}
