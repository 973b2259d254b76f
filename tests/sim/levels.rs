//! A rolling upgrade to the next cluster level, with crashes and partitions, in which one machine stays behind.
//!
//! A machine of the previous release runs the present node, with the process id and the requests of that release.

use std::time::Duration;

use grapevine_configuration::registry::TABLES;
use grapevine_configuration::system_tables::{ClusterLevel, LEVEL, LOWEST_LEVEL};
use grapevine_configuration::tables::Tables;
use grapevine_dns::zone::{Change, metazone_name};
use grapevine_node::node::{Command, NodeStatus};
use rand::RngExt;
use rand::seq::SliceRandom;

use crate::oracle::origin;
use crate::poison::MALFORMED;
use crate::script::{PEACE, Run};
use crate::workload::a_record;

const SECOND: Duration = Duration::from_secs(1);

impl Run {
    /// Upgrades all machines. The last one is removed first, and returns once with the previous release.
    pub(crate) fn raise_level(&mut self) {
        self.world.report.count("rolling upgrades to the next level");
        let mut upgraded = self.world.members();
        upgraded.shuffle(&mut self.world.rng);
        let last = upgraded.pop().expect("a cluster has machines");
        for &index in &upgraded {
            self.edit_at_the_lowest_level();
            if self.world.machines[last].is_up() && self.world.rng.random_bool(0.3) {
                self.world.crash(last);
            }
            if self.world.rng.random_bool(0.5) {
                self.world.crash(index)
            } else {
                self.world.leave(index)
            }
            self.world.machines[index].is_old = false;
            self.start(index);
        }
        self.edit_at_the_lowest_level();
        if self.world.machines[last].is_up() {
            self.world.crash(last);
        }
        self.world.network.heal();
        self.edit_for(10);
        self.expect_the_lowest_level();
        self.remove_until_the_level_rises(last, &upgraded);
        // The old node logs the refusals.
        let provoked = self.world.oracle.provoked.clone();
        self.world.oracle.provoked.extend([MALFORMED, "run the same release"]);
        self.expect_refusal(last, &upgraded);
        self.world.crash(last);
        self.pass(5 * SECOND);
        self.world.oracle.provoked = provoked;
        self.world.machines[last].is_old = false;
        self.start(last);
    }

    fn edit_at_the_lowest_level(&mut self) {
        self.world.network.heal();
        if self.world.rng.random_bool(0.3) {
            self.split(true);
        }
        let seconds = self.world.rng.random_range(1..6);
        self.edit_for(seconds);
        self.expect_the_lowest_level();
    }

    fn edit_for(&mut self, seconds: u32) {
        for _ in 0..seconds {
            self.edit();
            self.pass(SECOND);
        }
    }

    fn status(&self, index: usize) -> NodeStatus {
        let machine = &self.world.machines[index];
        machine.node.as_ref().expect("it runs").node_status(machine.clock(self.world.now))
    }

    /// The level in the metazone of a running node.
    fn level(&self, index: usize) -> u8 {
        let mut tables = Tables::new(&TABLES, Default::default());
        tables.advance(self.world.machines[index].served.get(&metazone_name()));
        ClusterLevel::of(&tables).unwrap_or(LOWEST_LEVEL)
    }

    fn expect_the_lowest_level(&mut self) {
        if let Some(index) = self.world.members().into_iter().find(|index| self.level(*index) > LOWEST_LEVEL) {
            self.world.oracle.violations.push(format!("node {index} has level {LEVEL} beside an older member"));
        }
    }

    /// Removes a member wherever the status asks for that.
    fn remove_until_the_level_rises(&mut self, old: usize, upgraded: &[usize]) {
        let deadline = self.world.now + PEACE;
        while upgraded.iter().any(|index| self.level(*index) < LEVEL) {
            if self.world.now > deadline {
                return self.world.oracle.violations.push(format!("the level does not rise without node {old}"));
            }
            let index = upgraded[self.world.rng.random_range(0..upgraded.len())];
            let status = self.status(index);
            if let Some(member) = status.upgrade_waits_for().find(|it| it.gossip == self.world.machines[old].addr) {
                let (ticket, _) = self.ticket();
                self.world.command(index, ticket, Command::Forget { member: member.name.clone() });
            }
            self.pass(SECOND);
        }
    }

    /// The old node is no member and receives nothing. The oracle checks that its edit arrives after its upgrade.
    fn expect_refusal(&mut self, old: usize, upgraded: &[usize]) {
        self.start(old);
        // It finds the nodes down that announce themselves to it.
        self.world.verdicts.note_fault(old, self.world.now + 12 * SECOND);
        self.pass(SECOND);
        let zone = origin("corp.example.");
        let (unsent, later) = (a_record(&zone, "unsent", 1), a_record(&zone, "later", 1));
        self.submit(old, &zone, vec![Change::Add(unsent)], None);
        self.submit(upgraded[0], &zone, vec![Change::Add(later.clone())], None);
        self.pass(10 * SECOND);
        let machine = &self.world.machines[old];
        let has_edit = machine.served.get(&zone).is_some_and(|zone| zone.has(&later.key()));
        let lists_it = |index: &usize| self.status(*index).names_alive().any(|name| name == machine.name);
        if has_edit || self.level(old) == LEVEL || upgraded.iter().any(lists_it) {
            self.world.oracle.violations.push(format!("node {old} is admitted below level {LEVEL}"));
        }
    }
}
