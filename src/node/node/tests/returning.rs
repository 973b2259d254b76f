//! A node that has been in a cluster and has lost its store.

use grapevine_replication::StoredState;

use super::world::{World, ZONE, content};
use crate::node::{Command, Event, Node, Ticket};
use grapevine_replication::kept::Kept;

/// Restarts a node with an empty store, an outdated zone file, and the record of a peer.
fn lose_store(world: &mut World, at: usize) {
    world.restart(at, Kept::default());
    let saved = StoredState { former_peers: vec![world.addresses[0]], ..StoredState::default() };
    world.nodes[at] = Node::new(world.nodes[at].state.config.clone(), saved, world.now());
    world.events.retain(|(to, _)| *to != at);
    world.events.push_back((at, Event::Files(vec![content(ZONE).into()])));
}

#[test]
fn neither_a_returning_node_nor_a_new_node_beside_it_starts_a_cluster_without_a_command() {
    let mut world = World::new(2);
    // The new node has the lower address, so it would be the one to start the cluster.
    world.restart(0, Kept::default());
    let mut config = world.nodes[0].state.config.clone();
    config.joins = true;
    world.nodes[0] = Node::new(config, StoredState::default(), world.now());
    lose_store(&mut world, 1);
    world.pass(30_000);
    assert!(world.nodes.iter().all(|node| node.state.alive().len() == 1 && !node.state.bootstrap.is_done()));
    assert_eq!(world.nodes[1].served().iter().count(), 1, "it answers from its file");

    world.events.push_back((1, Event::Command { ticket: Ticket(99), command: Command::NewCluster }));
    world.run_until(|world| world.is_equal() && world.nodes[0].state.bootstrap.is_done());
    assert!(world.published_serial(0).is_some());
}
