//! Five nodes are one resolver: clients that ask another one at every query see one answer, whose TTL falls, and the
//! upstream is asked once for all.

use std::io::{BufRead, BufReader};
use std::process::{Child, ChildStdout, Stdio};

use serde_json::Value;

use crate::support::harness::*;
use crate::support::internet::{Internet, UNBOUND};

const NODES: usize = 5;
/// The node that is killed.
const KILLED: usize = 2;

/// Five nodes with one upstream.
struct ResolvingCluster {
    internet: Internet,
    nodes: Vec<Node>,
}

impl ResolvingCluster {
    fn start(name: &str) -> ResolvingCluster {
        let internet = Internet::start(name);
        // Counts what the upstream receives, also from nodes that have been killed since.
        for rule in [
            "add table inet upstream",
            "add chain inet upstream input { type filter hook input priority 0; }",
            &format!("add rule inet upstream input ip daddr {UNBOUND} udp dport 53 counter"),
        ] {
            let added = internet.exec("nft", &[rule]).output().expect("nft runs");
            assert!(added.status.success(), "{}", said(&added));
        }
        let mut nodes: Vec<Node> = Vec::new();
        for number in 1..=NODES {
            let seed = nodes.first().map(|node| node.gossip.to_string());
            let join = seed.iter().flat_map(|seed| ["--join", seed]);
            let flags: Vec<&str> = ["--upstream", UNBOUND].into_iter().chain(join).collect();
            nodes.push(internet.node(&format!("127.0.3.{number}"), &flags));
        }
        until("the cluster", || nodes.iter().all(|node| node.sees_alive(NODES)));
        // Each node fetches the keys for validation once, with the first name that it owns.
        let mut names = (0..).map(|number| format!("h{number}.plain.bravo"));
        for node in &nodes {
            until("a query to the upstream", || {
                internet.dig(&node.dns.ip().to_string(), &[&names.next().expect("it is endless")]);
                node.metric("upstream_queries") > 0
            });
        }
        ResolvingCluster { internet, nodes }
    }

    /// The queries that the upstream has received, the questions whose owner was slow, and those that owners answered.
    fn counters(&self) -> [u64; 3] {
        let sum = |name: &str| self.nodes.iter().map(|node| node.metric(name)).sum();
        [self.upstream_queries(), sum("owners_passed_over"), sum("resolved_by_members")]
    }

    /// The number of queries that the upstream has received.
    fn upstream_queries(&self) -> u64 {
        let output = self.internet.exec("nft", &["--json", "list", "ruleset"]).output().expect("nft runs");
        let rules: Value = serde_json::from_slice(&output.stdout).expect("nft prints JSON");
        let rules = rules["nftables"].as_array().expect("a list").iter();
        let mut counters = rules.filter_map(|rule| rule["rule"]["expr"].as_array()).flatten();
        counters.find_map(|part| part["counter"]["packets"].as_u64()).expect("the rule has a counter")
    }
}

/// Clients that ask another node at every query.
struct RoamingClients {
    process: Child,
    output: BufReader<ChildStdout>,
}

impl RoamingClients {
    /// Starts to ask for names below a domain, this many queries a second.
    fn start(cluster: &ResolvingCluster, domain: &str, names: u64, rate: u32) -> RoamingClients {
        let (names, rate) = (names.to_string(), rate.to_string());
        let addresses: Vec<String> = cluster.nodes.iter().map(|node| node.dns.ip().to_string()).collect();
        let mut arguments = vec!["clients.py", domain, &names, &rate];
        arguments.extend(addresses.iter().map(String::as_str));
        let mut command = cluster.internet.exec("python3", &arguments);
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("the clients run");
        let output = BufReader::new(process.stdout.take().expect("it is a pipe"));
        RoamingClients { process, output }
    }

    /// Waits until every name has been asked this many times more. Returns the counters.
    fn rounds(&mut self, count: usize) -> Value {
        let mut line = String::new();
        for _ in 0..count {
            line.clear();
            self.output.read_line(&mut line).expect("the clients print text");
        }
        serde_json::from_str(&line).unwrap_or_else(|error| panic!("{error}: {line:?}"))
    }
}

impl Drop for RoamingClients {
    fn drop(&mut self) {
        // They end with their standard input.
        drop(self.process.stdin.take());
        let _ = self.process.wait();
    }
}

/// The failed queries to the nodes that have run all the time.
fn failed(counters: &Value, nodes: &[Node]) -> u64 {
    let running = nodes.iter().enumerate().filter(|(number, _)| *number != KILLED);
    running.map(|(_, node)| counters["failed"][node.dns.ip().to_string()].as_u64().expect("a number")).sum()
}

#[test]
#[ignore = "needs root: makes a network namespace"]
fn clients_that_change_nodes_see_one_resolver_also_while_a_node_restarts() {
    const NAMES: u64 = 300;
    let mut cluster = ResolvingCluster::start("roaming");
    let (mut attempts, mut shared) = (1..=10, 0);
    let mut clients = loop {
        let attempt = attempts.next().expect("most owners answer in time");
        let before = cluster.counters();
        let mut clients = RoamingClients::start(&cluster, &format!("try{attempt}.hour.plain.bravo"), NAMES, 600);
        clients.rounds(NODES + 1);
        let after = cluster.counters();
        let [asked, slow, by_owners] = std::array::from_fn(|at| after[at] - before[at]);
        println!("{asked} queries for {NAMES} names on {NODES} nodes; {slow} times the owner was slow");
        // A node whose question the owner does not answer in time asks the upstream itself, as often on a busy machine.
        assert!(asked < NAMES * 11 / 10 + slow, "{asked} queries for {NAMES} names, and {slow} slow answers");
        // New names, until as many answers came from owners as on a machine that is never slow.
        shared += by_owners;
        if shared > NAMES * (NODES as u64 - 1) * 9 / 10 {
            break clients;
        }
    };
    // Its counters begin anew.
    let [_, slow_before, _] = cluster.counters();
    cluster.nodes[KILLED].kill();
    clients.rounds(2);
    cluster.nodes[KILLED].start();
    let counters = clients.rounds(NODES);
    assert_eq!(failed(&counters, &cluster.nodes), 0, "{counters}");
    // Where the owner was passed over, a node and the owner have asked the upstream at different times.
    let [_, slow, _] = cluster.counters();
    let differing = counters["differing"].as_u64().expect("a number");
    assert!(differing <= slow_before + slow, "every name has one TTL, which falls: {counters}");
}

/// Prints its figures: `cargo test --release --test processes ten_thousand -- --ignored --nocapture`.
#[test]
#[ignore = "manual: takes five minutes, and needs an idle machine"]
fn ten_thousand_names_are_asked_once_per_ttl() {
    const NAMES: u64 = 10_000;
    const TTLS: u64 = 4;
    let mut cluster = ResolvingCluster::start("many");
    let mut clients = RoamingClients::start(&cluster, "minute.plain.bravo", NAMES, 1000);
    let mut await_generation = |number: u64| loop {
        let counters = clients.rounds(1);
        if counters["generations"].as_u64() >= Some(NAMES * number) {
            println!("{counters}");
            return counters;
        }
    };
    await_generation(TTLS);
    let asked = cluster.upstream_queries();
    println!("{asked} upstream queries for {NAMES} names in {TTLS} TTLs");
    assert!(asked < NAMES * TTLS * 11 / 10);
    cluster.nodes[KILLED].kill();
    await_generation(TTLS + 1);
    cluster.nodes[KILLED].start();
    let counters = await_generation(TTLS + 2);
    println!("{} more while a node was killed and restarted", cluster.upstream_queries() - asked);
    assert_eq!(failed(&counters, &cluster.nodes), 0, "{counters}");
}
