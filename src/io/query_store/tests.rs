//! Queries come back as they were kept, whatever happens to the node, its disk and its clients.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use grapevine_answering::querylog::{AnswerSource, FoundQueries, GapCause, QuerySearch, WantedClients};
use grapevine_dns::zone::{Name, RecordType};

use super::journal::{Journal, find};
use super::*;
use crate::host::wall_ms;
use crate::metrics::{Metrics, UpstreamTime};

const DAY: Duration = Duration::from_hours(24);

fn settings(directory: &Path) -> QuerySettings {
    QuerySettings {
        keep: DAY,
        bytes: 64 << 20,
        is_on_disk: true,
        directory: directory.join("queries"),
        ..QuerySettings::default()
    }
}

fn store(settings: QuerySettings) -> Arc<QueryStore> {
    let store = QueryStore::new(None, Arc::new(Metrics::default())).start().expect("a thread");
    store.configure(settings);
    store
}

fn answer(name: &str, last: u8, at_ms: u64) -> NotedAnswer {
    NotedAnswer {
        at_ms,
        client: [192, 0, 2, last].into(),
        hardware: None,
        name: name.parse::<Name>().expect("a name").as_wire().into(),
        rtype: RecordType::A,
        rcode: 0,
        source: AnswerSource::Cache,
        took_us: 30,
        addresses: [192, 0, 2, 80][..].into(),
    }
}

/// A name that cannot be compressed.
fn random(number: u64) -> String {
    format!("{:016x}.example.", number.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15))
}

/// Waits until the thread of a store does not write any more.
fn end(store: Arc<QueryStore>) {
    let (left, began) = (Arc::downgrade(&store), Instant::now());
    drop(store);
    while left.strong_count() > 0 {
        assert!(began.elapsed() < Duration::from_mins(1), "the thread still works");
        std::thread::yield_now();
    }
}

fn note(store: &QueryStore, answers: impl Iterator<Item = NotedAnswer>) {
    let tap = store.new_tap();
    let mut answers = answers.peekable();
    while answers.peek().is_some() {
        let mut batch = tap.begin().expect("queries are kept");
        answers.by_ref().take(50_000).for_each(|answer| batch.note(answer));
        drop(batch);
        // A search takes what waits.
        store.search(&QuerySearch::default());
    }
}

fn all(store: &QueryStore) -> FoundQueries {
    store.search(&QuerySearch { until_ms: u64::MAX, limit: 1_000_000, ..QuerySearch::default() })
}

#[test]
fn queries_survive_a_restart_and_vanish_when_they_are_not_wanted() {
    let directory = tempfile::tempdir().expect("a directory");
    let wanted = settings(directory.path());
    let first = store(wanted.clone());
    note(&first, (0..50).map(|number| answer(&format!("WWW{number}.example"), 17, wall_ms() - 4000)));
    first.write();
    let kept = all(&first).queries;
    assert_eq!(kept.len(), 50);
    end(first);

    let second = store(wanted.clone());
    assert_eq!(all(&second).queries, kept);
    assert_eq!(second.figures(&search_all()).sum.queries, 50);
    note(&second, std::iter::once(answer("later.example", 18, wall_ms() - 3000)));
    assert_eq!(second.figures(&search_all()).sum.clients.iter().map(|(_, count)| count).sum::<u64>(), 51);

    // With less detail, nothing of before may be found.
    second.configure(QuerySettings { addresses: ClientDetail::None, ..wanted.clone() });
    assert_eq!(all(&second).queries, []);
    note(&second, std::iter::once(answer("private.example", 18, wall_ms())));
    assert_eq!(all(&second).queries[0].client.address, None);
    second.write();
    assert!(wanted.directory.exists());
    second.configure(QuerySettings { keep: Duration::ZERO, ..wanted.clone() });
    assert!(!wanted.directory.exists() && all(&second).queries.is_empty() && second.new_tap().begin().is_none());
}

#[test]
fn files_that_were_cut_off_cost_only_their_own_queries() {
    let directory = tempfile::tempdir().expect("a directory");
    let wanted = settings(directory.path());
    let first = store(wanted.clone());
    // The second half is in a block of its own.
    note(&first, (0..70_000).map(|number| answer(&format!("n{number}.example"), 17, wall_ms() - 4000)));
    first.write();
    end(first);
    let files = || std::fs::read_dir(&wanted.directory).expect("it is there").map(|file| file.expect("a file").path());
    assert_eq!(files().count(), 4, "a whole block, the one that grows, the figures and the clock");
    let open = wanted.directory.join("open.queries");
    let bytes = std::fs::read(&open).expect("the block that grows");
    std::fs::write(&open, &bytes[..bytes.len() / 2]).expect("it can be written");
    std::fs::write(wanted.directory.join("figures.queries"), b"garbage").expect("it can be written");
    let second = store(wanted.clone());
    assert_eq!(all(&second).queries.len(), 1 << 16);
    assert_eq!(second.figures(&search_all()).sum.queries, 1 << 16);
}

#[test]
fn statistics_with_a_damaged_length_are_counted_again() {
    let directory = tempfile::tempdir().expect("a directory");
    let wanted = settings(directory.path());
    let first = store(wanted.clone());
    note(&first, std::iter::once(answer("www.example", 17, wall_ms() - 4000)));
    first.write();
    end(first);
    let path = wanted.directory.join("figures.queries");
    let mut bytes = std::fs::read(&path).expect("the statistics");
    let length = bytes.windows(5).position(|it| it == b"\x0d\x03www").expect("the name after its length");
    bytes[length..][..9].copy_from_slice(b"\xfd\xff\xff\xff\xff\xff\xff\xff\xff");
    std::fs::write(&path, bytes).expect("it can be written");
    assert_eq!(store(wanted).figures(&search_all()).sum.queries, 1);
}

#[test]
fn a_disk_that_takes_nothing_costs_no_query_that_fits_into_memory() {
    let directory = tempfile::tempdir().expect("a directory");
    let wanted = settings(directory.path());
    std::fs::write(&wanted.directory, b"").expect("a file in place of the directory");
    let store = store(wanted.clone());
    note(&store, (0..100_000).map(|number| answer(&format!("n{number}.example"), 17, wall_ms() - 4000)));
    store.write();
    let found = all(&store);
    assert_eq!(found.queries.len(), 100_000);
    assert!(found.kept.problem.is_some());
    std::fs::remove_file(&wanted.directory).expect("it is there");
    store.write();
    assert_eq!(all(&store).kept.problem, None);
    assert!(wanted.directory.exists());
}

#[test]
fn a_client_that_floods_the_node_costs_its_own_queries_first() {
    let directory = tempfile::tempdir().expect("a directory");
    let wanted = QuerySettings { bytes: 3 << 20, is_on_disk: false, ..settings(directory.path()) };
    let store = store(wanted);
    let before = wall_ms() - 3_600_000;
    // An hour of a quiet house, in a full block.
    note(&store, (0..1 << 16).map(|number| answer(&random(number), (number % 9) as u8, before + number * 50)));
    for round in 0..8 {
        // The others go on asking.
        note(&store, (0..50).map(|number| answer(&random(number), 7, wall_ms())));
        note(&store, (0..1 << 16).map(|number| answer(&format!("{round}.{}", random(number)), 99, wall_ms())));
    }
    let found = all(&store);
    let of_house = found.queries.iter().filter(|query| query.client.address != Some([192, 0, 2, 99].into())).count();
    assert_eq!(of_house, (1 << 16) + 8 * 50);
    let flood = found
        .kept
        .gaps
        .iter()
        .find(|gap| matches!(gap.cause, GapCause::Flood(client) if client.address == Some([192, 0, 2, 99].into())));
    assert!(flood.is_some_and(|gap| gap.queries >= 4 << 16), "{:?}", found.kept.gaps);
}

fn search_all() -> QuerySearch {
    QuerySearch { until_ms: u64::MAX, limit: 1_000_000, ..QuerySearch::default() }
}

#[test]
fn the_oldest_queries_make_room_and_the_newest_come_first() {
    let directory = tempfile::tempdir().expect("a directory");
    let store = store(QuerySettings { bytes: 2 << 20, is_on_disk: false, ..settings(directory.path()) });
    let begin = wall_ms() - 4_000_000;
    note(&store, (0..300_000).map(|number| answer(&random(number), (number % 9) as u8, begin + number * 10)));
    let of_client = WantedClients { networks: vec!["192.0.2.3/32".parse().expect("a network")], ..Default::default() };
    let one = QuerySearch { clients: Some(of_client), ..search_all() };
    let (counted, found) = (store.figures(&one).sum, store.search(&one).queries);
    assert_eq!((counted.queries, counted.clients.iter().count()), (found.len() as u64, 1));
    let found = store.search(&QuerySearch { limit: 3, ..search_all() });
    let names: Vec<String> = found.queries.iter().map(|query| query.name.to_string()).collect();
    assert_eq!(names, [299_999, 299_998, 299_997].map(random));
    assert!(found.kept.since_ms > Some(begin), "{:?}", found.kept);
    assert_eq!(store.figures(&search_all()).sum.queries, 300_000, "figures last longer");
}

#[test]
fn figures_have_what_upstreams_took() {
    let directory = tempfile::tempdir().expect("a directory");
    let metrics = Arc::new(Metrics::default());
    let store = QueryStore::new(None, metrics.clone()).start().expect("a thread");
    let time = |took_us| UpstreamTime { at_ms: wall_ms(), address: "192.0.2.53".into(), took_us };
    metrics.upstream_times.note(|| time(Some(1)));
    store.configure(settings(directory.path()));
    metrics.upstream_times.note(|| time(Some(20_000)));
    metrics.upstream_times.note(|| time(None));
    let upstreams = store.figures(&search_all()).sum.upstreams;
    assert_eq!(upstreams.values().map(|upstream| (upstream.asked, upstream.failed)).collect::<Vec<_>>(), [(2, 1)]);
}

const DAY_MS: u64 = 86_400_000;
/// The right time in tests with a simulated clock.
const TODAY_MS: u64 = 20_000 * DAY_MS;

/// One run of a node that keeps queries for a week. It answers one query at the start. Returns the number of stored queries and
/// the number in the statistics at its end.
fn run(directory: &Path, start_ms: u64, length: Duration) -> (usize, u64) {
    let mut journal = Journal::open(QuerySettings { keep: 7 * DAY, ..settings(directory) }, start_ms);
    journal.add(&mut vec![answer("www.example", 17, start_ms)], None);
    let end_ms = start_ms + length.as_millis() as u64;
    let (written, result) =
        journal.tidy(end_ms, tokio::time::Instant::now() + length, true).expect("it is on disk").write();
    result.expect("the disk takes it");
    journal.written(written);
    let found = find(journal.begin_search(&search_all()), &search_all(), journal.span(end_ms));
    (found.queries.len(), journal.figures(end_ms).between(0, u64::MAX).0.queries)
}

#[test]
fn starts_with_a_wrong_clock_delete_no_queries_and_no_figures() {
    let minute = Duration::from_mins(1);
    for wrong_ms in [TODAY_MS - 2 * DAY_MS, 1000, TODAY_MS + 10 * DAY_MS, 2 * TODAY_MS] {
        let directory = tempfile::tempdir().expect("a directory");
        run(directory.path(), TODAY_MS, minute);
        assert_eq!(run(directory.path(), wrong_ms, minute), (2, 2), "{wrong_ms}");
        assert_eq!(run(directory.path(), wrong_ms + 120_000, minute), (3, 3), "{wrong_ms}");
        // Queries with a time in 1970 have expired.
        let left = if wrong_ms == 1000 { 2 } else { 4 };
        assert_eq!(run(directory.path(), TODAY_MS + 600_000, minute), (left, left as u64), "{wrong_ms}");
    }
}

#[test]
fn queries_expire_once_the_clock_has_run_steadily() {
    let directory = tempfile::tempdir().expect("a directory");
    let hour = Duration::from_hours(1);
    run(directory.path(), TODAY_MS, hour);
    assert_eq!(run(directory.path(), TODAY_MS + 10 * DAY_MS, DAY + hour).0, 1, "after a long downtime");
    run(directory.path(), 2 * TODAY_MS, hour);
    assert_eq!(run(directory.path(), TODAY_MS + 12 * DAY_MS, 8 * DAY).0, 0, "also those with a time in the future");
}

#[test]
fn figures_have_no_expired_clients_after_a_long_downtime() {
    let directory = tempfile::tempdir().expect("a directory");
    run(directory.path(), TODAY_MS, Duration::from_mins(1));
    for (now_ms, clients) in [(TODAY_MS + 60 * DAY_MS, 0), (TODAY_MS + DAY_MS, 1)] {
        let mut journal = Journal::open(QuerySettings { keep: 7 * DAY, ..settings(directory.path()) }, now_ms);
        assert_eq!(journal.figures(now_ms).clients().count(), clients);
    }
}

#[test]
fn queries_expire_on_a_node_that_never_runs_for_long() {
    let directory = tempfile::tempdir().expect("a directory");
    let stored: Vec<_> =
        (0..20).map(|number| run(directory.path(), TODAY_MS + number * DAY_MS / 2, DAY / 2).0).collect();
    assert!(stored[19] < 16);
}

#[test]
fn a_restart_removes_the_log_only_if_it_has_more_detail_than_permitted() {
    use ClientDetail::{Networks, None, Whole};
    for (before, after) in [Whole, Networks, None].into_iter().flat_map(|a| [Whole, Networks, None].map(|b| (a, b))) {
        let directory = tempfile::tempdir().expect("a directory");
        let wanted = |addresses| QuerySettings { addresses, ..settings(directory.path()) };
        let first = store(wanted(before));
        note(&first, std::iter::once(answer("www.example", 17, wall_ms() - 4000)));
        first.write();
        end(first);
        let second = store(wanted(after));
        let left = u64::from(after <= before);
        let found = (all(&second).queries.len() as u64, second.figures(&search_all()).sum.queries);
        assert_eq!(found, (left, left), "{before:?} to {after:?}");
        assert_eq!(wanted(after).directory.join("000000000000.queries").exists(), left == 1);
    }
}

#[test]
fn a_restart_without_a_log_on_disk_removes_the_files() {
    let directory = tempfile::tempdir().expect("a directory");
    let on = settings(directory.path());
    for off in [QuerySettings { keep: Duration::ZERO, ..on.clone() }, QuerySettings { is_on_disk: false, ..on.clone() }]
    {
        run(directory.path(), wall_ms(), Duration::ZERO);
        end(store(off));
        assert!(!on.directory.exists());
    }
}

#[test]
fn statistics_leave_out_queries_that_are_dated_in_the_future() {
    let directory = tempfile::tempdir().expect("a directory");
    let store = store(settings(directory.path()));
    let (past, future) = (wall_ms() - 4000, wall_ms() + 3 * 3_600_000);
    note(&store, [answer("past.example", 17, past), answer("future.example", 17, future)].into_iter());
    assert_eq!(store.figures(&search_all()).sum.queries, 1);
}

#[test]
fn the_statistics_of_one_client_omit_expired_queries_that_are_still_stored() {
    let directory = tempfile::tempdir().expect("a directory");
    let store = QueryStore::new(None, Arc::new(Metrics::default()));
    store.configure(settings(directory.path()));
    let (expired, recent) = (wall_ms() - DAY_MS - 60_000, wall_ms() - 4000);
    note(&store, [answer("expired.example", 17, expired), answer("recent.example", 17, recent)].into_iter());
    let client = WantedClients { networks: vec!["192.0.2.17/32".parse().expect("a network")], ..Default::default() };
    let sum = store.figures(&QuerySearch { clients: Some(client), ..search_all() }).sum;
    assert_eq!(Vec::from_iter(sum.names.iter().map(|(name, _)| name.to_string())), ["recent.example."]);
}

#[test]
fn a_log_that_has_left_the_disk_reports_no_disk_problem() {
    let directory = tempfile::tempdir().expect("a directory");
    let wanted = settings(directory.path());
    std::fs::write(&wanted.directory, b"").expect("a file in place of the directory");
    let store = store(wanted.clone());
    store.write();
    assert!(all(&store).kept.problem.is_some());
    store.configure(QuerySettings { is_on_disk: false, ..wanted });
    assert_eq!(all(&store).kept.problem, None);
}
