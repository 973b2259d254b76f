//! The readiness of nodes that join, lag or are cut off.

use std::time::Duration;

use grapevine_dns::zone::Change;
use grapevine_membership::readiness::ReadinessState::{self, Joining, Lagging, Ready, Rejected, Stale};
use grapevine_node::node::{Command, Edit, Ticket};
use grapevine_replication::{EditOrigin, EditSource};

use crate::fleet::{Fleet, SECOND, ZONE};
use crate::network::{Filter, Network};
use crate::oracle::origin;
use crate::workload::a_record;

const SEEDS: std::ops::Range<u64> = 0..5;

impl Fleet {
    fn states(&self) -> Vec<ReadinessState> {
        self.running().map(|at| self.node_status(at).readiness.state).collect()
    }

    fn await_states(&mut self, limit: Duration, wanted: &[ReadinessState]) {
        self.until(&format!("the states {wanted:?}"), limit, |fleet| fleet.states() == wanted);
    }

    /// Makes an edit that does not fit a datagram.
    fn large_edit(&mut self, at: usize, number: u32) {
        let record = |host| Change::Add(a_record(&origin(ZONE), &format!("host{number}-{host}"), host));
        let (changes, source) = ((0..100).map(record).collect(), EditSource::new(EditOrigin::Api));
        let edit = Edit { zone: origin(ZONE), changes, serial: None, source };
        self.world.command(at, Ticket(1000 + u64::from(number)), Command::Edit(edit));
    }
}

#[test]
fn only_the_node_that_cannot_fetch_edits_lags_and_it_names_the_cause() {
    for (seed, count) in SEEDS.zip([2, 3].into_iter().cycle()) {
        let mut fleet = Fleet::new(seed, count, Network::good()).form();
        fleet.world.network.filters.insert(1, Filter::Streams);
        // More edits than a node remembers digests.
        for number in 0..100 {
            fleet.large_edit(0, number);
            fleet.pass(SECOND / 4);
        }
        assert_eq!(fleet.states(), [Ready; 3][..count]);
        fleet.pass(40 * SECOND);
        assert_eq!(fleet.states(), [Ready, Lagging, Ready][..count]);
        assert!(fleet.node_status(1).problems.concat().contains("filters TCP"), "{:?}", fleet.node_status(1).problems);
        fleet.world.crash(0);
        fleet.start(0);
        fleet.pass(40 * SECOND);
        assert_eq!(fleet.states(), [Ready, Lagging, Ready][..count], "after a restart of the current node");
        (0..count).for_each(|index| fleet.world.crash(index));
        (0..count).for_each(|index| fleet.start(index));
        fleet.await_states(60 * SECOND, &[Ready, Lagging, Ready][..count]);
        fleet.world.network.heal();
        fleet.await_states(5 * SECOND, &[Ready; 3][..count]);
    }
}

#[test]
fn restarted_nodes_are_stale_until_they_reach_a_current_one_or_all_members() {
    for seed in SEEDS {
        let mut fleet = Fleet::new(seed, 3, Network::good()).form();
        fleet.world.network.filters.insert(2, Filter::CutOff);
        for _ in 0..2 {
            [0, 1].into_iter().for_each(|index| fleet.world.crash(index));
            [0, 1].into_iter().for_each(|index| fleet.start(index));
            fleet.pass(60 * SECOND);
            assert_eq!(fleet.states(), [Stale; 3]);
            assert_eq!(fleet.node_status(0).missing().count(), 1, "it remembers the third member");
        }
        fleet.world.network.heal();
        fleet.await_states(15 * SECOND, &[Ready; 3]);

        // A member that has kept running vouches for one that restarts, also while the third is down.
        [1, 2].into_iter().for_each(|index| fleet.world.crash(index));
        fleet.start(1);
        fleet.await_states(SECOND, &[Ready; 2]);

        // After a power cut, no node has kept running.
        [0, 1].into_iter().for_each(|index| fleet.world.crash(index));
        (0..3).for_each(|index| fleet.start(index));
        fleet.await_states(5 * SECOND, &[Ready; 3]);
    }
}

#[test]
fn a_new_node_is_joining_until_its_first_sync_and_a_namesake_is_rejected() {
    for seed in SEEDS {
        let mut fleet = Fleet::new(seed, 2, Network::good()).form();
        let new = fleet.world.add_machine(Default::default(), Vec::new());
        fleet.world.machines[new].name = "node1".to_owned();
        fleet.world.machines[new].clock_skew_ms = fleet.world.machines[1].clock_skew_ms;
        fleet.world.network.filters.insert(new, Filter::CutOff);
        fleet.world.oracle.provoked.push("is in use by another live node");
        fleet.start(new);
        fleet.pass(20 * SECOND);
        assert_eq!(fleet.states(), [Ready, Ready, Joining]);
        assert!(fleet.node_status(new).problems.concat().contains("member new-cluster"));
        fleet.world.network.heal();
        fleet.await_states(5 * SECOND, &[Ready, Ready, Rejected]);
        fleet.world.crash(1);
        fleet.await_states(30 * SECOND, &[Ready, Ready]);
    }
}
