//! Random histories, and the faults that health checks must withstand.

use std::sync::Arc;

use grapevine_dns::zone::Zone;
use rand::RngExt;

use super::cluster::Cluster;
use super::model::{NAMES, SERVERS, random_edit};
use grapevine_sim::report::Report;

/// The seconds in which the answers must settle: a rejoin, and then a minute for an alias or for a flapping address.
const SETTLING_S: u64 = 150;
/// The seconds without a new version after which they count as settled.
const QUIET_S: u64 = 5;

/// Runs one random history.
pub(crate) fn run(seed: u64) -> Result<Report, String> {
    let count = 1 + seed as usize % 5;
    let (mut cluster, mut versions) = (Cluster::form(seed, count), Vec::new());
    for _ in 0..30 {
        let (node, pause) = (cluster.world.rng.random_range(0..count), cluster.world.rng.random_range(0..3));
        versions.extend(cluster.written(node));
        let event = cluster.act(node, &versions);
        cluster.world.report.count(event);
        cluster.pass(pause);
    }
    cluster.world.network.heal();
    cluster.bad_routes.clear();
    for node in 0..count {
        if !cluster.world.machines[node].is_up() {
            cluster.start(node);
        }
    }
    cluster.settle().map_err(|violation| format!("seed {seed}: {violation}"))?;
    Ok(cluster.world.report)
}

impl Cluster {
    fn act(&mut self, node: usize, versions: &[Arc<Zone>]) -> &'static str {
        let Some(zone) = self.written(node) else {
            self.start(node);
            return "restarts";
        };
        let rng = &mut self.world.rng;
        let (server, earlier) = (SERVERS[rng.random_range(0..SERVERS.len())], rng.random_range(0..versions.len()));
        let lines = random_edit(rng, 80);
        match rng.random_range(0..20) {
            0..7 => self.edit(node, &lines),
            7 | 8 => self.change(node, zone.reverted(&versions[earlier.saturating_sub(1)], &versions[earlier]).changes),
            9 => self.change(node, zone.diff(&versions[earlier])),
            10..14 => self.dead = &self.dead ^ &[server].into(),
            14 => self.outside = server,
            15 => drop(self.bad_routes.insert((node, server))),
            16 | 17 => self.partition(node),
            18 => self.world.network.heal(),
            _ => self.world.crash(node),
        }
        "edits and faults"
    }

    /// Waits until all nodes give the model's answers, and write no more observations.
    fn settle(&mut self) -> Result<(), String> {
        let nodes = 0..self.world.machines.len();
        for _ in 0..SETTLING_S / QUIET_S {
            let version = self.written(0).map(|zone| zone.version());
            self.pass(QUIET_S);
            let expected = self.model().answers();
            let is_right =
                |node| self.answers(node) == expected && self.written(node).map(|it| it.version()) == version;
            if nodes.clone().all(is_right) {
                return self.world.oracle.violations.pop().map_or(Ok(()), Err);
            }
        }
        let (model, found) = (self.model(), Vec::from_iter(nodes.map(|node| self.answers(node))));
        Err(format!("{model:#?}\nexpected {:?}\nfound {found:?}", model.answers()))
    }

    /// Whether a node answers the checked name `b` with each of its two addresses.
    fn pool(&self, node: usize) -> [bool; 2] {
        [0, 1].map(|server| self.answers(node).contains(&format!("{} {}", NAMES[1], SERVERS[server])))
    }
}

#[test]
fn works_wins_when_each_side_of_a_partition_has_found_another_address_dead() {
    for (seed, (count, border)) in (0..4).flat_map(|seed| [(5, 2), (2, 1), (3, 1)].map(|split| (seed, split))) {
        let mut cluster = Cluster::form(seed, count);
        cluster.partition(border);
        cluster.bad_routes.extend((0..count).map(|node| (node, SERVERS[usize::from(node >= border)])));
        cluster.pass(40);
        assert_eq!([cluster.pool(0), cluster.pool(count - 1)], [[false, true], [true, false]], "seed {seed}");
        cluster.world.network.heal();
        cluster.bad_routes.clear();
        for _ in 0..160 {
            cluster.tick();
            assert!((0..count).all(|node| cluster.pool(node)[usize::from(node < border)]), "seed {seed}");
        }
        assert_eq!(cluster.settle(), Ok(()));
    }
}

#[test]
fn the_survivor_of_two_machines_removes_the_address_of_the_other() {
    for (survivor, restarts) in [(0, false), (1, false), (0, true)] {
        let mut cluster = Cluster::form(1, 2);
        cluster.world.crash(1 - survivor);
        cluster.dead.extend([SERVERS[0], SERVERS[3]]);
        if restarts {
            cluster.world.crash(survivor);
            cluster.start(survivor);
        }
        cluster.pass(30);
        assert_eq!(cluster.pool(survivor), [false, true]);
        assert!(cluster.answers(survivor).contains(&format!("{} {}", NAMES[2], SERVERS[2])), "the backup is answered");
    }
}

#[test]
fn a_node_that_is_cut_off_changes_no_answer_of_the_others() {
    // It still reaches no server, one of the pool, or only the backup.
    for (count, reached) in [2, 3].into_iter().flat_map(|count| [None, Some(1), Some(2)].map(|it| (count, it))) {
        let mut cluster = Cluster::form(count as u64, count);
        assert_eq!(cluster.settle(), Ok(()));
        let expected = cluster.model().answers();
        // The first partition heals as soon as the node has reached a verdict.
        for is_short in [true, false] {
            cluster.partition(1);
            cluster.bad_routes.extend((0..SERVERS.len()).filter(|it| Some(*it) != reached).map(|it| (0, SERVERS[it])));
            for _ in 0..240 {
                cluster.tick();
                assert!(reached.is_some() || cluster.answers(0) == expected, "{count} nodes");
                if is_short && cluster.answers(0) != expected {
                    break;
                }
            }
            assert_eq!(cluster.answers(0) == expected, reached.is_none(), "{count} nodes, {reached:?}");
            cluster.world.network.heal();
            cluster.bad_routes.clear();
            let mut ticks_with_difference = 0;
            for _ in 0..160 {
                cluster.tick();
                let differences = Vec::from_iter((1..count).flat_map(|node| &cluster.answers(node) ^ &expected));
                let is_checked = |answer: &String| NAMES[1..].iter().any(|name| answer.starts_with(name));
                assert!(!differences.iter().any(is_checked), "{count} nodes, {reached:?}: {differences:?}");
                ticks_with_difference += usize::from(!differences.is_empty());
            }
            // The alias and the MX records that lead to the checked names are corrected by their jobs.
            assert!(ticks_with_difference <= if reached.is_some() { 4 } else { 0 }, "{count} nodes, {reached:?}");
            assert_eq!(cluster.settle(), Ok(()));
        }
    }
}

#[test]
fn a_node_that_is_cut_off_does_not_revive_a_server_that_died_after_it_was_last_reached() {
    let mut cluster = Cluster::form(1, 3);
    cluster.partition(1);
    cluster.bad_routes.extend(SERVERS[1..].iter().map(|server| (0, *server)));
    cluster.pass(60);
    cluster.dead.insert(SERVERS[0]);
    cluster.pass(5);
    cluster.world.network.heal();
    cluster.bad_routes.clear();
    for _ in 0..160 {
        cluster.tick();
        assert_eq!([cluster.pool(1), cluster.pool(2)], [[false, true]; 2]);
    }
}

#[test]
fn other_members_take_over_when_all_probers_die_with_the_server() {
    for survivor in 0..4 {
        let mut cluster = Cluster::form(1, 5);
        (0..5).filter(|node| ![survivor, survivor + 1].contains(node)).for_each(|node| cluster.world.crash(node));
        cluster.dead.insert(SERVERS[0]);
        cluster.pass(20);
        assert_eq!([cluster.pool(survivor), cluster.pool(survivor + 1)], [[false, true]; 2]);
    }
}

#[test]
fn members_with_different_networks_reach_a_stable_verdict() {
    for node in 0..3 {
        let mut cluster = Cluster::form(1, 3);
        cluster.without_networks.insert(node);
        cluster.dead.insert(SERVERS[0]);
        assert_eq!(cluster.settle(), Ok(()));
        cluster.without_networks.extend(0..3);
        cluster.pass(2);
        assert_eq!(cluster.pool(0), [true, true], "an address that is no longer probed counts as working");
    }
}
