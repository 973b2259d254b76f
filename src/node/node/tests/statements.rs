//! Two clients that state the same RRset through two nodes: whenever one of them does not get what it stated, at least one is
//! told. If the edits are merged, both are.

use std::assert_matches;
use std::collections::BTreeSet;

use grapevine_replication::EditTerms;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::world::{World, a, cname, direct, name};
use super::*;
use crate::node::DirectEdit;
use crate::node::wait::{Wait, WaitFor};

const OWNER: &str = "www.corp.example.";

/// States that the address is this one alone, and waits for all members.
fn replace(last: u8) -> DirectEdit {
    let RecordKey { owner, rtype, rdata } = a(OWNER, last);
    let changes =
        [Change::RemoveRrset { owner: owner.clone(), rtype }, Change::Add(Record { owner, rtype, ttl: 60, rdata })];
    let wait = Some(Wait { level: WaitFor::All, timeout: Duration::from_secs(5) });
    let terms = EditTerms { whole: BTreeSet::from([(name(OWNER), rtype)]), ..EditTerms::default() };
    DirectEdit { wait, terms, ..direct(&changes, None) }
}

#[test]
fn both_clients_with_conflicting_statements_are_told() {
    let mut rng = SmallRng::seed_from_u64(39);
    let (mut world, mut overlapping, mut merged) = (World::new(5), 0, 0);
    world.pass(3_000);
    for round in 0..200_u8 {
        let (first, second) = (rng.random_range(0..5), rng.random_range(0..5));
        let values = [round.wrapping_mul(2), round.wrapping_mul(2) + 1];
        let one = world.begin(first, replace(values[0]));
        let distance = rng.random_range(0..40);
        world.handle_in_any_order(distance, &mut rng);
        let is_over = world.done.contains_key(&one);
        let other = world.begin(second, replace(values[1]));
        world.handle_in_any_order(usize::MAX, &mut rng);
        world.run_until(|world| [one, other].iter().all(|ticket| world.done.contains_key(ticket)) && world.is_equal());
        let mut detail = |ticket| {
            let applied = world.done.remove(&ticket).expect("an answer").expect("a legal edit");
            applied.detail.expect("a client waited")
        };
        let (one, other) = (detail(one), detail(other));
        let is_told = !one.rivals.is_empty() || !other.rivals.is_empty();
        // The second edit may have seen the first one, whose client still waits. Then it lists what it replaces.
        let has_replaced = other.changes.contains(&Change::Remove(a(OWNER, values[0])));
        let contested: Vec<usize> =
            world.nodes.iter().map(|node| node.node_status(world.now()).zones[0].contested).collect();
        let records = world.records(0);
        let is_merged = records.len() > 1;
        assert_eq!(contested, [usize::from(is_merged); 5], "round {round}: {records:?}");
        assert!(!is_merged || !one.rivals.is_empty() && !other.rivals.is_empty(), "round {round}: only one is told");
        if is_over {
            assert!(!is_merged && !is_told && has_replaced, "round {round}: one came after the other");
        } else {
            assert!(is_told || has_replaced && !is_merged, "round {round}: nobody is told of {records:?}");
        }
        (overlapping, merged) = (overlapping + usize::from(!is_over), merged + usize::from(is_merged));
    }
    assert!(overlapping > 50 && merged > 20 && overlapping < 200, "{overlapping} overlapped, {merged} were merged");
}

#[test]
fn what_both_sides_of_a_split_stated_is_contested_after_the_merge() {
    let mut world = World::new(3);
    world.pass(3_000);
    world.cut = true;
    for (at, last) in [(0, 1), (1, 2)] {
        let DirectEdit { edit, terms, .. } = replace(last);
        let ticket = world.send(at, DirectEdit { edit, terms, ..direct(&[], None) });
        world.done.remove(&ticket).expect("it is answered at once").expect("a legal edit");
    }
    world.pass(60_000);
    world.cut = false;
    world.run_until(World::is_equal);
    let disk = world.disks[2].clone();
    world.restart(2, disk);
    world.run_until(World::is_equal);
    world.pass(3_000);
    for node in &world.nodes {
        assert_eq!(node.node_status(world.now()).zones[0].contested, 1);
    }
    let ticket = world.send(1, replace(2));
    world.run_until(|world| world.done.contains_key(&ticket) && world.is_equal());
    assert_eq!(world.records(0), ["www.corp.example. 60 A [192, 0, 2, 2]"]);
    assert!(world.nodes.iter().all(|node| node.node_status(world.now()).zones[0].contested == 0));
}

#[test]
fn other_records_beside_an_alias_are_told_too() {
    let mut world = World::new(2);
    world.pass(3_000);
    let alias = cname(OWNER, "host.example.");
    let terms = EditTerms { whole: BTreeSet::from([(name(OWNER), RecordType::CNAME)]), ..EditTerms::default() };
    let one = world.begin(0, replace(1));
    let other = world.begin(1, DirectEdit { terms, ..direct(&[Change::AddDefault(alias)], None) });
    world.run_until(|world| [one, other].iter().all(|ticket| world.done.contains_key(ticket)));
    let applied = world.done.remove(&one).expect("an answer").expect("a legal edit");
    let rivals = &applied.detail.as_deref().expect("a client waited").rivals;
    assert_matches!(&rivals[..], [rival] if rival.other.rtype == RecordType::CNAME, "{rivals:?}");
}
