//! Records about blocking that have no effect.

use super::fixture::*;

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
