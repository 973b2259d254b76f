//! Membership under faults that last longer than those of the random runs. [`crate::verdicts`] judges every moment.

use std::time::Duration;

use grapevine_dns::zone::Change;
use grapevine_membership::swim::MemberState;
use grapevine_node::node::{Command, Edit, Ticket, Wait, WaitFor};
use grapevine_replication::{EditOrigin, EditSource};

use crate::fleet::{Fleet, SECOND, ZONE};
use crate::network::{Filter, Network};
use crate::oracle::origin;
use crate::workload::a_record;

const NODES: usize = 10;
/// The machine with the fault.
const FAULTY: usize = NODES - 1;

/// Runs a test on a LAN and on a WAN. `GRAPEVINE_SIM_SEEDS` asks for more clusters.
fn with_clusters(test: impl Fn(&mut Fleet)) {
    for seed in 0..crate::runs::number("GRAPEVINE_SIM_SEEDS").map_or(2, |seeds| (seeds / 40).clamp(2, 200)) {
        println!("seed {seed}");
        let mut network = Network::good();
        network.is_wan = seed % 2 == 1;
        test(&mut Fleet::new(seed, NODES, network).form());
    }
}

impl Fleet {
    fn filter(&mut self, filter: Filter, time: Duration) {
        self.world.network.filters.insert(FAULTY, filter);
        self.pass(time);
    }

    fn heal(&mut self) {
        self.world.network.heal();
        self.until("all see each other again", 15 * SECOND, Fleet::is_whole);
        self.pass(20 * SECOND);
        assert!(self.is_whole());
    }

    fn assert_no_healthy_node_was_down(&self) {
        let wrong: Vec<_> = self.world.verdicts.all.iter().filter(|verdict| verdict.about != FAULTY).collect();
        assert!(wrong.is_empty(), "{wrong:?}");
    }

    /// Makes an edit that does not fit a datagram.
    fn edit_largely(&mut self, at: usize) {
        let (zone, source) = (origin(ZONE), EditSource::new(EditOrigin::Api));
        let changes = (0..100).map(|number| Change::Add(a_record(&zone, &format!("bulk{number}"), number))).collect();
        self.world.command(at, Ticket(at as u64), Command::Edit(Edit { zone, changes, serial: None, source }));
    }

    /// Edits on a node and waits for all members. Returns the number of nodes that serve the edit then.
    fn edit_everywhere(&mut self, at: usize) -> usize {
        let (owner, ticket) = self.edit(at, Some(Wait { level: WaitFor::All, timeout: 30 * SECOND }));
        self.until("the edit is confirmed", 5 * SECOND, |fleet| !fleet.world.machines[at].unanswered.contains(&ticket));
        self.serving(&owner)
    }
}

#[test]
fn a_node_that_returns_from_isolation_harms_nobody() {
    for filter in [Filter::CutOff, Filter::Deaf, Filter::Mute] {
        with_clusters(|fleet| {
            let generations =
                |fleet: &Fleet| (0..FAULTY).map(|at| fleet.node_status(at).generation).collect::<Vec<_>>();
            let before = generations(fleet);
            fleet.filter(filter, 100 * SECOND);
            assert!((0..FAULTY).all(|at| fleet.count(at, MemberState::Down) == 1), "{filter:?}");
            let alone = fleet.count(FAULTY, MemberState::Down);
            fleet.heal();
            assert_eq!(alone, FAULTY, "{filter:?}: the isolated node declares its peers down in the end");
            assert_eq!(generations(fleet), before, "{filter:?}: no healthy node begins a new generation");
        });
    }
}

#[test]
fn a_node_without_udp_stays_a_member_and_receives_edits() {
    for most in [0, 600] {
        with_clusters(|fleet| {
            fleet.filter(Filter::Datagrams(most), 30 * SECOND);
            assert_eq!((fleet.edit_everywhere(0), fleet.edit_everywhere(FAULTY)), (NODES, NODES));
            fleet.pass(70 * SECOND);
            fleet.heal();
            assert!(fleet.world.verdicts.all.is_empty(), "{:?}", fleet.world.verdicts.all);
        });
    }
}

#[test]
fn a_node_that_is_deaf_for_twenty_seconds_at_a_time_declares_nobody_down() {
    with_clusters(|fleet| {
        for _ in 0..4 {
            fleet.filter(Filter::Deaf, 20 * SECOND);
            fleet.world.network.heal();
            fleet.pass(5 * SECOND);
        }
        fleet.heal();
        fleet.assert_no_healthy_node_was_down();
    });
}

#[test]
fn a_node_with_heavy_loss_harms_nobody() {
    with_clusters(|fleet| {
        fleet.filter(Filter::Loss(0.8), 200 * SECOND);
        fleet.heal();
    });
}

#[test]
fn a_frozen_or_starved_node_declares_nobody_down() {
    with_clusters(|fleet| {
        for seconds in [2, 8, 30] {
            fleet.world.machines[FAULTY].paused_until = fleet.world.now + seconds * SECOND;
            fleet.pass((seconds + 1) * SECOND);
            fleet.world.machines[FAULTY].blocked_until = fleet.world.now + seconds * SECOND;
            fleet.pass((seconds + 1) * SECOND);
        }
        fleet.heal();
        fleet.assert_no_healthy_node_was_down();
    });
}

#[test]
fn half_of_the_cluster_restarts_at_once() {
    for away in [0, 2, 20] {
        with_clusters(|fleet| {
            (0..NODES / 2).for_each(|index| fleet.world.crash(index));
            fleet.pass(away * SECOND);
            (0..NODES / 2).for_each(|index| fleet.start(index));
            fleet.heal();
            assert!(fleet.world.verdicts.all.iter().all(|verdict| verdict.about < NODES / 2));
        });
    }
}

#[test]
fn both_sides_of_a_partition_of_an_hour_accept_edits() {
    let mut fleet = Fleet::new(1, 7, Network::good()).form();
    for (a, b) in (0..3).flat_map(|a| (3..7).map(move |b| (a, b))) {
        fleet.world.network.cut(a, b);
        fleet.world.network.cut(b, a);
    }
    fleet.pass(60 * SECOND);
    assert_eq!((fleet.edit_everywhere(0), fleet.edit_everywhere(6)), (3, 4));
    fleet.pass(3540 * SECOND);
    fleet.heal();
    assert_eq!(fleet.edit_everywhere(0), 7);
}

#[test]
fn jumping_clocks_do_not_affect_membership() {
    with_clusters(|fleet| {
        for (index, jump_ms) in [(0, 400 * 86_400_000), (1, -400 * 86_400_000), (2, 3_600_000)] {
            fleet.world.machines[index].clock_skew_ms += jump_ms;
            fleet.pass(10 * SECOND);
        }
        fleet.world.crash(1);
        fleet.start(1);
        fleet.heal();
        assert!(fleet.world.verdicts.all.is_empty());
    });
}

#[test]
fn a_crash_is_known_to_all_within_seconds() {
    with_clusters(|fleet| {
        fleet.world.crash(FAULTY);
        let knows = |fleet: &Fleet, node| fleet.world.verdicts.all.iter().any(|verdict| verdict.by == node);
        fleet.until("all know", 10 * SECOND, |fleet| (0..FAULTY).all(|node| knows(fleet, node)));
        fleet.assert_no_healthy_node_was_down();
    });
}

#[test]
fn an_edit_stays_small_after_many_actors_have_edited_the_zone() {
    let mut fleet = Fleet::new(1, 4, Network::good()).form();
    let cost = |fleet: &mut Fleet| {
        let before = fleet.world.traffic;
        let (owner, _) = fleet.edit(0, None);
        fleet.until("all serve it", SECOND, |fleet| fleet.serving(&owner) == 4);
        let after = fleet.world.traffic;
        fleet.pass(SECOND);
        (after.bytes - before.bytes, after.requests - before.requests)
    };
    // Anti-entropy adds to some of them.
    let least = |fleet: &mut Fleet| (0..5).map(|_| cost(fleet)).min().expect("five edits");
    let (first, _) = least(&mut fleet);
    for _ in 0..130 {
        // A store in another place continues as a new actor.
        fleet.world.crash(3);
        fleet.world.machines[3].disk = fleet.world.machines[3].disk.moved();
        fleet.start(3);
        fleet.until("it is back", 10 * SECOND, Fleet::is_whole);
        assert_eq!(fleet.edit_everywhere(3), 4);
    }
    fleet.pass(10 * SECOND);
    let (later, requests) = least(&mut fleet);
    assert!(requests == 0 && later < first * 5 / 4, "{first} bytes at first, now {later} and {requests} requests");
}

#[test]
fn a_member_returns_on_nodes_that_reach_it_only_through_others() {
    with_clusters(|fleet| {
        let cut_from = |fleet: &mut Fleet, far: std::ops::Range<usize>| {
            for (a, b) in (0..4).flat_map(|a| far.clone().map(move |b| (a, b))) {
                fleet.world.network.cut(a, b);
                fleet.world.network.cut(b, a);
            }
        };
        cut_from(fleet, 4..NODES);
        fleet.pass(100 * SECOND);
        assert_eq!(fleet.count(0, MemberState::Down), NODES - 4);
        fleet.world.network.heal();
        cut_from(fleet, FAULTY..NODES);
        fleet
            .until("nobody is down", 20 * SECOND, |fleet| (0..NODES).all(|at| fleet.count(at, MemberState::Down) == 0));
    });
}

#[test]
fn the_census_does_not_replace_what_a_member_has_said_itself() {
    let mut fleet = Fleet::new(1, 5, Network::good()).form();
    // Node 0 hears of an edit that nobody can fetch, and node 1 does not.
    for other in 0..4 {
        fleet.world.network.cut(other, 4);
    }
    fleet.world.network.cut(4, 1);
    fleet.edit_largely(4);
    for _ in 0..30 {
        fleet.pass(SECOND / 10);
        assert!(!fleet.node_status(0).members[4].in_sync);
    }
}

#[test]
fn nodes_that_dispute_each_others_census_do_not_keep_replying() {
    let mut fleet = Fleet::new(1, 4, Network::good()).form();
    // Nodes 0 and 1 each hear of one edit, and cannot fetch it.
    for (from, to) in [(0, 2), (0, 3), (1, 2), (1, 3), (2, 0), (3, 1), (2, 3), (3, 2)] {
        fleet.world.network.cut(from, to);
    }
    [2, 3].into_iter().for_each(|at| fleet.edit_largely(at));
    let before = fleet.world.traffic.messages;
    fleet.pass(3 * SECOND);
    assert!(fleet.world.traffic.messages - before < 1000, "{:?}", fleet.world.traffic);
}

#[test]
fn a_duplicate_name_is_found_without_udp() {
    let mut fleet = Fleet::new(1, 3, Network::good()).form();
    let twin = fleet.world.add_machine(Default::default(), Vec::new());
    fleet.world.machines[twin].name = "node1".to_owned();
    fleet.world.machines[twin].clock_skew_ms = fleet.world.machines[1].clock_skew_ms;
    fleet.world.network.filters.insert(twin, Filter::Datagrams(0));
    fleet.world.oracle.provoked.push("is in use by another live node");
    fleet.start(twin);
    let is_refused =
        |fleet: &Fleet| fleet.node_status(twin).problems.iter().any(|problem| problem.contains("is in use"));
    fleet.until("it withdraws", 20 * SECOND, is_refused);
    for _ in 0..30 {
        fleet.pass(SECOND);
        assert!(is_refused(&fleet));
    }
}
