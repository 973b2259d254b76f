//! The cost of a node for the others in a large cluster, in which not all nodes talk to all.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use grapevine_dns::zone::{Change, Record, RecordKey};

use super::world::{World, a};
use crate::node::Node;
use crate::node::wire::Request;
use grapevine_replication::kept::Kept;

const NODES: usize = 70;

fn add_address(world: &mut World, at: usize, last: u8) {
    let RecordKey { owner, rtype, rdata } = a("new.corp.example.", last);
    world.edit(at, &[Change::Add(Record { owner, rtype, ttl: 60, rdata })]).expect("an edit");
}

fn assert_all_know_that_they_agree(world: &World) {
    let all = world.nodes.len();
    for node in &world.nodes {
        let node_status = node.node_status(world.now());
        assert!(node_status.zones.iter().all(|zone| (zone.same_on, zone.live) == (all, all)), "{}", node_status.name);
    }
}

#[test]
fn every_member_is_told_before_any_is_told_again() {
    let mut world = World::new(NODES);
    let Node { state, sync, .. } = &mut world.nodes[0];
    sync.begin_round_for_test();
    let told: BTreeSet<SocketAddr> = (0..3).flat_map(|_| sync.next_to_announce(state, 32)).collect();
    assert_eq!(told.len(), NODES - 1);
    // So all nodes know within seconds that all have the same zones.
    add_address(&mut world, 3, 7);
    world.pass(6_000);
    assert_all_know_that_they_agree(&world);
}

#[test]
fn a_stream_of_edits_is_announced_seldom_and_its_end_soon() {
    let (nodes, edits) = (20, 100);
    let mut world = World::new(nodes);
    world.pass(5_000);
    world.datagrams = 0;
    for edit in 0..edits {
        add_address(&mut world, edit % nodes, edit as u8);
        world.pass(20);
    }
    assert!(world.datagrams < 4 * nodes * edits, "{} datagrams", world.datagrams);
    world.pass(150);
    assert_all_know_that_they_agree(&world);
}

#[test]
fn an_edit_fits_a_datagram_after_each_of_many_nodes_has_edited_the_zone() {
    let nodes = 64;
    let mut world = World::new(nodes);
    world.pass(3_000);
    world.requests.clear();
    for edit in 0..nodes + 5 {
        add_address(&mut world, edit % nodes, edit as u8);
        assert!(world.is_equal(), "edit {edit}");
        assert_eq!(world.requests.len(), 0, "edit {edit} was requested");
    }
}

#[test]
fn one_that_joins_is_sent_few_rosters_and_asked_by_some() {
    let mut world = World::new(NODES);
    world.pass(10_000);
    world.requests.clear();
    let joined = world.join(Kept::default());
    world.run_until(|world| {
        world.nodes.iter().all(|node| node.state.membership.alive_count() == NODES)
            && world.nodes[joined].sync.is_synced()
    });
    let rosters = world.requests.iter().filter(|(_, request)| matches!(request, Request::Members(_))).count();
    assert!(rosters < NODES, "{rosters} rosters");
    assert!(world.is_equal());
}
