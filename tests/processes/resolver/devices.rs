//! Devices that change their addresses, ask other nodes, and stay what they are.

use crate::support::harness::*;
use crate::support::network::{Net, address, address_v6, ip};

/// The machines after the nodes: a name server outside the cluster, and two clients.
const OUTSIDE: usize = 2;
const TABLET: usize = 3;
const LAPTOP: usize = 4;

/// Asks a node from a machine, and returns everything that dig says.
fn ask(net: &Net, machine: usize, server: &str, name: &str) -> String {
    let server = format!("@{server}");
    let arguments = ["netns", "exec", &net.spaces[machine], "dig", &server, "+tries=1", "+time=5", name];
    said(&run("ip", &arguments))
}

fn hardware(net: &Net, machine: usize) -> String {
    let shown = said(&run("ip", &["-n", &net.spaces[machine], "-o", "link", "show", "eth"]));
    shown.split("link/ether ").nth(1).and_then(|rest| rest.split(' ').next()).expect("its address").to_owned()
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn a_device_keeps_its_group_and_its_name_with_new_addresses_at_another_node() {
    let scene = Scene::new();
    let net = Net::new(5);
    let mut outside = scene.node("outside");
    net.place(&mut outside, OUTSIDE, 53);
    (outside.key, outside.gossip) = (None, ([127, 0, 0, 1], 7946).into());
    outside.save("corp.example", &outside_zone());
    outside.start();
    let mut nodes: Vec<Node> = Vec::new();
    for index in 0..2 {
        let mut node = scene.node(&format!("ns{}", index + 1));
        net.place(&mut node, index, 53);
        node = node.flag("--dns", address_v6(index, 53)).flag("--upstream", address(OUTSIDE, 53));
        node = node.flag("--allow-resolve", "10.98.0.0/24").flag("--allow-resolve", "fd98::/64");
        match nodes.first() {
            Some(first) => node = node.joining(first),
            None => node.save(ORIGIN, ZONE),
        }
        node.start();
        nodes.push(node);
    }
    until("the cluster", || nodes.iter().all(|node| node.sees_alive(2)));
    let [first, second] = [0, 1].map(|index| address(index, 53).ip().to_string());
    let second_v6 = address_v6(1, 53).ip().to_string();
    let tablet = address(TABLET, 0).ip().to_string();

    until("an answer for the tablet", || ask(&net, TABLET, &first, "www.corp.example").contains("status: NOERROR"));
    let named = nodes[0].told(&["device", "set", &tablet, "kitchen-tablet"]);
    let expected = format!("{} is kitchen-tablet on all nodes\n", hardware(&net, TABLET));
    assert_eq!(named, expected, "it is known by more than its address");
    nodes[1].told(&["group", "add", "kids", "Kitchen-Tablet"]);
    nodes[0].told(&["block", "--group", "kids", "www.corp.example"]);
    until("the block", || ask(&net, TABLET, &second, "www.corp.example").contains("(Blocked)"));
    assert!(ask(&net, LAPTOP, &second, "www.corp.example").contains("status: NOERROR"), "others are in no group");

    // It gets other addresses, which no node has seen, and asks the other node. The first answer counts.
    let space = &net.spaces[TABLET];
    ip(&["-n", space, "addr", "flush", "dev", "eth"]);
    ip(&["-n", space, "addr", "add", "10.98.0.77/24", "dev", "eth"]);
    ip(&["-n", space, "addr", "add", "fd98::77/64", "dev", "eth", "nodad"]);
    for server in [&second, &second_v6] {
        let answer = ask(&net, TABLET, server, "www.corp.example");
        assert!(answer.contains("(Blocked)"), "{server}: {answer}");
    }
    let explained = nodes[0].told(&["explain", "www.corp.example", "--client", "kitchen-tablet"]);
    assert!(explained.contains("kids"), "{explained}");
    let line = |node: &Node| {
        node.told(&["device"]).lines().find(|line| line.starts_with("kitchen-tablet ")).map(str::to_owned)
    };
    wait_for("what one node has seen", || {
        let line = line(&nodes[0]).unwrap_or_default();
        let has = |part: &str| line.contains(part);
        if has("kids") && has("10.98.0.77") && has("fd98::77") && has(&hardware(&net, TABLET)) {
            Ok(())
        } else {
            Err(line)
        }
    });
    // A client whose address is in a group is one with all its addresses.
    nodes[0].told(&["group", "add", "laptops", &address(LAPTOP, 0).ip().to_string()]);
    nodes[0].told(&["block", "--group", "laptops", "www.corp.example"]);
    until("the block by another address", || ask(&net, LAPTOP, &second_v6, "www.corp.example").contains("(Blocked)"));
    let metrics = nodes[1].told(&["metrics"]);
    assert!(!metrics.contains("kitchen-tablet") && !metrics.contains("10.98.0.77"), "they are nobody's business there");
}
