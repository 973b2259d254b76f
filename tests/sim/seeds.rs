//! The simulations that run a range of seeds. `scripts/check` selects them by the name of this module.

use std::time::Instant;

use crate::runs::{SEEDS, number, run_all, run_small};
use crate::{file_sets, nemesis, poison, script};

/// With at least this many seeds, every kind of fault must have happened.
const REPRESENTATIVE: u64 = 1000;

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
fn saves_of_any_file_on_any_node_lose_nothing_and_list_their_conflicts() {
    run_small(
        file_sets::run,
        &[11, 27],
        &["conflicts", "carried copies", "main", "hosts.inc", "leases.inc", "common.inc"],
    );
}
