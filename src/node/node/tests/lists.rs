//! Refreshes of a packed blocklist: as edits, as new incarnations, and concurrently with each other or with a deletion.

use std::assert_matches;
use std::ops::Range;
use std::sync::Arc;

use grapevine_dns::random_tests::rounds;
use grapevine_dns::zone::{Change, NameSetBuilder, Record, RecordKey, Zone};
use grapevine_replication::{EditOrigin, EditSource, IncarnationId};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::world::{World, a, content, name};
use crate::node::{Applied, Command, CommandError, Declare, Edit, Event, Severity, Ticket};

const LIST: &str = "ads.list.";
/// A list of this many names has more bytes than an edit of it may have.
const NAMES: usize = 2500;

fn list(numbers: Range<usize>) -> Zone {
    let mut set = NameSetBuilder::default();
    for number in numbers {
        set.add(format!("\x3f{number:063}\x3f{number:063}").as_bytes(), true, false);
    }
    set.finish(&content(LIST).into(), 300)
}

fn refresh(numbers: Range<usize>) -> Command {
    let (content, source) = (Box::new(list(numbers)), EditSource::new(EditOrigin::System));
    let (may_shrink, dry_run, wait, compared_with, expect) = (false, false, None, None, None);
    Command::Declare(Declare {
        content,
        previous: None,
        prune: true,
        may_shrink,
        dry_run,
        wait,
        compared_with,
        expect,
        source,
    })
}

fn edit(host: &str) -> Command {
    let RecordKey { owner, rtype, rdata } = a(&format!("{host}.{LIST}"), 1);
    let changes = vec![Change::Add(Record { owner, rtype, ttl: 60, rdata })];
    Command::Edit(Edit { zone: name(LIST), changes, serial: None, source: EditSource::new(EditOrigin::Api) })
}

impl World {
    fn run(&mut self, at: usize, command: Command) -> Result<Applied, CommandError> {
        self.tickets += 1;
        let ticket = Ticket(self.tickets);
        self.tell(at, Event::Command { ticket, command });
        self.run_until(|world| world.done.contains_key(&ticket));
        self.done.remove(&ticket).expect("an answer")
    }

    fn with_list(count: usize) -> World {
        let mut world = World::new(count);
        world.run(0, refresh(0..NAMES)).expect("a new zone");
        world.converge();
        world
    }

    fn converge(&mut self) {
        self.cut = false;
        let is_settled = |world: &World| world.nodes.iter().all(|node| !node.replica().is_unsettled());
        self.run_until(|world| world.is_equal() && is_settled(world));
        self.exchange();
    }

    fn list(&self, at: usize) -> Option<Arc<Zone>> {
        self.published[&at].get(&name(LIST)).cloned()
    }

    fn incarnations(&self, at: usize) -> Vec<IncarnationId> {
        self.nodes[at].replica().metazone().of(&name(LIST)).map(|listed| listed.incarnation).collect()
    }
}

#[test]
fn a_small_refresh_is_an_edit_and_a_large_one_leaves_nothing_of_the_old_version() {
    let mut world = World::with_list(2);
    let first = world.incarnations(0);
    assert!(!world.run(1, refresh(0..NAMES)).expect("the same list").changed);
    assert!(world.run(1, refresh(1..NAMES + 1)).expect("a small change").changed);
    world.converge();
    assert_eq!(world.incarnations(0), first);
    let serial = world.list(0).expect("the list").serial();
    assert!(world.run(1, refresh(300..NAMES + 300)).expect("a large change").changed);
    world.converge();
    for at in 0..2 {
        let (served, stored) = (world.list(at).expect("the list"), world.disks[at].read());
        assert!(served.has_same_content(&list(300..NAMES + 300)) && served.serial() == serial + 1);
        assert!(stored.zones.iter().all(|zone| zone.incarnation != first[0]));
    }
    let refused = world.run(0, refresh(NAMES..2 * NAMES));
    assert_matches!(refused, Err(CommandError::Shrinks { lost, .. }) if lost == NAMES - 300, "{refused:?}");
    assert!(world.run(0, edit("own")).expect("the list is no whole zone").changed);
}

#[test]
fn a_refresh_does_not_bring_back_a_list_that_was_deleted_meanwhile() {
    let mut world = World::with_list(2);
    world.cut = true;
    world.run(0, Command::Delete { zone: name(LIST), source: EditSource::new(EditOrigin::Api) }).expect("a deletion");
    world.run(1, refresh(300..NAMES + 300)).expect("a refresh");
    world.converge();
    assert!((0..2).all(|at| world.list(at).is_none() && world.incarnations(at).is_empty()));
}

#[test]
fn concurrent_refreshes_and_edits_converge_on_a_downloaded_version() {
    for seed in 0..rounds(24) {
        let (mut world, mut random) = (World::with_list(3), StdRng::seed_from_u64(seed));
        let (mut serials, mut starts) = ([0; 3], vec![0]);
        for step in 0..10 {
            let at = random.random_range(0..3);
            match random.random_range(0..6) {
                0 => world.cut = !world.cut,
                1 => world.restart(at, world.disks[at].clone()),
                2 => drop(world.run(at, edit(&format!("own{step}")))),
                _ => {
                    starts.push(200 * random.random_range(0..4));
                    drop(world.run(at, refresh(starts[starts.len() - 1]..starts[starts.len() - 1] + NAMES)));
                }
            }
            world.cut |= step == 0;
            world.pass(random.random_range(0..3) * 700);
            for (at, serial) in serials.iter_mut().enumerate() {
                let now = world.list(at).expect("the list is always served").serial();
                assert!(now >= std::mem::replace(serial, now), "seed {seed}, step {step}");
            }
        }
        world.converge();
        let served = world.list(0).expect("the list");
        let is_read = |start: &usize| {
            let read = list(*start..start + NAMES);
            served.packed_rules_missing_in(&read) + read.packed_rules_missing_in(&served) == 0
        };
        assert!(starts.iter().any(is_read), "seed {seed}");
        assert!(
            (0..3).all(|at| world.list(at).as_ref() == Some(&served) && world.incarnations(at).len() == 1),
            "seed {seed}"
        );
        assert_eq!(world.reports.iter().find(|(_, severity, _)| *severity == Severity::Error), None, "seed {seed}");
    }
}

#[test]
fn the_states_that_peers_have_fetched_are_not_kept_for_ever() {
    let mut world = World::with_list(2);
    for start in [0, 300, 600] {
        world.run(0, refresh(start..start + 2 * NAMES)).expect("a list of several chunks");
        world.converge();
        assert_eq!(world.nodes[0].sync.kept_states(), 1);
    }
    world.pass(125_000);
    assert_eq!(world.nodes[0].sync.kept_states(), 0);
}

#[test]
fn the_next_refresh_replaces_a_version_that_was_lost_with_its_node() {
    for start in [0, 300] {
        let mut world = World::with_list(2);
        world.chunks_left = 0;
        world.run(0, refresh(300..2 * NAMES)).expect("a version of several chunks");
        world.run_until(|world| world.incarnations(1) == world.incarnations(0));
        (world.cut, world.chunks_left) = (true, usize::MAX);
        world.run(1, refresh(start..2 * NAMES)).expect("a refresh without the lost version");
        world.exchange();
        assert!(world.list(1).is_some_and(|served| served.has_same_content(&list(start..2 * NAMES))));
        assert!(world.incarnations(1).len() == 1 && !world.nodes[1].replica().is_unsettled());
    }
}

#[test]
fn a_version_in_transfer_is_not_dropped_when_an_older_one_is_settled() {
    for creator in 0..2 {
        let mut world = World::with_list(2);
        world.cut = true;
        world.run(1 - creator, refresh(300..NAMES + 300)).expect("a refresh");
        let source = EditSource::new(EditOrigin::Api);
        world.run(creator, Command::Delete { zone: name(LIST), source }).expect("a deletion");
        world.run(creator, refresh(NAMES..3 * NAMES)).expect("another list of several chunks");
        (world.cut, world.chunks_left) = (false, 0);
        world.pass(5_000);
        world.chunks_left = usize::MAX;
        world.converge();
        assert!((0..2).all(|at| world.list(at).is_some_and(|served| served.has_same_content(&list(NAMES..3 * NAMES)))));
    }
}

#[test]
fn an_edit_waits_for_the_refresh_before_it() {
    let mut world = World::with_list(1);
    world.hung.insert(0, Vec::new());
    for (ticket, command) in [(Ticket(100), refresh(300..NAMES + 300)), (Ticket(101), edit("own"))] {
        world.tell(0, Event::Command { ticket, command });
    }
    world.release_disk(0);
    world.converge();
    let served = world.list(0).expect("the list");
    assert!(served.has(&a(&format!("own.{LIST}"), 1)));
    assert!(served.has_same_name_set(&list(300..NAMES + 300)));
}

#[test]
fn a_node_without_the_list_does_not_replace_it_unasked() {
    let mut world = World::new(2);
    world.chunks_left = 0;
    world.run(0, refresh(0..2 * NAMES)).expect("a list of several chunks");
    world.run_until(|world| world.incarnations(1) == world.incarnations(0));
    assert!(world.run(1, refresh(0..NAMES / 2)).is_err());
}
