//! Nodes without seeds that find each other in their LAN.

use std::time::Duration;

use grapevine::membership::MemberState;
use grapevine::node::{Command, Event, Ticket};
use grapevine::replica::{EditOrigin, EditSource};

use crate::fleet::{Fleet, SECOND, ZONE};
use crate::network::{Filter, Network};
use crate::oracle::origin;
use crate::workload::content;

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
            |at: usize| fleet.world.machines[at].node.as_ref().map(|it| it.replica().catalog().members().count());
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
