//! The commands with their arguments and options.

use std::process::{Command, Stdio};

use rand::RngExt;
use rand::rngs::StdRng;

use super::PANIC;
use super::values::Values;
use crate::operation::interface::help::{CommandValue, Commands};
use crate::support::harness::*;

/// These set up a machine, or run until somebody ends them.
const LEFT_OUT: [&str; 5] = ["serve", "init", "join", "service permit", "top"];
/// These say which node a command is for.
const OF_CONTROL: [&str; 4] = ["--control", "--server", "--token", "--config"];
/// Switches that let a command do other things.
const SWITCHES: [&str; 5] = ["--json", "--dry-run", "--catalog", "--converged", "--prune"];
/// How often each command is run for each of its values.
const TIMES: usize = 3;
/// No command with these values takes as long.
const MOST_SECONDS: &str = "100";

/// Runs all of them, those last that delete zones. Returns what went wrong.
pub(super) fn try_all(node: &Node, values: &Values, rng: &mut StdRng) -> Vec<String> {
    let (commands, control) = (Commands::read(), text(&node.data));
    for origin in &values.origins {
        let create = ["zone", "add", "--ns=ns.test", "--contact=hostmaster@test", "--control", control, "--", origin];
        let created = run(PROGRAM, &create);
        assert!(created.status.success(), "{}", said(&created));
    }
    let mut all: Vec<(&str, &[CommandValue])> = commands.with_values().collect();
    all.retain(|(name, _)| !name.is_empty() && !LEFT_OUT.contains(name));
    all.sort_by_key(|(name, _)| ["record remove", "zone remove"].contains(name));
    let mut problems = Vec::new();
    for (name, taken) in all {
        let of_control = |flag: &String| OF_CONTROL.contains(&flag.as_str());
        let taken = taken.iter().filter(|value| !value.flag.as_ref().is_some_and(of_control));
        let (options, positional): (Vec<_>, Vec<_>) = taken.partition(|value| value.flag.is_some());
        let count = options.len() + positional.len();
        for round in 0..(rounds(TIMES) * count).max(1) {
            // Each option has its turn. Others would only hide what is wrong with it.
            let option = options.get(round % count.max(1)).copied();
            let mut arguments = line(name, option, &commands, values, rng);
            if commands.has(name, "--control") {
                arguments.extend(["--control".to_owned(), control.to_owned()]);
            }
            arguments.push("--".to_owned());
            arguments.extend(positional.iter().map(|value| values.of(&value.kind, rng)));
            problems.extend(problem_of(node, &arguments));
        }
    }
    problems
}

/// A command with some of its options.
fn line(
    name: &str,
    option: Option<&CommandValue>,
    commands: &Commands,
    values: &Values,
    rng: &mut StdRng,
) -> Vec<String> {
    let mut arguments: Vec<String> = name.split(' ').map(str::to_owned).collect();
    let switches = SWITCHES.into_iter().filter(|flag| commands.has(name, flag) && rng.random_ratio(1, 4));
    arguments.extend(switches.map(str::to_owned));
    let (flag, kind) =
        option.map_or(("", ""), |value| (value.flag.as_deref().unwrap_or_default(), value.kind.as_str()));
    if !flag.is_empty() {
        // The flag says more than `TIME`, but nothing about `NSEC|NSEC3`.
        let kind = if kind.contains('|') { kind.to_owned() } else { format!("{flag} {kind}") };
        arguments.push(format!("{flag}={}", values.of(&kind, rng)));
    }
    for (usual, value) in [("--yes", "--yes"), ("--timeout", "--timeout=100ms")] {
        if commands.has(name, usual) && flag != usual {
            arguments.push(value.to_owned());
        }
    }
    arguments
}

/// What is wrong with the end of a command. If it cannot reach the node, that has failed.
fn problem_of(node: &Node, arguments: &[String]) -> Option<String> {
    let mut command = Command::new("timeout");
    command.args([MOST_SECONDS, PROGRAM]).args(arguments).current_dir(&node.home).stdin(Stdio::null());
    let output = command.env_remove("GRAPEVINE_CONTROL").output().expect("timeout(1) runs");
    let code = output.status.code();
    let is_fine = matches!(code, Some(0 | 1 | 2 | 4 | 5)) && !said(&output).contains(PANIC);
    (!is_fine).then(|| format!("{code:?} after {:.1000}: {:.1000}", format!("{arguments:?}"), said(&output)))
}
