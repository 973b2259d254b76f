//! Nodes and clusters with an example zone, and the ways in which the examples observe them.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use grapevine_configuration::system_tables::LEVEL;
use grapevine_dns::master::Marker;
use serde_json::Value;

use crate::world::{Message, Node, Response, UPSTREAM, World};

/// The simulated time within which a fact must become true.
const DEADLINE: Duration = Duration::from_secs(45);
/// The address of the DNS client, unless a test names another one.
pub(super) const CLIENT: &str = "127.0.0.1";
/// The Extended DNS Error "Blocked" (RFC 8914 §4.16).
const BLOCKED: u16 = 15;

/// The zone of most tests. Some of its lines have an unusual layout, as if written by a person.
pub(super) const ORIGIN: &str = "example.test";
pub(super) const ZONE: &str = "\
; The zone of the example, tended by hand.
$ORIGIN example.test.
$TTL 1h
@       IN SOA  ns1 hostmaster (
                2026010100      ; serial
                2h 15m 2w       ; refresh, retry, expire
                5m )            ; negative answers
        IN NS   ns1
        IN NS   ns2
ns1     IN A    192.0.2.1
ns2     IN A    192.0.2.2

;; machines in use
www     300 IN  A       192.0.2.80      ; the web server
mail    IN      A       192.0.2.25
@       IN      MX      10 mail
note    IN      TXT     \"first\"
";

/// Advances the world until the fact is true, and returns it.
#[track_caller]
pub(super) fn wait_for<T, E: Debug>(what: &str, look: impl FnMut() -> Result<T, E>) -> T {
    wait_within(DEADLINE, what, look)
}

/// Like [`wait_for`], with another deadline.
#[track_caller]
pub(super) fn wait_within<T, E: Debug>(limit: Duration, what: &str, look: impl FnMut() -> Result<T, E>) -> T {
    match World::current().eventually(limit, look) {
        Ok(fact) => fact,
        Err(state) => panic!("timed out after {limit:?} waiting for {what}: {state:#?}"),
    }
}

/// Advances the world until the condition is true.
#[track_caller]
pub(super) fn until(what: &str, mut look: impl FnMut() -> bool) {
    wait_for(what, || if look() { Ok(()) } else { Err("not so") });
}

/// A path as an argument.
pub(super) fn text(path: &Path) -> &str {
    path.to_str().expect("test paths are UTF-8")
}

/// A JSON string.
pub(super) fn word(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("{value} is no string")).to_owned()
}

/// The line of a configuration file that makes a node forward to the world's upstream.
pub(super) fn forwarding() -> String {
    format!("resolver.upstreams = ['{UPSTREAM}']")
}

/// A world whose nodes all join one cluster.
pub(super) struct Scene {
    pub(super) world: Rc<World>,
}

impl Scene {
    pub(super) fn new() -> Scene {
        Scene { world: World::new(1) }
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.world.path(name)
    }

    /// A node that is not started yet.
    pub(super) fn node(&self, name: &str) -> Node {
        self.world.add_node(name, "")
    }

    /// A running node that serves [`ZONE`].
    pub(super) fn serving_node(&self, name: &str) -> Node {
        let node = self.node(name);
        node.save_zone(ORIGIN, ZONE);
        node.start();
        until("the zone to be served", || !node.lookup("www.example.test.", "A").is_empty());
        node
    }
}

/// The nodes `node1`, `node2` and so on. The first one began with [`ZONE`].
pub(super) struct Cluster {
    pub(super) nodes: Vec<Node>,
    pub(super) scene: Scene,
}

impl Cluster {
    /// Starts the nodes. Returns when all serve the zone and have its file.
    pub(super) fn start(count: usize) -> Cluster {
        Cluster::start_each(count, |_| String::new())
    }

    /// The same, with additional lines in the configuration file of each node.
    pub(super) fn start_each(count: usize, settings: impl Fn(usize) -> String) -> Cluster {
        let scene = Scene::new();
        let nodes =
            Vec::from_iter((0..count).map(|at| scene.world.add_node(&format!("node{}", at + 1), &settings(at))));
        nodes[0].save_zone(ORIGIN, ZONE);
        nodes.iter().for_each(Node::launch);
        until("all nodes to serve", || nodes.iter().all(Node::is_serving));
        let cluster = Cluster { nodes, scene };
        cluster.await_equal();
        cluster.await_files(ORIGIN);
        cluster
    }

    pub(super) fn running(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.is_running())
    }

    /// Waits until all running nodes know each other and have the same zones, none of them provisional.
    pub(super) fn await_equal(&self) {
        let live = self.running().count();
        let state = |node: &Node| {
            let status = node.status();
            let zones = status["zones"].as_array().expect("a list");
            let facts = ["origin", "serial", "records", "digest", "version", "incarnation"];
            let is_settled = node.sees_alive(live) && zones.iter().all(|zone| zone["provisional"] == false);
            (is_settled, BTreeSet::from_iter(zones.iter().map(|zone| facts.map(|key| zone[key].to_string()))))
        };
        wait_for("all nodes to be equal", || {
            let states = Vec::from_iter(self.running().map(state));
            let first = &states[0].1;
            let is_equal = !first.is_empty() && states.iter().all(|(is_settled, zones)| *is_settled && zones == first);
            if is_equal { Ok(()) } else { Err(states) }
        });
    }

    /// Waits until all running nodes use the newest cluster level.
    pub(super) fn await_level(&self) {
        until("the cluster level", || self.running().all(|node| node.status()["level"] == LEVEL));
    }

    /// Waits until every running node has a file with the marker of the zone's version.
    pub(super) fn await_files(&self, origin: &str) {
        let is_marked = |file: &str, zone: Value| {
            let marker = format!("; grapevine: {} {}", zone["serial"], word(&zone["version"]));
            let marker = Marker::parse(marker.as_bytes()).expect("a marker").to_string();
            file.lines().any(|line| line.starts_with(&marker))
        };
        until("the files to show the zone's version", || {
            self.running().all(|node| node.zone(origin).is_some_and(|zone| is_marked(&node.read_file(origin), zone)))
        });
    }

    /// Waits until every running node gives this answer.
    #[track_caller]
    pub(super) fn await_answer(&self, name: &str, rtype: &str, rdatas: &[&str]) {
        for node in self.running() {
            wait_for(&format!("{} to answer {name} {rtype} with {rdatas:?}", node.name), || {
                let found = node.lookup(name, rtype);
                if found == rdatas { Ok(()) } else { Err(found) }
            });
        }
    }

    /// Runs work on each of two nodes that cannot reach each other, and waits until they agree again.
    pub(super) fn apart(&self, mut work: impl FnMut(usize, &Node)) {
        self.await_equal();
        self.nodes[1].isolate();
        self.nodes.iter().enumerate().for_each(|(side, node)| work(side, node));
        self.scene.world.heal();
        until("the nodes to agree", || self.running().all(|node| node.sees_alive(2) && node.sees_all_in_sync()));
    }

    /// Runs commands on each of two nodes while the other one is stopped, and waits until they agree again.
    pub(super) fn partition(&self, sides: [&[&str]; 2]) {
        self.partition_with(|side, node| sides[side].iter().for_each(|line| drop(node.run(line))));
    }

    /// The same for any work, which gets the index of its node. The second node has only just started.
    pub(super) fn partition_with(&self, mut work: impl FnMut(usize, &Node)) {
        self.await_equal();
        self.nodes[1].terminate();
        work(0, &self.nodes[0]);
        self.nodes[0].terminate();
        self.nodes[1].launch();
        work(1, &self.nodes[1]);
        self.nodes[0].start();
        until("the nodes to meet", || self.running().all(|node| node.is_serving() && node.sees_alive(2)));
        until("the nodes to agree", || self.running().all(Node::sees_all_in_sync));
    }
}

impl Node {
    /// Runs one command for each line.
    #[track_caller]
    pub(super) fn run_all(&self, lines: &str) -> String {
        lines.lines().map(|line| self.told(&Vec::from_iter(line.split_whitespace()))).collect()
    }

    /// Sends a request to the HTTP interface with a token, or without one if it is empty.
    pub(super) fn http_as(&self, token: &str, method: &str, path: &str, body: &str) -> Response {
        let bearer = format!("Bearer {}", token.trim());
        self.http(method, path, (!token.is_empty()).then_some(("authorization", &bearer[..])).as_slice(), body)
    }

    pub(super) fn file(&self, origin: &str) -> PathBuf {
        self.home.join(format!("zones/{origin}.zone"))
    }

    pub(super) fn read_file(&self, origin: &str) -> String {
        fs::read_to_string(self.file(origin)).unwrap_or_default()
    }

    pub(super) fn save_zone(&self, origin: &str, content: &str) {
        self.save(self.file(origin), content);
    }

    /// The output of `grapevine status --json`.
    pub(super) fn status(&self) -> Value {
        self.get("/v1/status")
    }

    /// The zone in the status.
    pub(super) fn zone(&self, origin: &str) -> Option<Value> {
        let fqdn = format!("{}.", origin.trim_end_matches('.'));
        self.status()["zones"].as_array().expect("a list").iter().find(|zone| zone["origin"] == fqdn.as_str()).cloned()
    }

    /// The state of each member by name, this node included.
    pub(super) fn members(&self) -> Vec<(String, String)> {
        let state = |member: &Value| (word(&member["name"]), word(&member["state"]));
        self.status()["members"].as_array().expect("a list").iter().map(state).collect()
    }

    pub(super) fn sees_alive(&self, count: usize) -> bool {
        self.members().iter().filter(|(_, state)| state == "alive").count() == count
    }

    pub(super) fn sees_all_in_sync(&self) -> bool {
        self.status()["members"].as_array().is_some_and(|all| all.iter().all(|member| member["in_sync"] == true))
    }

    /// The response to a query without the RD bit.
    pub(super) fn query(&self, name: &str, rtype: &str) -> Message {
        self.exchange(CLIENT, &[Message::query(name, rtype).without_recursion()]).remove(0)
    }

    /// The sorted data of the records of this type in the answer.
    pub(super) fn lookup(&self, name: &str, rtype: &str) -> Vec<String> {
        self.query(name, rtype).answer().data(rtype).into_iter().map(str::to_owned).collect()
    }

    /// The served serial, if it serves the zone. The status may be a moment older.
    pub(super) fn serial(&self, origin: &str) -> Option<u32> {
        self.lookup(origin, "SOA").first()?.split(' ').nth(2)?.parse().ok()
    }

    /// Whether a recursive query with these EDNS options is answered as blocked.
    pub(super) fn blocks(&self, client: &str, name: &str, options: &[(u16, &[u8])]) -> bool {
        self.exchange(client, &[Message::query(name, "A").with_options(options)])[0].extended_error() == Some(BLOCKED)
    }
}
