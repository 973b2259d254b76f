//! Finding the versions of secondaries by their serials.

use std::collections::BTreeSet;

use grapevine_dns::random_tests::rounds;
use grapevine_dns::zone::Zone;
use proptest::prelude::*;

use super::versions::page;
use super::*;
use crate::{UnusableSerial, WholeSource, find_serial};

impl Bench {
    fn served(&self) -> Zone {
        Zone::clone(self.replica.served().get(&origin()).expect("the zone"))
    }

    /// The version that a secondary with this serial has.
    fn with_serial(&self, serial: u32) -> Result<Option<Zone>, UnusableSerial> {
        find_serial(&self.served(), serial, None, |older_than| Some(page(&self.disk.entries, older_than)))
    }

    /// Another node with the same zone.
    fn sibling(&self, actor: u8) -> Bench {
        let mut other = Bench::new(actor);
        other.replica.merge(self.replica.get(self.replica.metazone_id()).expect("the metazone").state().chunks());
        other.take(self.state());
        other
    }

    /// Receives the edits of another node, or its whole state if that does not have them all.
    fn hear(&mut self, other: &Bench) {
        let zone = other.replica.serving(&origin()).expect("the zone");
        let Some(batches) = zone.delta(self.state().version()) else { return self.take(other.state()) };
        for batch in batches {
            let changed = self.replica.ingest(batch);
            self.disk.keep(changed.writes);
        }
    }
}

/// A secondary that takes each transfer from any node.
struct Secondary {
    content: ZoneContent,
    /// All edits of the versions that it has transferred.
    version: VersionVector,
}

impl Secondary {
    fn of(node: &Bench) -> Secondary {
        Secondary { content: node.served().to_content(), version: node.state().version().clone() }
    }

    /// Returns whether the difference was enough.
    fn transfer(&mut self, node: &Bench) -> bool {
        let (served, serial) = (node.served(), self.content.soa.serial);
        if served.soa().serial <= serial {
            return false;
        }
        let Some(old) = node.with_serial(serial).ok().flatten() else {
            *self = Secondary::of(node);
            return false;
        };
        let is_known = node.state().version().includes(&self.version);
        assert!(!is_known || old.to_content() == self.content, "serial {serial} has stood for another content");
        let delta = old.delta(&served);
        let mut records: BTreeSet<Record> = self.content.records().collect();
        delta.removed.iter().for_each(|record| {
            records.remove(record);
        });
        records.extend(delta.added);
        let mut content = ZoneContent::new(origin(), delta.after);
        for record in records {
            content.add(record);
        }
        self.content = content;
        self.version.merge(node.state().version());
        true
    }
}

#[test]
fn a_secondary_gets_several_edits_as_one_difference() {
    let mut node = Bench::with_zone(1);
    node.edit(&[add("www", 1, 60)]);
    let mut secondary = Secondary::of(&node);
    for last in 2..40 {
        node.edit(&[add("www", last, 60)]);
        node.edit(&[remove("www", last - 1)]);
    }
    assert!(secondary.transfer(&node));
    assert_eq!(secondary.content, node.served().to_content());
    assert_eq!(node.with_serial(6), Err(UnusableSerial::Unknown(6)));
}

#[test]
fn a_serial_that_stood_for_two_contents_finds_no_version() {
    let mut one = Bench::with_zone(1);
    let mut other = one.sibling(2);
    let before = one.served().soa().serial;
    one.edit(&[add("here", 1, 60)]);
    other.edit(&[add("there", 1, 60)]);
    let ambiguous = one.served().soa().serial;
    assert_eq!(ambiguous, other.served().soa().serial);
    one.hear(&other);
    other.hear(&one);
    for node in [&one, &other] {
        assert_eq!(node.with_serial(ambiguous), Err(UnusableSerial::Ambiguous(ambiguous)));
    }
    assert!(one.with_serial(before).is_ok_and(|found| found.is_some()), "both edits came after it");
}

#[test]
fn no_version_is_found_that_was_made_between_a_restore_and_the_expiry_of_the_secondaries() {
    let mut node = Bench::with_zone(1);
    // The zone expires after one second. The author's time counts, not that of the history entry.
    node.replica.set_clock(9_000);
    for (last, at_ms) in [(1, 5_999), (2, 6_000), (3, 9_000)] {
        let staged = node.stage_at(&[add("www", last, 60)], at_ms);
        node.finish(staged);
    }
    let find = |serial| find_serial(&node.served(), serial, Some(5_000), |older| Some(page(&node.disk.entries, older)));
    assert_eq!(find(8), Err(UnusableSerial::Ambiguous(8)));
    assert_eq!(find(9).map(|found| found.map(|zone| zone.serial())), Ok(Some(9)));
    let early = Vec::from_iter(node.disk.entries.iter().map(|entry| HistoryEntry { at_ms: 5_500, ..entry.clone() }));
    let find = |serial| find_serial(&node.served(), serial, Some(5_000), |older| Some(page(&early, older)));
    assert_eq!(find(9), Err(UnusableSerial::Ambiguous(9)), "the author's clock was ahead");
    let trimmed = &node.disk.entries[node.disk.entries.len() - 2..];
    let find = |restore_ms| find_serial(&node.served(), 8, restore_ms, |older| Some(page(trimmed, older)));
    assert_eq!([None, Some(5_000)].map(|restore_ms| find(restore_ms).map(|it| it.is_some())), [Ok(true), Ok(false)]);
}

/// A version of a whole zone.
fn signed(serial: u32, inception: u32, last: u8) -> Zone {
    let mut content = ZoneContent { soa: Soa { serial, ..content().soa }, ..content() };
    let times = [60, inception + 9, inception].map(u32::to_be_bytes).concat();
    let signature = [&[0, 6, 8, 1][..], &times, &[0, 1], origin().as_wire(), b"signature"].concat();
    let address = Rdata::new([192, 0, 2, last].as_slice());
    for (rtype, rdata) in [(RecordType::RRSIG, Rdata::new(signature)), (RecordType::A, address)] {
        content.add(Record { owner: origin(), rtype, ttl: 60, rdata });
    }
    content.into()
}

#[test]
fn versions_of_a_whole_zone_are_found_unless_two_had_one_serial() {
    let mut node = Bench::new(1);
    let versions = [signed(20, 1, 1), signed(21, 2, 2), signed(22, 3, 3), signed(22, 4, 4), signed(23, 5, 5)];
    for version in &versions {
        let source = EditSource::new(EditOrigin::File);
        let replaced = node
            .replica
            .stage_replace(
                version,
                WholeSource::Signer,
                Vec::new(),
                Author { source: source.clone(), actor: node.actor, wall_ms: 1_000 },
            )
            .expect("it is newer");
        node.finish(replaced.staged.expect("it is another version"));
    }
    for version in &versions[..2] {
        let found = node.with_serial(version.soa().serial).expect("it is known").expect("it is in the history");
        assert_eq!(found.to_content(), version.to_content());
    }
    assert_eq!(node.with_serial(22), Err(UnusableSerial::Ambiguous(22)));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(rounds(256)))]
    #[test]
    fn a_secondary_of_any_node_has_the_zone_once_the_nodes_agree(
        steps in prop::collection::vec((0..8u8, 0..3usize, 0..3usize, 0..6u8), 1..60),
    ) {
        let first = Bench::with_zone(1);
        let mut secondaries = [Secondary::of(&first), Secondary::of(&first)];
        let mut nodes = [first.sibling(2), first.sibling(3), first];
        for (action, at, from, value) in steps {
            let (owner, rdata) = (name(&format!("h{value}.example.")), [192, 0, 2, value]);
            match action {
                0..=2 => {
                    let is_there = nodes[at].served().get(owner.as_wire()).is_some_and(|node| node.holds(RecordType::A, &rdata));
                    let label = format!("h{value}");
                    nodes[at].edit(&[if is_there { remove(&label, value) } else { add(&label, value, 60) }]);
                }
                3..=4 if at != from => {
                    let mut node = std::mem::replace(&mut nodes[at], Bench::new(9));
                    node.hear(&nodes[from]);
                    nodes[at] = node;
                }
                5 if at != from && value == 0 => {
                    let state = nodes[from].state();
                    nodes[at].take(state);
                }
                _ => drop(secondaries[usize::from(value) % 2].transfer(&nodes[at])),
            }
        }
        // All nodes meet, and one more edit makes every secondary ask.
        for (to, from) in [(0, 1), (0, 2), (1, 0), (2, 0)] {
            let state = nodes[from].state();
            let mut node = std::mem::replace(&mut nodes[to], Bench::new(9));
            node.hear(&nodes[from]);
            prop_assert!(node.state().version().includes(state.version()));
            nodes[to] = node;
        }
        nodes[0].edit(&[add("last", 1, 60)]);
        for secondary in &mut secondaries {
            secondary.transfer(&nodes[0]);
            prop_assert_eq!(&secondary.content, &nodes[0].served().to_content());
        }
    }
}
