//! Generated sequences of commands, requests, updates, saved files and faults, checked against a model and six laws.
//!
//! `docs/internals/product-simulator.md` describes them. `GRAPEVINE_SIM_FIRST` selects the first seed, and
//! `GRAPEVINE_SIM_SEQUENCES` their number. With `GRAPEVINE_SIM_SECONDS`, more of them follow until that time has passed.

mod audiences;
mod changes;
mod entrances;
mod events;
mod facts;
mod generators;
mod listings;
mod merges;
mod model;
mod probes;
mod run;
mod runner;
pub(crate) mod signatures;
mod step;
mod surroundings;
mod undo;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use grapevine_daemon::features::route_table;

use self::generators::{generate, themes};
use self::run::Violation;
use self::runner::{Report, Sequence, in_parallel, matches, regressions};

/// The number of sequences in `scripts/check`, and in a plain `cargo test`.
const SEQUENCES: u64 = 20;
/// The number of kinds of failures that are shrunk. One fault often causes several.
const SHRUNK: u64 = 2;

fn number(variable: &str, default: u64) -> u64 {
    std::env::var(variable).map_or(default, |text| text.parse().unwrap_or_else(|_| panic!("{variable} is {text:?}")))
}

/// Fails if sequences have violations, and prints a short sequence for each kind.
fn expect_lawful(sequences: &[Sequence], reports: &[Report]) {
    let mut new = BTreeMap::new();
    for (sequence, violation) in
        sequences.iter().zip(reports).flat_map(|(it, report)| report.violations.iter().map(move |v| (it, v)))
    {
        new.entry(&violation.kind).or_insert_with(Vec::new).push((sequence, violation));
    }
    let shortest = |all: &Vec<(&Sequence, &Violation)>| {
        let (sequence, violation) = *all.iter().min_by_key(|(_, it)| it.step).expect("it has occurred");
        println!(
            "seed {}, step {}, {} times: {}: {}",
            sequence.seed,
            violation.step,
            all.len(),
            violation.kind,
            violation.detail
        );
        (sequence.clone(), violation.clone())
    };
    let failures = Vec::from_iter(new.values().map(shortest));
    let shrunk = &failures[..failures.len().min(number("GRAPEVINE_SIM_FAILURES", SHRUNK) as usize)];
    in_parallel(shrunk, |(sequence, violation)| {
        let (sequence, Violation { kind, detail, .. }) = sequence.shrink(violation);
        println!("\n## {detail}\nfails: {kind}\n{sequence}");
    });
    assert!(
        failures.is_empty(),
        "{} kinds of violations; `tests/product/run.sh --replay FILE` traces a sequence",
        failures.len()
    );
}

#[test]
#[ignore = "runs alone: it uses all processors"]
fn generated_sequences_keep_the_laws() {
    let (began, limit) = (Instant::now(), Duration::from_secs(number("GRAPEVINE_SIM_SECONDS", 0)));
    let (first, batch) = (number("GRAPEVINE_SIM_FIRST", 0), number("GRAPEVINE_SIM_SEQUENCES", SEQUENCES));
    let (mut sequences, mut reports) = (Vec::new(), Vec::new());
    while reports.is_empty() || began.elapsed() < limit {
        let seeds = (first + reports.len() as u64..).take(batch as usize);
        sequences.extend(seeds.map(|seed| Sequence { seed, steps: generate(seed) }));
        let new = &sequences[reports.len()..];
        for (Sequence { seed, .. }, report) in new.iter().zip(in_parallel(new, Sequence::run)) {
            // A long run shows its failures before it ends.
            report.violations.iter().for_each(|it| println!("found at seed {seed}: {}", it.kind));
            reports.push(report);
        }
    }
    let (count, seconds) = (sequences.len(), began.elapsed().as_secs_f64());
    println!("{count} sequences from seed {first} in {seconds:.1} s, {:.1} a minute", count as f64 * 60.0 / seconds);
    expect_lawful(&sequences, &reports);
}

#[test]
fn sequences_that_have_found_faults_keep_the_laws() {
    let sequences = regressions();
    expect_lawful(&sequences, &in_parallel(&sequences, Sequence::run));
}

#[test]
fn each_mutating_route_has_a_generator() {
    /// They refuse in a simulated cluster, or always.
    const REFUSING: [&str; 3] = [
        "/v1/members/new-cluster",
        "/api/v1/servers/localhost/tsigkeys/{id}",
        "/api/v1/servers/localhost/zones/{id}/cryptokeys",
    ];
    let tours = Vec::from_iter(themes().iter().zip(0..).map(|(theme, seed)| Sequence { seed, steps: theme.tour() }));
    let reports = in_parallel(&tours, Sequence::run);
    let is_reached = |(method, route): &(String, &str)| {
        let pattern =
            Vec::from_iter(route.split('/').map(|part| if part.starts_with('{') { "*" } else { part })).join("/");
        let is_route = |line: &str| {
            line.matches('/').count() == route.matches('/').count() && matches(&format!("{method} {pattern}"), line)
        };
        let mut requests = reports.iter().flat_map(|report| &report.requests);
        requests.any(|(line, status)| is_route(line) && (*status < 300 || REFUSING.contains(route)))
    };
    let missed = Vec::from_iter(route_table().into_iter().filter(|route| route.0 != "GET" && !is_reached(route)));
    expect_lawful(&tours, &reports);
    assert_eq!(missed, [], "no template in themes.txt uses these routes with success");
}

#[test]
fn a_seed_replays_its_run() {
    for seed in 0..4 {
        let sequence = Sequence { seed, steps: generate(seed) };
        let runs = in_parallel(&[(); 2], |()| sequence.run().fingerprint);
        assert!(!runs[0].is_empty() && runs[0] == runs[1], "seed {seed}: {runs:?}");
    }
}

#[test]
#[ignore = "manual: the other tests run it in child processes"]
fn one_sequence() {
    Sequence::run_from_environment();
}
