//! Events between user actions: faults, joins, restores, and changes outside the cluster.

use std::net::IpAddr;
use std::time::Duration;

use super::changes::DNSSEC_JOB_TIME;
use super::facts::{Fact, Facts};
use super::model::Lease;
use super::run::{Run, SYNC_TIME};
use super::step::node_index;
use super::surroundings::{set_lists, set_primary_zones};
use crate::world::{Node, PRIMARY};
use grapevine_sim::disk::Disk;

const POLL_TIME: Duration = Duration::from_millis(1100);
const DAY: Duration = Duration::from_hours(24);

impl Run {
    pub(super) fn happen(&mut self, event: &[&str]) {
        if self.is_stale {
            self.observe_sides();
        }
        let (was_whole, number) = (self.is_whole(), |text: &str| text.parse::<u32>().expect("a number"));
        let node = event.get(1).filter(|name| name.len() == 2 && name.starts_with('n')).map(|name| node_index(name));
        match (event, node.map(|index| (index, self.nodes[index].clone()))) {
            (["isolate", _], Some((index, node))) => {
                node.isolate();
                self.is_isolated[index] = true;
                return;
            }
            (["kill", _], Some((_, node))) => return node.kill(),
            (["stop", _], Some((_, node))) => {
                return if node.is_running() {
                    node.terminate()
                };
            }
            (["start", _], Some((_, node))) if node.is_running() => return,
            (["start", _], Some((_, node))) => node.start(),
            (["recover"], _) => return self.recover(),
            (["rebuild", _], Some((index, _))) => self.replace(index, Disk::default()),
            (["backup", _], Some((index, node))) => {
                let seen = self.seen[index].iter().map(|it| &self.changes[*it]);
                self.changes_in_backup = self.restored_changes.iter().chain(seen).cloned().collect();
                self.backup =
                    node.is_running().then(|| (node.backup(), node.cluster_key(), self.states[index].clone()));
                return;
            }
            (["restore", ..], _) if self.backup.is_none() => return,
            (["restore", _], Some((index, _))) => self.replace(index, self.backup.clone().expect("it was checked").0),
            (["restore", "all"], _) => self.restore_all(),
            (["jump", days, "days"], _) => self.jump(DAY * number(days)),
            (["wait", seconds, "s"], _) => self.world.run_for(Duration::from_secs(number(seconds).into())),
            (["lossy", "network"], _) => return self.world.degrade_network(),
            (["slow", "disks"], _) => return self.world.slow_down_disks(),
            _ => self.change_outside(event),
        }
        if self.is_whole() && !was_whole || event[0] == "rebuild" || event[0] == "restore" {
            return self.check_whole_cluster();
        }
        self.observe_sides();
        for node in Vec::from_iter((0..3).filter(|node| self.side(*node).first() == Some(node))) {
            let responses = self.probes.ask(node, &self.nodes);
            self.check_answers(&responses, None);
        }
    }

    /// Restarts the running nodes after some time.
    fn jump(&mut self, time: Duration) {
        // Between two outages, the nodes run long enough to renew their signatures.
        if self.changes.iter().any(|it| it.has_aged) && self.states.iter().any(|it| it.has_any("signed")) {
            self.world.run_for(Duration::from_secs(2));
        }
        let running = Vec::from_iter(self.nodes.iter().filter(|node| node.is_running()));
        running.iter().for_each(|node| node.kill());
        self.world.jump(time);
        running.iter().for_each(|node| node.start());
        self.await_dnssec_steps();
        self.changes.iter_mut().for_each(|it| it.has_aged = true);
        self.sequential = self.changes.len();
    }

    /// Lets the nodes take the DNSSEC steps that are due and change a listing.
    pub(super) fn await_dnssec_steps(&self) {
        if self.states.iter().flat_map(|facts| facts.table("signed")).any(|it| !it.key.is_empty()) {
            self.world.run_for(DNSSEC_JOB_TIME);
        }
    }

    /// Ends all partitions, and starts all nodes.
    fn recover(&mut self) {
        self.world.heal();
        self.is_isolated = [false; 3];
        self.nodes.iter().filter(|node| !node.is_running()).for_each(Node::start);
        self.check_whole_cluster();
    }

    /// Replaces a machine of a whole cluster. The new one joins with this store.
    fn replace(&mut self, index: usize, store: Disk) {
        if !self.is_whole() {
            self.recover();
        }
        let (node, other, before) =
            (self.nodes[index].clone(), self.nodes[(index + 1) % 3].clone(), self.states[index].clone());
        node.kill();
        node.replace(&other.cluster_key(), store);
        node.start_joining(Some(&other));
        self.expect_restored("a new machine", &before, &[index]);
    }

    /// Returns the whole cluster to the backup, as the manual says.
    fn restore_all(&mut self) {
        self.recover();
        let (store, key, facts) = self.backup.clone().expect("it was checked");
        self.nodes.iter().for_each(Node::kill);
        self.nodes.iter().for_each(|node| node.replace(&key, Disk::default()));
        self.nodes[0].replace(&key, store);
        self.nodes.iter().for_each(Node::start);
        (self.changes, self.seen, self.unmerged) = Default::default();
        self.declared.clear();
        self.restored_changes.clone_from(&self.changes_in_backup);
        self.expect_restored("a restore", &facts, &[0, 1, 2]);
    }

    fn expect_restored(&mut self, cause: &str, expected: &Facts, replaced: &[usize]) {
        for node in replaced {
            self.probes.forget_serials(*node);
            self.replaced_at[*node] = self.changes.len();
        }
        self.sequential = self.changes.len();
        let restored = self.world.clone().eventually(SYNC_TIME, || {
            let is_ready = replaced.iter().all(|node| self.nodes[*node].control("GET", "/readyz", "").status == 200);
            let facts = self.listings.read(&self.nodes[replaced[0]]);
            let wrong = [expected.without(&facts), facts.without(expected)].into_iter().flat_map(|it| it.0);
            let wrong = Vec::from_iter(wrong.filter(|fact| fact.table != "pause"));
            if is_ready && wrong.is_empty() { Ok(()) } else { Err(wrong) }
        });
        if let Err(wrong) = restored {
            let table = wrong.first().map_or("readiness", |fact| fact.table);
            self.violate(format!("law 2: {cause} has another {table}"), format!("{wrong:?}"));
        }
    }

    fn change_outside(&mut self, event: &[&str]) {
        let parse = |address: &str| address.parse::<IpAddr>().expect("an address");
        match event {
            ["server", address, "down"] => self.world.outside().dead.extend([parse(address)]),
            ["server", address, "up"] => self.world.outside().dead.retain(|it| *it != parse(address)),
            ["lists", "down"] => self.world.outside().lists.clear(),
            ["lists", "up"] => set_lists(&mut self.world.outside()),
            ["lease", "on", node] => {
                // Nodes poll their lease files and their lists of members once a second.
                self.world.run_for(POLL_TIME);
                let end = self.world.unix_time() + DAY / 2;
                let lease = format!("{} {} {} tv *\n", end.as_secs(), Lease::MAC, Lease::ADDRESS);
                self.nodes[node_index(node)].save("leases", &lease);
                self.lease_end = Some(end);
                self.world.run_for(POLL_TIME);
            }
            ["primary", "changes"] => self.change_primary(),
            _ => panic!("{event:?} is not an event"),
        }
    }

    /// Starts the primary if it is down, and raises its serials. Each side must follow.
    fn change_primary(&mut self) {
        let serial = 100 + self.world.now().as_secs() as u32;
        set_primary_zones(&mut self.world.outside(), serial);
        self.world.outside().dead.retain(|it| it.to_string() != PRIMARY);
        for node in 0..3 {
            let (machine, facts) = (&self.nodes[node], &self.states[node]);
            // A zone that is a primary one too has been reported as such.
            let follows = |it: &&Fact| it.scope != "member.example." && !facts.has("zone", &it.scope);
            let Some(zone) = facts.table("secondary").find(follows).filter(|_| machine.is_running()) else {
                continue;
            };
            let followed = self.world.eventually(SYNC_TIME, || {
                let answer = machine.ask("127.0.0.1", &zone.scope, "SOA");
                if answer.records.concat().contains(&format!(" {serial} ")) { Ok(()) } else { Err(answer) }
            });
            if let Err(answer) = followed {
                self.violate(
                    "model: a secondary zone does not follow".to_owned(),
                    format!("n{node}: {zone:?} {answer:?}"),
                );
            }
        }
    }
}
