//! The seeds that have found errors, the replay of a seed, and a very large cluster.

use std::time::{Duration, Instant};

use crate::runs::{number, run_all};
use crate::script;

/// Seeds that have found errors. After a change of the script a seed gives another run, but it stays in the list.
const REGRESSIONS: &[(u64, &str)] = &[
    (
        10,
        "writes that a full disk refused were merged into one that grew without end, because the node counted them as one",
    ),
    (97, "a stub that was remembered twice was lost, and the zone's next incarnation began below its serial"),
    (
        169,
        "a zone that was made anew from a file kept what the zone's earlier incarnation had noted beside its records",
    ),
    (232, "an edit on its way to disk while its zone was deleted and listed again was in memory and not on disk"),
    (
        371,
        "a file deployed while its node was down was applied to a zone that had just changed, and removed new records",
    ),
    (376, "an edit that waited for its causes after a crash gave the next one a number that no node accepts"),
    (
        414,
        "after a restart a node would have served another incarnation of a zone, or none, until it had raised a serial",
    ),
    (801, "the removal of an incarnation was lost at the next edit if its listing had been on its way to disk"),
    (1071, "a node that crashed forgot what it had served, and nobody told of a serial with two contents"),
    (1706, "writes that had failed were made again behind an edit that they undid on disk"),
    (1790, "zones whose import the disk would not keep were served from their files for ever, by that node alone"),
    (
        2390,
        "an edit of a zone that was made anew meanwhile was acknowledged with the serial of the zone's other incarnation",
    ),
    (2397, "a node that pulled a zone's state was not told of serials that had stood for two contents"),
    (3897, "a file kept showing records that a repair had replaced under the same version"),
    (4023, "a deleted incarnation came back, and a node used again the numbers that its edits of it had before"),
    (4869, "while an incarnation waited to rise above a deleted one, another was served that was below that one too"),
    (5421, "a file deployed while its node was down removed records that were added between two looks at the zone"),
    (7607, "a refused edit stayed on a full disk, and a backup of it held another edit under the number used next"),
    (10504, "what had failed to be written was served when writes that were asked for later were kept"),
    (10675, "a person approved a held file that had been saved again, and the text before was applied"),
    (
        11397,
        "a file deployed while its node was down removed records of others after the node had been restarted twice",
    ),
    (
        15555,
        "a file without a marker, saved on a node that had lost its disk, removed records that nobody had declared",
    ),
    (22007, "while a listed incarnation had not arrived, another was served that was below a deleted one"),
    (23241, "a node that got a whole state and crashed forgot that it had served it under its serial"),
    (
        49086,
        "an edit that a failing disk kept without its zone's state was in a node that restarted and in no running one",
    ),
    (2719, "a node whose file task started late took a version for the last known one that had come since the start"),
    (17043, "a version that was found for an earlier save was taken for the one that the next save was made from"),
    (
        19431,
        "of a deleted zone whose next incarnation was lost with its only node, one node went on serving the old one",
    ),
    (3821, "after a zone was repaired to a lower serial, its file was not written until the serial had risen again"),
];

#[test]
fn what_once_failed_does_not_fail_again() {
    let seeds: Vec<u64> = REGRESSIONS.iter().map(|(seed, _)| *seed).collect();
    let (_, failures) = run_all(&seeds);
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn a_run_replays_from_its_seed() {
    for seed in [3, 4] {
        let (a, b) = (script::run(seed, false), script::run(seed, false));
        assert_eq!(a, b);
    }
}

#[test]
#[ignore = "manual: takes minutes unless optimised; tests/sim/run.sh runs it"]
fn a_thousand_nodes_agree() {
    let nodes = number("GRAPEVINE_SIM_NODES").unwrap_or(1000) as usize;
    let started = Instant::now();
    let report = script::large(1, nodes, Duration::from_secs(5), false).unwrap_or_else(|failure| panic!("{failure}"));
    println!("{report}\n{nodes} nodes in {:.1} s", started.elapsed().as_secs_f64());
}
