//! Records about blocking that have no effect, and the public names that look like those of policy zones.

use super::fixture::*;
use crate::world::Message;

#[test]
fn records_that_make_no_sense_are_shown_and_have_no_effect() {
    let scene = Scene::new();
    let node = scene.world.add_node("n1", &forwarding());
    node.start();
    node.told(&["block", "ads.example"]);
    let records = "tablet.rpz-group TXT \"my tablet\"\nx.rpz-weather TXT rain\n00.rpz-pattern TXT block \"(\"\n";
    for line in records.lines() {
        node.told(&["record", "add", "rpz", line]);
    }
    let lists = node.told(&["blocklist", "list"]);
    for part in ["tablet.rpz-group: \"my tablet\" is no address", "rpz-weather: this release", "/(/: unclosed group"] {
        assert!(lists.contains(part), "{part}: {lists}");
    }
    let status = node.told(&["status"]).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(status.contains("3 records about blocking have no effect"), "{status}");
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
