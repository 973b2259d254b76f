//! The parts about names of other zones: cached answers beside other resolvers, and a blocklist.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::answering::{ratios_to, table, versions};
use crate::answers::{At, Comparison, MODERATE, SATURATION, SLOW, rest};
use crate::load::{self, Pace};
use crate::report::{Bound, Report, cell};
use crate::samples::Samples;
use crate::servers::{Kind, Server, Setup, Source};
use crate::zones::{Asks, Model, Queries};
use crate::{Options, blocklist};

/// The first one only returns queries: no resolver can be faster.
const RESOLVERS: [Kind; 5] = [Kind::Echo, Kind::Grapevine, Kind::Unbound, Kind::Dnsmasq, Kind::Kresd];
const MODEL: Model = Model { zones: 1, names: 1000 };
/// So few queries that every resolver can cache all answers.
const QUERIES: usize = 1 << 12;
/// How long a server may take to its first answer.
const PATIENCE: Duration = Duration::from_mins(1);
const AT: [At; 2] = [SATURATION, MODERATE];
/// The rate at which a resolver asks the upstream about each name before it is measured.
const FIRST_RATE: u32 = 2000;
/// The upstream has the last of the ports.
const UPSTREAM_PORT: u16 = 50;

/// The resolvers for names that no cache has, and the number of these names.
const FORWARDERS: [Kind; 2] = [Kind::Grapevine, Kind::Unbound];
const NEW_NAMES: u32 = 1 << 18;
/// The number of questions, one after another, for the time that one takes.
const ALONE: usize = 300;
const LATENCY: &str = "added latency of a single query, ms";

/// The length of a blocklist, and the number of different queries for its names.
pub(super) const DOMAINS: u32 = 1_000_000;
const BLOCKED_QUERIES: u32 = 1 << 18;
const BLOCKERS: [Kind; 2] = [Kind::Grapevine, Kind::Unbound];
const LOADED: &str = "from the file to the first blocked answer, s";
const LOADED_AGAIN: &str = "after a restart, s";
const MEMORY: &str = "memory (PSS), MB";

/// Recursive queries, cache hits.
pub(crate) fn resolving(options: &Options) -> io::Result<()> {
    let scratch = tempfile::Builder::new().prefix("grapevine-bench-").tempdir()?;
    let upstream = start_upstream(options, scratch.path())?;
    let queries = MODEL.queries(QUERIES, Asks::Plain).recursive();
    let servers = start_resolvers(options, scratch.path(), &RESOLVERS, upstream.source(), queries.get(0), |server| {
        ask_once(server, &queries)
    })?;
    let mut samples = Samples::default();
    comparison(options, &RESOLVERS, &AT).take_turns(&servers, &queries, &mut samples)?;

    let mut report = Report::new("resolving", "Recursive queries, cache hits");
    report.say(&versions(&RESOLVERS));
    report.say(
        "All forward to the same server and do not validate. Every name has been queried before, so the answers come from \
         the caches. Grapevine knows 10,000 devices in 50 groups.",
    );
    table(&mut report, &samples, &RESOLVERS, &AT);
    ratios_to(&mut report, &samples, &RESOLVERS[2..], &AT);
    for at in AT {
        for &peer in &RESOLVERS[2..] {
            let what = format!("CPU per million at {}", at.title);
            report.ratio_goal(&what, &samples, at.total, peer, Bound::AtMost(0.8));
        }
    }
    report.finish(options.into.as_deref())
}

/// Names that no resolver has in its cache.
pub(crate) fn uncached(options: &Options) -> io::Result<()> {
    let scratch = tempfile::Builder::new().prefix("grapevine-bench-").tempdir()?;
    let upstream = start_upstream(options, scratch.path())?;
    // Each name is queried once, and has its address by a wildcard.
    let names = (0..NEW_NAMES).map(|name| format!("u{name:x}.w{}.{}", name % 10, MODEL.origin(0)));
    let queries = Queries::of_names(names).recursive();
    let mut samples = Samples::default();
    let servers = start_resolvers(options, scratch.path(), &FORWARDERS, upstream.source(), queries.get(0), rest)?;
    let at = [SLOW];
    comparison(options, &FORWARDERS, &at).take_turns(&servers, &queries, &mut samples)?;
    let mut next = queries.len() / 10 * 9;
    for _ in 0..options.rounds {
        for server in &servers {
            server.resume();
            let [asked, own] = [server.address, upstream.address].map(|address| {
                next += ALONE;
                load::median_latency(address, &queries, next - ALONE, ALONE)
            });
            server.pause();
            let added_ms = (asked?.as_secs_f64() - own?.as_secs_f64()) * 1e3;
            eprintln!("{:<10} one question alone: {added_ms:.2} ms more than the upstream", server.kind);
            samples.add(LATENCY, server.kind, added_ms);
        }
    }

    let mut report = Report::new("uncached", "Forwarding, cache misses");
    report.say(&versions(&FORWARDERS));
    report.say(
        "All forward to the same server and do not validate. Each name is queried once. The added latency excludes the upstream's own.",
    );
    table(&mut report, &samples, &FORWARDERS, &at);
    let row = |kind: Kind| vec![kind.to_string(), cell(samples.spread(LATENCY, kind), 2)];
    report.table(&["server", LATENCY], &FORWARDERS.map(row));
    ratios_to(&mut report, &samples, &FORWARDERS[1..], &at);
    report.ratio_goal("CPU per million", &samples, SLOW.total, Kind::Unbound, Bound::AtMost(0.9));
    report.finish(options.into.as_deref())
}

/// Names that no resolver has in its cache, from the root on.
pub(crate) fn root(options: &Options) -> io::Result<()> {
    let Some(internet) = std::env::var_os("SMALL_INTERNET").map(PathBuf::from) else {
        return Err(io::Error::other("this needs the small Internet of tests/internet: run scripts/bench root"));
    };
    let scratch = tempfile::Builder::new().prefix("grapevine-bench-").tempdir()?;
    let queries = Queries::of_names((0..NEW_NAMES).map(|name| format!("u{name:x}.hour.plain.bravo"))).recursive();
    let servers = start_resolvers(options, scratch.path(), &FORWARDERS, Source::Root(&internet), queries.get(0), rest)?;
    let (mut samples, at) = (Samples::default(), [SLOW]);
    comparison(options, &FORWARDERS, &at).take_turns(&servers, &queries, &mut samples)?;

    let mut report = Report::new("root", "Full recursion, cache misses");
    report.say(&versions(&FORWARDERS));
    report.say(
        "Both query the servers of a simulated Internet on the same core, and validate. Each name is queried once, in a zone that is not \
         signed, below a signed one.",
    );
    table(&mut report, &samples, &FORWARDERS, &at);
    ratios_to(&mut report, &samples, &FORWARDERS[1..], &at);
    report.ratio_goal("CPU per million", &samples, SLOW.total, Kind::Unbound, Bound::AtMost(1.4));
    report.finish(options.into.as_deref())
}

/// A blocklist.
pub(crate) fn blocklist(options: &Options) -> io::Result<()> {
    let scratch = tempfile::Builder::new().prefix("grapevine-bench-").tempdir()?;
    let upstream = start_upstream(options, scratch.path())?;
    let list = scratch.path().join("list");
    blocklist::write(&list, DOMAINS)?;
    let queries = blocklist::queries(DOMAINS, BLOCKED_QUERIES).recursive();
    let (mut samples, mut servers) = (Samples::default(), Vec::new());
    for (number, kind) in BLOCKERS.into_iter().enumerate() {
        let setup = Setup {
            source: Source::Upstream(upstream.address, Some((blocklist::ORIGIN, &list))),
            ..Setup::of_files(kind, scratch.path().join(kind.to_string()), options.port + number as u16, &[])
        };
        for key in [LOADED, LOADED_AGAIN] {
            let mut server = setup.start()?;
            let last = queries.get(queries.len() - 1);
            let Some(took) = server.await_that(last, PATIENCE, is_blocked)? else {
                eprintln!("{kind} does not block and is left out:\n{}", server.log());
                break;
            };
            rest(&server)?;
            samples.add(key, kind, took.as_secs_f64());
            let (held, peak) = (server.group.pss_mb()?, server.group.peak_mb()?);
            eprintln!("{kind:<10} {key}: {:.2}; {MEMORY}: {held:.0}; peak {peak:.0}", took.as_secs_f64());
            if key == LOADED_AGAIN {
                samples.add(MEMORY, kind, held);
                server.pause();
                servers.push(server);
            }
        }
    }
    comparison(options, &BLOCKERS, &AT).take_turns(&servers, &queries, &mut samples)?;

    let mut report = Report::new("blocklist", &format!("A blocklist of {DOMAINS} domains"));
    report.say(&versions(&BLOCKERS));
    report.say(
        "An RPZ file with two records for each domain. Half of the queries are for names below a domain. \
                Grapevine knows 10,000 devices in 50 groups.",
    );
    let row = |kind: Kind| {
        let times = [LOADED, LOADED_AGAIN].map(|key| cell(samples.spread(key, kind), 2));
        [kind.to_string()].into_iter().chain(times).chain([cell(samples.spread(MEMORY, kind), 0)]).collect()
    };
    report.table(&["server", LOADED, LOADED_AGAIN, MEMORY], &BLOCKERS.map(row));
    table(&mut report, &samples, &BLOCKERS, &AT);
    ratios_to(&mut report, &samples, &BLOCKERS[1..], &AT);
    report.finish(options.into.as_deref())
}

/// Whether a response says that there is no such name.
pub(super) fn is_blocked(response: &[u8]) -> bool {
    response.get(3).is_some_and(|flags| flags & 0x0f == 3)
}

fn comparison<'a>(options: &Options, kinds: &'a [Kind], at: &'a [At]) -> Comparison<'a> {
    let (rounds, time, port) = (options.rounds, options.time(), options.port);
    Comparison { model: MODEL, kinds, at, asks: Asks::Plain, edits: None, rounds, time, port }
}

/// Starts resolvers that ask the same servers, and pauses each after this preparation. One that does not answer is left out.
fn start_resolvers(
    options: &Options,
    scratch: &Path,
    kinds: &[Kind],
    source: Source<'_>,
    query: &[u8],
    prepare: impl Fn(&Server) -> io::Result<()>,
) -> io::Result<Vec<Server>> {
    let mut servers = Vec::new();
    for (number, &kind) in kinds.iter().enumerate() {
        let setup = Setup {
            source,
            ..Setup::of_files(kind, scratch.join(kind.to_string()), options.port + number as u16, &[])
        };
        let mut server = setup.start()?;
        if server.await_answer(query, PATIENCE)?.is_none() {
            eprintln!("{kind} does not answer and is left out:\n{}", server.log());
            continue;
        }
        prepare(&server)?;
        server.pause();
        servers.push(server);
    }
    Ok(servers)
}

/// The server that knows the names.
pub(super) fn start_upstream(options: &Options, scratch: &Path) -> io::Result<Server> {
    let files = MODEL.write(&scratch.join("zones"))?;
    let setup = Setup::of_files(Kind::Nsd, scratch.join("upstream"), options.port + UPSTREAM_PORT, &files);
    let mut server = setup.start()?;
    match server.await_answer(&MODEL.last_query(), PATIENCE)? {
        Some(_) => Ok(server),
        None => Err(io::Error::other(format!("the upstream does not answer: {}", server.log()))),
    }
}

/// Sends every query once, and again, in case some were lost.
fn ask_once(server: &Server, queries: &Queries) -> io::Result<()> {
    let time = Duration::from_secs_f64(queries.len() as f64 / f64::from(FIRST_RATE));
    for _ in 0..2 {
        load::run(server.address, queries, 0, Pace::Rate(FIRST_RATE), time)?;
    }
    Ok(())
}
