//! Nodes without seeds that find each other in their LAN.

use std::time::Duration;

use grapevine_dns::zone::Change;
use grapevine_membership::swim::MemberState;
use grapevine_node::node::{Command, Edit, Event, Ticket};
use grapevine_replication::{EditOrigin, EditSource};

use crate::fleet::{Fleet, SECOND, ZONE};
use crate::network::{Filter, Network};
use crate::oracle::origin;
use crate::workload::{a_record, content};

fn discovering(seed: u64, count: usize) -> Fleet {
    let mut fleet = Fleet::new(seed, count, Network::good());
    fleet.world.settings.discover = true;
    fleet
}

fn serving(fleet: &Fleet) -> usize {
    fleet.running().filter(|at| fleet.world.machines[*at].served.get(&origin(ZONE)).is_some()).count()
}

#[test]
fn nodes_that_start_together_or_in_turn_agree_soon_after_the_last_start() {
    for (seed, (count, pause_ms)) in (0..).zip([(3, 0), (3, 70), (3, 5000), (30, 0), (30, 20)]) {
        let mut fleet = discovering(seed, count);
        for index in (0..count).rev() {
            fleet.pass(Duration::from_millis(pause_ms));
            fleet.world.start(index, &[]);
        }
        let agrees = |fleet: &Fleet| {
            serving(fleet) == count && fleet.running().all(|at| fleet.count(at, MemberState::Alive) == count)
        };
        let took = fleet.until("they agree", 30 * SECOND, agrees);
        assert!(took <= SECOND / 4, "{count} nodes, {pause_ms} ms apart: {took:?}");
    }
}

#[test]
fn a_cluster_without_edits_yields_to_one_that_it_meets() {
    for (seed, is_deleted) in (0..10).zip([true, false].into_iter().cycle()) {
        let mut fleet = discovering(seed, 4);
        [0, 1].into_iter().for_each(|index| fleet.world.start(index, &[]));
        fleet.pass(5 * SECOND);
        let (name, _) = fleet.edit(1, None);
        fleet.pass(SECOND);
        if is_deleted {
            let source = EditSource::new(EditOrigin::Api);
            fleet.world.command(1, Ticket(100), Command::Delete { zone: origin(ZONE), source });
        }
        // Its higher serial would win a conflict.
        fleet.world.machines[3].files.push(content(ZONE, 5000));
        for (new, old) in [(2, 0), (2, 1), (3, 0), (3, 1)] {
            fleet.world.network.cut(new, old);
            fleet.world.network.cut(old, new);
        }
        [2, 3].into_iter().for_each(|index| fleet.world.start(index, &[]));
        fleet.pass(10 * SECOND);
        assert_eq!(serving(&fleet), if is_deleted { 2 } else { 4 });

        fleet.world.network.heal();
        fleet.until("they meet", 20 * SECOND, Fleet::is_whole);
        fleet.pass(5 * SECOND);
        assert_eq!([serving(&fleet), fleet.serving(&name)], [if is_deleted { 0 } else { 4 }; 2]);
        let listed =
            |at: usize| fleet.world.machines[at].node.as_ref().map(|it| it.replica().metazone().members().count());
        assert!(fleet.running().all(|at| listed(at) == Some(usize::from(!is_deleted))), "no conflict is left");
    }
}

#[test]
fn a_member_whose_absence_has_timed_out_is_not_missed_but_still_contacted() {
    let mut fleet = Fleet::new(1, 3, Network::good()).form();
    fleet.world.handle(0, Event::AbsenceTimeout(Some(60 * SECOND)));
    fleet.world.leave(2);
    fleet.pass(50 * SECOND);
    assert_eq!(fleet.node_status(0).missing().count(), 1);
    fleet.pass(20 * SECOND);
    assert_eq!([0, 1].map(|at| fleet.node_status(at).missing().count()), [0, 1]);

    // It returns without its store or a seed, so only the others know the way.
    fleet.world.network.filters.insert(2, Filter::CutOff);
    fleet.world.replace_disk(2, Default::default());
    fleet.world.start(2, &[]);
    fleet.pass(SECOND);
    fleet.world.network.heal();
    fleet.until("it is found", 10 * SECOND, Fleet::is_whole);
}

#[test]
fn an_edit_survives_if_its_zone_yields_on_a_node_that_has_not_seen_it() {
    for seed in 0..5 {
        let mut fleet = discovering(seed, 3);
        fleet.world.start(0, &[]);
        fleet.pass(SECOND);
        let (first, _) = fleet.edit(0, None);
        fleet.world.machines[1].files.push(content(ZONE, 5000));
        let isolate = |fleet: &mut Fleet, alone: usize| {
            fleet.world.network.heal();
            for other in (0..3).filter(|other| *other != alone) {
                fleet.world.network.cut(alone, other);
                fleet.world.network.cut(other, alone);
            }
        };
        isolate(&mut fleet, 0);
        [1, 2].into_iter().for_each(|index| fleet.world.start(index, &[]));
        fleet.pass(5 * SECOND);
        isolate(&mut fleet, 2);
        let (second, _) = fleet.edit(2, None);
        fleet.until("the zone yields", 60 * SECOND, |fleet| fleet.serving(&first) == 2);
        fleet.pass(60 * SECOND);
        fleet.world.network.heal();
        fleet.until("both edits", 60 * SECOND, |fleet| [&first, &second].iter().all(|it| fleet.serving(it) == 3));
    }
}

#[test]
fn a_zone_that_a_node_has_brought_into_an_established_cluster_does_not_yield() {
    let mut fleet = Fleet::new(1, 3, Network::good());
    fleet.world.machines[0].files.clear();
    fleet.world.machines[1].files.push(content(ZONE, 2026));
    fleet.world.machines[2].files.push(content(ZONE, 5));
    fleet.world.start(0, &[]);
    fleet.world.start(1, &[0]);
    fleet.world.start(2, &[]);
    fleet.pass(5 * SECOND);
    let addresses = vec![fleet.world.machines[2].addr];
    fleet.world.handle(0, Event::Seeds { addresses, are_all: true });
    fleet.until("they meet", 20 * SECOND, Fleet::is_whole);
    fleet.pass(5 * SECOND);
    let serial = |at: usize| fleet.world.machines[at].served.get(&origin(ZONE)).map(|zone| zone.serial());
    assert!(fleet.running().all(|at| serial(at) == Some(2026)));
}

#[test]
fn of_two_clusters_without_edits_the_younger_yields() {
    for (seed, serial) in (0..6).zip([1, 5000].into_iter().cycle()) {
        let mut fleet = discovering(seed, 2);
        let mut other = content(ZONE, serial);
        other.add(a_record(&origin(ZONE), "newcomer", 1));
        fleet.world.machines[1].files.push(other);
        fleet.world.network.filters.insert(1, Filter::CutOff);
        for index in 0..2 {
            fleet.world.machines[index].clock_skew_ms = 0;
            fleet.world.start(index, &[]);
            fleet.pass(10 * SECOND);
        }
        let name = origin(&format!("newcomer.{ZONE}"));
        assert_eq!(fleet.serving(&name), 1);
        fleet.world.network.heal();
        fleet.until("they meet", 20 * SECOND, Fleet::is_whole);
        fleet.pass(5 * SECOND);
        assert_eq!([serving(&fleet), fleet.serving(&name)], [2, 0]);
    }
}

#[test]
fn a_rebuilt_node_keeps_its_edits_but_brings_back_no_record_that_was_removed_since_its_file() {
    for (seed, edits) in (0..9).zip([0, 1, 6].into_iter().cycle()) {
        let mut fleet = Fleet::new(seed, 3, Network::good());
        fleet.world.start(0, &[]);
        fleet.pass(SECOND);
        let (old, _) = fleet.edit(0, None);
        fleet.pass(SECOND);
        let file = fleet.world.machines[0].served.get(&origin(ZONE)).expect("it is served").to_content();
        let removal = Change::Remove(file.records().find(|record| record.owner == old).expect("it was added").key());
        let source = EditSource::new(EditOrigin::Api);
        let edit = Edit { zone: origin(ZONE), changes: vec![removal], serial: None, source };
        fleet.world.command(0, Ticket(100), Command::Edit(edit));
        let mut names = vec![fleet.edit(0, None).0];

        (fleet.world.machines[1].files, fleet.world.machines[1].has_markers) = (vec![file], true);
        fleet.world.start(1, &[]);
        for _ in 0..edits {
            fleet.pass(SECOND);
            names.push(fleet.edit(1, None).0);
        }
        fleet.pass(SECOND);
        if edits > 0 && seed % 2 == 0 {
            let source = EditSource::new(EditOrigin::File);
            let raise = Edit { zone: origin(ZONE), changes: Vec::new(), serial: Some(2_100_000_000), source };
            fleet.world.command(1, Ticket(101), Command::Edit(raise));
            fleet.pass(SECOND);
        }
        assert_eq!(fleet.serving(&old), 1);
        let addresses = vec![fleet.world.machines[0].addr];
        fleet.world.handle(1, Event::Seeds { addresses, are_all: true });
        fleet.world.start(2, &[1]);
        fleet.until("they meet", 20 * SECOND, Fleet::is_whole);
        fleet.until("all edits", 60 * SECOND, |fleet| names.iter().all(|name| fleet.serving(name) == 3));
        assert_eq!(fleet.serving(&old), 0, "after {edits} edits");
    }
}
