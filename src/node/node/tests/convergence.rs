//! Which members count as serving the same version: a member that has received an edit but cannot store it serves the
//! version before.

use super::world::{World, a, content, direct};
use super::*;
use crate::node::wait::{Wait, WaitFor};
use grapevine_replication::kept::Kept;

/// For each node: the number of members with the same zone, and whether it considers the other one synchronised.
fn seen(world: &World) -> Vec<(usize, bool)> {
    let is_in_sync = |node_status: &NodeStatus| node_status.members.iter().all(|member| member.in_sync);
    let of = |node: &Node| {
        let node_status = node.node_status(world.now());
        (node_status.zones[0].same_on, is_in_sync(&node_status))
    };
    world.nodes.iter().map(of).collect()
}

fn record(last: u8) -> Change {
    let RecordKey { owner, rtype, rdata } = a("new.corp.example.", last);
    Change::Add(Record { owner, rtype, ttl: 60, rdata })
}

#[test]
fn a_member_that_holds_an_edit_and_does_not_serve_it_is_not_counted() {
    let mut world = World::new(2);
    world.pass(3_000);
    assert_eq!(seen(&world), [(2, true); 2]);
    let before = world.published_serial(1);
    // Its disk does not answer any more.
    world.hung.insert(1, Vec::new());
    world.edit(0, &[record(1)]).expect("an edit");
    for _ in 0..50 {
        world.pass(100);
        assert!(world.is_equal(), "both hold the edit");
        assert_eq!(world.published_serial(1), before, "one does not serve it");
        assert_eq!(seen(&world), [(1, false); 2]);
        let served = world.nodes[1].node_status(world.now()).zones[0].serial;
        assert_eq!(Some(served), before, "the view shows what is served");
    }
    world.release_disk(1);
    world.pass(3_000);
    assert_eq!(seen(&world), [(2, true); 2]);
}

#[test]
fn a_member_that_is_behind_in_one_zone_costs_no_session_and_counts_for_the_others() {
    let mut world = World::new(20);
    let create = Command::Create {
        content: Box::new(content("quiet.example.").into()),
        source: EditSource::new(EditOrigin::Api),
    };
    world.tell(0, Event::Command { ticket: Ticket(1), command: create });
    world.pass(3_000);
    let slow = 10..20;
    world.hung.extend(slow.clone().map(|at| (at, Vec::new())));
    world.requests.clear();
    let seconds = 5;
    for last in 0..10 * seconds {
        world.edit(0, &[record(last)]).expect("an edit");
        world.pass(100);
        let node_status = world.nodes[1].node_status(world.now());
        let [edited, quiet] = &node_status.zones[..] else { panic!("{:?}", node_status.zones) };
        assert!(edited.same_on <= slow.start, "{} serve the edit", edited.same_on);
        assert_eq!(quiet.same_on, 20);
    }
    let sessions = world.requests.iter().filter(|(from, _)| *from == 1).count();
    assert!(sessions <= 2 * usize::from(seconds), "{sessions} sessions");
}

#[test]
fn a_new_member_is_initialised_once_it_serves_the_zones_of_its_cluster() {
    let mut world = World::new(2);
    world.pass(3_000);
    let new = world.join(Kept::default());
    world.hung.insert(new, Vec::new());
    let is_initialised = |world: &World| world.nodes[new].node_status(world.now()).initialised;
    world.run_until(World::is_equal);
    world.pass(3_000);
    assert!(world.published_serial(new).is_none() && !is_initialised(&world), "its disk has not stored them");
    // The disk answers one write after the other.
    world.release_disk(new);
    while !is_initialised(&world) {
        let (at, event) = world.events.pop_front().expect("the disk answers");
        world.handle(at, event);
    }
    assert_eq!(world.published_serial(new), world.published_serial(0));
}

#[test]
fn a_wait_for_all_does_not_count_a_member_that_cannot_store_the_edit() {
    let mut world = World::new(2);
    world.pass(3_000);
    world.hung.insert(1, Vec::new());
    let wait = Wait { level: WaitFor::All, timeout: Duration::from_secs(5) };
    let ticket = world.send(0, DirectEdit { wait: Some(wait), ..direct(&[record(1)], None) });
    world.pass(4_000);
    assert!(world.is_equal() && !world.done.contains_key(&ticket), "the edit has arrived and is not served");
    world.pass(2_000);
    let applied = world.done.remove(&ticket).expect("the time is up").expect("the edit is stored here");
    let spread = applied.detail.as_deref().and_then(|detail| detail.spread).expect("a client waited");
    assert_eq!((spread.reached, spread.seen, spread.live), (false, 1, 2));
}

#[test]
fn a_node_that_has_just_restarted_does_not_take_itself_for_all_members() {
    let mut world = World::new(2);
    world.pass(3_000);
    world.cut = true;
    let disk = world.disks[0].clone();
    world.restart(0, disk);
    let wait = Wait { level: WaitFor::All, timeout: Duration::from_secs(5) };
    let ticket = world.send(0, DirectEdit { wait: Some(wait), ..direct(&[record(1)], None) });
    world.pass(300);
    assert!(!world.done.contains_key(&ticket), "it has not found the other member yet");
    world.cut = false;
    world.run_until(|world| world.done.contains_key(&ticket));
    let applied = world.done.remove(&ticket).expect("an answer").expect("the edit is stored here");
    let spread = applied.detail.as_deref().and_then(|detail| detail.spread).expect("a client waited");
    assert_eq!((spread.reached, spread.seen, spread.live), (true, 2, 2));
}
