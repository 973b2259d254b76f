//! Subscriptions to blocklists, and the passwords in their URLs.

use std::time::Duration;

use super::fixture::*;

/// A secret that must not appear anywhere.
const PASSWORD: &str = "pass-4711";

#[test]
fn urls_are_sealed_at_once_also_while_a_member_is_down() {
    let scene = Scene::new();
    let first = scene.node("n1");
    first.start();
    let second = scene.node("n2");
    second.start();
    until("the cluster", || first.sees_alive(2) && second.sees_alive(2));
    second.kill();
    until("the failure to be noticed", || first.sees_alive(1));
    let url = format!("http://ann:{PASSWORD}@lists.example/hosts");
    let added = first.ctl(&["blocklist", "add", "paid", &url]).said();
    assert!(!added.contains("unencrypted") && !first.told(&["zone", "log", "rpz"]).contains(PASSWORD), "{added}");
    second.start();
    until("the list", || second.told(&["blocklist", "list"]).contains("paid"));

    // The nodes and the commands on their machines can read it.
    let same = second.told(&["blocklist", "add", "paid", &url]);
    assert!(same.contains("nothing has changed"), "{same}");
    second.told(&["blocklist", "add", "second", &url]);
    let other = second.told(&["blocklist", "add", "second", &url.replace(PASSWORD, "pass-4712")]);
    assert!(other.contains("ann:…@") && other.contains("has another password"), "{other}");

    // With a new key it is sealed again, and the old key goes.
    first.told(&["key", "rotate"]);
    let same = first.told(&["blocklist", "add", "second", &url.replace(PASSWORD, "pass-4712")]);
    assert!(same.contains("nothing has changed"), "{same}");
    first.terminate();
    second.terminate();
}

#[test]
fn a_refresh_says_that_no_list_is_enabled() {
    let node = Scene::new().serving_node("one");
    node.run_all("blocklist add ads http://lists.example/ads\nblocklist disable ads");
    assert!(node.run("blocklist refresh").starts_with("no enabled lists"));
}

#[test]
fn a_list_that_was_added_with_two_sources_has_the_rules_of_the_one_that_it_shows() {
    for sizes in [[3, 3], [3, 1000], [1000, 3], [12_000, 3], [3, 12_000]] {
        let cluster = Cluster::start_each(2, |_| forwarding());
        let sources = ["one", "two"];
        cluster.apart(|side, node| {
            let (source, url) = (sources[side], format!("http://l.test/{}", sources[side]));
            let rules = String::from_iter((0..sizes[side]).map(|number| format!("n{number}.{source}.example\n")));
            super::list_input::publish(node, &url, &rules);
            node.run(&format!("blocklist add ads {url}"));
            until("the list", || node.blocks(CLIENT, &format!("n1.{source}.example"), &[]));
        });
        for node in &cluster.nodes {
            let shown = word(&node.get("/v1/blocking")["lists"][0]["source"]);
            wait_for(&format!("the rules of {shown} with {sizes:?}"), || {
                // A much shorter list needs the user's confirmation.
                if sizes[0] != sizes[1] && node.run("blocklist list").contains("`grapevine blocklist refresh ads`") {
                    node.run("blocklist refresh ads");
                }
                let blocked = sources.map(|source| node.blocks(CLIENT, &format!("n1.{source}.example"), &[]));
                if blocked == sources.map(|source| shown.ends_with(source)) { Ok(()) } else { Err(blocked) }
            });
        }
        // The conflict stays listed, but it causes no further downloads.
        cluster.scene.world.run_for(Duration::from_secs(10));
        cluster.scene.world.outside().lists.clear();
        cluster.scene.world.run_for(Duration::from_secs(30));
        assert!(!cluster.nodes[0].run("blocklist list").contains("404"));
    }
}
