//! The cluster level, and the conversion of aliases from their legacy form.

use std::assert_matches;
use std::net::SocketAddr;

use grapevine_configuration::system_tables::{LEVEL, LOWEST_LEVEL};
use grapevine_dns::codec::PROTOCOL;
use grapevine_replication::{Facts, SharedFactKind, shared_facts};

use super::world::{World, ZONE, a, name};
use super::*;
use grapevine_replication::kept::Kept;

/// A member that nobody has heard of since a restart.
const AWAY: &str = "127.0.0.1:6999";

fn stored_levels(world: &World) -> Vec<u8> {
    world.nodes.iter().map(|node| node.state.levels.stored).collect()
}

/// A node that had another member in its last run.
fn survivor() -> World {
    let mut world = World::new(1);
    let (mut disk, peers) = (world.disks[0].clone(), vec![AWAY.parse::<SocketAddr>().expect("an address")]);
    disk.keep(vec![Write::Facts(Facts { peers, ..disk.read().facts })]);
    world.restart(0, disk);
    world
}

#[test]
fn a_node_without_peers_has_all_features_but_stores_the_level_only_with_its_first_member() {
    let mut world = World::new(1);
    world.pass(5_000);
    assert_eq!((world.nodes[0].state.level(), stored_levels(&world)), (LEVEL, vec![LOWEST_LEVEL]));
    world.join(Kept::default());
    world.pass(100);
    assert_eq!(stored_levels(&world), [LEVEL; 2]);
    world.cut = true;
    world.restart(0, world.disks[0].clone());
    world.settle();
    assert_eq!(world.nodes[0].state.level(), LEVEL, "it is in the store");
}

#[test]
fn a_member_that_only_one_node_knows_holds_the_level_until_it_is_removed() {
    let mut world = survivor();
    // With the lower address, the new node is the one that would write the level.
    let joined = world.join_at(([127, 0, 0, 1], 6000).into(), Kept::default());
    world.pass(10_000);
    world.restart(0, world.disks[0].clone());
    world.pass(10_000);
    assert!(world.is_equal() && world.nodes[joined].state.membership.alive_count() == 1);
    assert_eq!(stored_levels(&world), [LOWEST_LEVEL; 2]);
    let status = world.nodes[0].status_of_members(world.now());
    assert_eq!(Vec::from_iter(status.upgrade_waits_for().map(|member| &member.name)), [AWAY]);
    world.tell(0, Event::Command { ticket: Ticket(1), command: Command::Forget { member: AWAY.to_owned() } });
    world.exchange();
    assert_eq!(stored_levels(&world), [LEVEL; 2]);
}

#[test]
fn such_a_member_still_holds_the_level_while_that_node_is_away_and_can_be_removed_on_any_node() {
    let mut world = survivor();
    let joined = world.join_at(([127, 0, 0, 1], 6000).into(), Kept::default());
    world.pass(3_000);
    world.cut = true;
    world.pass(60_000);
    assert_eq!(stored_levels(&world), [LOWEST_LEVEL; 2]);
    world.tell(joined, Event::Command { ticket: Ticket(1), command: Command::Forget { member: AWAY.to_owned() } });
    world.cut = false;
    world.pass(60_000);
    assert_eq!(stored_levels(&world), [LEVEL; 2]);
}

#[test]
fn the_removal_of_an_address_reaches_the_other_nodes_that_wait_for_it() {
    let mut world = survivor();
    world.settle();
    world.join(world.disks[0].clone());
    world.pass(5_000);
    assert_eq!(stored_levels(&world), [LOWEST_LEVEL; 2]);
    world.tell(1, Event::Command { ticket: Ticket(1), command: Command::Forget { member: AWAY.to_owned() } });
    world.exchange();
    assert_eq!(stored_levels(&world), [LEVEL; 2]);
}

#[test]
fn a_request_in_the_form_of_earlier_releases_gets_nothing_without_such_a_member() {
    let mut node = started(false);
    let request = Request::State { incarnation: the_zone(&node) };
    assert_matches!(ask(&mut node, &request), Response::Pulled(_));
    for first in [PROTOCOL, LOWEST_LEVEL] {
        let payload = grapevine_dns::codec::encode(&(first, &request));
        let effects = handle(&mut node, Event::Request { inbound: InboundId(2), payload });
        let gone = wire::encode(&Response::Gone);
        assert_matches!(&effects[..], [Effect::Respond { payload, .. }] if *payload == gone, "{effects:?}");
    }
}

#[test]
fn a_starting_node_replaces_the_records_of_a_legacy_alias_by_an_observation() {
    let (mut world, owner) = (World::new(1), "app.corp.example.");
    let alias =
        RecordKey { owner: name(owner), rtype: RecordType::ALIAS, rdata: Rdata::new(name("cdn.test.").as_wire()) };
    world.edit(0, &[alias, a(owner, 1), a("www.corp.example.", 1)].map(Change::AddDefault)).expect("an edit");
    let add = vec![format!("{ZONE} {owner} cdn.test. answers 192.0.2.1 192.0.2.2")];
    world
        .tell(0, Event::Command { ticket: Ticket(1), command: Command::facts(SharedFactKind::Alias, Vec::new(), add) });
    world.restart(0, world.disks[0].clone());
    world.settle();
    let served = world.nodes[0].served();
    let observations = served.get(&name(ZONE)).expect("the zone").alias_observations(&name(owner));
    assert_eq!(
        Vec::from_iter(observations.iter().flat_map(|it| &it.addresses).map(ToString::to_string)),
        ["192.0.2.1"]
    );
    assert_eq!((world.records(0).len(), shared_facts(&served, SharedFactKind::Alias)), (1, Vec::new()));
}
