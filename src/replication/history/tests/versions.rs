//! Finding versions by their names.

use super::*;
use crate::{FoundVersion, MissingVersion, VersionName, find_version};

/// The number of entries in a page, small enough that a search reads several.
const PAGE: usize = 7;

/// The next entries, the newest first.
pub(super) fn page(entries: &[HistoryEntry], older_than: Option<u64>) -> HistoryPage {
    let end = older_than.map_or(entries.len(), |number| number as usize);
    let start = end.saturating_sub(PAGE);
    let page = (start..end).rev().map(|at| (at as u64, entries[at].clone()));
    HistoryPage { entries: page.collect(), more: start > 0 }
}

impl Bench {
    fn now(&self) -> VersionName {
        VersionName::of(self.replica.served().get(&origin()).expect("the zone"))
    }

    fn find(&self, wanted: VersionName) -> Result<FoundVersion, MissingVersion> {
        self.find_in(wanted, &self.disk.entries)
    }

    fn find_in(&self, wanted: VersionName, entries: &[HistoryEntry]) -> Result<FoundVersion, MissingVersion> {
        let served = self.replica.served().get(&origin());
        find_version(served.map(|zone| &**zone), wanted, |older_than| Ok(page(entries, older_than)))
    }

    fn delete(&mut self) {
        let source = EditSource::new(EditOrigin::Api);
        let staged = self
            .replica
            .stage_delete(&origin(), Author { source, actor: self.actor, wall_ms: 3_000 })
            .expect("there is a zone");
        self.finish(staged);
    }

    fn create(&mut self) {
        let source = EditSource::new(EditOrigin::Api);
        let staged = self
            .replica
            .stage_create(&[content().into()], &Default::default(), &source, self.actor, 4_000)
            .expect("a new zone");
        self.finish(staged);
    }
}

fn key(label: &str, last: u8) -> RecordKey {
    let rdata = Rdata::new([192, 0, 2, last].as_slice());
    RecordKey { owner: name(&format!("{label}.example.")), rtype: RecordType::A, rdata }
}

#[test]
fn every_version_is_found_by_its_name_before_and_after_a_restart() {
    let mut bench = Bench::with_zone(1);
    let mut names = vec![bench.now()];
    for i in 0..100 {
        match i % 3 {
            0 => bench.edit(&[add(&format!("h{i}"), 1, 60), add("www", i, 60)]),
            1 => bench.edit(&[remove("www", i - 1)]),
            _ => bench.edit(&[add("www", 200, 60 + u32::from(i))]),
        }
        names.push(bench.now());
    }
    for restarted in [false, true] {
        for name in &names {
            let found = bench.find(*name).expect("it was served");
            assert_eq!(VersionName::of(&found.zone), *name);
            assert_eq!(Some(&found.zone.to_content()), bench.seen.get(&found.zone.serial()));
        }
        if !restarted {
            bench.crash();
        }
    }
}

#[test]
fn a_record_that_was_removed_and_added_again_is_told_and_another_ttl_is_no_addition() {
    let mut bench = Bench::with_zone(1);
    bench.edit(&[add("again", 1, 60), add("stays", 1, 60), add("slower", 1, 60)]);
    let base = bench.now();
    bench.edit(&[remove("again", 1)]);
    bench.edit(&[add("again", 1, 60), add("new", 1, 60)]);
    let (owner, rtype) = (name("slower.example."), RecordType::A);
    bench.edit(&[Change::Ttl { owner, rtype, ttl: 90 }]);
    let serial = u64::from(base.serial) + 2;
    let added = bench.find(base).expect("it was served").added_since;
    assert_eq!(added, BTreeMap::from([(key("again", 1), serial), (key("new", 1), serial)]));
    assert!(bench.find(bench.now()).expect("it is served").added_since.is_empty());
}

#[test]
fn versions_of_a_deleted_incarnation_are_found_from_the_next_and_all_its_records_are_new() {
    let mut bench = Bench::with_zone(1);
    bench.edit(&[add("www", 1, 60)]);
    let old = bench.now();
    bench.delete();
    assert!(bench.find(old).expect("it was served").zone.get(name("www.example.").as_wire()).is_some());
    bench.create();
    bench.edit(&[add("www", 1, 60)]);
    let found = bench.find(old).expect("it was served");
    assert_eq!(VersionName::of(&found.zone), old);
    assert!(found.added_since.contains_key(&key("www", 1)));
    assert_eq!(found.added_since.len(), 2, "the NS record as well");
}

#[test]
fn a_version_before_a_whole_state_from_a_member_is_found_and_one_that_was_served_elsewhere_is_not() {
    let mut bench = Bench::with_zone(1);
    let mut other = Bench::new(2);
    other.replica.merge(bench.replica.get(bench.replica.metazone_id()).expect("the metazone").state().chunks());
    other.take(bench.state());
    bench.edit(&[add("here", 1, 60)]);
    let here = bench.now();
    other.edit(&[add("there", 1, 60)]);
    let there = other.now();
    assert_eq!(here.serial, there.serial, "one serial, two contents");
    bench.take(other.state());
    let found = bench.find(here).expect("it was served here");
    assert_eq!(found.added_since.keys().collect::<Vec<_>>(), [&key("there", 1)]);
    let missing = bench.find(there).expect_err("it was never served here");
    assert_eq!((missing.end, missing.recent.len()), (None, 3));
}

#[test]
fn a_search_says_where_the_history_ends() {
    let mut bench = Bench::with_zone(1);
    let first = bench.now();
    for last in 0..10 {
        bench.edit(&[add("www", last, 60)]);
    }
    let entries = &bench.disk.entries;
    let pruned = bench.find_in(first, &entries[4..]).expect_err("it is pruned");
    assert_eq!(pruned.end, Some(Unreachable::Begins(u64::from(first.serial) + 3)));
    let behind = bench.find_in(first, &entries[..10]).expect_err("the last edit is not told yet");
    assert_eq!(behind.end, Some(Unreachable::NotStored(u64::from(first.serial) + 10)));
    let served = bench.replica.served().get(&origin()).map(|zone| &**zone);
    let unreadable = find_version(served, first, |_| Err(crate::HistoryError::Store("a disk failed".into())));
    assert_eq!(
        unreadable.map_err(|missing| missing.end),
        Err(Some(Unreachable::Unreadable("the history cannot be read: a disk failed".to_owned())))
    );
}
