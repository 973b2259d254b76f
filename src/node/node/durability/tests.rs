//! The machine without a node: writes go out, results come in, nothing is visible too early, and not too much waits.

use grapevine_dns::clock::Now;
use grapevine_dns::zone::Soa;
use grapevine_membership::report::WriteFailure;
use grapevine_replication::{Cause, Facts, FileBaseline, HistoryEntry, HistoryHead, ZoneState};

use super::*;
use crate::node::Ticket;

const FULL: &str = "the disk is full";
/// The limit of the machine under test.
const LIMIT: usize = 80 << 10;

fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

fn facts(generation: u64) -> Vec<Write> {
    vec![Write::Facts(Facts { generation, ..Facts::default() })]
}

/// A write about a zone with this many bytes.
fn baseline(zone: &str, bytes: usize) -> Vec<Write> {
    vec![Write::FileBaseline(FileBaseline { zone: name(zone), baseline: Some(vec![0; bytes].into()) })]
}

fn done(ticket: u64, changed: bool) -> Effect {
    let applied = Applied { serial: 1, version: [0; 8], changed, is_served: true, detail: None };
    Effect::Done { ticket: Ticket(ticket), result: Ok(applied) }
}

fn snapshot(root: u8) -> Snapshot {
    Snapshot { root: Digest([root; 16]), ..Snapshot::default() }
}

/// The output in short: writes by their number, answers by their ticket and whether the change is served.
fn words(out: &mut Outbox) -> Vec<String> {
    let word = |effect| match effect {
        Effect::Persist { id, writes, .. } => format!("write {} ({})", id.0, writes.len()),
        Effect::Publish(_) => "publish".to_owned(),
        Effect::Done { ticket, result: Ok(applied) } if applied.is_served => format!("answer {}", ticket.0),
        Effect::Done { ticket, .. } => format!("answer {} unserved", ticket.0),
        Effect::Report { .. } => "report".to_owned(),
        other => panic!("{other:?}"),
    };
    out.take().into_iter().map(word).collect()
}

fn machine() -> (Durability, Outbox) {
    (Durability::new(LIMIT), Outbox::new(Now::default()))
}

/// Tells the machine the result of a write.
fn tell(disk: &mut Durability, id: u64, is_stored: bool, out: &mut Outbox) -> bool {
    let result = if is_stored { Ok(()) } else { Err(WriteFailure::disk_full(FULL)) };
    disk.on_written(PersistId(id), &result, out)
}

#[test]
fn zones_and_answers_wait_for_the_writes_before_them_and_for_no_others() {
    let (mut disk, mut out) = machine();
    let zone = name("example.");
    disk.publish(snapshot(1), &mut out);
    assert_eq!(words(&mut out), ["publish"], "nothing is being written");
    disk.persist(facts(1), &mut out);
    disk.publish(snapshot(2), &mut out);
    disk.answer(&zone, done(7, true), &mut out);
    disk.persist(facts(2), &mut out);
    assert_eq!(words(&mut out), ["write 1 (1)", "write 2 (1)"]);
    assert_eq!(disk.published_root(), Digest([1; 16]));
    tell(&mut disk, 1, true, &mut out);
    assert_eq!(words(&mut out), ["publish", "answer 7"]);
    assert_eq!(disk.published_root(), Digest([2; 16]));
}

#[test]
fn nothing_waits_for_the_history() {
    let (mut disk, mut out) = machine();
    let entry = HistoryEntry {
        zone: name("example."),
        incarnation: None,
        before: None,
        after: None,
        version: [0; 8],
        at_ms: 0,
        cause: Cause::Begun,
        removed: 0,
        added: 0,
        delta: None,
    };
    let head = HistoryHead { incarnation: None, version: Default::default(), serial: 0, count: 1 };
    disk.persist(vec![Write::History { entry: Arc::new(entry), head }], &mut out);
    disk.publish(snapshot(1), &mut out);
    assert_eq!(words(&mut out), ["write 1 (1)", "publish"]);
}

#[test]
fn a_zone_waits_for_its_checkpoint_unless_the_journal_has_the_same_content() {
    let genesis = ZoneState::genesis(&Zone::new(name("example."), Soa::inherited(), 1), 1, 1);
    for is_compaction in [false, true] {
        let (mut disk, mut out) = machine();
        let (zone, incarnation, state) = (name("example."), genesis.incarnation(), genesis.chunks());
        disk.persist(
            vec![Write::Checkpoint { zone, incarnation, position: 0, state, keep_from: 0, is_compaction }],
            &mut out,
        );
        disk.publish(snapshot(1), &mut out);
        assert_eq!(words(&mut out).contains(&"publish".to_owned()), is_compaction);
    }
}

#[test]
fn refused_writes_go_ahead_of_the_next_edit_and_then_all_is_served() {
    let (mut disk, mut out) = machine();
    let zone = name("example.");
    disk.persist(facts(1), &mut out);
    disk.publish(snapshot(1), &mut out);
    disk.answer(&zone, done(1, true), &mut out);
    tell(&mut disk, 1, false, &mut out);
    assert_eq!(words(&mut out), ["write 1 (1)", "report", "answer 1 unserved"]);
    assert!(disk.is_outdated(&zone) && disk.failure() == Some(FULL));
    let edit = disk.persist_edit(baseline("example.", 1), &mut out);
    assert_eq!((words(&mut out), edit), (vec!["write 2 (2)".to_owned()], PersistId(2)), "it takes along the other");
    assert!(tell(&mut disk, 2, true, &mut out), "all is stored");
    disk.catch_up(snapshot(2), &mut out);
    assert_eq!((words(&mut out), disk.is_outdated(&zone), disk.failure()), (vec!["publish".to_owned()], false, None));
}

#[test]
fn an_edit_stored_after_a_refused_write_is_stored_again_after_it() {
    let (mut disk, mut out) = machine();
    disk.persist_edit(facts(9), &mut out);
    disk.persist(facts(1), &mut out);
    // The results come in the order of the writes, unless the first one was requested again.
    tell(&mut disk, 2, false, &mut out);
    let third = disk.persist_edit(facts(10), &mut out);
    tell(&mut disk, 1, true, &mut out);
    out.take();
    assert!(tell(&mut disk, third.0, true, &mut out));
    assert_eq!(disk.unsaved_for_test(), 0);
}

#[test]
fn a_zone_that_does_not_fit_delays_no_other() {
    let (mut disk, mut out) = machine();
    disk.persist(baseline("large.example.", 60 << 10), &mut out);
    tell(&mut disk, 1, false, &mut out);
    disk.persist(baseline("small.example.", 10), &mut out);
    assert_eq!(words(&mut out), ["write 1 (1)", "report", "write 2 (1)"]);
    assert!(!disk.accepts(&name("large.example.")) && disk.accepts(&name("small.example.")));
    disk.persist(baseline("large.example.", 10), &mut out);
    assert_eq!(words(&mut out), Vec::<String>::new(), "it waits behind the refused one");
    tell(&mut disk, 2, true, &mut out);
    assert_eq!(disk.failure(), Some(FULL), "a success of one does not hide the failure of the other");
    disk.retry(&mut out);
    assert_eq!(words(&mut out).len(), 1);
}

#[test]
fn after_a_refusal_fewer_writes_are_tried_together_until_some_fit() {
    let (mut disk, mut out) = machine();
    let sizes = [("a.", 9_000), ("b.", 100), ("c.", 3_000), ("d.", 200)];
    for (zone, bytes) in sizes {
        disk.persist(baseline(zone, bytes), &mut out);
    }
    for id in 1..=4 {
        tell(&mut disk, id, false, &mut out);
    }
    out.take();
    disk.retry(&mut out);
    let mut room = 1_000;
    let mut attempts = 0;
    while let Some((id, writes)) = out.take().into_iter().find_map(|effect| match effect {
        Effect::Persist { id, writes } => Some((id, writes)),
        _ => None,
    }) {
        attempts += 1;
        let fits = bytes(&writes) <= room;
        room -= if fits { bytes(&writes) } else { 0 };
        tell(&mut disk, id.0, fits, &mut out);
    }
    assert!(disk.unsaved_for_test() == 2 && attempts < 8, "{attempts} attempts");
}

#[test]
fn beyond_the_limit_nothing_is_accepted_until_there_is_room() {
    let (mut disk, mut out) = machine();
    let zone = name("example.");
    disk.persist(baseline("example.", LIMIT), &mut out);
    assert!(disk.is_full() && !disk.accepts(&zone) && !disk.admits(&zone), "a slow disk counts too");
    assert_eq!(disk.refuses(&zone), None, "edits of this node wait");
    tell(&mut disk, 1, false, &mut out);
    assert!(!disk.accepts(&zone) && disk.refuses(&zone).is_some(), "now they are refused");
    disk.retry(&mut out);
    tell(&mut disk, 2, true, &mut out);
    assert!(disk.accepts(&zone) && disk.admits(&zone) && disk.refuses(&zone).is_none());
}

#[test]
fn baselines_that_wait_are_replaced_by_later_ones() {
    let (mut disk, mut out) = machine();
    disk.persist(facts(0), &mut out);
    tell(&mut disk, 1, false, &mut out);
    for generation in 1..1_000 {
        disk.persist([facts(generation), baseline("example.", 100)].concat(), &mut out);
    }
    assert_eq!(disk.unsaved_for_test(), 2);
}
