//! Runs a simulation with a range of seeds.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use crate::report::Report;
use crate::script;

/// The number of seeds in a normal `cargo test`.
pub const SEEDS: u64 = 80;
/// The number of failures after which the run stops, unless `GRAPEVINE_SIM_FAILURES` has another number.
const ENOUGH_FAILURES: u64 = 3;
/// The number of seeds between two progress reports.
const PROGRESS: usize = 1000;

/// Runs seeds on all processors. Returns the sum of their reports, and the failures.
pub fn run_all(seeds: &[u64]) -> (Report, Vec<String>) {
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

/// Runs the seeds of a simulation that has a world of its own, and the seeds that once found errors in it. All of
/// the expected events must have happened.
pub fn run_small(run: fn(u64) -> Result<Report, String>, regressions: &[u64], expected: &[&str]) {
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

/// The value of an environment variable.
pub fn number(variable: &str) -> Option<u64> {
    let text = std::env::var(variable).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{variable} is not a number: {text:?}")))
}
