//! Nodes that start with the same command, find their own addresses and each other, and follow changes of the network.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::time::Duration;

use hickory_server::proto::rr::RecordType;
use socket2::{Domain, Socket, Type};

use crate::support::client::lookup;
use crate::support::harness::*;
use crate::support::network::{Net, address, address_v6};

/// The machine of the test's client, and of the resolver in `/etc/resolv.conf`.
const CLIENT: usize = 3;

/// Four machines in one LAN.
struct Lan {
    net: Net,
    scene: Scene,
}

impl Lan {
    fn new() -> Lan {
        let lan = Lan { net: Net::new(CLIENT + 1), scene: Scene::new() };
        let resolver =
            format!("lookup file bind\nnameserver {} # the client\nsearch internal\n", address(CLIENT, 0).ip());
        fs::write(lan.scene.path("resolv.conf"), resolver).expect("the directory is ours");
        lan.net.enter(CLIENT);
        lan
    }

    /// A node with these flags and no gossip address.
    fn node(&self, index: usize, name: &str, flags: &[&str]) -> Node {
        let mut node = self.scene.node(name);
        self.net.place(&mut node, index, 53);
        let mount = format!("mount --bind {} /etc/resolv.conf && exec \"$@\"", text(&self.scene.path("resolv.conf")));
        node.wrapper.splice(4..4, ["sh", "-c", &mount, "sh"].map(str::to_owned));
        (node.dns, node.finds_address) = ((Ipv4Addr::UNSPECIFIED, 53).into(), true);
        node.flags.extend(flags.iter().map(|flag| (*flag).to_owned()));
        node
    }

    /// Three nodes with the same flags. The last one has the zone.
    fn nodes(&self, flags: &[&str]) -> Vec<Node> {
        let nodes = Vec::from_iter((0..CLIENT).map(|index| self.node(index, &format!("ns{index}"), flags)));
        nodes[2].save(ORIGIN, ZONE);
        nodes
    }

    /// The machines' resolver, with the empty zone `internal`.
    fn resolver(&self) -> Node {
        let mut node = self.scene.node("resolver");
        node.dns = address(CLIENT, 53);
        node.save("internal", "$TTL 1\n@ SOA ns hostmaster 1 7200 900 604800 1\n@ NS ns.example.\n");
        node.start();
        node
    }

    /// Replaces the IPv4 address of a machine by the one with this last byte.
    fn renumber(&self, index: usize, last: usize) {
        self.net.ip(index, &format!("-4 addr flush dev eth; addr add 10.98.0.{last}/24 dev eth"));
        // After a swap, the client's ARP cache would lead to the former machine for up to a minute.
        self.net.ip(CLIENT, "neigh flush dev eth");
    }
}

fn gossip(node: &Node) -> String {
    word(&node.status()["gossip"])
}

/// Waits until the nodes are one healthy cluster with the zone, and list no other member.
#[track_caller]
fn await_cluster(nodes: &[Node]) {
    wait_within(Duration::from_secs(30), "one cluster", || {
        let wrong = nodes.iter().find(|node| {
            let is_whole = node.sees_alive(nodes.len()) && node.zone(ORIGIN).is_some();
            !is_whole
                || node.status()["readiness"]["state"] != "ready"
                || !node.ctl(&["status", "--check"]).status.success()
        });
        wrong.map_or(Ok(()), |node| Err(said(&node.ctl(&["status"])) + &said(&node.ctl(&["member", "list"]))))
    });
}

/// Makes an edit on the first node, and expects it at these last bytes of addresses.
#[track_caller]
fn assert_replicates(nodes: &[Node], name: &str, hosts: [u8; 3]) {
    nodes[0].told(&["record", "add", ORIGIN, name, "A", "192.0.2.7", "--wait", "all"]);
    for host in hosts {
        let at = SocketAddr::from(([10, 98, 0, host], 53));
        until("the answer", || lookup(at, &format!("{name}.{ORIGIN}."), RecordType::A) == ["192.0.2.7"]);
    }
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn the_same_command_forms_one_cluster_that_survives_new_addresses() {
    let lan = Lan::new();
    for index in 0..CLIENT {
        lan.net.ip(index, "link add docker0 up type bridge; addr add 172.17.0.1/16 dev docker0");
    }
    let mut nodes = lan.nodes(&["--discover"]);
    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_up);
    await_cluster(&nodes);
    assert!(nodes[0].log().contains("the gossip address is 10.98.0.1:7946"), "{}", nodes[0].log());
    assert_replicates(&nodes, "first", [1, 2, 3]);
    nodes[0].told(&["service", "add", "10.98.0.53"]);
    until("one holder", || lan.net.holder("10.98.0.53").is_some());

    for (name, hosts) in [("moved", [11, 12, 13]), ("swapped", [12, 11, 13])] {
        (0..2).chain((name == "moved").then_some(2)).for_each(|index| lan.renumber(index, hosts[index].into()));
        until("the new addresses", || {
            (0..3).all(|index| gossip(&nodes[index]) == format!("10.98.0.{}:7946", hosts[index]))
        });
        await_cluster(&nodes);
        assert_replicates(&nodes, name, hosts);
        until("one holder", || lan.net.holder("10.98.0.53").is_some());
    }

    lan.net.ip(0, "addr add 10.77.0.1/24 dev up0; route add default via 10.77.0.254");
    nodes[0].kill();
    nodes[0].start();
    assert_eq!(gossip(&nodes[0]), "10.98.0.12:7946", "a new default route is no reason to leave the members");

    nodes.iter_mut().for_each(Node::kill);
    (0..CLIENT).for_each(|index| lan.renumber(index, 21 + index));
    nodes.iter_mut().for_each(Node::start);
    await_cluster(&nodes);
    assert_replicates(&nodes, "restarted", [21, 22, 23]);
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn nodes_follow_their_lan_into_a_new_subnet_although_the_default_route_is_elsewhere() {
    let lan = Lan::new();
    let mut nodes = lan.nodes(&["--discover"]);
    nodes.iter_mut().for_each(Node::start);
    await_cluster(&nodes);
    for index in 0..CLIENT {
        lan.net.ip(index, &format!("addr add 10.77.{index}.1/24 dev up0; route add default via 10.77.{index}.254"));
        lan.net.ip(index, &format!("addr add 10.97.0.{}/24 dev eth", index + 1));
    }
    (0..CLIENT).for_each(|index| lan.net.ip(index, &format!("addr del {}/24 dev eth", address(index, 0).ip())));
    until("the new addresses", || {
        (0..CLIENT).all(|index| gossip(&nodes[index]) == format!("10.97.0.{}:7946", index + 1))
    });
    await_cluster(&nodes);

    nodes.iter_mut().for_each(Node::kill);
    for (index, host) in (0..CLIENT).zip(1..) {
        lan.net.ip(index, &format!("addr del 10.97.0.{host}/24 dev eth; addr add 10.96.0.{host}/24 dev eth"));
    }
    nodes.iter_mut().for_each(Node::start);
    await_cluster(&nodes);

    for (has_carrier, address) in [(false, "10.77.0.1:7946"), (true, "10.96.0.1:7946")] {
        lan.net.plug(0, has_carrier);
        until(address, || gossip(&nodes[0]) == address);
    }
    await_cluster(&nodes);
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn discovery_waits_for_a_network_works_over_ipv6_and_ignores_strangers() {
    let lan = Lan::new();
    (0..CLIENT).for_each(|index| lan.net.ip(index, "addr flush dev eth scope global"));
    let mut nodes = lan.nodes(&["--discover"]);
    nodes.iter_mut().for_each(Node::start);
    until("the reason", || said(&nodes[0].ctl(&["status"])).contains("no address matches gossip.listen"));

    let mut strangers = [
        lan.node(CLIENT, "foreign", &["--discover", "--gossip", "[::]:7950"]),
        lan.node(CLIENT, "name", &["--discover"]),
    ];
    (strangers[0].key, strangers[1].dns) = (Some(lan.scene.keygen("other")), free_address());
    strangers[1].flags.extend(["--cluster", "other", "--gossip", "fd98::/64:7960"].map(str::to_owned));
    strangers.iter_mut().for_each(Node::start);
    (0..CLIENT)
        .for_each(|index| lan.net.ip(index, &format!("addr add {}/64 dev eth nodad", address_v6(index, 0).ip())));
    await_cluster(&nodes);
    assert_eq!(gossip(&nodes[0]), address_v6(0, 7946).to_string());
    assert_eq!(strangers.each_ref().map(gossip), [7950, 7960].map(|port| address_v6(CLIENT, port).to_string()));
    assert!(strangers.iter().all(|node| node.members().len() == 1 && node.zone(ORIGIN).is_none()));
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn nodes_that_start_in_different_address_families_meet_on_ipv4() {
    let lan = Lan::new();
    lan.net.ip(1, "-4 addr flush dev eth");
    lan.net.ip(2, "-6 addr flush dev eth scope global");
    let mut nodes = lan.nodes(&["--discover"]);
    nodes.iter_mut().for_each(Node::start);
    assert_eq!(gossip(&nodes[1]), address_v6(1, 7946).to_string());
    lan.renumber(1, 2);
    await_cluster(&nodes);
    assert!((0..CLIENT).all(|index| gossip(&nodes[index]) == address(index, 7946).to_string()));
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn a_dual_stack_node_follows_one_that_has_only_ipv6() {
    let lan = Lan::new();
    lan.net.ip(2, "-4 addr flush dev eth");
    let mut nodes = lan.nodes(&["--discover"]).split_off(1);
    nodes.iter_mut().for_each(Node::start);
    await_cluster(&nodes);
    assert_eq!(gossip(&nodes[0]), address_v6(1, 7946).to_string());
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn replayed_and_forged_announcements_change_nothing_and_reveal_nothing() {
    let (lan, group) = (Lan::new(), SocketAddr::from(([239, 255, 79, 45], 7945)));
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, None).expect("a socket");
    socket.bind(&group.into()).expect("the port is free");
    let own = Ipv4Addr::new(10, 98, 0, CLIENT as u8 + 1);
    socket.join_multicast_v4(&Ipv4Addr::new(239, 255, 79, 45), &own).expect("the interface exists");
    socket.set_multicast_if_v4(&own).and(socket.set_read_timeout(Some(DEADLINE))).expect("the options exist");
    let (socket, mut nodes, mut buffer) = (UdpSocket::from(socket), lan.nodes(&["--discover"]), [0; 1500]);
    nodes[2].start();
    let length = socket.recv(&mut buffer).expect("an announcement");
    let recorded = &buffer[..length];
    assert!(!["example", "ns2", "grapevine"].iter().any(|word| String::from_utf8_lossy(recorded).contains(word)));

    nodes[..2].iter_mut().for_each(Node::start);
    let before = nodes[2].metric("gossip_datagrams");
    for round in 0..5000 {
        let mut forged = recorded.to_vec();
        forged[round % length] ^= 1;
        [recorded, &forged].into_iter().for_each(|datagram| drop(socket.send_to(datagram, group)));
    }
    await_cluster(&nodes);
    assert!(nodes[2].metric("gossip_datagrams") - before < 2500, "a flood is not amplified");
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn a_node_takes_the_address_that_its_flags_describe() {
    let lan = Lan::new();
    let resolver = lan.resolver();
    resolver.told(&["record", "add", "internal", "host", "A", "10.77.0.1"]);
    lan.net.ip(0, "addr add 10.77.0.1/24 dev up0; route add default via 10.77.0.254");
    let cases: [(&[&str], &str); 8] = [
        (&[], "127.0.0.1:7946"),
        (&["--discover"], "10.77.0.1:7946"),
        (&["--join", "10.98.0.9"], "10.98.0.1:7946"),
        (&["--gossip", "0.0.0.0:7000"], "10.77.0.1:7000"),
        (&["--gossip", "eth"], "10.98.0.1:7946"),
        (&["--gossip", "10.98.0.0/16:7001"], "10.98.0.1:7001"),
        (&["--gossip", "host.internal:7002", "--join", "10.98.0.9"], "10.77.0.1:7002"),
        (&["--gossip", "eth", "--advertise", "host.internal:7003"], "10.77.0.1:7003"),
    ];
    for (number, (flags, wanted)) in cases.into_iter().enumerate() {
        let mut node = lan.node(0, &format!("ns{number}"), flags);
        node.start();
        until(&format!("{wanted} for {flags:?}"), || gossip(&node) == wanted);
    }

    let mut deaf = lan.node(2, "deaf", &["--advertise", "eth"]);
    deaf.start();
    assert!(deaf.log().contains("advertises 10.98.0.3, but listens on 127.0.0.1:7946"), "{}", deaf.log());

    let mut keyless = lan.node(0, "keyless", &["--join", "10.98.0.9"]);
    keyless.key = None;
    keyless.start();
    until("the reason", || said(&keyless.ctl(&["status"])).contains("gossips on the loopback address"));
    let mut keyless = lan.node(1, "open", &["--discover"]);
    keyless.key = None;
    assert!(keyless.refuse().1.contains("without a key would let anyone"));
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn a_node_never_moves_to_its_virtual_ip() {
    let lan = Lan::new();
    let mut node = lan.node(0, "ns0", &["--discover"]);
    node.start();
    node.told(&["service", "add", "10.98.0.53"]);
    until("the virtual IP", || lan.net.holder("10.98.0.53") == Some(0));
    lan.net.ip(0, "addr del 10.98.0.1/24 dev eth");
    until("the other family", || gossip(&node) == address_v6(0, 7946).to_string());
    assert!(!node.log().contains("10.98.0.53:7946"));
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn srv_seeds_are_awaited_until_they_resolve() {
    let lan = Lan::new();
    let seeds = ["_grapevine._udp.internal", "_grapevine._udp.internal.", "_grapevine._udp"];
    let (resolver, mut nodes) = (lan.resolver(), lan.nodes(&["--gossip", "auto:7000"]));
    nodes.iter_mut().zip(seeds).for_each(|(node, seed)| node.flags.extend(["--join", seed].map(str::to_owned)));
    nodes.iter_mut().for_each(Node::start);
    until("the remedy", || said(&nodes[0].ctl(&["status"])).contains("member new-cluster"));
    assert!(nodes.iter().all(|node| node.status()["initialised"] == false));
    for index in 0..CLIENT {
        resolver.told(&["record", "add", "internal", &format!("ns{index}"), "A", &address(index, 0).ip().to_string()]);
        resolver.told(&[
            "record",
            "add",
            "internal",
            "_grapevine._udp",
            "SRV",
            &format!("0 0 7000 ns{index}.internal."),
        ]);
    }
    await_cluster(&nodes);
}

/// The flags of `serve` in a manifest that concern the cluster. The others are paths and sockets of the container.
fn flags_in(manifest: &str) -> Vec<String> {
    let text = fs::read_to_string(format!("{}/packaging/{manifest}", env!("CARGO_MANIFEST_DIR"))).expect("it exists");
    let flags = Vec::from_iter(
        text.lines().filter_map(|line| line.trim().strip_prefix("- --")).map(|flag| format!("--{flag}")),
    );
    let mut check = std::process::Command::new(PROGRAM);
    let parsed = check.arg("serve").args(&flags).arg("--help").output().expect("it runs");
    assert!(parsed.status.success(), "{}", said(&parsed));
    flags.into_iter().filter(|flag| flag.starts_with("--join=") || flag.starts_with("--absence-timeout=")).collect()
}

/// The orchestrator adds the address of each container to the seed's name, and starts the next when it is ready.
#[test]
#[ignore = "needs root: makes network namespaces"]
fn the_containers_of_the_manifests_start_one_after_another_and_are_replaced() {
    for manifest in ["compose.yaml", "kubernetes.yaml"] {
        let (lan, flags) = (Lan::new(), flags_in(manifest));
        let name = flags.iter().find_map(|flag| flag.strip_prefix("--join=")).expect("a seed");
        let flags = Vec::from_iter(flags.iter().map(String::as_str));
        let (resolver, mut nodes) = (lan.resolver(), lan.nodes(&flags));
        for (index, node) in nodes.iter_mut().enumerate() {
            node.start();
            resolver.told(&["record", "add", "internal", name, "A", &address(index, 0).ip().to_string()]);
            until("its readiness", || node.status()["readiness"]["state"] == "ready");
        }
        await_cluster(&nodes);

        nodes[0].terminate();
        lan.renumber(0, 31);
        resolver.told(&["record", "add", "internal", name, "A", "10.98.0.31"]);
        // The manifests wait for minutes.
        let flags = ["--join", name];
        nodes[0] = lan.node(0, "replacement", &flags);
        nodes[0].start();
        until("the report", || said(&nodes[0].ctl(&["status"])).contains("ns0 was stopped"));
        nodes[0].told(&["settings", "set", "gossip.absence-timeout", "1s"]);
        until("the end of the report", || !said(&nodes[0].ctl(&["status"])).contains("ns0"));
        assert_replicates(&nodes, "replaced", [31, 2, 3]);
    }
}
