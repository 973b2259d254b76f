//! Several changes as one: all or none, through refusals, a full disk and a crash, and on every node.

use std::assert_matches;

use grapevine_configuration::access::TsigKey;
use grapevine_configuration::blocking::{BlockingChange, ListPurpose, RuleScope, Subject, new_policy_zone};
use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange};
use grapevine_configuration::policy::POLICY_ZONE;
use grapevine_configuration::tables::RowChange;
use grapevine_configuration::view::{View, ViewEdit};
use grapevine_dns::zone::{Change, Name, ZoneContent};
use grapevine_replication::{ClientRequest, EditOrigin, EditSource, EditTerms, Write};

use crate::node::tests::world::{World, ZONE, a, content, direct, name, sealer};
use crate::node::{Applied, Command, CommandError, Declare, Event, Part, Ticket, Transaction};

const OTHER: &str = "other.example.";
const NEW: &str = "new.example.";

fn records(zone: &str, host: &str, last: u8) -> Part {
    let changes = vec![Change::AddDefault(a(&format!("{host}.{zone}"), last))];
    Part::Records { zone: name(zone), changes, serial: None, terms: EditTerms::default() }
}

fn declared(zone: &str) -> Part {
    let content: ZoneContent = content(zone);
    let source = EditSource::new(EditOrigin::Api);
    let content = Box::new(content.into());
    let (prune, may_shrink, dry_run, wait, compared_with, expect) = (false, true, false, None, None, None);
    Part::Declare(Declare { content, previous: None, prune, may_shrink, dry_run, wait, compared_with, expect, source })
}

fn block(text: &str) -> Part {
    let names = vec![Subject::read(text).expect("a name")];
    let (place, action) = (RuleScope::Everybody, Some(ListPurpose::Block));
    Part::Config(BlockingChange::Names { place, names, action, hours: None }.into())
}

fn rule(text: &str) -> Part {
    Part::from(EntryChange::add_rule(&text.parse().expect("a rule")))
}

fn transaction(parts: Vec<Part>, id: &str) -> Transaction {
    let request = Some(ClientRequest { id: id.to_owned(), hash: [7; 8] });
    Transaction { parts, dry_run: false, source: EditSource { request, ..EditSource::new(EditOrigin::Api) } }
}

impl World {
    /// Gives a node a command, which the disk may hold back.
    fn submit(&mut self, at: usize, command: Command) -> Ticket {
        self.tickets += 1;
        let ticket = Ticket(self.tickets);
        self.tell(at, Event::Command { ticket, command });
        ticket
    }

    fn make(&mut self, at: usize, transaction: Transaction) -> Result<Applied, CommandError> {
        let ticket = self.submit(at, Command::Commit(transaction));
        self.done.remove(&ticket).expect("it is answered at once")
    }

    fn create(&mut self, zone: &str) {
        let content = if zone == POLICY_ZONE { new_policy_zone(&name(zone)) } else { content(zone).into() };
        let create = Command::Create { content: Box::new(content), source: EditSource::new(EditOrigin::Api) };
        let ticket = self.submit(0, create);
        assert!(self.done[&ticket].is_ok());
    }

    /// A line for each zone and each decision of these tests that a node has.
    fn found(&self, at: usize) -> Vec<String> {
        let zones = ClusterSnapshot::sealed_by(sealer()).next(self.published[&at].clone());
        let mut found: Vec<String> = Vec::new();
        for zone in [ZONE, OTHER, NEW, POLICY_ZONE] {
            let Some(zone) = zones.get(&name(zone)) else { continue };
            found.push(format!("zone {}", zone.origin()));
            let is_new = |owner: &Name| owner.to_string().starts_with("set") || owner.to_string().starts_with("ads");
            found.extend(zone.iter().map(|entry| entry.name()).filter(is_new).map(|owner| owner.to_string()));
        }
        found.extend(zones.state().configuration().rules());
        found
    }
}

/// Two nodes with the zones that the changes are about.
fn world() -> World {
    let mut world = World::new(2);
    world.create(OTHER);
    world.create(POLICY_ZONE);
    world.run_until(World::is_equal);
    world
}

fn all_kinds() -> Vec<Part> {
    vec![
        records(ZONE, "set", 1),
        records(OTHER, "set", 2),
        declared(NEW),
        block("ads.example"),
        block("ads.test"),
        rule("192.0.2.0/24 transfer all"),
        rule("192.0.2.1 notify all"),
    ]
}

#[test]
fn changes_of_several_zones_are_made_at_one_moment_and_reach_all_nodes() {
    let mut world = world();
    let before = world.found(0);
    let publications = world.nodes[0].state.durability.publications();
    let made = world.make(0, transaction(all_kinds(), "a")).expect("all fit");
    let parts = &made.detail.as_ref().expect("details").parts;
    assert!(made.changed && parts.len() == 5 && parts.iter().all(|(_, part)| part.changed), "{parts:?}");
    let after = world.found(0);
    assert_eq!(after.len(), before.len() + 7, "{after:?}");
    assert_eq!(world.nodes[0].state.durability.publications(), publications + 1, "clients see all of them or none");
    world.run_until(World::is_equal);
    assert_eq!(world.found(1), after);

    let again = world.make(0, transaction(all_kinds(), "a")).expect("the same request");
    assert!(!again.changed && again.detail.is_some_and(|detail| detail.repeated));
    let other = Transaction {
        source: EditSource { request: None, ..transaction(Vec::new(), "").source },
        ..transaction(vec![], "")
    };
    let reused = Transaction { parts: vec![records(ZONE, "sets", 9)], ..transaction(Vec::new(), "a") };
    let hash = Some(ClientRequest { id: "a".to_owned(), hash: [8; 8] });
    let reused = Transaction { source: EditSource { request: hash, ..other.source }, ..reused };
    assert_matches!(world.make(0, reused), Err(CommandError::RequestReused { .. }));
}

#[test]
fn each_of_the_zones_that_are_created_with_one_write_is_reported_as_changed() {
    let mut world = World::new(1);
    world.hung.insert(0, Vec::new());
    let tickets = ["first.example.", OTHER, NEW].map(|zone| {
        let creation = Part::Create(Box::new(content(zone).into()));
        world.submit(0, creation.into_command(EditSource::new(EditOrigin::File)))
    });
    world.release_disk(0);
    world.settle();
    assert_eq!(tickets.map(|ticket| world.done[&ticket].as_ref().expect("it is created").changed), [true; 3]);
}

#[test]
fn zones_that_are_created_at_the_same_time_keep_their_own_authors() {
    use EditOrigin::{Api, File};
    let mut world = World::new(1);
    world.hung.insert(0, Vec::new());
    for (number, (origin, who)) in
        [(Api, "a"), (Api, "b"), (Api, "b"), (File, "b"), (File, "b"), (File, "c")].into_iter().enumerate()
    {
        let source = EditSource { who: who.to_owned(), ..EditSource::new(origin) };
        world.submit(0, Part::Create(Box::new(content(&format!("z{number}.example.")).into())).into_command(source));
    }
    let mut written = Vec::new();
    while let Some(held) = world.hung.get(&0).filter(|held| !held.is_empty()) {
        written.extend(held.iter().flat_map(|(_, writes)| writes).filter_map(|write| match write {
            Write::Journal { batch, .. } => {
                Some(format!("{} {} {}", batch.source.origin, batch.source.who, batch.source.note))
            }
            _ => None,
        }));
        world.release_disk(0);
        world.hung.insert(0, Vec::new());
        world.settle();
    }
    written.dedup();
    let alone = |author: &str, number: u8| format!("{author} zone z{number}.example. created");
    let of_files = "file b 2 zones created".to_owned();
    assert_eq!(written, [alone("api a", 0), alone("api b", 1), alone("api b", 2), of_files, alone("file c", 5)]);
}

#[test]
fn a_later_edit_does_not_overtake_a_transaction_that_waits_for_its_overlay() {
    let mut world = World::new(1);
    let view = ViewEdit::Add(View { name: "inside".parse().expect("a name"), networks: Default::default() });
    world.make(0, transaction(vec![Part::from(EntryChange::View(view))], "view")).expect("a view");
    let overlay = format!("{ZONE}@inside.");
    let parts = vec![records(&overlay, "inner", 1), records(ZONE, "first", 1)];
    let (before, later) =
        (world.serial(0).expect("a zone"), direct(&[Change::AddDefault(a(&format!("later.{ZONE}"), 2))], None));
    world.hung.insert(0, Vec::new());
    let tickets = [Command::Commit(transaction(parts, "both")), Command::Direct(later)].map(|it| world.submit(0, it));
    world.release_disk(0);
    world.settle();
    let [first, later] = tickets.map(|ticket| world.done.remove(&ticket).expect("an answer").expect("an edit"));
    assert!(first.changed);
    assert_eq!(later.serial, u64::from(before) + 2);
}

#[test]
fn if_one_change_is_refused_none_is_made() {
    let mut world = world();
    let before = world.found(0);
    let refused: [(Part, &str); 6] = [
        (records("missing.example.", "set", 1), "this node has no zone missing.example."),
        (records(ZONE, "sets", 1), "has two changes of zone"),
        (Part::Create(Box::new(content(OTHER).into())), "has two changes of zone"),
        (Part::Delete(name("missing.example.")), "this node has no zone missing.example."),
        (Part::from(EntryChange::from(RowChange::remove::<TsigKey>("k."))), "there is no key k."),
        (Part::Config(BlockingChange::RemoveList("none".to_owned()).into()), "none"),
    ];
    for (part, why) in refused {
        let mut parts = all_kinds();
        parts.push(part);
        let error = world.make(0, transaction(parts, "b")).expect_err(why);
        assert!(error.to_string().contains(why), "{error}");
        assert_eq!(world.found(0), before);
    }
    let trial = Transaction { dry_run: true, ..transaction(all_kinds(), "c") };
    let tried = world.make(0, trial).expect("it would fit");
    assert!(tried.changed && world.found(0) == before);
    world.make(0, transaction(all_kinds(), "c")).expect("nothing is left of the earlier attempts");
}

#[test]
fn a_disk_that_fails_or_a_crash_leaves_all_of_it_or_nothing() {
    let mut world = world();
    let before = world.found(0);
    world.full.insert(0);
    assert_matches!(world.make(0, transaction(all_kinds(), "d")), Err(CommandError::NotStored(_)));
    world.full.clear();
    world.pass(5_000);
    assert_eq!(world.found(0), before);

    // Others wait until the disk has stored it, and are based on it.
    world.hung.insert(0, Vec::new());
    let first = world.submit(0, Command::Commit(transaction(all_kinds(), "e")));
    let second = world.submit(0, Command::Commit(transaction(vec![records(ZONE, "set-later", 3)], "f")));
    let third =
        world.submit(0, Command::Commit(transaction(vec![records(OTHER, "set-last", 3), block("ads.org")], "g")));
    assert!(!world.done.contains_key(&first));
    let crashed = world.disks[0].clone();
    for _ in 0..10 {
        world.release_disk(0);
        world.settle();
    }
    assert!([first, second, third].iter().all(|ticket| world.done.remove(ticket).is_some_and(|done| done.is_ok())));
    let after = world.found(0);
    assert_eq!(after.len(), before.len() + 10, "{after:?}");
    world.hung.clear();
    let stored = world.disks[0].clone();

    world.cut = true;
    world.restart(0, crashed);
    world.settle();
    assert_eq!(world.found(0), before, "it was not on the disk");
    world.restart(0, stored);
    world.settle();
    assert_eq!(world.found(0), after, "all of it was on the disk");
    world.cut = false;
    world.run_until(World::is_equal);
    assert_eq!(world.found(1), after);
}
