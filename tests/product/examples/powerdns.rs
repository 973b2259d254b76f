//! The PowerDNS API on several nodes.

use super::fixture::*;
use crate::world::{Node, PRIMARY};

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
    assert_eq!(cluster.nodes[0].get("/v1/access"), serde_json::json!([]));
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
        let records = ["SOA ns. host. 2027010100 60 60 600 60", "NS ns."].map(|it| format!("{ORIGIN}. 60 {it}"));
        match *way {
            "administrator" => drop(node.run("zone add example.test")),
            "editor" => {
                let zone = r#"{"name":"example.test.","kind":"Native","nameservers":["ns."]}"#;
                assert_eq!(node.http_as(&editor, "POST", "/api/v1/servers/localhost/zones", zone).status, 201);
            }
            "file" => node.save_zone(ORIGIN, &(records.join("\n") + "\n")),
            "primary" => {
                cluster.scene.world.outside().zones.insert(format!("{ORIGIN}."), records.into());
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
        Vec::from_iter(["administrator", "editor", "file", "primary", "undo"].into_iter().filter(inherits)),
        ["undo"]
    );
}
