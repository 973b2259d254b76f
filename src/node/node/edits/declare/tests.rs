//! Deployments to a cluster: created, repeated, as a dry run, refused, and with waits.

use std::time::Duration;

use grapevine_dns::zone::{Change, Record, ZoneContent};
use grapevine_replication::{EditOrigin, EditSource, EditTerms};

use crate::node::tests::world::{World, ZONE, a, content, direct, name};
use crate::node::wait::{Wait, WaitFor};
use crate::node::{Applied, Command, CommandError, Declare, DirectEdit, Edit, Event, Ticket};

/// The zone with address records at these names.
fn declared(origin: &str, hosts: &[(&str, u8)]) -> Declare {
    let mut content: ZoneContent = content(origin);
    for (host, last) in hosts {
        let key = a(&format!("{host}.{origin}"), *last);
        content.add(Record { owner: key.owner, rtype: key.rtype, ttl: 60, rdata: key.rdata });
    }
    Declare {
        content: Box::new(content.into()),
        previous: None,
        prune: false,
        may_shrink: false,
        dry_run: false,
        wait: None,
        compared_with: None,
        expect: None,
        source: EditSource::new(EditOrigin::Api),
    }
}

fn deploy(world: &mut World, at: usize, declare: Declare) -> Result<Applied, CommandError> {
    world.tickets += 1;
    let ticket = Ticket(world.tickets);
    world.tell(at, Event::Command { ticket, command: Command::Declare(declare) });
    world.run_until(|world| world.done.contains_key(&ticket));
    world.done.remove(&ticket).expect("an answer")
}

#[test]
fn it_does_not_matter_to_which_node_a_tool_deploys() {
    let mut world = World::new(2);
    let (one, two) = ([("www", 1), ("new", 2)], [("www", 1)]);
    for at in [0, 1] {
        deploy(&mut world, at, declared(ZONE, &one)).expect("the first version");
        world.exchange();
    }
    world.edit(1, &[Change::AddDefault(a("hand.corp.example.", 9))]).expect("an edit by hand");
    world.exchange();
    assert_eq!(deploy(&mut world, 0, declared(ZONE, &two)).expect("a version without it").detail_changes(), 1);
    world.exchange();
    assert_eq!(deploy(&mut world, 1, declared(ZONE, &one)).expect("the first again").detail_changes(), 1);
    world.exchange();
    for at in [0, 1] {
        let again = deploy(&mut world, at, declared(ZONE, &one)).expect("nothing to do");
        assert!(!again.changed && again.detail_changes() == 0);
        let expected = ["hand.corp.example. 60 A [192, 0, 2, 9]", "new.corp.example. 60 A [192, 0, 2, 2]"];
        assert_eq!(world.records(at)[..2], expected);
    }
}

impl Applied {
    fn detail_changes(&self) -> usize {
        self.detail.as_ref().map_or(0, |detail| detail.changes.len())
    }
}

#[test]
fn a_declaration_creates_a_zone_that_is_not_there() {
    let mut world = World::new(2);
    let new = declared("new.example.", &[("www", 1)]);
    let tried = deploy(&mut world, 0, Declare { dry_run: true, ..new.clone() }).expect("it could be done");
    assert!(tried.changed && tried.detail.expect("what would happen").created);
    assert!(world.nodes[0].replica().serving(&name("new.example.")).is_none());
    let wait = Some(Wait { level: WaitFor::All, timeout: Duration::from_secs(5) });
    let applied = deploy(&mut world, 0, Declare { wait, ..new.clone() }).expect("a new zone");
    let detail = applied.detail.clone().expect("what happened");
    assert!(applied.changed && applied.serial == 1 && detail.created);
    assert!(detail.spread.is_some_and(|spread| spread.reached && spread.seen == 2));
    assert!(world.nodes[1].replica().serving(&name("new.example.")).is_some());
    assert!(!deploy(&mut world, 1, new).expect("the same again").changed);
    // A record that is removed by hand counts as drift, although only the first deployment has changed the zone.
    let edit = Edit { zone: name("new.example."), ..direct(&[Change::Remove(a("www.new.example.", 1))], None).edit };
    let command = Command::Direct(DirectEdit {
        edit,
        wait: None,
        dry_run: false,
        prerequisites: None,
        terms: EditTerms::default(),
    });
    world.tell(0, Event::Command { ticket: Ticket(99), command });
    world.exchange();
    for node in &world.nodes {
        let drift: Vec<usize> = node.node_status(world.now()).zones.iter().map(|zone| zone.drift).collect();
        assert_eq!(drift, [0, 1]);
    }
}

#[test]
fn a_deployment_that_removes_much_of_a_zone_is_refused_unless_that_is_meant() {
    let mut world = World::new(1);
    let hosts: Vec<(String, u8)> = (0..30).map(|i| (format!("h{i}"), i)).collect();
    let hosts: Vec<(&str, u8)> = hosts.iter().map(|(host, last)| (host.as_str(), *last)).collect();
    deploy(&mut world, 0, declared(ZONE, &hosts)).expect("thirty hosts");
    let fewer = declared(ZONE, &hosts[..15]);
    let refused = CommandError::Shrinks { lost: 15, records: 32 };
    assert_eq!(deploy(&mut world, 0, fewer.clone()), Err(refused.clone()));
    assert_eq!(deploy(&mut world, 0, Declare { dry_run: true, ..fewer.clone() }), Err(refused));
    let dry = Declare { dry_run: true, may_shrink: true, ..fewer.clone() };
    assert_eq!(deploy(&mut world, 0, dry).expect("it could be done").detail_changes(), 15);
    assert_eq!(world.records(0).len(), 30);
    deploy(&mut world, 0, Declare { may_shrink: true, ..fewer }).expect("it is meant");
    assert_eq!(world.records(0).len(), 15);
}

#[test]
fn edits_that_come_with_a_declaration_are_applied_in_order() {
    let mut world = World::new(1);
    world.hung.insert(0, Vec::new());
    let host = |last| Change::AddDefault(a("www.corp.example.", last));
    let first = world.send(0, direct(&[host(1)], None));
    let commands = [
        Command::Declare(declared(ZONE, &[("www", 2)])),
        Command::Direct(direct(&[host(3)], None)),
        Command::Declare(declared(ZONE, &[])),
    ];
    for (number, command) in commands.into_iter().enumerate() {
        world.tell(0, Event::Command { ticket: Ticket(number as u64), command });
    }
    world.release_disk(0);
    world.run_until(|world| world.done.len() == 4);
    assert!(world.done.values().all(|done| done.as_ref().is_ok_and(|applied| applied.changed)));
    let serials =
        [first, Ticket(0), Ticket(1), Ticket(2)].map(|ticket| world.done[&ticket].as_ref().expect("done").serial);
    assert!(serials.is_sorted_by(|a, b| a < b), "{serials:?}");
    let left = ["www.corp.example. 60 A [192, 0, 2, 1]", "www.corp.example. 60 A [192, 0, 2, 3]"];
    assert_eq!(world.records(0), left);
}
