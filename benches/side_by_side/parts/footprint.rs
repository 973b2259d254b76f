//! The parts about the cost of loading much data on one core: many zones, and a downloaded blocklist.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, Instant};
use std::{fs, io};

use super::answering::versions;
use super::resolving::{DOMAINS, is_blocked, start_upstream};
use crate::report::{Bound, Report, cell};
use crate::samples::Samples;
use crate::servers::{Kind, Server, Setup, Source};
use crate::zones::{Queries, address_query, write_parked};
use crate::{Options, blocklist};

const PATIENCE: Duration = Duration::from_mins(15);
/// A server is idle if it takes less than a fifth of a core, and replaces no zone file, for this time. It is longer than any timer of its startup.
const QUIET: Duration = Duration::from_secs(4);

const FIRST: &str = "first answer, s";
const CPU: &str = "CPU time until idle, s";
const MEMORY: &str = "memory (PSS), MB";
pub(super) const ANONYMOUS: &str = "anonymous memory, MB";
const PEAK: &str = "peak memory, MB";
const DISK: &str = "disk, MB";
const FILES: &str = "files";
const RESTART: &str = "first answer after a restart, s";
/// The columns, with their decimal places.
const COLUMNS: [(&str, usize); 8] =
    [(FIRST, 2), (CPU, 1), (MEMORY, 0), (ANONYMOUS, 0), (PEAK, 0), (DISK, 0), (FILES, 0), (RESTART, 2)];

/// The first start with 10,000 zones.
pub(crate) fn many_zones(options: &Options) -> io::Result<()> {
    zones(options, Report::new("many-zones", "First start with 10,000 zones"), 10_000, 70.0)
}

/// The same with ten times as many.
pub(crate) fn most_zones(options: &Options) -> io::Result<()> {
    zones(options, Report::new("most-zones", "First start with 100,000 zones"), 100_000, 285.0)
}

/// `memory` is the goal for the memory in MB.
fn zones(options: &Options, mut report: Report, zones: u32, memory: f64) -> io::Result<()> {
    const KINDS: [Kind; 3] = [Kind::Grapevine, Kind::Nsd, Kind::Knot];
    let scratch = tempfile::Builder::new().prefix("grapevine-bench-").tempdir()?;
    let files = write_parked(&scratch.path().join("zones"), zones)?;
    let last = address_query(&format!("www.{}", files[files.len() - 1].0));
    let setup = |kind| Setup::of_files(kind, scratch.path().join("server"), options.port, &files);
    let samples = measure(options, &KINDS, setup, |server, _| server.await_answer(&last, PATIENCE))?;
    report.say(&versions(&KINDS));
    report.say(
        "Each zone has an SOA, an NS and two names with an address. Grapevine stores each one and writes a marker into its file. NSD and \
         Knot only read the files. The disk space does not include the zone files.",
    );
    table(&mut report, &samples, &KINDS, &[Kind::Nsd, Kind::Knot]);
    report.ratio_goal(FIRST, &samples, FIRST, Kind::Knot, Bound::AtMost(1.0));
    report.ratio_goal(FIRST, &samples, FIRST, Kind::Nsd, Bound::AtMost(1.0));
    report.ratio_goal(CPU, &samples, CPU, Kind::Knot, Bound::AtMost(1.5));
    report.own_goal(&samples, MEMORY, Bound::AtMost(memory));
    report.finish(options.into.as_deref())
}

/// The CPU time of a node with 10,000 zones and no clients.
pub(crate) fn idle(options: &Options) -> io::Result<()> {
    const SHARE: &str = "CPU time, % of a core";
    // Two scans of the zone files.
    const ROUND: Duration = Duration::from_secs(20);
    let scratch = tempfile::Builder::new().prefix("grapevine-bench-").tempdir()?;
    let files = write_parked(&scratch.path().join("zones"), 10_000)?;
    let server = Setup::of_files(Kind::Grapevine, scratch.path().join("server"), options.port, &files).start()?;
    await_idle(&server)?;
    let mut samples = Samples::default();
    for _ in 0..options.rounds {
        let before = server.group.cpu()?;
        std::thread::sleep(ROUND);
        samples.add(SHARE, Kind::Grapevine, 100.0 * (server.group.cpu()? - before).total_s() / ROUND.as_secs_f64());
    }
    let mut report = Report::new("idle", "Idle with 10,000 zones");
    report.own_goal(&samples, SHARE, Bound::AtMost(1.0));
    report.finish(options.into.as_deref())
}

/// Subscribing to a blocklist.
pub(crate) fn list(options: &Options) -> io::Result<()> {
    const KINDS: [Kind; 2] = [Kind::Grapevine, Kind::Dnsmasq];
    let samples = load_list(options, &KINDS, blocklist::domain)?;
    let random = load_list(options, &KINDS, blocklist::random_domain)?;
    let mut report = Report::new("list", "Loading a blocklist of a million domains");
    report.say(&versions(&KINDS));
    report.say(
        "The first answer is the first blocked one. Grapevine gets a file with AdBlock rules by `blocklist add`, and dnsmasq one with \
         `local=` lines. The disk space does not include these files.",
    );
    table(&mut report, &samples, &KINDS, &[Kind::Dnsmasq]);
    report.say("Those names consist of common words. With names of random letters:");
    table(&mut report, &random, &KINDS, &[]);
    report.summarise("first answer with random names, s", &random, FIRST, &[Kind::Dnsmasq]);
    report.ratio_goal("first answer with random names, s", &random, FIRST, Kind::Dnsmasq, Bound::AtMost(1.0));
    report.ratio_goal(FIRST, &samples, FIRST, Kind::Dnsmasq, Bound::AtMost(1.0));
    report.ratio_goal(CPU, &samples, CPU, Kind::Dnsmasq, Bound::AtMost(2.0));
    for (key, bound) in [(MEMORY, 60.0), (PEAK, 110.0), (DISK, 30.0)] {
        report.own_goal(&samples, key, Bound::AtMost(bound));
    }
    report.finish(options.into.as_deref())
}

fn load_list(options: &Options, kinds: &[Kind], domain: fn(u32) -> String) -> io::Result<Samples> {
    let scratch = tempfile::Builder::new().prefix("grapevine-bench-").tempdir()?;
    let upstream = start_upstream(options, scratch.path())?;
    let [rules, options_file] = ["rules", "options"].map(|name| scratch.path().join(name));
    blocklist::write_lines(&rules, DOMAINS, |number| format!("||{}^", domain(number)))?;
    blocklist::write_lines(&options_file, DOMAINS, |number| format!("local=/{}/", domain(number)))?;
    let last = Queries::of_names([domain(DOMAINS - 1)].into_iter()).recursive();
    let setup = |kind| Setup {
        source: Source::Blocking(upstream.address, &options_file),
        ..Setup::of_files(kind, scratch.path().join("server"), options.port, &[])
    };
    measure(options, kinds, setup, |server, is_new| {
        if is_new && server.kind == Kind::Grapevine {
            server.await_that(last.get(0), PATIENCE, |_| true)?;
            server.command(&["blocklist", "add", "ads", &rules.display().to_string()])?;
        }
        server.await_that(last.get(0), PATIENCE, is_blocked)
    })
}

fn table(report: &mut Report, samples: &Samples, kinds: &[Kind], peers: &[Kind]) {
    let row = |&kind: &Kind| {
        let cells = COLUMNS.map(|(key, digits)| cell(samples.spread(key, kind), digits));
        [kind.to_string()].into_iter().chain(cells).collect()
    };
    let head = Vec::from_iter(["server"].into_iter().chain(COLUMNS.map(|(key, _)| key)));
    report.table(&head, &Vec::from_iter(kinds.iter().map(row)));
    for key in [FIRST, CPU, MEMORY] {
        report.summarise(key, samples, key, peers);
    }
}

/// Starts each server in an empty directory, and then with its data. `await_data` is told whether the directory was empty.
fn measure<'a>(
    options: &Options,
    kinds: &[Kind],
    setup: impl Fn(Kind) -> Setup<'a>,
    await_data: impl Fn(&mut Server, bool) -> io::Result<Option<Duration>>,
) -> io::Result<Samples> {
    let mut samples = Samples::default();
    for round in 0..options.rounds as usize {
        for &kind in kinds.iter().cycle().skip(round).take(kinds.len()) {
            let setup = setup(kind);
            let start = |is_new| {
                let mut server = setup.start()?;
                let took = await_data(&mut server, is_new)?;
                let took =
                    took.ok_or_else(|| io::Error::other(format!("{kind} does not answer:\n{}", server.log())))?;
                io::Result::Ok((server, took.as_secs_f64()))
            };
            let (server, first) = start(true)?;
            let (cpu, memory, peak) = (await_idle(&server)?, server.group.pss_mb()?, server.group.peak_mb()?);
            let anonymous = server.group.anonymous_mb()?;
            let (bytes, files) = usage(&setup.directory, &setup.directory.join("zones"))?;
            drop(server);
            let values = [first, cpu, memory, anonymous, peak, bytes as f64 / 1e6, files as f64, start(false)?.1];
            eprintln!("{kind:<10} {values:.2?}");
            COLUMNS.into_iter().zip(values).for_each(|((key, _), value)| samples.add(key, kind, value));
            fs::remove_dir_all(&setup.directory)?;
        }
    }
    Ok(samples)
}

/// Waits until a server is idle, and returns its CPU time until then.
fn await_idle(server: &Server) -> io::Result<f64> {
    let deadline = Instant::now() + PATIENCE;
    let last_write = || server.directory().join("zones").metadata().and_then(|zones| zones.modified()).ok();
    while Instant::now() < deadline {
        let (before, written) = (server.group.cpu()?.total_s(), last_write());
        std::thread::sleep(QUIET);
        if server.group.cpu()?.total_s() - before < QUIET.as_secs_f64() / 5.0 && last_write() == written {
            return Ok(before);
        }
    }
    Err(io::Error::other(format!("{} is still busy after {PATIENCE:?}", server.kind)))
}

/// The allocated bytes and the number of files below a directory, without one subdirectory.
fn usage(directory: &Path, except: &Path) -> io::Result<(u64, u64)> {
    let (mut bytes, mut files) = (0, 0);
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let (more_bytes, more_files) = match entry.metadata()? {
            _ if entry.path() == except => (0, 0),
            metadata if metadata.is_dir() => usage(&entry.path(), except)?,
            metadata => (metadata.blocks() * 512, 1),
        };
        (bytes, files) = (bytes + more_bytes, files + more_files);
    }
    Ok((bytes, files))
}
