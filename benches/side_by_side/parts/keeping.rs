//! The cost of the query log, and of searching it.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant, UNIX_EPOCH};

use grapevine_answering::querylog::{AnswerSource, QuerySearch, WantedClients, WantedNames};
use grapevine_dns::zone::{Name, RecordType};
use grapevine_io::metrics::Metrics;
use grapevine_io::query_store::{NotedAnswer, QuerySettings, QueryStore};

use super::answering::{SMALL, compare, table};
use crate::Options;
use crate::answers::{MODERATE, SATURATION};
use crate::report::{Bound, Report, spread};
use crate::samples::Spread;
use crate::servers::Kind;
use crate::zones::Asks;

/// The queries that are searched: those of an office in a month.
const KEPT: u64 = 20_000_000;
const CLIENTS: u64 = 300;
const NAMES: u64 = 200_000;
const MONTH_MS: u64 = 30 * 86_400_000;

/// The query log costs an answer at most this much more, in microseconds.
const MAX_COST_US: f64 = 0.3;
/// The first search, and the next ones, in seconds.
const MAX_FIRST_S: f64 = 1.0;
const MAX_NEXT_S: f64 = 0.2;

pub(crate) fn queries(options: &Options) -> io::Result<()> {
    let (kinds, at) = ([Kind::Grapevine, Kind::Keeping], [SATURATION, MODERATE]);
    let samples = compare(options, SMALL, &kinds, &at, Asks::Plain, None)?;
    let mut report = Report::new("queries", "Query log");
    table(&mut report, &samples, &kinds, &at);
    if let Some(more) = samples.difference(SATURATION.total, Kind::Keeping, Kind::Grapevine) {
        let bound = Bound::AtMost(MAX_COST_US);
        report.goal(
            "µs more for an answer at saturation",
            &bound.to_string(),
            &spread(more, 2),
            bound.holds(more.median),
        );
    }
    let directory = tempfile::tempdir()?;
    searches(directory.path(), &mut report)?;
    report.finish(options.into.as_deref())
}

fn searches(directory: &Path, report: &mut Report) -> io::Result<()> {
    let settings = QuerySettings {
        keep: Duration::from_millis(2 * MONTH_MS),
        bytes: 4 << 30,
        is_on_disk: true,
        directory: directory.join("queries"),
        ..QuerySettings::default()
    };
    let store = QueryStore::new(None, Arc::new(Metrics::default())).start()?;
    store.configure(settings.clone());
    fill(&store);
    store.write();
    drop(store);
    let files = std::fs::read_dir(&settings.directory)?.map(|file| Ok(file?.metadata()?.len()));
    let bytes = files.sum::<io::Result<u64>>()?;
    // As root, the first search has to read from the disk.
    let _ = std::fs::write("/proc/sys/vm/drop_caches", "1");

    let store = QueryStore::new(None, Arc::new(Metrics::default())).start()?;
    store.configure(settings);
    let rare = Some(WantedNames::Below(name(NAMES - 7)));
    let client = Some(WantedClients { networks: vec![address(CLIENTS - 9).into()], ..WantedClients::default() });
    let mut rows = Vec::new();
    for (what, names, clients) in [
        ("a rare name", rare.clone(), None),
        ("the quietest client", None, client.clone()),
        ("both", rare, client),
        ("a substring", Some(WantedNames::With(b"zzz".to_vec())), None),
    ] {
        let wanted = QuerySearch { names, clients, until_ms: u64::MAX, limit: 100, ..QuerySearch::default() };
        let search = || {
            let began = Instant::now();
            (store.search(&wanted).queries.len(), began.elapsed().as_secs_f64())
        };
        let (found, first) = search();
        let next = Spread::of((0..5).map(|_| search().1).collect()).expect("there are some");
        rows.push(vec![what.to_owned(), found.to_string(), format!("{first:.3}"), spread(next, 3)]);
        for (when, took, bound) in [("first", first, MAX_FIRST_S), ("next", next.median, MAX_NEXT_S)] {
            let bound = Bound::AtMost(bound);
            let goal = format!("seconds for the {when} search for {what}");
            report.goal(&goal, &bound.to_string(), &format!("{took:.3}"), bound.holds(took));
        }
    }
    report.say(&format!(
        "{KEPT} queries of {CLIENTS} clients for {NAMES} names in 30 days take {} MB on disk, {:.1} bytes each.",
        bytes / 1_000_000,
        bytes as f64 / KEPT as f64
    ));
    report.table(&["search for", "found", "first time, s", "again, s"], &rows);
    Ok(())
}

/// Notes the queries as threads that answer do.
fn fill(store: &QueryStore) {
    const BATCH: u64 = 50_000;
    let now_ms = UNIX_EPOCH.elapsed().expect("it is later than 1970").as_millis() as u64;
    let (tap, mut random) = (store.new_tap(), 88_172_645_463_325_252_u64);
    let mut next = || {
        random ^= random << 13;
        random ^= random >> 7;
        random ^= random << 17;
        random
    };
    let names: Vec<Name> = (0..NAMES).map(name).collect();
    // Some names and clients are much more frequent than others.
    let rank = |random: u64, of: u64| (of as f64).powf((random >> 11) as f64 / (1_u64 << 53) as f64) as u64 - 1;
    for batch in 0..KEPT / BATCH {
        let mut noted = tap.begin().expect("queries are kept");
        for query in batch * BATCH..(batch + 1) * BATCH {
            let rtype = [1, 1, 28, 65][(next() % 4) as usize];
            let number = rank(next(), NAMES);
            // Each name has one address of each family, which does not compress.
            let answered = u128::from(number + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835).to_le_bytes();
            noted.note(NotedAnswer {
                addresses: answered[..match rtype {
                    1 => 4,
                    28 => 16,
                    _ => 0,
                }]
                    .into(),
                at_ms: now_ms - MONTH_MS + query * (MONTH_MS / KEPT),
                client: address(rank(next(), CLIENTS)),
                hardware: None,
                name: names[number as usize].as_wire().into(),
                rtype: RecordType(rtype),
                rcode: if next() % 9 == 0 { 3 } else { 0 },
                source: if next() % 5 == 0 { AnswerSource::Own } else { AnswerSource::Cache },
                took_us: (next() % 90) as u32,
            });
        }
        drop(noted);
        // A search takes what waits.
        store.search(&QuerySearch::default());
    }
}

fn address(client: u64) -> std::net::IpAddr {
    std::net::Ipv4Addr::from_bits(0x0a00_0000 + client as u32).into()
}

/// A name as web sites have them: a host, and a word of several letters.
fn name(number: u64) -> Name {
    const HOSTS: [&str; 8] = ["www", "api", "cdn", "static", "img", "telemetry", "device-metrics", "push"];
    const DOMAINS: [&str; 4] = ["com", "net", "org", "example"];
    let mixed = (number + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let letter = |at: u64| char::from(b'a' + (mixed >> (5 * at) & 31).min(25) as u8);
    let word: String = (0..5 + mixed % 7).map(letter).collect();
    let (host, domain) = (HOSTS[(mixed >> 60) as usize % 8], DOMAINS[(mixed >> 58) as usize % 4]);
    format!("{host}.{word}{number}.{domain}").parse().expect("a name")
}
