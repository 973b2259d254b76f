//! Runs sequences, and shrinks their failures.
//!
//! Each sequence has its own process: tokio counts its runtimes for their seeds, and a panic must not end the other runs.

use std::collections::BTreeMap;
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{env, thread};

use super::run::{Run, Violation};

/// The variable with the sequence for a child process: its seed, and then its steps.
const SEQUENCE: &str = "GRAPEVINE_SIM_SEQUENCE";

/// A sequence with the seed of its world.
#[derive(Clone)]
pub(super) struct Sequence {
    pub(super) seed: u64,
    pub(super) steps: Vec<String>,
}

/// The result of a sequence.
#[derive(Default)]
pub(super) struct Report {
    pub(super) violations: Vec<Violation>,
    /// The mutating requests as `METHOD PATH`, with their status.
    pub(super) requests: Vec<(String, u16)>,
    /// A hash of the nodes' logs, and the simulated time.
    pub(super) fingerprint: String,
}

/// The sequences in `regressions.txt`. Each follows a line with its name.
pub(super) fn regressions() -> Vec<Sequence> {
    let entries = include_str!("../regressions.txt").split("\n## ").skip(1);
    entries.map(|entry| Sequence::parse(entry.split_once('\n').expect("a name").1)).collect()
}

pub(super) fn matches(pattern: &str, kind: &str) -> bool {
    match pattern.split_once('*') {
        None => pattern == kind,
        Some((start, rest)) => {
            kind.strip_prefix(start).is_some_and(|end| (0..=end.len()).any(|at| matches(rest, &end[at..])))
        }
    }
}

/// Applies a function to each item, on all processors.
pub(super) fn in_parallel<T: Sync, R: Send>(items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let (next, results) = (AtomicUsize::new(0), Mutex::new(BTreeMap::new()));
    let worker = || {
        let indices = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        for index in indices.take_while(|index| *index < items.len()) {
            let result = work(&items[index]);
            results.lock().expect("no worker has panicked").insert(index, result);
        }
    };
    thread::scope(|scope| {
        (0..thread::available_parallelism().map_or(2, usize::from)).for_each(|_| drop(scope.spawn(worker)))
    });
    results.into_inner().expect("no worker has panicked").into_values().collect()
}

impl std::fmt::Display for Sequence {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "seed {}\n{}", self.seed, self.steps.join("\n"))
    }
}

impl Sequence {
    fn parse(text: &str) -> Sequence {
        let mut lines = text.lines().filter(|line| !line.is_empty());
        let seed = lines.next().and_then(|line| line.strip_prefix("seed ")?.parse().ok()).expect("a line `seed N`");
        Sequence { seed, steps: lines.map(str::to_owned).collect() }
    }

    /// The work of the child process.
    pub(super) fn run_from_environment() {
        let Sequence { seed, steps } = Sequence::parse(&env::var(SEQUENCE).expect(SEQUENCE));
        let run = Run::of(seed, &Vec::from_iter(steps.iter().map(String::as_str)));
        for Violation { kind, step, detail } in &run.violations {
            println!("\nviolation\t{step}\t{kind}\t{}", detail.replace(['\n', '\t'], " "));
        }
        run.world.requests().iter().for_each(|(line, status)| println!("\nrequest\t{line}\t{status}"));
        let logs = String::from_iter(run.nodes.iter().map(|node| node.log()))
            .replace(&*run.world.path("").to_string_lossy(), "");
        run.trace(|| logs.clone());
        println!("\nfingerprint\t{} {:?}", blake3::hash(logs.as_bytes()), run.world.now());
    }

    pub(super) fn run(&self) -> Report {
        let mut child = Command::new(env::current_exe().expect("this program"));
        child.args(["--exact", "sequences::one_sequence", "--ignored", "--nocapture"]).stdin(Stdio::null());
        let output = child.env(SEQUENCE, self.to_string()).env("RUST_BACKTRACE", "0").output().expect("it starts");
        let mut report = Report::default();
        for line in String::from_utf8_lossy(&output.stdout).lines() {
            match Vec::from_iter(line.split('\t'))[..] {
                ["violation", step, kind, detail] => {
                    let (kind, detail) = (kind.to_owned(), detail.to_owned());
                    report.violations.push(Violation { kind, step: step.parse().expect("a number"), detail });
                }
                ["request", line, status] => report.requests.push((line.to_owned(), status.parse().expect("a status"))),
                ["fingerprint", hash] => report.fingerprint = hash.to_owned(),
                _ => {}
            }
        }
        // A panic in a task of a node is a fault too, although the process goes on.
        let errors = String::from_utf8_lossy(&output.stderr);
        if errors.contains("panicked at ") || report.fingerprint.is_empty() {
            let mut lines = errors.split("panicked at ").nth(1).unwrap_or(&errors).lines();
            let kind = format!("panic at {}", lines.next().unwrap_or_default());
            report.violations.push(Violation {
                kind,
                step: self.steps.len(),
                detail: lines.next().unwrap_or_default().to_owned(),
            });
        }
        report
    }

    /// Removes steps and remarks as long as a violation of this kind remains (delta debugging).
    pub(super) fn shrink(&self, violation: &Violation) -> (Sequence, Violation) {
        let mut best = (self.clone(), violation.clone());
        let try_steps = |best: &mut (Sequence, Violation), steps: Vec<String>| {
            let candidate = Sequence { seed: self.seed, steps };
            let found = candidate.run().violations.into_iter().find(|it| it.kind == violation.kind);
            found.map(|found| *best = (candidate, found)).is_some()
        };
        // Later steps select probes too, and so affect the timing.
        try_steps(&mut best, self.steps.iter().take(violation.step + 1).cloned().collect());
        for size in [8, 3, 1] {
            let mut end = best.0.steps.len();
            while end > 0 && size < best.0.steps.len() {
                let (start, steps) = (end.saturating_sub(size), &best.0.steps);
                let rest = [&steps[..start], &steps[end..]].concat();
                // An undo counts the changes before it, so it may have to name a newer one.
                let newer = Vec::from_iter(rest.iter().map(|step| newer_target(step)));
                let _ = try_steps(&mut best, rest.clone()) || size == 1 && newer != rest && try_steps(&mut best, newer);
                end = start;
            }
        }
        for index in 0..best.0.steps.len() {
            let mut steps = best.0.steps.clone();
            if let Some(at) = [" # after a", " # with a"].iter().find_map(|remark| steps[index].find(remark)) {
                steps[index].truncate(at);
                try_steps(&mut best, steps);
            }
        }
        best
    }
}

fn newer_target(step: &str) -> String {
    (2..=4).fold(step.to_owned(), |step, age| {
        step.replace(&format!("of change -{age}"), &format!("of change -{}", age - 1))
    })
}
