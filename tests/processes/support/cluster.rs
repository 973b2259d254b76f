//! A cluster of several nodes, and checks of what must be equal on all of them.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use hickory_server::proto::rr::RecordType;
use serde_json::Value;

use crate::support::client::lookup;
use crate::support::harness::{Node, ORIGIN, Scene, ZONE, free_address, is_marked, until, wait_for};

/// Waits until the nodes use the newest cluster level.
pub(crate) fn await_level(nodes: &[Node]) {
    until("the cluster level", || {
        nodes.iter().all(|node| node.status()["level"] == grapevine_configuration::system_tables::LEVEL)
    });
}

/// A cluster whose first node began with [`ZONE`]. The nodes end before their directory is deleted.
pub(crate) struct Cluster {
    pub(crate) nodes: Vec<Node>,
    /// The shared address, if there is one.
    pub(crate) service: Option<SocketAddr>,
    pub(crate) scene: Scene,
}

impl Cluster {
    /// Starts the nodes. Returns when all serve the zone and have its file.
    pub(crate) fn start(count: usize) -> Cluster {
        Cluster::start_with(count, None, |_| Vec::new())
    }

    /// The same, with additional flags for each node.
    pub(crate) fn start_each(count: usize, flags: impl Fn(usize) -> Vec<String>) -> Cluster {
        Cluster::start_with(count, None, flags)
    }

    /// The same, with a service address and additional flags.
    pub(crate) fn start_sharing(count: usize, flags: &[&str]) -> Cluster {
        Cluster::start_with(count, Some(free_address()), |_| flags.iter().map(ToString::to_string).collect())
    }

    /// The same with another program, such as that of an earlier release.
    pub(crate) fn start_program(count: usize, program: &str, flags: &[&str]) -> Cluster {
        let mut cluster = Cluster::prepare(count, None, |_| flags.iter().map(ToString::to_string).collect());
        cluster.nodes.iter_mut().for_each(|node| node.wrapper = vec![program.to_owned()]);
        cluster.up()
    }

    fn start_with(count: usize, service: Option<SocketAddr>, flags: impl Fn(usize) -> Vec<String>) -> Cluster {
        Cluster::prepare(count, service, flags).up()
    }

    fn up(self) -> Cluster {
        let mut cluster = self;
        cluster.nodes.iter_mut().for_each(Node::launch);
        cluster.nodes.iter_mut().for_each(Node::await_up);
        cluster.await_equal();
        cluster.await_files(ORIGIN);
        cluster
    }

    /// Nodes that know where the others will be, not started yet.
    fn prepare(count: usize, service: Option<SocketAddr>, flags: impl Fn(usize) -> Vec<String>) -> Cluster {
        let scene = Scene::new();
        let mut nodes: Vec<Node> = (1..=count).map(|i| scene.node(&format!("node{i}"))).collect();
        let addresses: Vec<SocketAddr> = nodes.iter().map(|node| node.gossip).collect();
        nodes[0].save(ORIGIN, ZONE);
        for (i, node) in nodes.iter_mut().enumerate() {
            node.flags.extend(service.iter().flat_map(|at| ["--anycast".to_owned(), at.to_string()]));
            node.flags.extend(addresses[..i.min(2)].iter().flat_map(|at| ["--join".to_owned(), at.to_string()]));
            node.flags.extend(flags(i));
        }
        Cluster { nodes, service, scene }
    }

    /// The nodes that run.
    pub(crate) fn running(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.is_running())
    }

    /// Waits until all running nodes know each other and have the same zones, with the same serials, digests and
    /// version vectors in `grapevine status --json`. Returns these.
    pub(crate) fn await_equal(&self) -> BTreeSet<String> {
        let live = self.running().count();
        wait_for("all nodes to be equal", || {
            let states: Vec<(String, bool, BTreeSet<String>)> = self
                .running()
                .map(|node| {
                    let status = node.status();
                    (node.name.clone(), settled(&status, live), zones(&status))
                })
                .collect();
            let first = states[0].2.clone();
            let equal = !first.is_empty() && states.iter().all(|(_, settled, zones)| *settled && *zones == first);
            if equal { Ok(first) } else { Err(states) }
        })
    }

    /// Waits until every running node has a file that equals the zone.
    pub(crate) fn await_files(&self, origin: &str) {
        for node in self.running() {
            wait_for("the file to show the zone's version", || {
                let zone = node.zone(origin).ok_or("no such zone")?;
                if is_marked(&node.read_file(origin), &zone) { Ok(()) } else { Err("another version") }
            });
        }
    }

    /// Waits until every running node gives this answer.
    pub(crate) fn await_answer(&self, name: &str, rtype: RecordType, rdatas: &[&str]) {
        for node in self.running() {
            wait_for(&format!("{} to answer {name} {rtype} with {rdatas:?}", node.name), || {
                let found = lookup(node.dns, name, rtype);
                if found == rdatas { Ok(()) } else { Err(found) }
            });
        }
    }
}

/// Whether a node considers all members alive, and has no provisional zones.
fn settled(status: &Value, live: usize) -> bool {
    let list = |key: &str| status[key].as_array().expect("a list").clone();
    let alive = list("members").iter().filter(|member| member["state"] == "alive").count();
    alive == live && list("zones").iter().all(|zone| zone["provisional"] == false)
}

/// The part of a node's zones that must be equal.
fn zones(status: &Value) -> BTreeSet<String> {
    let zones = status["zones"].as_array().expect("a list").iter();
    let facts = ["origin", "serial", "records", "digest", "version", "incarnation"];
    zones.map(|zone| facts.map(|key| zone[key].to_string()).join(" ")).collect()
}
