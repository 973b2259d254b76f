//! Records about blocking that have no effect, and the public names that look like those of policy zones.

use super::fixture::*;
use crate::world::Message;

#[test]
fn records_that_make_no_sense_are_shown_and_have_no_effect() {
    let scene = Scene::new();
    let node = scene.world.add_node("n1", &forwarding());
    node.start();
    node.told(&["block", "ads.example"]);
    let records = "x.rpz-weather TXT rain\n00.rpz-pattern TXT block \"(\"\n";
    for line in records.lines() {
        node.told(&["record", "add", "rpz", line, "--yes"]);
    }
    let lists = node.told(&["blocklist", "list"]);
    for part in ["rpz-weather: this release", "/(/: unclosed group"] {
        assert!(lists.contains(part), "{part}: {lists}");
    }
    let status = node.told(&["status"]).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(status.contains("2 parts of the blocking configuration have no effect"), "{status}");
    assert!(node.blocks(CLIENT, "ads.example", &[]));
    node.terminate();
}

#[test]
fn a_public_domain_with_the_name_of_a_group_is_resolved_and_can_be_blocked() {
    let (scene, client) = (Scene::new(), "10.1.0.9");
    let node = scene.world.add_node("n1", &format!("{}\nresolver.allow = ['10.0.0.0/8']", forwarding()));
    scene.world.outside().records.push("www.kids.group. 60 A 203.0.113.9".to_owned());
    node.start();
    node.run_all("group add kids 10.2.0.1\nblock a.example --group kids");
    until("the zone of the group", || node.zone("kids.group").is_some());
    let responses = node.exchange(client, &[Message::query("www.kids.group", "A")]);
    assert_eq!(responses[0].answer().data("A"), ["203.0.113.9"]);
    node.run("block www.kids.group");
    assert!(node.blocks(client, "www.kids.group", &[]));
}

/// A node whose upstream has these records.
fn resolver(records: &[&str]) -> Cluster {
    let cluster = Cluster::start_each(1, |_| forwarding());
    cluster.scene.world.outside().records.extend(records.iter().map(|record| (*record).to_owned()));
    cluster
}

#[test]
fn the_soa_of_a_blocked_name_is_in_its_domain() {
    let cluster = resolver(&["www.shop.example. 60 CNAME ads.example.", "ads.example. 60 A 203.0.113.9"]);
    let node = &cluster.nodes[0];
    node.run_all("block ads.example\nrecord add rpz empty.example CNAME *.\nrecord add rpz own.example A 192.0.2.1");
    for (name, rtype, owner) in [
        ("x.ads.example", "A", "x.ads.example."),
        ("empty.example", "A", "empty.example."),
        ("own.example", "AAAA", "own.example."),
        ("www.shop.example", "A", "www.shop.example."),
        ("empty.example", "DS", "example."),
    ] {
        let response = node.exchange(CLIENT, &[Message::query(name, rtype)]).remove(0);
        assert_eq!(response.denying_zone().as_deref(), Some(owner), "{name} {rtype}");
    }
}

#[test]
fn a_query_that_a_policy_drops_is_logged() {
    let cluster = resolver(&[]);
    let node = &cluster.nodes[0];
    node.run("settings set queries.keep 1d");
    node.run_all("block ads.example\nrecord add rpz quiet.example CNAME rpz-drop.");
    assert!(node.exchange(CLIENT, &[Message::query("quiet.example", "A")]).is_empty());
    until("the logged query", || node.run("query list --blocked").contains("quiet.example"));
    assert!(node.run("query list --blocked --json").contains("DROPPED"));
    assert!(!node.run("query list --errors").contains("quiet.example"));
}

#[test]
fn clients_can_validate_the_allowed_names_while_all_others_are_blocked() {
    let cluster = resolver(&["www.school.example. 60 A 203.0.113.9"]);
    let node = &cluster.nodes[0];
    node.run_all("block * bad.example\nallow www.school.example");
    let is_blocked =
        |name, rtype| node.exchange(CLIENT, &[Message::query(name, rtype).with_dnssec()])[0].extended_error().is_some();
    for rtype in ["DS", "DNSKEY"] {
        let names = [".", "example", "school.example", "bad.example"];
        assert_eq!(names.map(|name| is_blocked(name, rtype)), [false, false, false, true], "{rtype}");
    }
    assert!(is_blocked("school.example", "A") && !is_blocked("www.school.example", "A"));
}
