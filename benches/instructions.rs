//! Counts the instructions for an answer, and compares them with `instructions.txt`.
//!
//! The program runs itself under valgrind, twice for each kind of question. The difference between the two runs is the
//! cost of the additional answers, and is the same in every run. It fails if a kind takes a tenth more than in the
//! file, so regressions are found on a busy machine too.
//!
//! ```text
//! cargo bench --bench instructions                 compare
//! cargo bench --bench instructions -- --update     write the measured values
//! ```

use std::fmt::Write as _;
use std::process::{Command, ExitCode};
use std::sync::Arc;

mod questions;

use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange, EntryDraft};
use grapevine_configuration::dnssec::Signer;
use grapevine_configuration::tables::Author;
use grapevine_configuration::view::{View, ViewEdit, ViewZones};
use grapevine_dns::zone::{Change, Soa, Zone, ZoneContent, ZoneSet, metazone_name};

const TABLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/benches/instructions.txt");
const HEAD: &str = "# Instructions of one answer by kind of question. See instructions.rs.\n";
/// The numbers of answers in the two runs.
const FEW: u64 = 500;
const MANY: u64 = 5500;
/// The prefix of the kinds whose client is in one of ten views.
const VIEWS: &str = "views ";
/// The allowed increase.
const TOLERANCE: f64 = 0.10;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|argument| argument != "--bench").collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["ask", kind, count] => {
            let (zones, kind) =
                kind.strip_prefix(VIEWS).map_or_else(|| (questions::zones(), kind), |kind| (ten_views(), kind));
            questions::ask(&zones, kind, count.parse().expect("a number"));
            ExitCode::SUCCESS
        }
        ["--update"] => {
            std::fs::write(
                TABLE,
                measure().iter().fold(HEAD.to_owned(), |text, (kind, count)| text + &format!("{kind} {count}\n")),
            )
            .expect("the table is writable");
            ExitCode::SUCCESS
        }
        _ => compare(),
    }
}

/// The zone with ten views, each with two networks and an overlay.
fn ten_views() -> ClusterSnapshot {
    let base = questions::zones();
    let (mut zones, mut rows) =
        (ZoneSet::clone(&base), EntryDraft::new(&base, base.state().tables().clone(), Author::default()));
    for number in 0..10 {
        let networks = [10, 127].map(|first| format!("{first}.{number}.0.0/24").parse().expect("a network")).into();
        let view = View { name: format!("v{number}").parse().expect("a name"), networks };
        zones.insert(Arc::new(questions::parse(&questions::text(10)).zone().in_view(&view.name).expect("short names")));
        rows.apply(&EntryChange::View(ViewEdit::Add(view))).expect("a valid view");
    }
    let mut metazone = ZoneContent::new(metazone_name(), Soa::inherited());
    for change in rows.finish().expect("valid rows").0 {
        if let Change::Add(record) = change {
            metazone.add(record);
        }
    }
    zones.insert(Arc::new(Zone::from(metazone)));
    let written = ClusterSnapshot::from(zones);
    let served = written.served(ViewZones::default().of(written.zones(), written.views(), &Signer::default()));
    assert_eq!(served.of_client([127, 0, 0, 1].into()).len(), 1, "the client's view has its own zone");
    served
}

fn compare() -> ExitCode {
    let table = std::fs::read_to_string(TABLE).expect("the table is there: run with --update");
    let expected = |kind: &str| -> Option<f64> {
        let line = table.lines().find_map(|line| line.strip_prefix(kind)?.strip_prefix(' '));
        line?.parse().ok()
    };
    let mut is_worse = false;
    let mut out = "| answer | instructions | as written | |\n| --- | ---: | ---: | ---: |\n".to_owned();
    for (kind, count) in measure() {
        let Some(before) = expected(&kind) else {
            eprintln!("{kind} is not in {TABLE}: run with --update");
            is_worse = true;
            continue;
        };
        let change = count as f64 / before - 1.0;
        is_worse |= change > TOLERANCE;
        let _ = writeln!(out, "| {kind} | {count} | {before} | {:+.1} % |", change * 100.0);
    }
    println!("{out}");
    if is_worse {
        eprintln!("a kind of answer takes over {:.0} % more instructions than {TABLE} says", TOLERANCE * 100.0);
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

/// Instructions of one answer of each kind.
fn measure() -> Vec<(String, u64)> {
    let kinds = ["", VIEWS]
        .into_iter()
        .flat_map(|views| [views.to_owned(), views.to_owned() + questions::MINIMAL])
        .flat_map(|style| questions::QUESTIONS.into_iter().map(move |(kind, _)| format!("{style}{kind}")));
    let of_one = |kind: &str| (run(kind, MANY) - run(kind, FEW)) / (MANY - FEW);
    kinds.map(|kind| (of_one(&kind), kind)).map(|(count, kind)| (kind, count)).collect()
}

/// The instructions of a run of this program with this number of questions.
fn run(kind: &str, count: u64) -> u64 {
    let own = std::env::current_exe().expect("this program has a path");
    let mut command = Command::new("valgrind");
    command.args(["--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=/dev/null"]).arg(own);
    command.args(["ask", kind, &count.to_string()]);
    let output = command.output().expect("valgrind runs: scripts/setup bench installs it");
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "valgrind failed:\n{text}");
    // ==123== I   refs:      1,234,567
    let line = text.lines().find(|line| line.contains("refs:")).expect("valgrind counts instructions");
    let digits: String = line.rsplit(':').next().unwrap_or_default().chars().filter(char::is_ascii_digit).collect();
    digits.parse().expect("a number")
}
