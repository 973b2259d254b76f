//! When a node withdraws an anycast address, and what its clients notice. The nodes of the three sites have one router each: BIRD,
//! FRR and GoBGP.

use std::fs;
use std::thread::sleep;
use std::time::Duration;

use super::anycast::{ADDRESS, start_nodes};
use crate::operation::refusals::SmallDisk;
use crate::support::harness::*;
use crate::support::lab::Lab;
use crate::support::loads::{LARGE_ZONE, large_zone};
use crate::support::sites::{BACKBONE, FILTERED, NODES_AS, Router, SITES, Sites, configure, plug};
use crate::support::steady_client::{Client, Noticed, PACE};

const ROUTERS: [Router; SITES] = [Router::Bird, Router::Frr, Router::GoBgp];
/// A router can drop a packet in the moment when it replaces a route.
const FEW: usize = 2;
/// Longer than the first hold-down of a node.
const HOLD_DOWN: Duration = Duration::from_secs(13);
/// Longer than a node relies on a promise, and than it waits for one after its start.
const COVER: Duration = Duration::from_secs(7);

/// A situation at one site. It returns what the clients there notice, and leaves the sites as they were.
pub(super) type Situation = fn(&mut World, usize) -> Noticed;

/// Each with its name in the manual.
pub(super) const SITUATIONS: [(&str, Situation); 9] = [
    ("drain, beside an address that no other node announces", drain_beside_a_lone_address),
    ("the self-check fails for 15 s, beside such an address", failed_self_check),
    ("upstreams are unreachable; other sites have the same", dead_shared_upstreams),
    ("upstreams are unreachable; other sites have their own", dead_own_upstreams),
    ("a node with stale zones restarts", stale_restart),
    ("a drained node loses gossip, and restarts", drain_without_gossip),
    ("the holder of a virtual IP restarts, beside BGP nodes", virtual_ip_beside_bgp),
    ("a backup site drains", backup_drains),
    ("drain, while the other routes are filtered", filtered_routes),
];

pub(super) struct World {
    nodes: Vec<Node>,
    _upstream: Node,
    sites: Sites,
    scene: Scene,
    /// The time between the queries for new names. A debug build beside other tests cannot resolve 200 a second.
    resolving_pace: Duration,
}

impl World {
    pub(super) fn start(name: &str, resolving_pace: Duration) -> World {
        let scene = Scene::new();
        let mut sites = Sites::start(&scene, name);
        sites.add_gobgp(2);
        let mut upstream =
            scene.node("upstream").flag("--dns", format!("{BACKBONE}:5353")).flag("--cluster", "outside");
        upstream.wrapper = ["ip", "netns", "exec", &sites.name("far"), PROGRAM].map(str::to_owned).to_vec();
        upstream.dns = format!("{BACKBONE}:53").parse().expect("an address");
        upstream.save("corp.example", &(outside_zone() + "* IN A 192.0.2.7\n"));
        upstream.start();
        let node = |site: usize| {
            let node = sites.node(&scene, site);
            configure(&node, "", &[ROUTERS[site].neighbour(site)]);
            node.flag("--allow-resolve", "10.0.0.0/8")
        };
        let nodes = start_nodes((0..SITES).map(node));
        nodes[0].told(&["settings", "set", "resolver.upstreams", BACKBONE]);
        nodes[0].told(&["service", "add", ADDRESS]);
        let world = World { nodes, _upstream: upstream, sites, scene, resolving_pace };
        (0..SITES).for_each(|site| world.await_route(site, true));
        world
    }

    fn await_route(&self, site: usize, is_own: bool) {
        wait_within(2 * DEADLINE, "the route", || {
            let is_there = self.sites.leads_to_own_node(site) == is_own && !self.sites.route(site, ADDRESS).is_empty();
            is_there.ok_or_else(|| said(&self.nodes[site].ctl(&["service", "list"])))
        });
    }

    /// Changes a node's file, and lets it reload.
    fn reload(&self, site: usize, settings: &str, options: &str) {
        let reloads = || self.nodes[site].log().matches("reloaded: ").count();
        let before = reloads();
        configure(&self.nodes[site], settings, &[format!("{} {options}", ROUTERS[site].neighbour(site))]);
        self.nodes[site].signal("HUP");
        until("the reload", || reloads() > before);
    }

    /// The number of nodes with failing upstreams, in the status of one.
    fn failing_upstreams(&self, site: usize) -> usize {
        let status = self.nodes[site].status();
        let problems = status["overview"]["problems"].as_array().expect("a list");
        problems.iter().filter(|problem| word(&problem["text"]).contains("does not answer")).count()
    }

    fn client(&self, site: usize) -> Client {
        Client::start(&self.sites.name(&format!("client{site}")), ADDRESS.parse().expect("an address"))
    }

    fn drop_at(&self, site: usize, matches: &[&str]) {
        self.sites.drop_incoming(&format!("node{site}"), matches);
    }

    /// Makes every query that the routers send to a node a lost one.
    fn hide_from_clients(&self, site: usize, more: &[&str]) {
        self.drop_at(site, &[&["ip saddr 10.80.0.0/14"], more].concat());
    }

    fn end_drain(&self, site: usize) {
        self.drop_at(site, &[]);
        self.nodes[site].told(&["drain", "--end"]);
        self.await_route(site, true);
    }

    /// Runs a situation beside an IPv6 address that no router takes, and an address that only this site has.
    fn with_lone_addresses(&self, site: usize, situation: impl FnOnce() -> Noticed) -> Noticed {
        self.nodes[site].told(&["service", "add", "2001:db8::53"]);
        self.nodes[site].told(&["service", "add", "192.0.2.54", "--site", &format!("site{site}")]);
        let other = (site + 1) % SITES;
        until("the route to the one site", || self.sites.route(other, "192.0.2.54").contains("via 10.99.0."));
        let noticed = situation();
        self.nodes[site].told(&["service", "remove", "2001:db8::53", "192.0.2.54", "--yes"]);
        noticed
    }
}

fn drain_beside_a_lone_address(world: &mut World, site: usize) -> Noticed {
    world.with_lone_addresses(site, || {
        let (client, node) = (world.client(site), &world.nodes[site]);
        let refused = node.ctl(&["drain"]);
        assert!(!refused.status.success() && said(&refused).contains("no other node takes 192.0.2.54,"), "{refused:?}");
        assert!(!world.sites.leads_to_own_node(site) && !world.sites.route(site, "192.0.2.54").is_empty());
        assert!(node.told(&["drain", "--force"]).contains("no node serves 192.0.2.54"));
        until("the last route to be gone", || world.sites.route(site, "192.0.2.54").is_empty());
        let noticed = client.end();
        let is_logged = |line: &str| {
            ["the route is withdrawn", "192.0.2.53/32", "it was drained"].iter().all(|it| line.contains(it))
        };
        assert!(noticed.lost <= FEW && node.log().lines().any(is_logged), "{noticed:?}");
        world.end_drain(site);
        noticed
    })
}

fn failed_self_check(world: &mut World, site: usize) -> Noticed {
    world.with_lone_addresses(site, || {
        let client = world.client(site);
        world.drop_at(site, &[&format!("ip daddr {ADDRESS} udp dport 53")]);
        world.await_route(site, false);
        let (noticed, later) = (client.end(), world.client(site));
        sleep(HOLD_DOWN);
        let later = later.end();
        assert!(noticed.longest_gap < Duration::from_secs(15) && later.lost <= FEW, "{noticed:?} {later:?}");
        world.drop_at(site, &[]);
        world.await_route(site, true);
        noticed
    })
}

/// Cuts a site off its upstream while its clients resolve new names.
fn cut_upstream(world: &World, site: usize, until_then: impl FnOnce()) -> Noticed {
    let answers = || world.nodes[site].metric("resolved_by_upstream");
    let before = answers();
    let client = Client::resolving(
        &world.sites.name(&format!("client{site}")),
        ADDRESS.parse().expect("an address"),
        world.resolving_pace,
    );
    // The node tests a failed upstream with the last answered query. Without one it asks for the root, which this upstream refuses.
    until("an answer of the upstream", || answers() > before);
    sleep(Duration::from_secs(1));
    world.sites.drop_incoming("far", &[&format!("ip saddr {}", world.nodes[site].dns.ip())]);
    until("the node to notice", || world.failing_upstreams(site) > 0);
    until_then();
    client.end()
}

fn dead_shared_upstreams(world: &mut World, site: usize) -> Noticed {
    let noticed = cut_upstream(world, site, || sleep(COVER));
    assert!(world.sites.leads_to_own_node(site) && noticed.lost < noticed.sent / 10, "{noticed:?}");
    // All sites have the fault now.
    world.sites.drop_incoming("far", &["th dport 53"]);
    until("all to notice", || world.failing_upstreams(site) == SITES);
    sleep(COVER);
    assert!((0..SITES).all(|site| world.sites.leads_to_own_node(site)));
    world.sites.drop_incoming("far", &[]);
    until("the upstream to be back", || world.nodes[site].ctl(&["status", "--check"]).status.success());
    noticed
}

fn dead_own_upstreams(world: &mut World, site: usize) -> Noticed {
    world.reload(site, &format!("resolver.upstreams = ['{BACKBONE}:5353']"), "");
    let from_members = || world.nodes[site].metric("resolved_by_members");
    let before = from_members();
    let noticed = cut_upstream(world, site, || {
        world.await_route(site, false);
        sleep(Duration::from_secs(1));
    });
    assert!(noticed.longest_gap < Duration::from_secs(20), "{noticed:?}");
    assert_eq!(from_members(), before, "it has used the answers of another upstream");
    world.sites.drop_incoming("far", &[]);
    world.reload(site, "", "");
    world.await_route(site, true);
    noticed
}

fn stale_restart(world: &mut World, site: usize) -> Noticed {
    let (data, saved, other) =
        (text(&world.nodes[site].data).to_owned(), world.scene.path("saved"), (site + 1) % SITES);
    world.nodes[site].terminate();
    let copy = |from: &str, to: &str| assert!(run("cp", &["-aT", from, to]).status.success());
    copy(&data, text(&saved));
    let disk = SmallDisk::of_size(&data, 2).expect("root may mount a disk");
    copy(text(&saved), &data);
    world.nodes[site].start();
    world.await_route(site, true);
    world.nodes[other].save(LARGE_ZONE, &large_zone(1));
    world.await_route(site, false);
    world.hide_from_clients(site, &[]);
    let client = world.client(site);
    world.nodes[site].terminate();
    world.nodes[site].start();
    until("its session", || world.nodes[site].told(&["service", "list"]).matches(" ago ").count() >= 2 * SITES - 1);
    sleep(COVER);
    let noticed = client.end();
    assert!(noticed.lost <= FEW, "{noticed:?}");
    world.drop_at(site, &[]);
    world.nodes[other].told(&["zone", "remove", LARGE_ZONE, "--yes"]);
    world.nodes[site].terminate();
    drop(disk);
    fs::remove_dir_all(&saved).and_then(|()| fs::remove_dir_all(&data)).expect("they are ours");
    world.nodes[site].start();
    world.await_route(site, true);
    noticed
}

fn drain_without_gossip(world: &mut World, site: usize) -> Noticed {
    let client = world.client(site);
    world.nodes[site].told(&["drain", "--persist"]);
    world.hide_from_clients(site, &["th dport 7946", "th sport 7946"]);
    sleep(COVER);
    world.nodes[site].terminate();
    world.nodes[site].start();
    until("its session", || world.nodes[site].told(&["service", "list"]).contains(" ago "));
    sleep(COVER);
    let noticed = client.end();
    assert!(noticed.lost <= FEW, "{noticed:?}");
    world.end_drain(site);
    until("the cluster", || world.nodes.iter().all(|node| node.sees_alive(SITES)));

    let file = world.scene.path("drain");
    world.reload(site, &format!("dns.drain-file = {file:?}"), "");
    fs::write(&file, "").expect("the directory is ours");
    world.await_route(site, false);
    assert!(said(&world.nodes[site].ctl(&["drain", "--end"])).contains("stays drained while the file"));
    fs::remove_file(&file).expect("it is ours");
    world.await_route(site, true);
    noticed
}

fn virtual_ip_beside_bgp(world: &mut World, site: usize) -> Noticed {
    let (address, other) = (format!("10.{}.0.53", 90 + site), (site + 1) % SITES);
    let refused = said(&world.nodes[other].ctl(&["service", "add", &format!("10.{}.0.3", 90 + site)]));
    assert!(refused.contains("is in use: the machine"), "{refused}");
    world.nodes[other].told(&["service", "add", &address]);
    let has_it =
        |world: &World, site| world.sites.shell(&format!("node{site}"), "ip -o addr").contains(&format!(" {address}/"));
    until("its holder", || has_it(world, site) && world.nodes[other].ctl(&["status", "--check"]).status.success());
    let client = world.client(site);
    world.nodes[site].terminate();
    world.nodes[other].terminate();
    world.nodes[other].start();
    world.await_route(other, true);
    let status = world.nodes[other].ctl(&["status", "--all"]);
    assert!(said(&status).contains(&format!("no node holds the service address {address}")), "{status:?}");
    world.nodes[site].start();
    until("its holder", || has_it(world, site));
    world.await_route(site, true);
    let noticed = client.end();
    assert!(
        noticed.lost <= 2 * FEW && world.nodes.iter().all(|it| !it.log().contains(&format!("{address}/32"))),
        "{noticed:?}"
    );
    world.nodes[site].told(&["service", "remove", &address, "--yes"]);
    noticed
}

fn backup_drains(world: &mut World, site: usize) -> Noticed {
    let sessions = |world: &World| world.nodes[site].log().matches("is established").count();
    let before = sessions(world);
    world.reload(site, "", "backup");
    world.await_route(site, false);
    world.hide_from_clients(site, &[]);
    let client = world.client(site);
    world.nodes[site].told(&["drain"]);
    let noticed = client.end();
    assert!(noticed.lost <= FEW, "{noticed:?}");
    world.reload(site, "", "");
    world.end_drain(site);
    assert_eq!(sessions(world), before, "the reloads have reset the session");
    noticed
}

fn filtered_routes(world: &mut World, site: usize) -> Noticed {
    let others = [1, 2].map(|step| (site + step) % SITES);
    for other in others {
        world.reload(other, "", FILTERED);
        world.await_route(other, false);
    }
    let client = world.client(site);
    let refused = world.nodes[site].ctl(&["drain"]);
    assert!(!refused.status.success() && said(&refused).contains("check the routers' filters"), "{refused:?}");
    // The drain completes by itself once there is another route.
    world.reload(others[0], "", "");
    world.await_route(site, false);
    let noticed = client.end();
    assert!(noticed.longest_gap < Duration::from_secs(6), "{noticed:?}");
    world.reload(others[1], "", "");
    world.end_drain(site);
    world.await_route(others[1], true);
    noticed
}

/// Runs some situations, each at the next site.
fn run_situations(name: &str, numbers: [usize; 3]) {
    let mut world = World::start(name, 20 * PACE);
    for (site, number) in numbers.into_iter().enumerate() {
        let (title, situation) = SITUATIONS[number];
        println!("{title}, with {:?}: {:?}", ROUTERS[site], situation(&mut world, site));
    }
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn a_drain_holds_for_each_address_that_another_node_serves() {
    run_situations("d", [5, 8, 0]);
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn a_node_that_cannot_answer_or_resolve_leaves_its_clients_to_others() {
    run_situations("e", [3, 1, 2]);
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn stale_nodes_backups_and_virtual_ips_attract_no_clients() {
    run_situations("f", [7, 6, 4]);
}

#[test]
#[ignore = "needs root: makes network namespaces"]
fn an_ipv6_route_is_probed_beside_ipv4_gossip_and_stays_anycast_beside_a_new_network() {
    const SERVICE: &str = "2001:db8:53::53";
    let scene = Scene::new();
    let mut lab = Lab::new(&scene, "g");
    let lan = lab.hub("lan");
    for (machine, last) in [("node1", 1), ("node2", 2), ("node3", 3), ("router", 9)] {
        plug(&lab.machine(machine), "eth", &lan, machine, &format!("10.90.0.{last}/24"));
        let role = if last == 9 {
            "sysctl -qw net.ipv6.conf.all.forwarding=1"
        } else {
            "ip route add default via 2001:db8::9"
        };
        lab.shell(machine, &format!("ip addr add 2001:db8::{last}/64 dev eth nodad; {role}"));
    }
    let sessions = [(1, "all"), (2, "none"), (3, "none")].map(|(last, import)| {
        format!(
            "protocol bgp {{ local 10.90.0.9 as 65000; neighbor 10.90.0.{last} as {NODES_AS}; passive; \
             ipv6 {{ import {import}; export none; }}; }}\n"
        )
    });
    let common = "router id 10.90.0.9;\nprotocol device { }\nprotocol kernel { ipv6 { export all; }; }\n";
    lab.start_bird("router", &[common, &sessions.concat()].concat());
    let mut nodes = start_nodes((1..=SITES).map(|last| {
        let mut node = scene.node(&format!("ns{last}"));
        configure(&node, "", &["10.90.0.9 as 65000".to_owned()]);
        [node.dns, node.gossip] = [53, 7946].map(|port| format!("10.90.0.{last}:{port}").parse().expect("an address"));
        node.wrapper = ["ip", "netns", "exec", &lab.name(&format!("node{last}")), PROGRAM].map(str::to_owned).to_vec();
        let config = node.home.join("node.toml");
        node.flag("--config", text(&config))
    }));
    nodes[0].told(&["service", "add", SERVICE]);
    let service = |node: &Node| node.status()["overview"]["service"][0].clone();
    let is_announced = |node: &Node| service(node)["holders"].as_array().is_some_and(|all| all.len() == SITES);
    until("the routes", || is_announced(&nodes[0]));
    let refused = nodes[0].ctl(&["drain"]);
    assert!(!refused.status.success() && said(&refused).contains("check the routers' filters"), "{refused:?}");
    nodes[0].told(&["drain", "--end"]);

    nodes[1].terminate();
    lab.shell("node2", "ip link add vpn up type bridge; ip addr add 2001:db8:53::1/64 dev vpn nodad");
    nodes[1].start();
    wait_within(2 * DEADLINE, "the routes", || is_announced(&nodes[1]).ok_or_else(|| service(&nodes[1]).to_string()));
    assert!(nodes.iter().all(|node| service(node)["is_virtual_ip"] == false));
}

#[test]
#[ignore = "manual: benches/takeover.sh runs it"]
fn withdrawal_times() {
    println!("| situation | BIRD | FRR | GoBGP |\n| --- | ---: | ---: | ---: |");
    // One at a time: a debug build needs more than half a core to resolve at this pace, and loses queries without it.
    for (title, situation) in SITUATIONS {
        let cell = |site| {
            let Noticed { lost, longest_gap, .. } = situation(&mut World::start("u", PACE), site);
            format!("{lost} / {} ms", longest_gap.as_millis())
        };
        println!("| {title} | {} |", Vec::from_iter((0..SITES).map(cell)).join(" | "));
    }
}
