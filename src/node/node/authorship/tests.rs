//! Stores that are restored or copied, and the numbers of their edits.

use std::time::Duration;

use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::settings::{ClusterSetting, ListEdit, SettingLog};
use grapevine_dns::zone::Change;
use grapevine_replication::{EditOrigin, EditSource};

use crate::node::tests::world::{World, ZONE, a, content, direct, name};
use crate::node::{Command, CommandError, ConfigChange, DirectEdit, Event, Part, Ticket, Transaction};
use grapevine_replication::kept::Kept;

fn add(owner: &str, last: u8) -> Change {
    Change::AddDefault(a(&format!("{owner}.corp.example."), last))
}

/// Two nodes. The second one has made edits. Returns its store from before the last two.
fn rolled_back() -> (World, Kept) {
    let mut world = World::new(2);
    world.edit(1, &[add("first", 1)]).expect("an edit");
    let earlier = world.disks[1].clone();
    world.edit(1, &[add("second", 1)]).expect("an edit");
    world.edit(1, &[add("third", 1)]).expect("an edit");
    (world, earlier)
}

fn noticed(world: &World, at: usize) -> bool {
    world.reports.iter().any(|(node, _, message)| *node == at && message.contains("continues as a new actor"))
}

#[test]
fn a_store_put_back_is_noticed_and_its_numbers_are_not_used_again() {
    let (mut world, earlier) = rolled_back();
    let before = world.nodes[1].state.facts.actor.expect("it has made edits");
    world.restart(1, earlier);
    world.exchange();
    assert!(noticed(&world, 1) && !noticed(&world, 0));
    assert!(world.is_equal() && world.records(1).len() == 3, "what was lost has come back");
    world.edit(1, &[add("fourth", 1)]).expect("an edit");
    world.exchange();
    let after = world.nodes[1].state.facts.actor.expect("a new one");
    assert_ne!(before, after);
    let zone = world.nodes[0].replica().serving(&name(ZONE)).expect("the zone");
    assert_eq!((zone.state().version().get(before), zone.state().version().get(after)), (3, 1));
    assert!(world.is_equal() && world.records(0).len() == 4);
}

#[test]
fn an_edit_on_its_way_to_disk_when_it_is_noticed_does_not_count() {
    let (mut world, earlier) = rolled_back();
    world.restart(1, earlier);
    // As after a snapshot with the memory.
    world.nodes[1].state.is_actor_suspect = false;
    world.events.push_back((1, Event::Tick));
    world.cut = true;
    world.settle();
    world.hung.insert(1, Vec::new());
    let ticket = world.send(1, direct(&[add("doubtful", 1)], None));
    world.cut = false;
    world.exchange();
    assert!(noticed(&world, 1) && world.done.is_empty());
    world.release_disk(1);
    world.settle();
    assert_eq!(world.done.remove(&ticket), Some(Err(CommandError::Disowned)));
    world.exchange();
    assert!(world.is_equal() && world.records(1).len() == 3);
    // Nothing of it remains on the disk either.
    let disk = world.disks[1].clone();
    world.restart(1, disk);
    world.exchange();
    assert!(world.is_equal() && world.records(1).len() == 3);
    let again = Ticket(1);
    world
        .events
        .push_back((1, Event::Command { ticket: again, command: Command::Direct(direct(&[add("x", 1)], None)) }));
    world.exchange();
    assert!(world.done[&again].is_ok() && world.is_equal());
    assert!(world.reports.iter().all(|(.., message)| !message.contains("claim")), "{:?}", world.reports);
}

#[test]
fn a_node_on_a_copy_of_anothers_store_is_noticed_before_either_makes_an_edit() {
    let mut world = World::new(2);
    world.edit(1, &[add("first", 1)]).expect("an edit");
    let copy = world.join(world.disks[1].clone());
    world.exchange();
    world.exchange();
    // It is enough if the first node that receives from the other gives up the actor.
    assert!((noticed(&world, 1) || noticed(&world, copy)) && !noticed(&world, 0));
    world.edit(1, &[add("here", 1)]).expect("an edit");
    world.edit(copy, &[add("there", 2)]).expect("an edit");
    world.exchange();
    assert!(world.is_equal() && world.records(0).len() == 3);
    assert_ne!(world.nodes[1].state.facts.actor, world.nodes[copy].state.facts.actor);
}

#[test]
fn a_restart_is_no_reason_for_a_new_actor() {
    let (mut world, _) = rolled_back();
    let before = world.nodes[1].state.facts.actor;
    let disk = world.disks[1].clone();
    world.restart(1, disk);
    world.exchange();
    world.edit(1, &[add("fourth", 1)]).expect("an edit");
    assert_eq!(world.nodes[1].state.facts.actor, before);
    assert!(!noticed(&world, 0) && !noticed(&world, 1));
}

#[test]
fn requests_that_store_nothing_are_no_reason_for_a_new_actor() {
    let (mut world, _) = rolled_back();
    let before = world.nodes[1].state.facts.actor;
    world.pass(2_000);
    world.cut = true;
    world.restart(1, world.disks[1].clone());
    world.settle();
    let parts = vec![Part::records(name(ZONE), vec![add("tried", 1)])];
    for (command, result) in [
        (Command::Direct(DirectEdit { dry_run: true, ..direct(&[add("tried", 1)], None) }), Some(true)),
        (Command::Commit(Transaction { parts, dry_run: true, source: EditSource::new(EditOrigin::Api) }), Some(true)),
        (Command::Direct(direct(&[add("first", 1)], None)), Some(false)),
        (Command::Direct(direct(&[Change::AddDefault(a("www.other.example.", 1))], None)), None),
    ] {
        world.tell(1, Event::Command { ticket: Ticket(1), command });
        assert_eq!(world.done.remove(&Ticket(1)).expect("an answer").ok().map(|it| it.changed), result);
        assert_eq!(world.nodes[1].state.facts.actor, before);
    }
    world.edit(1, &[add("fourth", 1)]).expect("an edit");
    assert_ne!(world.nodes[1].state.facts.actor, before, "the node has not reached its member");
}

#[test]
fn a_member_whose_absence_has_timed_out_may_still_have_edits_of_the_actor() {
    let (mut world, _) = rolled_back();
    let before = world.nodes[1].state.facts.actor;
    world.pass(2_000);
    world.cut = true;
    world.restart(1, world.disks[1].clone());
    world.tell(1, Event::AbsenceTimeout(Some(Duration::from_secs(1))));
    world.pass(60_000);
    world.edit(1, &[add("late", 1)]).expect("an edit");
    assert_ne!(world.nodes[1].state.facts.actor, before);
}

/// Reverts the second node, which then makes these edits before it reaches the first. Returns the records after they have met.
fn edit_after_revert(has_memory: bool, changes: &[Change]) -> Vec<String> {
    let (mut world, earlier) = rolled_back();
    world.clock += Duration::from_secs(1);
    world.restart(1, earlier);
    world.cut = true;
    world.nodes[1].state.is_actor_suspect = !has_memory;
    for change in changes {
        world.edit(1, std::slice::from_ref(change)).expect("an edit");
    }
    world.cut = false;
    (0..5).for_each(|_| world.exchange());
    assert!(world.is_equal());
    world.records(0).iter().map(|record| record.split('.').next().expect("an owner").to_owned()).collect()
}

#[test]
fn a_reverted_machine_that_edits_before_it_reaches_a_member_loses_no_edit() {
    let removal = Change::Remove(a("first.corp.example.", 1));
    for has_memory in [false, true] {
        for count in 1..=3 {
            let added = &["x", "y", "z"][..count];
            let changes = Vec::from_iter(added.iter().map(|owner| add(owner, 1)));
            assert_eq!(edit_after_revert(has_memory, &changes), [&["first", "second", "third"], added].concat());
        }
        assert_eq!(edit_after_revert(has_memory, std::slice::from_ref(&removal)), ["second", "third"]);
    }
}

#[test]
fn a_machine_that_is_reverted_with_its_memory_loses_no_zone_and_no_setting() {
    let ask = |world: &mut World, command| {
        world.tell(1, Event::Command { ticket: Ticket(1), command });
        world.done.remove(&Ticket(1)).expect("an answer").expect("it is accepted");
    };
    let source = EditSource::new(EditOrigin::Api);
    let create = |origin| Command::Create { content: Box::new(content(origin).into()), source: source.clone() };
    let set = |key: &str| {
        let (key, value, [who, node]) = (key.to_owned(), Some("true".to_owned()), Default::default());
        let edit = ListEdit::between(None, value.as_deref());
        let change = ClusterSetting { key, value, before: None, changed_ms: 1, who, node, unites: false };
        let change = EntryChange::Set { change, edit, default: None }.into();
        Command::Config(ConfigChange { change, wait: None, source: source.clone() })
    };
    let mut world = World::new(2);
    ask(&mut world, set("metrics.answers"));
    let earlier = world.disks[1].clone();
    ask(&mut world, create("before.example."));
    ask(&mut world, set("log.queries"));
    world.clock += Duration::from_secs(1);
    world.restart(1, earlier);
    (world.cut, world.nodes[1].state.is_actor_suspect) = (true, false);
    ask(&mut world, create("after.example."));
    ask(&mut world, set("resolver.prefetch"));
    world.cut = false;
    (0..5).for_each(|_| world.exchange());
    for at in 0..2 {
        world.restart(at, world.disks[at].clone());
        let state = &mut world.nodes[at].state;
        assert!(["before.example.", "after.example."].iter().all(|it| state.replica.serving(&name(it)).is_some()));
        assert_eq!(SettingLog::new(state.tables()).values().len(), 3);
    }
    assert!(world.is_equal());
}
