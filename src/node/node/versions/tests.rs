//! Nodes that search for versions that they or others have served.

use std::collections::BTreeMap;
use std::sync::Arc;

use grapevine_dns::zone::{Change, Record, RecordKey, Zone};
use grapevine_replication::{EditOrigin, EditSource, FoundVersion, HistoryQuery, VersionPatch};

use super::super::tests::world::{World, ZONE, a, name};
use super::*;
use crate::node::{Command, Edit, Event};
use grapevine_replication::kept::Kept;

fn add(owner: &str, last: u8) -> Change {
    let RecordKey { owner, rtype, rdata } = a(owner, last);
    Change::Add(Record { owner, rtype, ttl: 60, rdata })
}

impl World {
    fn the_zone(&self, at: usize) -> Arc<Zone> {
        self.nodes[at].served().get(&name(ZONE)).expect("the zone").clone()
    }

    fn send_for(&mut self, at: usize, version: VersionName) -> Ticket {
        self.tickets += 1;
        let ticket = Ticket(self.tickets);
        self.tell(at, Event::FindVersion { ticket, zone: name(ZONE), wanted: version });
        ticket
    }

    /// Passes an event to the node and executes its disk writes. Its messages are lost.
    fn alone(&mut self, at: usize, event: Event) {
        let (mut events, now) = (vec![event], self.now());
        while let Some(event) = events.pop() {
            for effect in self.nodes[at].handle(event, now) {
                if let Effect::Persist { id, writes, .. } = effect {
                    self.disks[at].keep(writes);
                    events.push(Event::Persisted { id, result: Ok(()) });
                }
            }
        }
    }

    fn find(&mut self, at: usize, version: VersionName) -> Result<Arc<FoundVersion>, NoVersion> {
        let ticket = self.send_for(at, version);
        self.run_until(|world| world.found.contains_key(&ticket));
        self.found.remove(&ticket).expect("it was waited for")
    }

    /// How often this node has asked others for versions.
    fn asked_for_versions(&self, at: usize) -> usize {
        let asked = self.requests.iter().filter(|(requester, _)| *requester == at);
        asked.filter(|(_, request)| matches!(request, Request::Version { .. })).count()
    }

    /// Two nodes. The second one joined with an empty disk after a few edits. Returns the version before the last edit.
    fn with_a_newcomer() -> (World, Arc<Zone>) {
        let mut world = World::new(2);
        world.edit(0, &[add("one.corp.example.", 1)]).expect("it is taken");
        let old = world.the_zone(0);
        world.edit(0, &[add("two.corp.example.", 2)]).expect("it is taken");
        world.pass(3_000);
        world.restart(1, Kept::default());
        world.run_until(World::is_equal);
        (world, old)
    }
}

#[test]
fn a_version_that_this_node_served_is_found_without_asking_anybody() {
    let mut world = World::new(2);
    let old = world.the_zone(0);
    for last in 1..50 {
        world.edit(0, &[add("www.corp.example.", last)]).expect("it is taken");
    }
    let found = world.find(0, VersionName::of(&old)).expect("it was served here");
    assert_eq!((&found.zone, found.added_since.len()), (&*old, 49));
    world.restart(0, world.disks[0].clone());
    let found = world.find(0, VersionName::of(&old)).expect("it was served before the restart");
    assert_eq!(found.zone, *old);
    assert_eq!(world.asked_for_versions(0), 0);
}

#[test]
fn a_version_that_this_node_never_served_is_told_by_a_member_that_did() {
    let (mut world, old) = World::with_a_newcomer();
    world.edit(1, &[add("three.corp.example.", 3)]).expect("it is taken");
    let found = world.find(1, VersionName::of(&old)).expect("the other served it");
    assert_eq!((&found.zone, VersionName::of(&found.zone)), (&*old, VersionName::of(&old)));
    let (two, three) = (a("two.corp.example.", 2), a("three.corp.example.", 3));
    let serial = old.serial();
    assert_eq!(found.added_since, BTreeMap::from([(two, serial + 1), (three, serial + 2)]));
    assert_eq!(world.asked_for_versions(1), 1);
}

#[test]
fn a_version_is_found_though_both_nodes_have_gone_on_apart() {
    let (mut world, old) = World::with_a_newcomer();
    world.pass(3_000);
    for at in 0..2 {
        let source = EditSource::new(EditOrigin::Api);
        let changes = vec![add("apart.corp.example.", 10 + at as u8)];
        let edit = Command::Edit(Edit { zone: name(ZONE), changes, serial: None, source });
        world.alone(at, Event::Command { ticket: Ticket(77), command: edit });
    }
    assert!(!world.is_equal());
    let ticket = world.send_for(1, VersionName::of(&old));
    let found = world.found.remove(&ticket).expect("no time has to pass").expect("the other served it");
    assert_eq!(found.zone, *old);
}

#[test]
fn a_version_that_a_member_may_know_which_is_down_is_told_from_one_that_nobody_knows() {
    let (mut world, old) = World::with_a_newcomer();
    let foreign = VersionName { serial: 7, hash: [7; 8] };
    let unknown = world.find(1, foreign).expect_err("nobody served it");
    assert_eq!(unknown, NoVersion::Unknown { zone: name(ZONE), serial: 7 });
    world.cut = true;
    let away = world.find(1, VersionName::of(&old)).expect_err("the other cannot be reached");
    let (zone, serial) = (name(ZONE), old.soa().serial);
    assert_eq!(away, NoVersion::Away { zone, serial, members: vec!["ns0".to_owned()] });
    world.cut = false;
    world.run_until(|world| world.nodes.iter().all(|node| node.state.membership.alive().count() == 1));
    assert_eq!(world.find(1, VersionName::of(&old)).expect("the other is back").zone, *old);
}

#[test]
fn a_version_that_a_member_makes_up_is_not_believed() {
    let (mut world, old) = World::with_a_newcomer();
    let wanted = VersionName::of(&old);
    let now = world.now();
    let find = Event::FindVersion { ticket: Ticket(1), zone: name(ZONE), wanted };
    let served = world.the_zone(0);
    let other = VersionName { serial: wanted.serial, hash: served.version() };
    let disk = world.disks[0].clone();
    let told = |wanted| {
        let told = VersionPatch::find(Some(&served), wanted, &[], |older_than| {
            Ok(disk.history(&HistoryQuery { set: None, zone: Some(name(ZONE)), older_than, limit: 100 }))
        });
        told.map(|told| told.pack())
    };
    assert!(told(other).is_err(), "a serial and a hash of two versions name none");
    let newest = told(VersionName::of(&served)).expect("it is served");
    for garbage in [b"garbage".to_vec(), vec![255; 100], newest] {
        let mut effects = world.nodes[1].handle(find.clone(), now);
        let (mut believed, mut refused) = (false, false);
        while let Some(effect) = effects.pop() {
            match effect {
                Effect::ReadVersion { id, search } => {
                    let result = search.run(|query| Ok(world.disks[1].history(&query)));
                    effects.extend(world.nodes[1].handle(Event::VersionRead { id, result }, now));
                }
                Effect::SendRequest { id, .. } => {
                    let result = Ok(wire::encode(&Response::Version(garbage.clone())));
                    effects.extend(world.nodes[1].handle(Event::Response { id, result }, now));
                }
                Effect::VersionFound { result, .. } => (believed, refused) = (result.is_ok(), result.is_err()),
                _ => {}
            }
        }
        assert!(refused && !believed);
    }
}
