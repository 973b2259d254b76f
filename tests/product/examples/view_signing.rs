//! DNSSEC for a zone that exists only in a view.

use std::time::Duration;

use super::fixture::*;
use crate::sequences::signatures::validate;
use crate::world::{Message, Node, World};

const INSIDER: &str = "10.77.1.1";
const LAB: &str = "lab.example.test.";

fn start() -> Cluster {
    let cluster = Cluster::start(2);
    cluster.nodes[0].run_all(&format!(
        "view add inside 10.77.1.0/24\nzone add {LAB} --view inside\nrecord add {LAB} www A 10.66.0.1 --view inside"
    ));
    cluster.await_level();
    cluster
}

fn keys(node: &Node, client: &str) -> Vec<String> {
    node.ask(client, LAB, "DNSKEY").data("DNSKEY").into_iter().map(str::to_owned).collect()
}

/// Waits until the answers of the second node validate with the keys of the first.
#[track_caller]
fn await_valid(cluster: &Cluster) {
    let ask = |node: usize, name: &str, rtype| {
        cluster.nodes[node].exchange(INSIDER, &[Message::query(name, rtype).with_dnssec()]).remove(0)
    };
    for label in ["www", "missing"] {
        wait_for("a valid answer", || {
            let now_s = World::current().unix_time().as_secs() as u32;
            validate(&ask(1, &format!("{label}.{LAB}"), "A"), LAB, &ask(0, LAB, "DNSKEY"), now_s)
        });
    }
}

#[test]
fn the_zone_keeps_its_keys_through_edits_restarts_and_the_removal_of_its_view() {
    for denial in ["nsec", "nsec3"] {
        let cluster = start();
        let node = &cluster.nodes[0];
        assert!(node.run(&format!("dnssec sign {LAB} --denial {denial}")).contains(&format!(" {LAB} IN DS ")));
        assert!(node.run(&format!("dnssec show {LAB}")).contains("is signed"));
        let first = keys(node, INSIDER);
        for lines in [&format!("record add {LAB} mail TXT a --view inside")[..], "view remove inside --yes\nundo"] {
            node.run_all(lines);
            cluster.nodes[1].terminate();
            cluster.nodes[1].start();
            await_valid(&cluster);
            assert_eq!(keys(&cluster.nodes[1], INSIDER), first);
        }
        assert_eq!(node.ask(CLIENT, LAB, "DNSKEY").rcode, "NXDOMAIN");
        node.run(&format!("dnssec unsign {LAB} --view inside --now --yes"));
        assert_eq!(keys(&cluster.nodes[1], INSIDER), [""; 0]);
    }
}

#[test]
fn the_ds_record_is_looked_up_in_the_view() {
    let cluster = start();
    let node = &cluster.nodes[0];
    node.run_all(&format!("dnssec sign {LAB}\nundo\ndnssec sign {LAB}"));
    let ds = word(&node.get("/v1/signed")[0]["ds"][0]);
    node.run_all(&format!(
        "record add {ORIGIN} lab NS ns1 --view inside\nrecord add {ORIGIN} lab DS {ds} --view inside"
    ));
    assert_eq!(node.get("/v1/signed")[0]["parent"][0], ds);
    assert!(node.ctl(&["dnssec", "unsign", LAB]).said().contains("stays signed"));
    node.run(&format!("dnssec unsign {LAB} --now --yes"));
    let has_notice = |status: String| status.contains("the parent zone has a DS record");
    wait_within(Duration::from_secs(90), "the notice", || has_notice(node.status().to_string()).ok_or(()));
    assert!(!node.http_as("", "GET", "/v1/status", "").body.contains(LAB));
}

#[test]
fn status_warns_while_the_parent_has_only_the_ds_record_of_another_key() {
    let cluster = start();
    let node = &cluster.nodes[0];
    node.run_all(&format!("dnssec sign {LAB}\nrecord add {ORIGIN} lab NS ns1 --view inside"));
    cluster.nodes.iter().for_each(Node::kill);
    cluster.scene.world.jump(Duration::from_hours(2 * 24));
    cluster.nodes.iter().for_each(Node::start);
    until("the first key", || node.get("/v1/signed")[0]["step"]["kind"] == "add_ds");
    let (right, wrong) = (word(&node.get("/v1/signed")[0]["ds"][0]), format!("1 13 2 {}", "AB".repeat(32)));
    for (ds, is_wrong) in [(wrong, true), (right, false)] {
        node.run(&format!("record set {ORIGIN} lab DS {ds} --view inside"));
        assert_eq!(node.get("/v1/signed")[0]["parent"][0], ds);
        until("the status", || cluster.nodes[1].status().to_string().contains("only for other keys") == is_wrong);
        assert!(!node.http_as("", "GET", "/v1/status", "").body.contains(LAB));
    }
}

#[test]
fn a_ds_record_in_a_view_of_the_parent_keeps_a_base_zone_signed() {
    let node = &Scene::new().serving_node("node");
    node.run_all(&format!(
        "view add inside 10.77.1.0/24\nzone add {LAB}\nrecord add {ORIGIN} lab NS ns1 --view inside\ndnssec sign {LAB}"
    ));
    let signing = word(&node.get("/v1/changes?limit=1")[0]["id"]);
    let ds = word(&node.get("/v1/signed")[0]["ds"][0]);
    node.run(&format!("record add {ORIGIN} lab DS {ds} --view inside"));
    assert_eq!(node.get("/v1/signed")[0]["parent"][0], ds);
    for command in [&["undo", "--id", &signing, "--yes"][..], &["dnssec", "unsign", LAB]] {
        let said = node.ctl(command).said();
        assert!(said.split_whitespace().collect::<Vec<_>>().join(" ").contains("has a DS record"), "{said}");
    }
    assert_eq!(keys(node, INSIDER).len(), 1);
}

#[test]
fn status_warns_while_one_view_of_the_parent_has_only_the_ds_record_of_another_key() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    node.run_all(&format!(
        "view add inside 10.77.1.0/24\nzone add {LAB}\nrecord add {ORIGIN} lab NS ns1\ndnssec sign {LAB}"
    ));
    node.kill();
    cluster.scene.world.jump(Duration::from_hours(2 * 24));
    node.start();
    until("the first key", || node.get("/v1/signed")[0]["step"]["kind"] == "add_ds");
    let (right, wrong) = (word(&node.get("/v1/signed")[0]["ds"][0]), format!("1 13 2 {}", "AB".repeat(32)));
    node.run(&format!("record add {ORIGIN} lab DS {right}"));
    for (ds, is_wrong) in [(wrong, true), (right, false)] {
        node.run(&format!("record set {ORIGIN} lab DS {ds} --view inside"));
        assert_eq!(node.get("/v1/signed")[0]["parent"][0], ds);
        until("the status", || node.status().to_string().contains("only for other keys") == is_wrong);
    }
}

#[test]
fn a_ds_record_in_a_view_of_the_parent_does_not_complete_the_signing_of_a_base_zone() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    node.run_all(&format!(
        "view add inside 10.77.1.0/24\nzone add {LAB}\nrecord add {ORIGIN} lab NS ns1\ndnssec sign {LAB}"
    ));
    node.kill();
    cluster.scene.world.jump(Duration::from_hours(2 * 24));
    node.start();
    until("the first key", || node.get("/v1/signed")[0]["step"]["kind"] == "add_ds");
    let ds = word(&node.get("/v1/signed")[0]["ds"][0]);
    for (view, step) in [(" --view inside", "add_ds"), ("", "complete")] {
        node.run(&format!("record set {ORIGIN} lab DS {ds}{view}"));
        let report = &node.get("/v1/signed")[0];
        assert_eq!(report["parent"][0], ds);
        assert_eq!(report["step"]["kind"], step);
    }
}

#[test]
fn a_later_base_is_signed_only_after_the_keys_of_the_view_have_ended() {
    let cluster = start();
    let node = &cluster.nodes[0];
    node.run(&format!("dnssec sign {LAB} --view inside"));
    let own = keys(node, INSIDER);
    node.run(&format!("zone add {LAB}"));
    assert!(!node.ctl(&["dnssec", "show", LAB]).is_ok());
    assert!(node.ctl(&["dnssec", "sign", LAB]).said().contains("has its own keys"));
    await_valid(&cluster);
    assert_eq!([INSIDER, CLIENT].map(|client| keys(node, client)), [own, Vec::new()]);
    node.run_all(&format!("zone remove {LAB} --view inside --yes\ndnssec sign {LAB}"));
    node.save(cluster.scene.path("lab.zone"), "@ 60 SOA ns. host. 9 60 60 600 60\n@ 60 NS ns.\n");
    node.run(&format!("apply {LAB} {} --view inside", text(&cluster.scene.path("lab.zone"))));
    await_valid(&cluster);
    assert_eq!(keys(node, INSIDER), keys(node, CLIENT));
}

#[test]
fn a_zone_in_several_views_needs_the_name_of_one() {
    let cluster = start();
    let node = &cluster.nodes[0];
    node.run_all(&format!("view add guests 10.77.2.0/24\nzone add {LAB} --view guests"));
    assert!(node.ctl(&["dnssec", "sign", LAB]).said().contains("--view"));
    node.run(&format!("dnssec sign {LAB} --view guests"));
    assert_eq!([INSIDER, "10.77.2.1"].map(|client| keys(node, client).len()), [0, 1]);
}

#[test]
fn the_keys_of_a_deleted_base_do_not_replace_those_of_the_view() {
    let cluster = start();
    let node = &cluster.nodes[0];
    node.run_all(&format!("zone add {LAB}\ndnssec sign {LAB}\nzone remove {LAB} --yes\ndnssec sign {LAB}"));
    let own = keys(node, INSIDER);
    node.run(&format!("zone add {LAB}"));
    assert_eq!(keys(node, INSIDER), own);
    await_valid(&cluster);
    node.run(&format!("dnssec unsign {LAB} --view inside --now --yes"));
    assert_eq!(keys(node, INSIDER), keys(node, CLIENT));
}

#[test]
fn a_restored_overlay_has_its_keys_although_it_inherits_the_soa_by_now() {
    let cluster = start();
    let node = &cluster.nodes[0];
    node.save(cluster.scene.path("lab.zone"), "www 300 A 10.66.0.9\n");
    let file = cluster.scene.path("lab.zone");
    node.run_all(&format!("dnssec sign {LAB}\nzone add {LAB}\napply {LAB} {} --view inside --yes", text(&file)));
    let own = keys(node, INSIDER);
    node.run_all(&format!("zone remove {LAB} --view inside --yes\nundo --yes"));
    assert_eq!((own.len(), keys(node, INSIDER)), (1, own));
    await_valid(&cluster);
}
