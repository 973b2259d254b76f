//! The history on disk: in order, by zone, and within its limits.

use grapevine_dns::zone::{Name, ZoneDelta};
use grapevine_replication::{
    Authorship, Cause, Dot, EditSource, HistoryEntry, HistoryHead, HistoryPage, HistoryQuery, Hlc,
};

use super::disk::small_disk;
use super::*;

fn entry(zone: &str, serial: u64, at_ms: u64) -> Write {
    let zone: Name = zone.parse().expect("a name");
    let (incarnation, version) = (Some(ZONE), VersionVector::new());
    let entry = HistoryEntry {
        zone,
        incarnation,
        before: Some(serial - 1),
        after: Some(serial),
        version: [7; 8],
        at_ms,
        cause: Cause::State,
        removed: 0,
        added: 1,
        delta: None,
    };
    Write::History { entry: Arc::new(entry), head: HistoryHead { incarnation, version, serial, count: serial } }
}

fn serials(page: &HistoryPage) -> Vec<u64> {
    page.entries.iter().filter_map(|(_, entry)| entry.after).collect()
}

fn query(zone: &str, limit: usize) -> HistoryQuery {
    HistoryQuery { set: None, zone: Some(zone.parse().expect("a name")), older_than: None, limit }
}

#[test]
fn entries_come_back_by_zone_the_newest_first_and_page_by_page() {
    let directory = directory();
    let (mut store, _) = Store::open(directory.path()).expect("a new store");
    for serial in 1..=5 {
        store.commit(&[&[entry("a.", serial, serial), entry("b.", serial + 10, serial)]]).expect("a commit");
    }
    // An entry that is written again after another failure is stored once.
    store.commit(&[&[entry("a.", 4, 9), entry("a.", 5, 9)]]).expect("a commit");
    let (mut store, saved) = reopen(store, &directory);
    let first = store.history(&query("a.", 3)).expect("a page");
    assert_eq!((serials(&first), first.more), (vec![5, 4, 3], true));
    let older_than = first.entries.last().map(|(number, _)| *number);
    let rest = store.history(&HistoryQuery { older_than, ..query("a.", 3) }).expect("a page");
    assert_eq!((serials(&rest), rest.more), (vec![2, 1], false));
    assert_eq!(store.history(&query("c.", 3)).expect("a page"), HistoryPage::default());
    let all = store.history(&HistoryQuery { zone: None, ..query("a.", 3) }).expect("a page");
    assert_eq!((serials(&all), all.more), (vec![15, 5, 14], true));
    let heads: Vec<(String, u64)> =
        saved.histories.iter().map(|(zone, head)| (zone.to_string(), head.serial)).collect();
    assert_eq!(heads, [("a.".to_owned(), 5), ("b.".to_owned(), 15)]);
}

#[test]
fn a_start_with_the_clock_far_ahead_deletes_no_history() {
    let directory = directory();
    for (serial, at_ms) in [(1, 1000), (2, 1000 + 2 * Retention::default().keep_ms)] {
        let (mut store, _) = Store::open(directory.path()).expect("a store");
        store.commit(&[&[entry("a.", serial, at_ms)]]).expect("a commit");
        assert_eq!(serials(&store.history(&query("a.", 100)).expect("a page")).len() as u64, serial);
    }
}

#[test]
fn old_entries_go_by_number_by_age_and_by_room() {
    let directory = directory();
    let (mut store, _) = Store::open(directory.path()).expect("a new store");
    store.retain(Retention { edits: 4, ..Retention::default() });
    for serial in 1..=9 {
        store.commit(&[&[entry("a.", serial, 1000)]]).expect("a commit");
    }
    assert_eq!(serials(&store.history(&query("a.", 100)).expect("a page")), [9, 8, 7, 6]);

    // An entry of another zone also removes old ones.
    store.retain(Retention { keep_ms: 0, ..Retention::default() });
    store.commit(&[&[entry("b.", 1, 1501)]]).expect("a commit");
    assert_eq!(serials(&store.history(&query("a.", 100)).expect("a page")), [0u64; 0]);
    assert_eq!(serials(&store.history(&query("b.", 100)).expect("a page")), [1]);

    store.retain(Retention { bytes: 1000, ..Retention::default() });
    for serial in 2..=100 {
        store.commit(&[&[entry("b.", serial, 1501)]]).expect("a commit");
    }
    let kept = serials(&store.history(&query("b.", 1000)).expect("a page"));
    assert!(kept.len() < 30 && kept[0] == 100, "{kept:?}");
    assert!(kept.array_windows().all(|[a, b]| *a == *b + 1), "what is kept has no gaps: {kept:?}");
}

#[test]
fn a_store_of_before_histories_were_kept_opens() {
    let directory = directory();
    let (mut store, saved) = Store::open(directory.path()).expect("a new store");
    assert!(saved.histories.is_empty());
    assert_eq!(store.history(&query("a.", 5)).expect("an empty page"), HistoryPage::default());
}

#[test]
fn a_damaged_row_of_totals_never_makes_new_entries_replace_old_ones() {
    let directory = directory();
    let (mut store, _) = Store::open(directory.path()).expect("a new store");
    let commit = |store: &mut Store, serial| store.commit(&[&[entry("a.", serial, 1000)]]).expect("a commit");
    (1..=5).for_each(|serial| commit(&mut store, serial));
    for (serial, row) in [(6, Some(&b"damaged"[..])), (7, None)] {
        drop(store);
        let database = Database::open(directory.path().join("grapevine.redb")).expect("a database");
        let transaction = database.begin_write().expect("a transaction");
        {
            let mut meta = transaction.open_table(rows::META).expect("the table");
            match row {
                Some(row) => drop(meta.insert(rows::META_HISTORY, row).expect("a write")),
                None => drop(meta.remove(rows::META_HISTORY).expect("a write")),
            }
        }
        transaction.commit().expect("a commit");
        drop(database);
        store = Store::open(directory.path()).expect("the store opens").0;
        commit(&mut store, serial);
        let kept = serials(&store.history(&query("a.", 100)).expect("a page"));
        assert!(kept.iter().copied().eq((1..=serial).rev()), "{kept:?}");
    }
    // The bytes were counted again, too.
    store.retain(Retention { bytes: 1, ..Retention::default() });
    commit(&mut store, 8);
    assert_eq!(serials(&store.history(&query("a.", 100)).expect("a page")), [8]);
}

#[test]
fn a_damaged_entry_does_not_keep_the_ones_after_it() {
    let directory = directory();
    let (mut store, _) = Store::open(directory.path()).expect("a new store");
    for serial in 1..=3 {
        store.commit(&[&[entry("a.", serial, 1000)]]).expect("a commit");
    }
    drop(store);
    let database = Database::open(directory.path().join("grapevine.redb")).expect("a database");
    let transaction = database.begin_write().expect("a transaction");
    transaction.open_table(rows::HISTORY).expect("the table").insert(0, &b"damaged"[..]).expect("a write");
    transaction.commit().expect("a commit");
    drop(database);
    let mut store = Store::open(directory.path()).expect("the store opens").0;
    assert!(store.history(&query("a.", 100)).expect_err("it is told").to_string().contains("entry 0 of the history"));
    store.retain(Retention { edits: 3, ..Retention::default() });
    store.commit(&[&[entry("a.", 4, 1000)]]).expect("a commit");
    assert_eq!(serials(&store.history(&query("a.", 100)).expect("a page")), [4, 3, 2]);
}

#[test]
fn observations_push_out_no_edit_and_old_ones_are_joined() {
    let observation = |serial| {
        let Write::History { entry: edit, head } = entry("a.", serial, 1000) else { panic!("an entry") };
        let dot = Dot { actor: grapevine_replication::ActorId([1; 16]), seq: serial };
        let made = Authorship { dot, hlc: Hlc::default(), serial, source: EditSource::observation() };
        let entry = HistoryEntry { cause: Cause::Edit(made), version: [8; 8], ..HistoryEntry::clone(&edit) };
        Write::History { entry: Arc::new(entry), head }
    };
    let directory = directory();
    let (mut store, _) = Store::open(directory.path()).expect("a new store");
    store.retain(Retention { edits: 3, bytes: 1000, ..Retention::default() });
    let edits = [1, 2, 500];
    let write = |serial| if edits.contains(&serial) { entry("a.", serial, 1000) } else { observation(serial) };
    store.commit(&[&(1..=1000).map(write).collect::<Vec<_>>()]).expect("a commit");
    let (mut store, saved) = reopen(store, &directory);
    let page = store.history(&query("a.", 1000)).expect("a page");
    assert_eq!(serials(&page), (744..=1000).rev().chain([500, 499, 2, 1]).collect::<Vec<_>>());
    assert!(page.entries.array_windows().all(|[a, b]| a.1.before == b.1.after), "the history has no gaps");
    assert_eq!(saved.last_edits, [("a.".parse().expect("a name"), (500, [7; 8]))]);

    store.retain(Retention { edits: 1, ..Retention::default() });
    store.commit(&[&[observation(1001)]]).expect("a commit");
    let kept = serials(&store.history(&query("a.", 1000)).expect("a page"));
    assert_eq!(kept[kept.len() - 3..], [745, 500, 499]);
}

/// The first entry of the zone `a.list`. It removes 8 MB of records of this type, which cannot be compressed.
fn large_entry(rtype: RecordType) -> (Write, HistoryEntry) {
    let Write::History { entry: small, head } = entry("a.list.", 1, 1000) else { panic!("an entry") };
    let mut random = blake3::Hasher::new().finalize_xof();
    let record = |_| {
        let mut rdata = [0; 4000];
        random.fill(&mut rdata);
        Record { owner: small.zone.clone(), rtype, ttl: 60, rdata: Rdata::new(rdata.as_slice()) }
    };
    let (mname, rname) = (Rdata::new([0].as_slice()), Rdata::new([0].as_slice()));
    let soa = Soa { ttl: 60, mname, rname, serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 1 };
    let delta = ZoneDelta { before: soa.clone(), after: soa, removed: (0..2000).map(record).collect(), added: vec![] };
    let entry = HistoryEntry { delta: Some(delta), ..HistoryEntry::clone(&small) };
    (Write::History { entry: Arc::new(entry.clone()), head }, entry)
}

#[test]
fn packed_rules_are_read_only_for_their_zone_and_count_against_the_limit() {
    let (_directory, mut store, disk) = small_disk();
    let (write, whole) = large_entry(RecordType::NAME_SET);
    store.commit(&[&[write, entry("b.", 1, 1000)]]).expect("a commit");
    disk.take_read_bytes();
    assert_eq!(serials(&store.history(&HistoryQuery { zone: None, ..query("b.", 9) }).expect("a page")), [1, 1]);
    assert!(disk.take_read_bytes() < 1 << 20, "a listing of all zones has read the rules");
    assert!(store.history(&query("a.list.", 9)).expect("a page").entries == [(0, whole)]);

    store.retain(Retention { bytes: 1 << 20, ..Retention::default() });
    store.commit(&[&[entry("b.", 2, 1000)]]).expect("a commit");
    assert_eq!(serials(&store.history(&HistoryQuery { zone: None, ..query("b.", 9) }).expect("a page")), [2, 1]);
    let mut backup = Vec::new();
    store.snapshot().expect("a snapshot").write(&BackupHead::new(7, "ns1", "test"), &mut backup).expect("a backup");
    assert!(backup.len() < 1 << 20, "the rules have outlasted their entry");
}

#[test]
fn new_entries_do_not_read_a_large_oldest_one() {
    let (_directory, mut store, disk) = small_disk();
    store.commit(&[&[large_entry(RecordType::TXT).0, entry("b.", 1, 1000)]]).expect("a commit");
    disk.take_read_bytes();
    (2..10).for_each(|serial| store.commit(&[&[entry("b.", serial, 1000)]]).expect("a commit"));
    let bytes = disk.take_read_bytes();
    assert!(bytes < 1 << 20, "{bytes} bytes");
}
