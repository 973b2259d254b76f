//! Baselines of zone files are stored together with the edits from these files, or not at all.

use std::assert_matches;
use std::sync::Arc;

use grapevine_dns::zone::{Change, Record};
use grapevine_membership::report::WriteFailure;
use grapevine_replication::{EditOrigin, EditSource, FileBaseline, Write};

use super::FileBaselines;
use crate::node::edits::Waiter;
use crate::node::tests::world::{World, ZONE, a, name};
use crate::node::{Command, CommandError, Edit, Event, Ticket};

fn baseline(text: &str) -> FileBaseline {
    FileBaseline { zone: name(ZONE), baseline: Some(Arc::from(text.as_bytes())) }
}

/// An edit from a file that adds an address.
fn save(last: u8, text: &str) -> Command {
    let key = a("www.corp.example.", last);
    let changes = vec![Change::Add(Record { owner: key.owner, rtype: key.rtype, ttl: 60, rdata: key.rdata })];
    let edit = Edit { zone: name(ZONE), changes, serial: None, source: EditSource::new(EditOrigin::File) };
    Command::FromFile { command: Box::new(Command::Edit(edit)), baseline: baseline(text) }
}

fn on_disk(world: &World) -> Option<String> {
    let baselines = world.disks[0].read().file_baselines;
    baselines.first().and_then(|baseline| Some(String::from_utf8_lossy(baseline.baseline.as_ref()?).into_owned()))
}

/// Answers the oldest pending write.
fn answer(world: &mut World, kept: bool, result: Result<(), WriteFailure>) -> Vec<Write> {
    let (id, writes) = world.hung.get_mut(&0).expect("a disk that hangs").remove(0);
    if kept {
        world.disks[0].keep(writes.clone());
    }
    world.tell(0, Event::Persisted { id, result });
    writes
}

#[test]
fn a_baseline_is_written_with_the_edit_that_it_comes_with() {
    let mut world = World::new(1);
    world.hung.insert(0, Vec::new());
    world.tell(0, Event::Command { ticket: Ticket(1), command: save(1, "first") });
    let writes = answer(&mut world, true, Ok(()));
    assert_matches!(writes[..], [Write::Journal { .. }, Write::FileBaseline(_)], "{writes:?}");
    assert!(world.done[&Ticket(1)].is_ok());
    assert_eq!(on_disk(&world).as_deref(), Some("first"));
}

#[test]
fn a_baseline_is_on_disk_before_a_command_is_answered_that_changes_nothing() {
    let mut world = World::new(1);
    world.tell(0, Event::Command { ticket: Ticket(1), command: save(1, "first") });
    world.pass(50);
    world.hung.insert(0, Vec::new());
    for (ticket, command) in [(2, save(1, "second")), (3, Command::Baseline(baseline("third")))] {
        world.tell(0, Event::Command { ticket: Ticket(ticket), command });
        world.pass(50);
        assert!(!world.done.contains_key(&Ticket(ticket)));
        answer(&mut world, true, Ok(()));
        assert!(world.done[&Ticket(ticket)].as_ref().is_ok_and(|applied| !applied.changed));
    }
    assert_eq!(on_disk(&world).as_deref(), Some("third"));
}

#[test]
fn the_baseline_of_a_refused_command_is_not_stored() {
    let mut world = World::new(1);
    world.tell(0, Event::Command { ticket: Ticket(1), command: save(1, "first") });
    world.pass(50);
    let Command::FromFile { command, .. } = save(2, "") else { unreachable!("made by save") };
    let Command::Edit(edit) = *command else { unreachable!("made by save") };
    let elsewhere = Command::Edit(Edit { zone: name("other.example."), ..edit });
    let refused = Command::FromFile { command: Box::new(elsewhere), baseline: baseline("second") };
    world.tell(0, Event::Command { ticket: Ticket(2), command: refused });
    world.pass(50);
    assert_matches!(world.done[&Ticket(2)], Err(CommandError::NoSuchZone(_)));
    assert_eq!(on_disk(&world).as_deref(), Some("first"));
}

#[test]
fn a_baseline_that_a_failing_disk_kept_is_put_back() {
    let mut world = World::new(1);
    world.tell(0, Event::Command { ticket: Ticket(1), command: save(1, "first") });
    world.pass(50);
    world.hung.insert(0, Vec::new());
    world.tell(0, Event::Command { ticket: Ticket(2), command: save(2, "second") });
    world.pass(50);
    answer(&mut world, true, Err(WriteFailure { fault: None, reason: "the disk is on fire".to_owned() }));
    assert_matches!(world.done[&Ticket(2)], Err(CommandError::NotStored(_)));
    assert_eq!(on_disk(&world).as_deref(), Some("second"), "the disk erred");
    world.release_disk(0);
    world.pass(50);
    assert_eq!(on_disk(&world).as_deref(), Some("first"));
    let disk = world.disks[0].clone();
    world.restart(0, disk);
    world.pass(50);
    assert_eq!(world.records(0), ["www.corp.example. 60 A [192, 0, 2, 1]"]);
}

#[test]
fn putting_a_baseline_back_does_not_undo_a_later_one() {
    let mut baselines = FileBaselines::new(&[baseline("stored")]);
    let waiters = |ticket| vec![Waiter { ticket: Some(Ticket(ticket)), zone: name(ZONE), changed: false }];
    for (ticket, text) in [(1, "first"), (2, "second")] {
        baselines.hold(Ticket(ticket), baseline(text));
        assert!(baselines.are_brought_by(&waiters(ticket)));
        assert_eq!(baselines.stage(&waiters(ticket)).len(), 1);
    }
    let put_back = |writes: Vec<Write>| match &writes[..] {
        [Write::FileBaseline(baseline)] => baseline.clone(),
        other => panic!("{other:?}"),
    };
    assert_eq!(put_back(baselines.undo(&waiters(1))), baseline("second"), "it is on its way to disk");
    assert_eq!(put_back(baselines.undo(&waiters(2))), baseline("stored"));
}
