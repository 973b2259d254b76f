//! Older versions of zones, found in the history on disk.

use std::assert_matches;
use std::time::{Duration, Instant};

use grapevine_configuration::registry::TABLES;
use grapevine_dns::zone::Change;
use grapevine_replication::{
    Author, EditMode, EditRequest, FoundVersion, HistoryQuery, MissingVersion, Replica, Unreachable, VersionName,
    find_version,
};

use super::*;

/// The number of entries that are read at once.
const PAGE: usize = 250;
/// The number of edits that are stored together.
const GROUP: usize = 500;

/// A replica and its store.
struct Node {
    directory: TempDir,
    store: Store,
    replica: Replica,
    retention: Retention,
    writes: Vec<Write>,
    /// The version after each edit.
    versions: Vec<VersionName>,
}

fn origin() -> Name {
    "corp.example.".parse().expect("a name")
}

fn address(label: &str, number: u32) -> Record {
    let owner = origin().child(label.as_bytes()).expect("a short name");
    Record { owner, rtype: RecordType::A, ttl: 60, rdata: Rdata::new(number.to_be_bytes().as_slice()) }
}

impl Node {
    /// A node with one zone that has this number of address records.
    fn new(records: u32, retention: Retention) -> Node {
        let directory = directory();
        let (mut store, saved) = Store::open(directory.path()).expect("a new store");
        store.retain(retention);
        let host = Rdata::new(origin().as_wire());
        let (mname, rname) = (host.clone(), host.clone());
        let soa = Soa { ttl: 60, mname, rname, serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 1 };
        let mut content = ZoneContent::new(origin(), soa);
        content.add(Record { owner: origin(), rtype: RecordType::NS, ttl: 60, rdata: host });
        for number in 0..records {
            content.add(address(&format!("h{number}"), number));
        }
        let mut replica = Replica::load(saved, &TABLES).0;
        replica.set_history_bytes(retention.bytes);
        let mut node = Node { directory, store, replica, retention, writes: Vec::new(), versions: Vec::new() };
        let source = EditSource::new(EditOrigin::File);
        let staged = node
            .replica
            .stage_create(&[content.into()], &Default::default(), &source, ActorId([1; 16]), 1)
            .expect("a new zone");
        node.take(staged);
        node.flush();
        node
    }

    fn take(&mut self, staged: grapevine_replication::Staged) {
        self.writes.extend(staged.writes.iter().cloned());
        self.writes.extend(self.replica.commit(staged).writes);
        if self.writes.len() > GROUP {
            self.flush();
        }
        self.versions.push(VersionName::of(self.served()));
    }

    fn flush(&mut self) {
        self.store.commit(&[&std::mem::take(&mut self.writes)]).expect("a commit");
    }

    fn edit(&mut self, changes: &[Change]) {
        let source = EditSource::new(EditOrigin::Api);
        let request = EditRequest { changes, mode: EditMode::Unordered, serial: None, source: &source };
        let group = self.replica.stage_edits(&origin(), &[request], ActorId([1; 16]), 2).expect("there is a zone");
        self.take(group.staged.expect("it changes something"));
    }

    /// Edits of single records: some add, some remove, some add again.
    fn edit_often(&mut self, count: u32) {
        for number in 0..count {
            let record = address(&format!("edit{}", number / 2 % 1000), 7);
            match number % 2 {
                0 => self.edit(&[Change::Add(record)]),
                _ => self.edit(&[Change::Remove(record.key())]),
            }
        }
        self.flush();
    }

    fn restart(&mut self) {
        self.flush();
        // A store can be opened again only after it was closed, so another one replaces it in the meantime.
        let aside = directory();
        self.store = Store::open(aside.path()).expect("a new store").0;
        let (store, saved) = Store::open(self.directory.path()).expect("the store opens again");
        self.store = store;
        self.store.retain(self.retention);
        self.replica = Replica::load(saved, &TABLES).0;
        self.writes = self.replica.record_start();
        self.flush();
    }

    fn served(&self) -> &Zone {
        self.replica.served().get(&origin()).expect("the zone")
    }

    /// The version before this number of edits.
    fn find(&mut self, ago: usize) -> Result<FoundVersion, MissingVersion> {
        let wanted = self.versions[self.versions.len() - 1 - ago];
        let served = self.served().clone();
        let found = find_version(Some(&served), wanted, |older_than| {
            self.store.history(&HistoryQuery { set: None, zone: Some(origin()), older_than, limit: PAGE })
        })?;
        assert_eq!(VersionName::of(&found.zone), wanted);
        Ok(found)
    }
}

#[test]
fn versions_are_found_beyond_a_bulk_edit_and_after_a_restart_and_not_beyond_retention() {
    let mut node = Node::new(1000, Retention::default());
    let first = node.served().clone();
    let bulk: Vec<Change> = (0..5000).map(|number| Change::Add(address(&format!("bulk{number}"), number))).collect();
    node.edit(&bulk);
    node.edit_often(1000);
    for restarted in [false, true] {
        for (ago, records) in [(1, 6003), (40, 6002), (1000, 6002), (1001, 1002)] {
            let found = node.find(ago).expect("it is in the history");
            assert_eq!(found.zone.record_count(), records, "{ago} edits ago");
        }
        let found = node.find(1001).expect("it is in the history");
        assert_eq!((&found.zone, found.added_since.len()), (&first, 5000 + 500));
        if !restarted {
            node.restart();
        }
    }
    // Each new entry removes some old ones.
    node.store.retain(Retention { edits: 100, ..Retention::default() });
    node.edit_often(200);
    assert!(node.find(90).is_ok());
    let missing = node.find(1000).expect_err("it is not kept any more");
    assert_matches!(missing.end, Some(Unreachable::Begins(_)), "{missing:?}");
}

#[test]
#[ignore = "manual: cargo test --profile sim -p grapevine-io -- --ignored --nocapture in_a_million"]
fn going_back_20000_edits_in_a_million_records_takes_less_than_a_second() {
    let timed = |what: &str, began: Instant| {
        let took = began.elapsed();
        println!("{what}: {:.1} ms", took.as_secs_f64() * 1000.0);
        took
    };
    for records in [1000, 1_000_000] {
        println!("{records} records");
        let mut node = Node::new(records, Retention { edits: 30_000, ..Retention::default() });
        let bulk = (0..100_000).map(|number| Change::Add(address(&format!("bulk{number}"), number)));
        let bulk: Vec<Change> = bulk.collect();
        let began = Instant::now();
        node.edit(&bulk);
        timed("an edit of 100,000 records, applied", began);
        let entry = node.writes.iter().find_map(|write| match write {
            Write::History { entry, .. } => Some(entry.clone()),
            _ => None,
        });
        let entry = entry.expect("the edit is told to the history");
        let packed = lz4_flex::block::compress(&grapevine_dns::codec::encode(&*entry)).len();
        println!("its entry: {packed} bytes on disk, {:?} in memory", entry.delta.as_ref().map(|delta| delta.weight()));
        let began = Instant::now();
        node.flush();
        timed("its write", began);
        node.edit_often(20_000);
        for restarted in [false, true] {
            for ago in [1, 40, 1000, 20_000, 20_001] {
                let began = Instant::now();
                let found = node.find(ago).expect("it is in the history");
                let took = timed(&format!("{ago} edits ago (restarted: {restarted})"), began);
                assert!(took < Duration::from_secs(1));
                drop(found);
            }
            if !restarted {
                node.restart();
            }
        }
        let source = EditSource::new(EditOrigin::Api);
        let staged = node
            .replica
            .stage_delete(&origin(), Author { source, actor: ActorId([1; 16]), wall_ms: 3 })
            .expect("there is a zone");
        node.writes.extend(staged.writes.iter().cloned());
        let began = Instant::now();
        let changed = node.replica.commit(staged);
        timed("the zone's deletion, applied", began);
        node.writes.extend(changed.writes);
        let began = Instant::now();
        node.flush();
        timed("its write", began);
    }
}
