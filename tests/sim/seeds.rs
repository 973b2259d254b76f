//! The simulations that run a range of seeds. `scripts/check` selects them by the name of this module.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use crate::report::Report;
use crate::{anycast, file_sets, nemesis, number, observations, poison, script, service_addresses};

/// The number of seeds in a normal `cargo test`.
const SEEDS: u64 = 80;
/// The number of failures after which the run stops, unless `GRAPEVINE_SIM_FAILURES` has another number.
const ENOUGH_FAILURES: u64 = 3;
/// The number of seeds between two progress reports.
const PROGRESS: usize = 1000;
/// With at least this many seeds, every kind of fault must have happened.
const REPRESENTATIVE: u64 = 1000;

/// Runs seeds on all processors. Returns the sum of their reports, and the failures.
pub(crate) fn run_all(seeds: &[u64]) -> (Report, Vec<String>) {
    let (next, failed) = (AtomicUsize::new(0), AtomicUsize::new(0));
    let started = Instant::now();
    let enough = number("GRAPEVINE_SIM_FAILURES").unwrap_or(ENOUGH_FAILURES) as usize;
    let worker = || {
        let (mut failures, mut total) = (Vec::new(), Report::default());
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some(&seed) = seeds.get(index) else { break };
            if index > 0 && index.is_multiple_of(PROGRESS) {
                println!("{index} seeds begun, {:.0} s", started.elapsed().as_secs_f64());
            }
            if failed.load(Ordering::Relaxed) >= enough {
                break;
            }
            let failure = match std::panic::catch_unwind(|| script::run(seed, false)) {
                Ok(Ok(report)) => {
                    total.count("runs");
                    total.add(&report);
                    continue;
                }
                Ok(Err(failure)) => failure,
                Err(_) => "panicked (see above)".to_owned(),
            };
            failed.fetch_add(1, Ordering::Relaxed);
            println!("seed {seed}: {failure}");
            failures.push(format!("seed {seed}: {failure}"));
        }
        (failures, total)
    };
    let workers = std::thread::available_parallelism().map_or(2, usize::from);
    let results: Vec<_> = std::thread::scope(|scope| {
        let threads: Vec<_> = (0..workers).map(|_| scope.spawn(worker)).collect();
        threads.into_iter().map(|thread| thread.join().expect("workers catch panics")).collect()
    });
    let (mut total, mut failures) = (Report::default(), Vec::new());
    for (failed, report) in results {
        total.add(&report);
        failures.extend(failed);
    }
    (total, failures)
}

#[test]
fn clusters_under_faults_converge_and_lose_nothing() {
    if let Some(seed) = number("GRAPEVINE_SIM_SEED") {
        let report = script::run(seed, true).unwrap_or_else(|failure| panic!("seed {seed}: {failure}"));
        println!("seed {seed}:\n{report}");
        return;
    }
    let (first, count) = (number("GRAPEVINE_SIM_FIRST").unwrap_or(0), number("GRAPEVINE_SIM_SEEDS").unwrap_or(SEEDS));
    let seeds: Vec<u64> = (first..first + count).collect();
    let started = Instant::now();
    let (total, failures) = run_all(&seeds);
    let seconds = started.elapsed().as_secs_f64();
    let runs = total.get("runs") + failures.len() as u64;
    println!("{total}\n{runs} seeds in {seconds:.1} s, {:.1} seeds/s", runs as f64 / seconds);
    assert!(failures.is_empty(), "replay with GRAPEVINE_SIM_SEED=<seed>:\n{}", failures.join("\n"));
    if count >= REPRESENTATIVE {
        let rare = ["runs with thousands of zones", "runs with many nodes", "absences that outlast the log"];
        let expected = nemesis::ALL.iter().map(|(_, name, _)| *name).chain(poison::PROVOKED.iter().copied()).chain([
            "poisoned answers",
            "unsynced writes lost",
            "writes kept, nobody told",
            "datagrams lost",
            "datagrams repeated",
            "older versions found",
            "rolling upgrades to the next level",
        ]);
        let expected = expected.chain(rare.into_iter().filter(|_| count >= 2 * REPRESENTATIVE));
        let never: Vec<_> = expected.filter(|what| total.get(what) == 0).collect();
        assert!(never.is_empty(), "the runs were too tame, these never happened: {never:?}");
    }
}

#[test]
fn service_addresses_have_a_holder_whatever_happens_to_the_nodes() {
    let expected = ["addresses taken", "crashes", "planned stops", "splits", "stops for a while"];
    run_small(service_addresses::run, &[212], &expected);
}

#[test]
fn a_node_announces_an_address_only_while_it_can_serve_it() {
    let expected = [
        "completed drains",
        "moments without a route",
        "restarts with a known fault",
        "returns for lack of another route",
    ];
    run_small(anycast::run, &[], &expected);
}

#[test]
fn answers_follow_from_the_written_records_and_the_outside_world() {
    run_small(observations::run, &[244, 310], &["observations", "restarts", "incremental transfers"]);
}

#[test]
fn saves_of_any_file_on_any_node_lose_nothing_and_list_their_conflicts() {
    run_small(
        file_sets::run,
        &[11, 27],
        &["conflicts", "carried copies", "main", "hosts.inc", "leases.inc", "common.inc"],
    );
}

/// Runs the seeds of a simulation that has a world of its own, and the seeds that once found errors in it. All of
/// the expected events must have happened.
fn run_small(run: fn(u64) -> Result<Report, String>, regressions: &[u64], expected: &[&str]) {
    let one = number("GRAPEVINE_SIM_SEED");
    let first = one.or(number("GRAPEVINE_SIM_FIRST")).unwrap_or(0);
    let count = if one.is_some() { 1 } else { number("GRAPEVINE_SIM_SEEDS").unwrap_or(SEEDS) };
    let mut total = Report::default();
    let failures: Vec<String> = (first..first + count)
        .chain(regressions.iter().copied().filter(|_| one.is_none()))
        .filter_map(|seed| run(seed).map(|report| total.add(&report)).err())
        .take(ENOUGH_FAILURES as usize)
        .collect();
    println!("{total}");
    assert!(failures.is_empty(), "replay with GRAPEVINE_SIM_SEED=<seed>:\n{}", failures.join("\n"));
    assert!(count < SEEDS || expected.iter().all(|what| total.get(what) > 0), "the runs were too tame");
}
