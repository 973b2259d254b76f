//! Whole zones: signed elsewhere, sent to any node, and served everywhere with their own serial.

use std::assert_matches;

use grapevine_dns::zone::{Change, Rdata, Record, RecordKey, RecordType, Zone};
use grapevine_replication::{Cause, EditOrigin, EditSource, WholeSource, Write};

use super::world::{World, ZONE, a, content, direct, name};
use crate::node::{Applied, Command, CommandError, Edit, Event, Severity, Ticket};

/// A zone with a signature of its SOA and one address record.
fn signed(serial: u32, inception: u32, address: u8) -> Zone {
    let mut content = content(ZONE);
    content.soa.serial = serial;
    let mut rdata = RecordType::SOA.0.to_be_bytes().to_vec();
    rdata.extend([13, 2, 0, 0, 0, 60, 0xff, 0xff, 0xff, 0xff]);
    rdata.extend(inception.to_be_bytes());
    rdata.extend([0, 1]);
    rdata.extend(name(ZONE).as_wire());
    rdata.extend(serial.to_be_bytes());
    let record = |owner, rtype, rdata| Record { owner, rtype, ttl: 60, rdata };
    content.add(record(name(ZONE), RecordType::RRSIG, Rdata::new(rdata)));
    let RecordKey { owner, rtype, rdata } = a("www.corp.example.", address);
    content.add(record(owner, rtype, rdata));
    content.into()
}

fn replace(content: Zone) -> Command {
    Command::Replace {
        from: WholeSource::Signer,
        content: Box::new(content),
        dry_run: false,
        wait: None,
        source: EditSource::new(EditOrigin::File),
    }
}

/// A version from a primary outside the cluster, without signatures.
fn mirrored(serial: u32, address: u8) -> Command {
    let mut content = content(ZONE);
    content.soa.serial = serial;
    let RecordKey { owner, rtype, rdata } = a("www.corp.example.", address);
    content.add(Record { owner, rtype, ttl: 60, rdata });
    let Command::Replace { source, .. } = replace(signed(serial, 0, 0)) else { unreachable!("it is a replacement") };
    Command::Replace {
        from: WholeSource::Primary,
        content: Box::new(content.into()),
        dry_run: false,
        wait: None,
        source,
    }
}

fn adopt() -> Command {
    Command::Adopt { zone: name(ZONE), source: EditSource::new(EditOrigin::Api) }
}

impl World {
    /// Sends commands to nodes at the same moment.
    fn command_all(&mut self, commands: Vec<(usize, Command)>) -> Vec<Result<Applied, CommandError>> {
        let tickets: Vec<Ticket> = (0..commands.len() as u64).map(|n| Ticket(50_000 + self.tickets + n)).collect();
        self.tickets += commands.len() as u64;
        for (ticket, (at, command)) in tickets.iter().zip(commands) {
            self.events.push_back((at, Event::Command { ticket: *ticket, command }));
        }
        self.settle();
        tickets.iter().map(|ticket| self.done.remove(ticket).expect("it is answered")).collect()
    }

    pub(in crate::node) fn command(&mut self, at: usize, command: Command) -> Result<Applied, CommandError> {
        self.command_all(vec![(at, command)]).remove(0)
    }

    fn serves(&self, at: usize, expected: &Zone) -> bool {
        self.nodes[at].served().get(&name(ZONE)).is_some_and(|zone| {
            **zone == *expected && zone.soa() == expected.soa() && zone.serial() == u64::from(expected.soa().serial)
        })
    }

    /// Runs until every node serves this version, and the metazone lists no other.
    fn agree_on(&mut self, expected: &Zone) {
        self.run_until(|world| {
            let one_incarnation = |at: usize| world.nodes[at].replica().metazone().of(&name(ZONE)).count() == 1;
            world.is_equal() && (0..world.nodes.len()).all(|at| world.serves(at, expected) && one_incarnation(at))
        });
    }

    fn warnings(&self, of: &str) -> usize {
        self.reports.iter().filter(|(_, severity, text)| *severity == Severity::Warn && text.contains(of)).count()
    }
}

#[test]
fn a_signed_version_takes_the_place_of_the_zone_on_every_node_with_its_own_serial() {
    let mut world = World::new(3);
    assert!(world.command(1, replace(signed(2026, 5, 1))).expect("it is accepted").changed);
    world.agree_on(&signed(2026, 5, 1));
    assert!(world.command(2, replace(signed(2030, 6, 2))).expect("it is accepted").changed);
    world.agree_on(&signed(2030, 6, 2));
    assert!(!world.command(0, replace(signed(2030, 6, 2))).expect("it is served already").changed);
    assert!(world.nodes.iter().all(|node| node.replica().metazone().stub(&name(ZONE)).is_none()));
}

#[test]
fn a_mirrored_zone_has_the_versions_of_its_primary_until_it_is_edited_here() {
    let mut world = World::new(3);
    let served = |world: &World, serial: u32| (0..3).all(|at| world.serial(at) == Some(serial));
    assert_matches!(world.command(0, mirrored(2025, 1)), Err(CommandError::ZoneExists(_)), "it is edited here");
    world.command(0, replace(signed(2025, 5, 1))).expect("it is accepted");
    world.agree_on(&signed(2025, 5, 1));
    assert_matches!(world.command(0, mirrored(2026, 1)), Err(CommandError::ZoneExists(_)), "it follows no primary");
    let source = EditSource::new(EditOrigin::Api);
    world.command(0, Command::Delete { zone: name(ZONE), source: source.clone() }).expect("it exists");
    for (at, serial) in [(0, 2026), (1, 2027), (2, 2030)] {
        assert!(world.command(at, mirrored(serial, serial as u8)).expect("it is accepted").changed);
        world.run_until(|world| world.is_equal() && served(world, serial));
    }
    assert!(!world.command(0, mirrored(2030, 2030_u32 as u8)).expect("it is served already").changed);
    assert_matches!(world.command(0, mirrored(2029, 1)), Err(CommandError::OldSerial { .. }));
    let edit = [Change::AddDefault(a("new.corp.example.", 7))];
    assert_matches!(world.edit(1, &edit), Err(CommandError::Whole(_)));
    world.command(1, crate::node::Part::Unmirror(name(ZONE)).into_command(source)).expect("it is mirrored");
    world.edit(1, &edit).expect("it is an ordinary zone now");
    world.run_until(|world| world.is_equal() && served(world, 2031));
    assert!((0..3).all(|at| world.records(at).iter().any(|record| record.starts_with("new."))));
}

#[test]
fn the_same_version_pushed_to_all_nodes_at_once_is_one_incarnation() {
    let mut world = World::new(3);
    for serial in [10, 11] {
        let pushed = signed(serial, serial, 1);
        let answers = world.command_all((0..3).map(|at| (at, replace(pushed.clone()))).collect());
        assert!(answers.iter().all(|answer| answer.as_ref().is_ok_and(|applied| applied.serial == u64::from(serial))));
        world.agree_on(&pushed);
    }
}

#[test]
fn a_pushed_version_is_served_although_only_its_listing_has_arrived_from_another_node() {
    let (mut world, pushed) = (World::new(2), signed(21, 9, 1));
    world.cut = true;
    world.command(0, replace(pushed.clone())).expect("it is accepted");
    let have = world.nodes[1].replica().metazone_zone().state().version();
    for batch in world.nodes[0].replica().metazone_zone().delta(have).expect("the edits are recent") {
        let changed = world.nodes[1].state.replica.ingest(batch);
        world.nodes[1].state.changes.push_back((changed, Some(world.addresses[0])));
    }
    world.tell(1, Event::Tick);
    assert!(world.nodes[1].replica().serving(&name(ZONE)).is_none(), "the listed version has not arrived");
    world.command(1, replace(pushed.clone())).expect("it is accepted");
    assert!(world.serves(1, &pushed));
}

#[test]
fn of_two_versions_pushed_at_once_the_higher_serial_is_served_everywhere_and_the_other_leaves_the_metazone() {
    let mut world = World::new(3);
    world.cut = true;
    let answers = world.command_all(vec![(0, replace(signed(21, 9, 1))), (1, replace(signed(22, 5, 2)))]);
    assert!(answers.iter().all(Result::is_ok));
    assert!(world.serves(0, &signed(21, 9, 1)) && world.serves(1, &signed(22, 5, 2)));
    world.cut = false;
    world.agree_on(&signed(22, 5, 2));
    assert!(world.nodes[0].conflicts().is_empty());
    assert_eq!(world.warnings("same serial"), 0);
}

#[test]
fn of_two_versions_with_one_serial_the_one_signed_last_is_served_everywhere_with_a_warning() {
    let mut world = World::new(3);
    world.cut = true;
    world.command_all(vec![(0, replace(signed(21, 9, 1))), (1, replace(signed(21, 5, 2)))]);
    world.cut = false;
    world.agree_on(&signed(21, 9, 1));
    assert!(world.warnings("raise the serial") > 0);
}

#[test]
fn a_version_with_the_serial_served_is_taken_over_only_if_it_was_signed_later() {
    let mut world = World::new(2);
    world.command(0, replace(signed(21, 5, 1))).expect("it is accepted");
    world.agree_on(&signed(21, 5, 1));
    let refused = world.command(1, replace(signed(21, 4, 2)));
    assert_eq!(refused, Err(CommandError::OldSerial { given: 21, served: 21, next: 22 }));
    assert!(world.command(1, replace(signed(21, 6, 2))).expect("it is accepted").changed);
    assert!(world.warnings("raise the serial") > 0);
    world.agree_on(&signed(21, 6, 2));
}

#[test]
fn an_older_serial_is_refused_with_one_that_would_do() {
    let mut world = World::new(2);
    for serial in [0x7000_0000, 0xe000_0000, u32::MAX] {
        world.command(0, replace(signed(serial, 5, 1))).expect("it is accepted");
    }
    let refused = world.command(0, replace(signed(u32::MAX - 1, 6, 1)));
    assert_eq!(refused, Err(CommandError::OldSerial { given: u32::MAX - 1, served: u32::MAX, next: 0 }));
    let wrapped = world.command(0, replace(signed(3, 6, 1))).expect("serials wrap around");
    assert_eq!((wrapped.serial, world.serial(0)), ((1 << 32) + 3, Some(3)));
}

#[test]
fn a_node_that_was_away_for_two_versions_serves_the_last_one() {
    let mut world = World::new(3);
    world.command(1, replace(signed(20, 5, 1))).expect("it is accepted");
    world.agree_on(&signed(20, 5, 1));
    world.cut = true;
    for serial in [21, 22] {
        world.command(1, replace(signed(serial, serial, 2))).expect("it is accepted");
        world.exchange();
    }
    assert!(world.serves(0, &signed(20, 5, 1)), "it goes on with what it has");
    world.cut = false;
    world.agree_on(&signed(22, 22, 2));
}

#[test]
fn single_records_of_a_signed_zone_cannot_be_edited_until_it_is_adopted() {
    let mut world = World::new(2);
    world.command(0, replace(signed(20, 5, 1))).expect("it is accepted");
    world.agree_on(&signed(20, 5, 1));
    let add = [Change::AddDefault(a("new.corp.example.", 7))];
    let whole = || Err(CommandError::Whole(name(ZONE)));
    assert_eq!(world.edit(1, &add), whole());
    let mut dry = direct(&add, None);
    dry.dry_run = true;
    assert_eq!(world.command(1, Command::Direct(dry)), whole());
    let saved =
        Edit { zone: name(ZONE), changes: Vec::new(), serial: Some(30), source: EditSource::new(EditOrigin::File) };
    assert_eq!(world.command(1, Command::Edit(saved)), whole());
    assert_eq!(world.command(1, replace(content(ZONE).into())), whole());

    let adopted = world.command(1, adopt()).expect("its signatures are removed");
    let removed = adopted.detail.expect("it says what was removed").changes.clone();
    assert_matches!(&removed[..], [Change::Remove(key)] if key.rtype == RecordType::RRSIG);
    assert_eq!(adopted.serial, 21);
    assert!(!world.command(1, adopt()).expect("there is nothing to do").changed);
    world.run_until(World::is_equal);
    assert_eq!(world.edit(0, &add).expect("a zone without signatures").serial, 22);
    assert_eq!(world.records(0).len(), 2);
    let again = world.command(0, replace(signed(20, 5, 1)));
    assert_eq!(again, Err(CommandError::OldSerial { given: 20, served: 22, next: 23 }));
}

#[test]
fn the_changes_of_a_signed_zone_include_its_signals_for_bootstrapping() {
    let mut world = World::new(1);
    world.command(0, replace(signed(20, 5, 1))).expect("it is accepted");
    let cds = |owner| {
        let rdata = Rdata::new([&[0, 1, 13, 2][..], &[7; 32]].concat());
        Record { owner: name(owner), rtype: RecordType::CDS, ttl: 60, rdata }
    };
    let (signal, mut next) = (cds("_dsboot.customer.test._signal.ns.corp.example."), signed(21, 6, 1).to_content());
    next.add(signal.clone());
    next.add(cds(ZONE));
    let (content, source) = (Box::new(next.into()), EditSource::new(EditOrigin::Api));
    let dry_run = Command::Replace { from: WholeSource::Signer, content, dry_run: true, wait: None, source };
    let applied = world.command(0, dry_run).expect("it is accepted");
    let mut changes = applied.detail.expect("it lists the changes").changes.clone();
    changes.retain(|change| !matches!(change, Change::Soa(_)));
    assert_eq!(changes, [Change::Add(signal)]);
}

#[test]
fn a_signature_over_the_soa_does_not_come_by_an_edit() {
    let mut world = World::new(1);
    let signature =
        signed(20, 5, 1).apex().get(RecordType::RRSIG).and_then(|rrset| rrset.rdatas().next().map(Rdata::new));
    let key = RecordKey { owner: name(ZONE), rtype: RecordType::RRSIG, rdata: signature.expect("it is signed") };
    assert_matches!(world.edit(0, &[Change::AddDefault(key)]), Err(CommandError::Invalid(_)));
}

#[test]
fn data_that_a_secondary_refuses_comes_by_no_edit() {
    let mut world = World::new(1);
    let add = |rdata: &[u8]| {
        [Change::AddDefault(RecordKey { owner: name(ZONE), rtype: RecordType::SSHFP, rdata: Rdata::new(rdata) })]
    };
    let refused = world.edit(0, &add(&[4, 2, 0]));
    assert_matches!(refused, Err(CommandError::Invalid(why)) if why.contains("secondaries"));
    world.edit(0, &add(&[&[4, 2][..], &[7; 32]].concat())).expect("a digest of the right length");
}

#[test]
fn a_node_that_has_served_a_higher_serial_goes_on_and_says_which_serial_would_do() {
    let mut world = World::new(3);
    world.cut = true;
    let source = EditSource::new(EditOrigin::Api);
    let raise = Edit { zone: name(ZONE), changes: Vec::new(), serial: Some(40), source };
    world.command(0, Command::Edit(raise)).expect("a zone without signatures");
    world.command(1, replace(signed(30, 5, 1))).expect("it is accepted");
    world.cut = false;
    world.run_until(World::is_equal);
    world.exchange();
    assert_eq!((world.serial(0), world.serial(1), world.serial(2)), (Some(40), Some(30), Some(30)));
    let problems = world.nodes[0].node_status(world.now()).problems;
    assert!(problems.len() == 1 && problems[0].contains("serial 41 or more"), "{problems:?}");
    world.command(0, replace(signed(41, 6, 1))).expect("it is accepted");
    world.agree_on(&signed(41, 6, 1));
    assert_eq!(world.nodes[0].node_status(world.now()).problems, Vec::<String>::new());
}

#[test]
fn a_deleted_signed_zone_comes_back_from_the_same_file_but_not_from_an_older_one() {
    let mut world = World::new(2);
    world.command(0, replace(signed(20, 5, 1))).expect("it is accepted");
    world.agree_on(&signed(20, 5, 1));
    let delete = Command::Delete { zone: name(ZONE), source: EditSource::new(EditOrigin::Api) };
    world.command(0, delete).expect("it is there");
    world.run_until(|world| world.is_equal() && world.serial(1).is_none());
    let create = |content| Command::Create { content: Box::new(content), source: EditSource::new(EditOrigin::File) };
    let refused = Err(CommandError::OldSerial { given: 19, served: 20, next: 21 });
    assert_eq!(world.command(1, create(signed(19, 5, 1))), refused);
    assert!(world.command(1, create(signed(20, 5, 1))).is_ok());
    world.agree_on(&signed(20, 5, 1));
}

#[test]
fn a_crash_before_a_new_version_is_stored_leaves_the_old_one_and_after_it_the_new_one() {
    let mut world = World::new(1);
    world.command(0, replace(signed(20, 5, 1))).expect("it is accepted");
    let before = world.disks[0].clone();
    world.hung.insert(0, Vec::new());
    world.tell(0, Event::Command { ticket: Ticket(1), command: replace(signed(21, 6, 2)) });
    assert!(world.serves(0, &signed(20, 5, 1)) && !world.done.contains_key(&Ticket(1)));
    let (_, writes) = world.hung.get(&0).and_then(|hung| hung.first()).cloned().expect("it is on its way to disk");
    let mut after = before.clone();
    after.keep(writes);
    world.hung.clear();
    for (disk, expected, told) in [(before, signed(20, 5, 1), None), (after, signed(21, 6, 2), Some(20))] {
        world.restart(0, disk);
        world.hung.insert(0, Vec::new());
        world.settle();
        let writes = world.hung[&0].iter().flat_map(|(_, writes)| writes);
        let replaced = writes.filter_map(|write| match write {
            Write::History { entry, .. } if matches!(entry.cause, Cause::Switched(Some(_))) => entry.before,
            _ => None,
        });
        assert!(replaced.eq(told), "the history tells what the crash kept from it");
        world.release_disk(0);
        assert!(world.serves(0, &expected));
        assert_eq!(world.nodes[0].replica().metazone().of(&name(ZONE)).count(), 1);
    }
}
