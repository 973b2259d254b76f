//! The PowerDNS API on several nodes.

use std::time::Duration;

use serde_json::json;

use super::fixture::*;
use crate::world::{Node, PRIMARY};

const ZONES: &str = "/api/v1/servers/localhost/zones";

#[test]
fn a_deleted_zone_is_gone_on_all_nodes_before_the_response() {
    let Cluster { nodes, .. } = Cluster::start(3);
    let deleted = nodes[0].control("DELETE", "/api/v1/servers/localhost/zones/example.test.", "");
    assert_eq!(deleted.status, 204, "{deleted:?}");
    for node in &nodes {
        assert_eq!(node.lookup("www.example.test.", "A"), [""; 0], "on {}", node.name);
    }
}

#[test]
fn the_deletion_of_a_zone_logs_its_warnings() {
    let node = Scene::new().serving_node("node1");
    node.run_all("view add inside 10.77.1.0/24\nrecord add example.test www A 10.66.0.1 --view inside");
    assert_eq!(node.control("DELETE", "/api/v1/servers/localhost/zones/example.test.", "").status, 204);
    assert!(node.log().lines().any(|line| line.contains("has a warning") && line.contains("inside")), "{}", node.log());
}

fn apex() -> Vec<String> {
    ["SOA ns. host. 2027010100 60 60 600 60", "NS ns."].map(|it| format!("{ORIGIN}. 60 {it}")).into()
}

fn set_metadata(node: &Node, kind: &str, value: &str) {
    let path = format!("/api/v1/servers/localhost/zones/example.test./metadata/{kind}");
    assert_eq!(node.control("PUT", &path, &format!(r#"{{"metadata":["{value}"]}}"#)).status, 200);
}

#[test]
fn a_deletion_removes_the_transfer_rules_from_both_sides_of_a_partition() {
    let cluster = Cluster::start(2);
    cluster.partition_with(|side, node| set_metadata(node, "ALLOW-AXFR-FROM", &format!("10.{side}.0.0/16")));
    assert_eq!(cluster.nodes[0].run("access list").matches("transfer").count(), 2);
    cluster.nodes[0].run("zone remove example.test --yes");
    assert_eq!(cluster.nodes[0].get("/v1/access"), json!([]));
}

#[test]
fn status_reports_a_transfer_rule_that_was_concurrent_with_the_deletion_of_its_zone() {
    let cluster = Cluster::start(2);
    cluster.partition_with(|side, node| match side {
        0 => set_metadata(node, "ALLOW-AXFR-FROM", "10.0.0.0/16"),
        _ => drop(node.run("zone remove example.test --yes")),
    });
    let status = || cluster.nodes[1].ctl(&["status", "--check"]);
    until("the notice", || status().said().contains("the deleted zone example.test. still has access rules"));
    cluster.nodes[1].run("access remove 10.0.0.0/16 transfer example.test");
    until("a clean status", || status().is_ok());
}

#[test]
fn only_a_restored_zone_inherits_a_transfer_rule_that_was_concurrent_with_a_deletion() {
    let inherits = |way: &&str| {
        let cluster = Cluster::start(2);
        let node = &cluster.nodes[1];
        let editor = node.told(&["token", "add", "editor", "--scope", "edit"]);
        cluster.apart(|side, node| match side {
            0 => set_metadata(node, "ALLOW-AXFR-FROM", "192.0.2.0/24"),
            _ => drop(node.run("zone remove example.test --yes")),
        });
        until("the file to be removed", || !node.file(ORIGIN).exists());
        match *way {
            "administrator" => drop(node.run("zone add example.test")),
            "twice" => drop(node.run_all("zone add example.test\nundo --yes\nzone add example.test")),
            "editor" => {
                let zone = r#"{"name":"example.test.","kind":"Native","nameservers":["ns."]}"#;
                assert_eq!(node.http_as(&editor, "POST", "/api/v1/servers/localhost/zones", zone).status, 201);
            }
            "file" => node.save_zone(ORIGIN, &(apex().join("\n") + "\n")),
            "primary" => {
                cluster.scene.world.outside().zones.insert(format!("{ORIGIN}."), apex());
                node.run(&format!("zone mirror {ORIGIN} {PRIMARY}"));
            }
            _ => {
                let changes = node.get("/v1/changes");
                let mut all = changes.as_array().expect("a list").iter();
                let deletion = all.find(|it| it.to_string().contains("deleted")).expect("the deletion");
                node.run(&format!("undo --yes --id {}", word(&deletion["id"])));
            }
        }
        until(way, || cluster.running().all(|node| node.serial(ORIGIN).is_some()));
        cluster.nodes[0].run("access list").contains("192.0.2.0/24")
            || cluster.nodes[0].ask("192.0.2.1", ORIGIN, "AXFR").rcode != "REFUSED"
    };
    assert_eq!(
        Vec::from_iter(["administrator", "twice", "editor", "file", "primary", "undo"].into_iter().filter(inherits)),
        ["undo"]
    );
}

#[test]
fn a_transfer_rule_that_was_concurrent_with_the_replacement_of_its_zone_permits_nothing_until_it_is_set_again() {
    for (creation, is_ignored) in [
        ("zone add example.test", true),
        ("undo", false),
        ("zone add example.test\nzone remove example.test --yes\nundo", true),
    ] {
        let cluster = Cluster::start(2);
        let grant = |node: &Node| set_metadata(node, "ALLOW-AXFR-FROM", "10.0.0.0/16");
        cluster.apart(|side, node| match side {
            0 => grant(node),
            _ => drop(node.run_all(&format!("zone remove example.test --yes\n{creation}"))),
        });
        let has_notice = || cluster.nodes[0].ctl(&["status"]).said().contains("ignores access rules");
        let refusals =
            || cluster.running().filter(|node| node.ask("10.0.0.1", ORIGIN, "AXFR").rcode == "REFUSED").count();
        assert_eq!(refusals(), if is_ignored { 2 } else { 0 });
        cluster.nodes[0].run("tsig add updater");
        set_metadata(&cluster.nodes[0], "TSIG-ALLOW-DNSUPDATE", "updater");
        cluster.nodes[1].kill();
        cluster.nodes[1].start();
        assert_eq!((has_notice(), refusals()), (is_ignored, if is_ignored { 2 } else { 0 }));
        grant(&cluster.nodes[0]);
        until("the rule to apply", || !has_notice() && refusals() == 0);
    }
}

#[test]
fn a_secondary_zone_inherits_no_transfer_rule_that_was_concurrent_with_the_deletion_of_its_predecessor() {
    let mirror = format!("zone mirror {ORIGIN} {PRIMARY}");
    for (creation, expected) in [(&*mirror, 2), ("zone add example.test", 2), ("undo --yes", 0)] {
        let cluster = Cluster::start(2);
        cluster.scene.world.outside().zones.insert(format!("{ORIGIN}."), apex());
        cluster.nodes[0].run_all(&format!("zone remove example.test --yes\n{mirror}"));
        let is_served = || cluster.running().all(|node| node.serial(ORIGIN).is_some());
        until("the transfer", is_served);
        let grant = |node: &Node| set_metadata(node, "ALLOW-AXFR-FROM", "10.0.0.0/16");
        cluster.apart(|side, node| match side {
            0 => grant(node),
            _ => drop(node.run_all(&format!("zone remove example.test --yes\n{creation}"))),
        });
        until("the new zone", is_served);
        let refusals =
            || cluster.running().filter(|node| node.ask("10.0.0.1", ORIGIN, "AXFR").rcode == "REFUSED").count();
        assert_eq!(refusals(), expected, "{creation}");
        grant(&cluster.nodes[0]);
        until("the rule to apply", || refusals() == 0);
    }
}

#[test]
fn later_metadata_does_not_revive_a_transfer_rule_of_a_replaced_zone() {
    for (kind, value) in [("X-Note", "other"), ("ALLOW-AXFR-FROM", "10.9.0.0/16")] {
        let cluster = Cluster::start(2);
        cluster.apart(|side, node| match side {
            0 => set_metadata(node, "ALLOW-AXFR-FROM", "10.0.0.0/16"),
            _ => {
                node.run_all("zone remove example.test --yes\nzone add example.test");
                set_metadata(node, "X-Note", "new");
            }
        });
        set_metadata(&cluster.nodes[1], kind, value);
        assert_eq!(cluster.nodes[1].ask("10.0.0.1", ORIGIN, "AXFR").rcode, "REFUSED", "{kind}");
    }
}

#[test]
fn a_deleted_file_removes_the_appended_transfer_rule_and_keeps_a_manual_one() {
    let Cluster { nodes, .. } = Cluster::start(1);
    let node = &nodes[0];
    node.run("access add 192.0.2.8 transfer example.test");
    let metadata = r#"{"kind":"ALLOW-AXFR-FROM","metadata":["192.0.2.7"]}"#;
    assert_eq!(node.control("POST", "/api/v1/servers/localhost/zones/example.test./metadata", metadata).status, 201);
    let rules = || ["192.0.2.7", "192.0.2.8"].map(|client| node.run("access list").contains(client));
    std::fs::remove_file(node.file(ORIGIN)).expect("it exists");
    until("the approval", || node.ctl(&["zone", "approve", ORIGIN, "--yes"]).is_ok());
    until("the deletion", || node.serial(ORIGIN).is_none());
    assert_eq!(rules(), [false, true]);
    node.run("undo --yes");
    assert_eq!(rules(), [true, true]);
}

#[test]
fn a_zone_is_restored_with_its_transfer_rule_unless_only_an_administrator_could_remove_it() {
    for (is_by_file, scope, status) in [(false, "admin", 200), (false, "edit", 403), (true, "edit", 200)] {
        let node = &Cluster::start(1).nodes[0];
        let token = node.told(&["token", "add", "caller", "--scope", scope]);
        set_metadata(node, "ALLOW-AXFR-FROM", "192.0.2.0/24");
        if is_by_file {
            std::fs::remove_file(node.file(ORIGIN)).expect("it exists");
            let approve = "/v1/zones/example.test/approve?delete=true";
            until("the approval", || node.http_as(&token, "POST", approve, "").status == 200);
        } else {
            node.run("zone remove example.test --yes");
        }
        assert_eq!(node.http_as(&token, "POST", "/v1/undo", "{}").status, status, "{scope}");
        assert_eq!(node.ask("192.0.2.1", ORIGIN, "AXFR").rcode == "NOERROR", status == 200, "{scope}");
    }
}

#[test]
fn the_undo_of_a_deletion_does_not_restore_a_transfer_rule_that_was_revoked_since() {
    let node = &Cluster::start(1).nodes[0];
    set_metadata(node, "ALLOW-AXFR-FROM", "192.0.2.0/24");
    let rule = "192.0.2.0/24 transfer example.test";
    node.run("zone remove example.test --yes");
    let deletion = node.get("/v1/changes")[0]["id"].as_str().expect("an id").to_owned();
    node.run_all(&format!("access add {rule}\naccess remove {rule}"));
    let refused = node.ctl(&["undo", "--id", &deletion]);
    assert!(!refused.is_ok() && refused.said().contains(rule), "{}", refused.said());
    assert_eq!(node.ask("192.0.2.1", ORIGIN, "AXFR").rcode, "REFUSED");
}

#[test]
fn a_restored_secondary_zone_has_its_metadata() {
    let scene = Scene::new();
    let node = &scene.node("node1");
    node.start();
    scene.world.outside().zones.insert(format!("{ORIGIN}."), apex());
    node.run(&format!("zone mirror {ORIGIN} {PRIMARY}"));
    until("the zone", || node.serial(ORIGIN).is_some());
    set_metadata(node, "ALLOW-AXFR-FROM", "192.0.2.0/24");
    for _ in 0..2 {
        node.run("zone remove example.test --yes");
        assert_eq!(node.get("/v1/access"), json!([]));
        scene.world.outside().dead.insert(PRIMARY.parse().expect("an address"));
        node.run_all(&format!("undo --yes\nzone mirror {ORIGIN} {PRIMARY}"));
        scene.world.outside().dead.clear();
        until("the transfer", || node.ask("192.0.2.1", ORIGIN, "AXFR").rcode == "NOERROR");
    }
}

#[test]
fn a_whole_zone_with_a_name_outside_it_is_refused() {
    let node = &Cluster::start(1).nodes[0];
    let rrset = |name, rtype, data| json!({ "name": name, "type": rtype, "ttl": 60, "records": [{ "content": data }] });
    let (soa, outside) = (rrset("example.test.", "SOA", "a. b. 1 2 3 4 5"), rrset("www.other.", "A", "192.0.2.1"));
    let before = node.run("change list");
    for (method, path, body) in [
        ("POST", "", json!({ "name": "new.test.", "nameservers": ["ns."], "rrsets": [outside] })),
        ("POST", "", json!({ "name": "new.test.", "nameservers": ["ns."], "zone": "www.other. 60 A 192.0.2.1" })),
        ("PUT", "/example.test.", json!({ "rrsets": [soa, outside] })),
    ] {
        let response = node.control(method, &format!("{ZONES}{path}"), &body.to_string());
        assert!(response.status == 422 && response.body.contains("www.other."), "{body}: {response:?}");
    }
    assert_eq!(node.run("change list"), before);
}

#[test]
fn changes_of_keys_and_rules_name_a_pending_member_within_five_seconds() {
    let cluster = Cluster::start(2);
    let (node, world) = (&cluster.nodes[0], &cluster.scene.world);
    let rules = format!("{ZONES}/example.test./metadata/ALLOW-AXFR-FROM");
    assert_eq!(node.control("PUT", &rules, r#"{"metadata":["192.0.2.1","192.0.2.2","192.0.2.3"]}"#).status, 200);
    let transfers = || cluster.nodes[1].ask("192.0.2.1", ORIGIN, "AXFR").rcode == "NOERROR";
    assert!(transfers());
    cluster.nodes[1].set_disk_full(true);
    for (method, path, body, status) in [
        ("DELETE", &rules[..], "", 204),
        ("POST", "/api/v1/servers/localhost/tsigkeys", r#"{"name":"k","algorithm":"hmac-sha256"}"#, 201),
    ] {
        let (began, response) = (world.now(), node.control(method, path, body));
        assert_eq!((response.status, response.pending.as_deref()), (status, Some("node2")), "{path}");
        assert!(world.now() - began < Duration::from_secs(5), "{path}");
    }
    assert!(!transfers());
}

#[test]
fn one_undo_reverts_the_creation_of_a_zone_with_its_transfer_keys() {
    let node = &Cluster::start(1).nodes[0];
    node.run("tsig add k");
    let zone = json!({ "name": "new.test.", "nameservers": ["ns."], "master_tsig_key_ids": ["k."] });
    assert_eq!(node.control("POST", ZONES, &zone.to_string()).status, 201);
    assert!(node.run("access list").contains("new.test."));
    node.run("undo --yes");
    assert_eq!((node.serial("new.test"), node.get("/v1/access")), (None, json!([])));
}

#[test]
fn an_edit_and_a_new_zone_can_have_up_to_8_mib() {
    let node = Scene::new().serving_node("node1");
    let padded = |body: serde_json::Value, mebibytes: usize| body.to_string() + &" ".repeat(mebibytes << 20);
    let records = json!([{ "content": "192.0.2.7" }]);
    let rrset =
        json!({ "name": "big.example.test.", "type": "A", "ttl": 60, "changetype": "REPLACE", "records": records });
    let path = format!("{ZONES}/example.test.");
    let patch = |mebibytes| node.control("PATCH", &path, &padded(json!({ "rrsets": [rrset] }), mebibytes)).status;
    assert_eq!((patch(8), patch(7)), (413, 204));
    assert_eq!(node.lookup("big.example.test.", "A"), ["192.0.2.7"]);
    let zone = json!({ "name": "new.test.", "kind": "Native", "nameservers": ["ns.example.test."] });
    assert_eq!(node.control("POST", ZONES, &padded(zone, 7)).status, 201);
}
