//! ALIAS records: a zone's own name has the addresses of a name at a provider, on all nodes and for every client.

use std::time::Duration;

use super::fixture::*;
use crate::world::Node;

const SHOP: &str = "shop.test";

/// Two nodes that resolve through an upstream with these records.
fn shop(scene: &Scene, records: &[&str]) -> Vec<Node> {
    set_upstream(scene, records);
    let nodes = Vec::from(["one", "two"].map(|name| scene.world.add_node(name, &forwarding())));
    nodes.iter().for_each(Node::start);
    until("the cluster", || nodes.iter().all(|node| node.sees_alive(2)));
    nodes[0].told(&["zone", "add", SHOP, "--ns", "ns.test"]);
    until("the zone on both nodes", || nodes.iter().all(|node| !addresses(node, "SOA").is_empty()));
    nodes
}

fn set_upstream(scene: &Scene, records: &[&str]) {
    scene.world.outside().records = records.iter().map(ToString::to_string).collect();
}

fn addresses(node: &Node, rtype: &str) -> Vec<String> {
    node.lookup(SHOP, rtype)
}

fn await_address(nodes: &[Node], expected: &[&str]) {
    until(&format!("{expected:?} on all nodes"), || nodes.iter().all(|node| addresses(node, "A") == expected));
}

/// Each name has at most one edit a minute, and caches hold the former address.
fn until_within_a_minute(what: &str, mut look: impl FnMut() -> bool) {
    wait_within(Duration::from_mins(3), what, || if look() { Ok(()) } else { Err("not so") });
}

#[test]
fn the_address_follows_its_target_although_a_node_dies() {
    let scene = Scene::new();
    let nodes = shop(&scene, &["www.corp.example. 1 A 192.0.2.200"]);
    nodes[0].told(&["record", "add", SHOP, "@", "ALIAS", "www.corp.example."]);
    until("the address", || addresses(&nodes[1], "A") == ["192.0.2.200"]);
    set_upstream(&scene, &["www.corp.example. 1 A 192.0.2.201"]);
    until_within_a_minute("the new address", || nodes.iter().all(|node| addresses(node, "A") == ["192.0.2.201"]));
    nodes[0].kill();
    set_upstream(&scene, &["www.corp.example. 1 A 192.0.2.202"]);
    until_within_a_minute("the next one", || addresses(&nodes[1], "A") == ["192.0.2.202"]);
}

#[test]
fn an_alias_has_the_real_addresses_whatever_clients_get() {
    let scene = Scene::new();
    let records = [
        "www.corp.example. 300 A 192.0.2.80",
        "inner.corp.example. 3600 A 10.1.2.3",
        "six.corp.example. 3600 AAAA 2001:db8::1",
        "back.corp.example. 3600 CNAME lb.shop.test.",
        "loop.corp.example. 3600 CNAME shop.test.",
    ];
    let nodes = shop(&scene, &records);
    nodes[0].told(&["record", "add", SHOP, "lb A 192.0.2.7"]);
    let alias = |label: &str| nodes[0].ctl(&["record", "set", SHOP, &format!("@ ALIAS {label}.corp.example.")]).said();
    nodes[0].told(&["settings", "set", "resolver.dns64", "2001:db8:64::/96"]);
    nodes[0].told(&["settings", "set", "resolver.no-rebinding", "true"]);
    for (label, address) in [("www", "192.0.2.80"), ("inner", "10.1.2.3"), ("back", "192.0.2.7")] {
        alias(label);
        await_address(&nodes, &[address]);
        assert!(addresses(&nodes[0], "AAAA").is_empty(), "{label}");
    }
    assert!(nodes.iter().all(|node| !node.ask(CLIENT, "inner.corp.example", "A").data("A").contains(&"10.1.2.3")));
    alias("loop");
    until("the notice", || nodes[0].status()["overview"]["problems"].to_string().contains("forms a loop"));
    nodes[0].told(&["settings", "reset", "resolver.dns64"]);
    nodes[0].told(&["settings", "set", "resolver.no-ipv6", "true"]);
    alias("six");
    until("the IPv6 address", || addresses(&nodes[0], "AAAA") == ["2001:db8::1"]);
    let without_dot = nodes[0].ctl(&["record", "set", SHOP, "@ ALIAS www.corp.example"]).said();
    assert!(without_dot.contains("if a final dot is missing, write www.corp.example."), "{without_dot}");
}
