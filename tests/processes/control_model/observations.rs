//! ALIAS and CHECK on real nodes: after any commands, the answers follow from the written records and the outside world.

#[path = "../../sim/observations/model.rs"]
mod model;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use self::model::{Model, NAMES, ORIGIN, SERVERS, first_edit, random_edit};
use super::laws::setting;
use crate::operation::shared_settings::outsider;
use crate::support::client::dig;
use crate::support::cluster::Cluster;
use crate::support::harness::{Node, Scene, free_address, rounds, said, text, wait_within};
use crate::support::web_server::{Behaviour, WebServer};

struct Sequence {
    cluster: Cluster,
    rng: StdRng,
    port: u16,
    servers: BTreeMap<&'static str, WebServer>,
    /// Earlier serials of the first node, each with its written records and its text.
    versions: Vec<(String, Vec<String>, String)>,
}

/// The written records without the SOA.
fn written(node: &Node) -> Vec<String> {
    node.told(&["record", "list", ORIGIN]).lines().filter(|line| !line.contains(" SOA ")).map(str::to_owned).collect()
}

/// The records of a transfer, in the form of [`Model::answers`].
fn answers(node: &Node) -> BTreeSet<String> {
    let transfer = dig(node.dns, &[ORIGIN, "AXFR", "+noall", "+answer"]);
    let records = transfer.lines().map(|line| line.split_whitespace().collect::<Vec<_>>()).filter(|it| it.len() > 4);
    let records = records.filter(|it| ["MX", "TYPE65470"].contains(&it[3]) || it[3] == "A" && NAMES.contains(&it[0]));
    records.map(|it| format!("{} {}", it[0], it[4..].join(" "))).collect()
}

impl Sequence {
    /// An edit may be refused, such as a record beside a CNAME. Returns whether it changed the zone.
    fn edit(&mut self, node: usize) -> bool {
        let lines = random_edit(&mut self.rng, self.port);
        let output = said(&self.cluster.nodes[node].ctl(&["record", "batch", ORIGIN, &lines, "--ttl", "30"]));
        println!("node {node}: {lines}\n{output}");
        output.contains("stored here")
    }

    fn toggle(&mut self, server: &'static str) {
        if self.servers.remove(server).is_none() {
            self.servers.insert(server, WebServer::start(server, self.port, Behaviour::Status(200)));
        }
    }

    /// Runs a command that must restore these written records.
    fn restore(&self, command: &[&str], records: &[String]) {
        println!("{command:?}\n{}", self.cluster.nodes[0].told(command));
        assert_eq!(written(&self.cluster.nodes[0]), records, "after {command:?}");
    }

    fn step(&mut self) {
        let first = &self.cluster.nodes[0];
        let (before, serial) = (written(first), first.zone("shop.test").expect("the zone")["serial"].to_string());
        self.versions.push((serial, before.clone(), first.told(&["zone", "show", ORIGIN])));
        let (serial, records, file) = self.versions[self.rng.random_range(0..self.versions.len())].clone();
        let (node, server) = (self.rng.random_range(0..2), SERVERS[self.rng.random_range(0..SERVERS.len())]);
        match self.rng.random_range(0..12) {
            0..3 => drop(self.edit(node)),
            3 | 4 if self.edit(0) => {
                self.settle();
                self.restore(&["undo", "--yes"], &before);
            }
            3..8 => self.toggle(server),
            8 => self.restore(&["zone", "rollback", ORIGIN, &serial, "--yes"], &records),
            9 => {
                let path = self.cluster.scene.path("shop.test.zone");
                std::fs::write(&path, file).expect("the directory is ours");
                self.restore(&["apply", text(&path), "--prune", "--force"], &records);
            }
            10 => {
                self.cluster.nodes[0].told(&["zone", "remove", ORIGIN, "--yes"]);
                self.restore(&["undo", "--yes"], &before);
            }
            _ => self.partition(),
        }
    }

    /// Each node makes an edit while the other one is down.
    fn partition(&mut self) {
        self.cluster.nodes[1].kill();
        self.edit(0);
        self.cluster.nodes[0].terminate();
        self.cluster.nodes[1].start();
        self.edit(1);
        self.cluster.nodes[0].start();
    }

    fn settle(&self) {
        self.cluster.await_equal();
        let dead = SERVERS.into_iter().filter(|server| !self.servers.contains_key(server)).collect();
        let model = Model { records: written(&self.cluster.nodes[0]), dead, outside: SERVERS[3] };
        // A flapping address must pass for up to a minute.
        wait_within(Duration::from_secs(120), &format!("{:?} from {model:#?}", model.answers()), || {
            self.cluster.nodes.iter().map(answers).find(|found| *found != model.answers()).map_or(Ok(()), Err)
        });
    }
}

#[test]
fn random_sequences_of_aliases_and_checks_end_with_the_answers_of_the_model() {
    let scene = Scene::new();
    let outside = outsider(&scene);
    outside.told(&["record", "set", "corp.example", "www", "A", SERVERS[3]]);
    let first = setting("GRAPEVINE_MODEL_SEED", 1);
    for seed in first..first + setting("GRAPEVINE_MODEL_SEQUENCES", rounds(2) as u32) {
        println!("seed {seed}");
        let cluster = Cluster::start_each(2, |_| vec!["--upstream".to_owned(), outside.dns.to_string()]);
        let (rng, port) = (StdRng::seed_from_u64(seed.into()), free_address().port());
        let mut sequence = Sequence { cluster, rng, port, servers: BTreeMap::new(), versions: Vec::new() };
        SERVERS.into_iter().for_each(|server| sequence.toggle(server));
        let node = &sequence.cluster.nodes[0];
        node.told(&["settings", "set", "checks.networks", "127.0.68.0/24"]);
        node.told(&["zone", "add", ORIGIN, "--ns", "ns.test"]);
        node.told(&["record", "batch", ORIGIN, &first_edit(port), "--ttl", "30"]);
        sequence.settle();
        for _ in 0..20 {
            sequence.step();
            sequence.settle();
        }
    }
}
