//! One address at three sites, announced to the routers of each. Clients ask it while nodes and sites are lost.

use std::net::IpAddr;
use std::time::Duration;

use serde_json::Value;

use crate::support::harness::*;
use crate::support::sites::{SITES, Sites};
use crate::support::steady_client::{Client, Noticed};

pub(super) const ADDRESS: &str = "192.0.2.53";

pub(super) struct World {
    pub(super) nodes: Vec<Node>,
    pub(super) sites: Sites,
    pub(super) _scene: Scene,
}

/// Starts these nodes as one cluster.
pub(super) fn start_nodes(unstarted: impl Iterator<Item = Node>) -> Vec<Node> {
    let mut nodes: Vec<Node> = Vec::new();
    for mut node in unstarted {
        match nodes.first() {
            Some(first) => node = node.joining(first),
            None => node.save(ORIGIN, ZONE),
        }
        node.start();
        nodes.push(node);
    }
    until("the cluster", || nodes.iter().all(|node| node.sees_alive(SITES) && node.zone(ORIGIN).is_some()));
    nodes
}

impl World {
    pub(super) fn start(name: &str) -> World {
        let scene = Scene::new();
        let sites = Sites::start(&scene, name);
        let nodes = start_nodes((0..SITES).map(|site| sites.node(&scene, site)));
        nodes[0].told(&["service", "add", ADDRESS]);
        let world = World { nodes, sites, _scene: scene };
        world.await_sessions(2 * SITES);
        world
    }

    /// The sessions in which the address is announced, as a node tells them.
    fn sessions(&self, asked: usize) -> Vec<Value> {
        let listed = self.nodes[asked].told(&["service", "list", "--json"]);
        let listed: Value = serde_json::from_str(&listed).expect("JSON");
        listed[0]["routers"].as_array().cloned().unwrap_or_default()
    }

    fn await_sessions(&self, count: usize) {
        wait_for("the routers to know the address", || {
            let sessions = self.sessions(0);
            let is_whole = |it: &&Value| it["is_announced"] == true && it["has_bfd"] == true;
            (sessions.iter().filter(is_whole).count() == count).ok_or(sessions)
        });
    }

    fn clients(&self) -> Vec<Client> {
        let address: IpAddr = ADDRESS.parse().expect("an address");
        (0..SITES).map(|site| Client::start(&self.sites.name(&format!("client{site}")), address)).collect()
    }

    /// What the clients of all sites notice until routers have found another way for those of this one.
    fn lose(&mut self, site: usize, loss: impl FnOnce(&mut World)) -> Vec<Noticed> {
        let clients = self.clients();
        loss(self);
        let asked = (site + 1) % SITES;
        let name = self.nodes[site].name.clone();
        until("the node's routes to be gone", || {
            !self.sessions(asked).iter().any(|it| it["node"] == name.as_str() && it["is_announced"] == true)
        });
        let client = self.sites.name(&format!("client{site}"));
        until("an answer at the site", || {
            let answer = run(
                "ip",
                &["netns", "exec", &client, "dig", "+short", "+tries=1", &format!("@{ADDRESS}"), "www.example.test"],
            );
            !said(&answer).contains(";;") && !answer.stdout.is_empty()
        });
        clients.into_iter().map(Client::end).collect()
    }
}

#[test]
#[ignore = "runs alone, needs root: measures the failover, and makes network namespaces"]
fn clients_of_an_announced_address_get_answers_whichever_site_is_lost() {
    let mut world = World::start("a");
    // A machine in the network of the node does not see the address there: only routers lead to it.
    let asked =
        run("ip", &["netns", "exec", &world.sites.name("frr0"), "arping", "-c", "2", "-w", "2", "-I", "eth", ADDRESS]);
    assert!(said(&asked).contains("Received 0 response"), "{}", said(&asked));

    // Bounds for slow machines. Usually it is 0.1 s for a process, and below 1 s for a machine.
    let bound = |noticed: &[Noticed], site: usize, longest: Duration| {
        assert!(noticed[site].longest_gap < longest, "{noticed:?}");
        let others = noticed.iter().enumerate().filter(|(other, _)| *other != site);
        assert!(others.into_iter().all(|(_, it)| it.lost == 0), "{noticed:?}");
    };
    let killed = world.lose(1, |world| world.nodes[1].kill());
    bound(&killed, 1, Duration::from_secs(2));
    world.nodes[1].start();
    world.await_sessions(2 * SITES);

    let frozen = world.lose(2, |world| world.nodes[2].signal("STOP"));
    bound(&frozen, 2, Duration::from_secs(4));
    world.nodes[2].signal("CONT");
    world.await_sessions(2 * SITES);

    let cut = world.lose(1, |world| world.sites.plug("lan1", "node", false));
    bound(&cut, 1, Duration::from_secs(4));
    world.sites.plug("lan1", "node", true);
    world.await_sessions(2 * SITES);

    // What people plan.
    let drained = world.lose(0, |world| drop(world.nodes[0].told(&["drain"])));
    // A router can drop a packet in the moment when it replaces the route.
    let few = |it: &Noticed| it.lost <= 2;
    assert!(drained.iter().all(few), "{drained:?}");
    assert!(world.nodes[1].told(&["service", "list"]).contains("ns1 takes no address: it was drained"));
    world.nodes[0].told(&["drain", "--end"]);
    world.await_sessions(2 * SITES);
    let stopped = world.lose(2, |world| world.nodes[2].terminate());
    assert!(stopped.iter().all(few), "{stopped:?}");
    println!("killed {killed:?}\nfrozen {frozen:?}\ncut {cut:?}\ndrained {drained:?}\nstopped {stopped:?}");
}

#[test]
#[ignore = "runs alone, needs root: counts the lost queries while one node answers all sites, and makes network namespaces"]
fn the_last_announcer_stays_and_so_do_sites_that_lose_each_other() {
    let world = World::start("b");
    let clients = world.clients();
    // All are drained one after the other. The last one stays, because nobody promises to.
    for node in &world.nodes[..SITES - 1] {
        node.told(&["drain"]);
    }
    let refused = world.nodes[SITES - 1].ctl(&["drain"]);
    assert!(
        said(&refused).contains("no other node takes 192.0.2.53, so this one keeps answering"),
        "{}",
        said(&refused)
    );
    // The others stay drained. Without the drain, they return.
    assert!(world.nodes[0].told(&["status"]).contains("192.0.2.53 is announced by ns3\n"));
    world.nodes.iter().for_each(|node| drop(node.told(&["drain", "--end"])));
    world.await_sessions(2 * SITES);
    // The two routers of a site fall back to each other's stale path after an update, and forward in a loop until both have it.
    // No query is lost anywhere else.
    let noticed: Vec<Noticed> = clients.into_iter().map(Client::end).collect();
    let looped = world.sites.looped_packets();
    println!("{looped} packets looped: {noticed:?}");
    assert!(noticed.iter().map(|it| it.lost).sum::<usize>() <= looped, "{noticed:?}");
    assert!(noticed.iter().all(|it| it.lost * 100 < it.sent && it.longest_gap < Duration::from_secs(2)), "{noticed:?}");
    // The sites lose each other, and nothing changes.
    until("each site to use its own node", || (0..SITES).all(|site| world.sites.leads_to_own_node(site)));
    let clients = world.clients();
    for site in 0..SITES {
        world.sites.plug("far", &format!("bird{site}"), false);
        world.sites.plug("far", &format!("frr{site}"), false);
    }
    until("the nodes to be alone", || world.nodes.iter().all(|node| node.sees_alive(1)));
    for node in &world.nodes {
        let listed: Value = serde_json::from_str(&node.told(&["service", "list", "--json"])).expect("JSON");
        let own = listed[0]["routers"].as_array().expect("sessions");
        assert!(own.iter().all(|it| it["is_announced"] == true) && own.len() == 2, "{listed}");
    }
    let noticed: Vec<Noticed> = clients.into_iter().map(Client::end).collect();
    assert!(noticed.iter().all(|it| it.lost == 0), "{noticed:?}");
}
