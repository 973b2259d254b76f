//! The parts about answers, with their servers, zones and goals.

use std::io;
use std::net::SocketAddr;
use std::path::Path;

use crate::answers::{At, Comparison, HIGH, MODERATE, SATURATION};
use crate::load::{self, Pace};
use crate::process::{Cpu, Group};
use crate::report::{Bound, Report, cell};
use crate::samples::Samples;
use crate::servers::{Kind, version};
use crate::zones::{Asks, Model};
use crate::{Options, plot};

pub(super) const SMALL: Model = Model { zones: 1, names: 1000 };
const PEERS: [Kind; 4] = [Kind::Grapevine, Kind::Nsd, Kind::Knot, Kind::Bind];

/// The capacity of the generator.
pub(crate) fn generator(options: &Options) -> io::Result<()> {
    let samples = compare(options, SMALL, &[Kind::Echo], &[SATURATION, MODERATE, HIGH], Asks::Plain, None)?;
    let mut report = Report::new("generator", "The generator and the floor");
    report.say(
        "A server that only returns queries, with Grapevine's own system calls. No server with sockets can cost \
        less.",
    );
    table(&mut report, &samples, &[Kind::Echo], &[SATURATION, MODERATE, HIGH]);
    report.finish(options.into.as_deref())
}

/// A small zone.
pub(crate) fn answers(options: &Options) -> io::Result<()> {
    let at = [SATURATION, MODERATE, HIGH];
    let kinds = [Kind::Echo, Kind::Grapevine, Kind::Nsd, Kind::Knot, Kind::Bind, Kind::Hickory];
    let samples = compare(options, SMALL, &kinds, &at, Asks::Plain, None)?;
    let mut report = Report::new("answers", "Authoritative queries, 1,000 names");
    report.say(&versions(&kinds));
    table(&mut report, &samples, &kinds, &at);
    ratios_to(&mut report, &samples, &kinds[2..], &at);
    small_goals(&mut report, &samples, &at, "");
    report.own_goal(&samples, SATURATION.user, Bound::AtMost(0.1));
    plot::write(options, &samples, &kinds, &at)?;
    report.finish(options.into.as_deref())
}

/// A large zone.
pub(crate) fn large(options: &Options) -> io::Result<()> {
    let at = [SATURATION, MODERATE];
    let model = Model { zones: 1, names: options.large };
    let samples = compare(options, model, &PEERS, &at, Asks::Plain, None)?;
    let mut report = Report::new("large", &format!("Authoritative queries, {} names", options.large));
    report.say(&versions(&PEERS));
    table(&mut report, &samples, &PEERS, &at);
    ratios(&mut report, &samples, &at);
    for (peer, more) in [(Kind::Nsd, 1.35), (Kind::Knot, 1.30)] {
        report.ratio_goal("answers/s at saturation", &samples, SATURATION.rate, peer, Bound::AtLeast(more));
        report.ratio_goal("CPU per answer at saturation", &samples, SATURATION.total, peer, Bound::AtMost(0.75));
    }
    report.finish(options.into.as_deref())
}

/// Many zones.
pub(crate) fn zones(options: &Options) -> io::Result<()> {
    let model = Model { zones: 10_000, names: 10 };
    let samples = compare(options, model, &PEERS, &[SATURATION], Asks::Plain, None)?;
    let mut report = Report::new("zones", "Authoritative queries, 10,000 zones of 10 names");
    table(&mut report, &samples, &PEERS, &[SATURATION]);
    ratios(&mut report, &samples, &[SATURATION]);
    small_goals(&mut report, &samples, &[SATURATION], " with 10,000 zones");
    report.finish(options.into.as_deref())
}

/// Queries that ask for the server's name.
pub(crate) fn nsid(options: &Options) -> io::Result<()> {
    let samples = compare(options, SMALL, &PEERS, &[SATURATION], Asks::Nsid, None)?;
    let mut report = Report::new("nsid", "Authoritative queries, 1,000 names, with NSID");
    table(&mut report, &samples, &PEERS, &[SATURATION]);
    ratios(&mut report, &samples, &[SATURATION]);
    small_goals(&mut report, &samples, &[SATURATION], " with NSID asked");
    report.finish(options.into.as_deref())
}

/// Signed answers.
pub(crate) fn signed(options: &Options) -> io::Result<()> {
    let kinds = [Kind::Grapevine, Kind::Knot];
    let samples = compare(options, SMALL, &kinds, &[SATURATION, MODERATE], Asks::Dnssec, None)?;
    let mut report = Report::new("signed", "DNSSEC-signed responses, 1,000 names");
    report.say(&versions(&kinds));
    report.say(
        "Both servers sign the zone themselves, with one ECDSA key and NSEC records. All queries have the DO bit.",
    );
    table(&mut report, &samples, &kinds, &[SATURATION, MODERATE]);
    ratios_to(&mut report, &samples, &kinds[1..], &[SATURATION, MODERATE]);
    report.finish(options.into.as_deref())
}

/// While edits arrive.
pub(crate) fn edits(options: &Options) -> io::Result<()> {
    const RATE: u32 = 1000;
    let kinds = [Kind::Grapevine, Kind::Nsd, Kind::Knot];
    let samples = compare(options, SMALL, &kinds, &[SATURATION], Asks::Plain, Some(RATE))?;
    let mut report = Report::new("edits", "Authoritative queries, 1,000 names, during edits");
    report.say(
        "1,000 edits per second are sent: to Grapevine over its control socket, each acknowledged when it is on disk, \
         and to Knot by UPDATE. NSD accepts no edits of single records and gets none. The CPU time of the edits is \
         included.",
    );
    table(&mut report, &samples, &kinds, &[SATURATION]);
    ratios_to(&mut report, &samples, &kinds[1..], &[SATURATION]);
    let row = |kind: Kind| vec![kind.to_string(), cell(samples.spread("edits", kind), 0)];
    report.table(&["server", "edits/s acknowledged"], &[row(Kind::Grapevine), row(Kind::Knot)]);
    report.ratio_goal("answers/s", &samples, SATURATION.rate, Kind::Knot, Bound::AtLeast(0.85));
    report.finish(options.into.as_deref())
}

fn small_goals(report: &mut Report, samples: &Samples, at: &[At], when: &str) {
    for at in at {
        let (nsd, knot) = if at.pace == SATURATION.pace { (0.97, 0.87) } else { (0.92, 0.88) };
        let what = format!("CPU per million at {}{when}", at.title);
        report.ratio_goal(&what, samples, at.total, Kind::Nsd, Bound::AtMost(nsd));
        report.ratio_goal(&what, samples, at.total, Kind::Knot, Bound::AtMost(knot));
    }
}

/// Writes the small zone for a server that is started by hand.
pub(crate) fn write(directory: &Path) -> io::Result<()> {
    SMALL.write(directory)?;
    println!("{}", directory.join(format!("{}.zone", SMALL.origin(0))).display());
    Ok(())
}

/// Queries a server that was started by hand, and prints a line for each round.
pub(crate) fn ask(options: &Options, server: SocketAddr, rate: Option<u32>, group: Option<u32>) -> io::Result<()> {
    let queries = SMALL.queries(1 << 18, Asks::Plain);
    let pace = rate.map_or(Pace::Saturate, Pace::Rate);
    let cpu = || group.map_or(Ok(Cpu::default()), |group| Group(group).cpu());
    for round in 0..options.rounds as usize {
        let before = cpu()?;
        let outcome = load::run(server, &queries, round * 1000, pace, options.time())?;
        let took = (cpu()? - before).per_million(outcome.answered);
        println!(
            "{:.0}/s, {:.2} + {:.2} CPU s per million; {} answered, {} lost, {} odd",
            outcome.per_second, took.user_s, took.system_s, outcome.answered, outcome.lost, outcome.odd
        );
    }
    Ok(())
}

/// Measures in a temporary directory.
pub(super) fn compare(
    options: &Options,
    model: Model,
    kinds: &[Kind],
    at: &[At],
    asks: Asks,
    edits: Option<u32>,
) -> io::Result<Samples> {
    let scratch = tempfile::Builder::new().prefix("grapevine-bench-").tempdir()?;
    let comparison =
        Comparison { model, kinds, at, asks, edits, rounds: options.rounds, time: options.time(), port: options.port };
    comparison.run(scratch.path())
}

pub(super) fn versions(kinds: &[Kind]) -> String {
    format!("Versions: {}.", Vec::from_iter(kinds.iter().map(|&kind| format!("{kind} {}", version(kind)))).join(", "))
}

/// The measurements, one line for each server.
pub(super) fn table(report: &mut Report, samples: &Samples, kinds: &[Kind], at: &[At]) {
    let mut head = vec!["server".to_owned(), "response size, bytes".to_owned()];
    for at in at {
        head.push(format!("answers/s, {}", at.title));
        head.push(format!("CPU s per million, user + system, {}", at.title));
        head.push("lost %".to_owned());
    }
    let row = |&kind: &Kind| {
        let bytes = at.first().and_then(|at| samples.spread(at.bytes, kind));
        let mut row = vec![kind.to_string(), bytes.map_or_else(String::new, |of| format!("{:.1}", of.median))];
        for at in at {
            row.push(cell(samples.spread(at.rate, kind), 0));
            let part = |key| samples.spread(key, kind).map_or_else(|| "–".to_owned(), |of| format!("{:.2}", of.median));
            row.push(format!("{} + {}", part(at.user), part(at.system)));
            row.push(part(at.lost));
        }
        row
    };
    let head: Vec<&str> = head.iter().map(String::as_str).collect();
    report.table(&head, &kinds.iter().map(row).collect::<Vec<_>>());
}

/// Grapevine's values as ratios to those of the other authoritative servers.
fn ratios(report: &mut Report, samples: &Samples, at: &[At]) {
    ratios_to(report, samples, &PEERS[1..], at);
}

/// Grapevine's values as ratios to those of these servers.
pub(super) fn ratios_to(report: &mut Report, samples: &Samples, peers: &[Kind], at: &[At]) {
    let mut head = vec!["ratio of Grapevine to".to_owned()];
    for at in at {
        head.extend([format!("answers/s, {}", at.title), format!("CPU per answer, {}", at.title)]);
    }
    let row = |&peer: &Kind| {
        let mut row = vec![peer.to_string()];
        for at in at {
            row.push(cell(samples.ratio(at.rate, Kind::Grapevine, peer), 2));
            row.push(cell(samples.ratio(at.total, Kind::Grapevine, peer), 2));
        }
        row
    };
    let head: Vec<&str> = head.iter().map(String::as_str).collect();
    report.table(&head, &peers.iter().map(row).collect::<Vec<_>>());
    if let Some(at) = at.first() {
        report.summarise(&format!("CPU time per answer, {}", at.title), samples, at.total, peers);
    }
}
