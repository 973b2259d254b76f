//! The laws of the control plane, and the sequences that check them.
//!
//! 1. An undo reverts exactly the effect of its change, or it is refused and changes nothing.
//! 2. A refused command changes nothing.
//! 3. After a partition heals, the nodes are equal, every acknowledged addition is there, and no revoked credential works.
//! 4. Every change is in `changes` on the node that accepted it.

use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestCaseError, TestCaseResult, TestRng, TestRunner};

use super::commands::{Generated, TEMPLATES};
use super::facts::{Fact, Facts};
use super::world::World;
use crate::support::harness::{rounds, said};

#[derive(Clone, Debug)]
enum Step {
    Run {
        on: usize,
        command: Generated,
    },
    /// A command, and then `undo` without a number on the same node or the other one.
    RunAndUndo {
        on: usize,
        command: Generated,
        undo_on: usize,
    },
    /// `undo NUMBER` of an earlier change, counted from the newest, on the node that accepted it.
    UndoEarlier(usize),
    Restart(usize),
    RebuildSecond,
    /// Each node runs its commands while the other one is stopped.
    Partition([Vec<Generated>; 2]),
}

/// The effect of a command.
struct Effect {
    removed: Facts,
    added: Facts,
}

/// A change with its number on the node that accepted it.
struct Recorded {
    on: usize,
    number: u64,
    effect: Effect,
    is_reversible: bool,
}

struct Model {
    world: World,
    facts: Facts,
    changes: Vec<Recorded>,
}

impl Effect {
    fn between(before: &Facts, after: &Facts) -> Effect {
        Effect { removed: before - after, added: after - before }
    }

    fn reverted(&self, facts: &Facts) -> Facts {
        &(facts - &self.added) | &self.removed
    }

    fn touches(&self, fact: &Fact) -> bool {
        self.removed.iter().chain(&self.added).any(|own| own.overlaps(fact))
    }
}

/// Fails with the difference between two states.
fn expect_facts(found: &Facts, expected: &Facts, context: &str) -> TestCaseResult {
    prop_assert!(found == expected, "{context}\nmissing: {:?}\nunexpected: {:?}", expected - found, found - expected);
    Ok(())
}

impl Model {
    fn start() -> Model {
        let world = World::start();
        Model { facts: world.converged(), world, changes: Vec::new() }
    }

    fn step(&mut self, step: &Step) -> TestCaseResult {
        match step {
            Step::Run { on, command } => self.run(*on, *command).map(drop),
            Step::RunAndUndo { on, command, undo_on } => self.run_and_undo(*on, *command, *undo_on),
            Step::UndoEarlier(age) => self.undo_earlier(*age),
            Step::Restart(member) => {
                self.world.members[*member].node.kill();
                self.world.members[*member].node.start();
                expect_facts(&self.world.converged(), &self.facts, "a restart changed the state")
            }
            Step::RebuildSecond => {
                self.world.rebuild_second();
                self.changes.retain(|change| change.on == 0);
                expect_facts(&self.world.converged(), &self.facts, "a new node changed the state")
            }
            Step::Partition(commands) => self.partition(commands),
        }
    }

    /// The number of the newest entry in `changes` that a user made.
    fn newest_number(&self, member: usize) -> u64 {
        let changes = self.world.members[member].get("/v1/changes?limit=20");
        let is_automatic = |who: &str| ["", "catalog", "blocklist"].contains(&who);
        let by_user =
            changes.as_array().expect("a list").iter().find(|it| !is_automatic(it["who"].as_str().unwrap_or("")));
        by_user.and_then(|change| change["number"].as_u64()).unwrap_or_default()
    }

    /// Checks laws 2 and 4, and returns whether the command changed anything.
    fn run(&mut self, on: usize, command: Generated) -> Result<bool, TestCaseError> {
        let number_before = self.newest_number(on);
        let output = self.world.run(on, &command.line());
        let before = std::mem::replace(&mut self.facts, self.world.converged());
        if !output.status.success() {
            expect_facts(&self.facts, &before, &format!("law 2: {command:?} failed: {}", said(&output)))?;
        }
        if self.facts == before {
            return Ok(false);
        }
        let number = self.newest_number(on);
        prop_assert!(number > number_before, "law 4: {command:?} is not in `changes`");
        self.changes.push(Recorded {
            on,
            number,
            effect: Effect::between(&before, &self.facts),
            is_reversible: TEMPLATES[command.template].is_reversible,
        });
        Ok(true)
    }

    fn run_and_undo(&mut self, on: usize, command: Generated, undo_on: usize) -> TestCaseResult {
        let before = self.facts.clone();
        if !self.run(on, command)? {
            return Ok(());
        }
        let output = self.world.run(undo_on, "undo --yes");
        let context = format!("law 1: `undo` after {command:?}: {}", said(&output));
        prop_assert!(output.status.success() || !TEMPLATES[command.template].is_reversible, "{context}");
        let after = std::mem::replace(&mut self.facts, self.world.converged());
        expect_facts(&self.facts, if output.status.success() { &before } else { &after }, &context)
    }

    fn undo_earlier(&mut self, age: usize) -> TestCaseResult {
        let Some(change) = self.changes.iter().rev().nth(age) else { return Ok(()) };
        let is_newest = self.newest_number(change.on) == change.number;
        let output =
            self.world.run(change.on, &format!("undo {}{}", change.number, if is_newest { " --yes" } else { "" }));
        prop_assert!(output.status.success() || !(is_newest && change.is_reversible), "law 1: {}", said(&output));
        let before = std::mem::replace(&mut self.facts, self.world.converged());
        let expected = if output.status.success() { change.effect.reverted(&before) } else { before };
        expect_facts(&self.facts, &expected, &format!("law 1: `undo {}`: {}", change.number, said(&output)))
    }

    fn partition(&mut self, commands: &[Vec<Generated>; 2]) -> TestCaseResult {
        self.world.members[1].node.terminate();
        let first = self.run_alone(0, &commands[0]);
        self.world.members[0].node.terminate();
        self.world.members[1].node.start();
        let second = self.run_alone(1, &commands[1]);
        self.world.members[0].node.start();
        self.facts = self.world.converged();
        // The merge can have changed what an earlier change looks like.
        self.changes.clear();
        for (own, other) in [(&first, &second), (&second, &first)] {
            for fact in own.added.iter().filter(|fact| !other.touches(fact)) {
                prop_assert!(self.facts.contains(fact), "law 3: the addition {fact:?} is lost");
            }
            for fact in own
                .removed
                .iter()
                .filter(|fact| fact.is_grant() && !other.added.iter().any(|it| it.subject == fact.subject))
            {
                prop_assert!(!self.facts.contains(fact), "law 3: the revoked {fact:?} is back");
            }
        }
        Ok(())
    }

    fn run_alone(&mut self, on: usize, commands: &[Generated]) -> Effect {
        for command in commands {
            self.world.run(on, &command.line());
        }
        Effect::between(&self.facts, &self.world.facts_of(on))
    }
}

fn check(steps: &[Step]) -> TestCaseResult {
    let mut model = Model::start();
    steps.iter().try_for_each(|step| model.step(step))
}

fn command() -> impl Strategy<Value = Generated> {
    // The fixture has the things with the number 0.
    let number = || prop_oneof![2 => Just(0_u8), 1 => Just(1), 1 => Just(2)];
    (0..TEMPLATES.len(), number(), number()).prop_map(|(template, a, b)| Generated { template, a, b }).no_shrink()
}

fn step() -> impl Strategy<Value = Step> {
    let side = || prop::collection::vec(command(), 0..5);
    prop_oneof![
        8 => (0..2_usize, command()).prop_map(|(on, command)| Step::Run { on, command }),
        6 => (0..2_usize, command(), 0..2_usize).prop_map(|(on, command, undo_on)| Step::RunAndUndo { on, command, undo_on }),
        5 => (0..4_usize).prop_map(Step::UndoEarlier),
        1 => (0..2_usize).prop_map(Step::Restart),
        1 => Just(Step::RebuildSecond),
        1 => [side(), side()].prop_map(Step::Partition),
    ]
}

pub(super) fn setting(variable: &str, default: u32) -> u32 {
    std::env::var(variable).map_or(default, |value| value.parse().expect("a number"))
}

#[test]
fn random_sequences_of_commands_keep_the_laws() {
    let (first, count) = (setting("GRAPEVINE_MODEL_SEED", 1), setting("GRAPEVINE_MODEL_SEQUENCES", rounds(2) as u32));
    for seed in first..first + count {
        let rng = TestRng::from_seed(RngAlgorithm::ChaCha, blake3::hash(&seed.to_le_bytes()).as_bytes());
        let max_shrink_iters = setting("GRAPEVINE_MODEL_SHRINKS", 0);
        let config = Config { cases: 1, max_shrink_iters, failure_persistence: None, ..Config::default() };
        let outcome =
            TestRunner::new_with_rng(config, rng).run(&prop::collection::vec(step(), 1..=30), |steps| check(&steps));
        outcome.unwrap_or_else(|failure| {
            panic!("seed {seed}; `tests/processes/control_model/run.sh 1 {seed}` shrinks it: {failure}")
        });
    }
}

/// Runs each command and its undo, with each of the numbers, and reports all violations.
#[test]
fn every_command_and_its_undo_keep_the_laws() {
    /// Two must be refused, and the nodes create catalog zones in the background, so the model does not observe them.
    const WITHOUT_EFFECT: &[&str] = &[
        "apply {dir}/{b}/z0.test.zone {dir}/{b}/z2.test.zone --force --expect z2.test={a}",
        "zone catalog c{a}.test",
        "zone publish e{a} z{b}.test --notify nowhere --yes",
    ];
    let mut without_effect: BTreeSet<&str> = TEMPLATES.iter().map(|template| template.line).collect();
    let mut violations = Vec::new();
    let mut model: Option<Model> = None;
    for (template, a) in (0..TEMPLATES.len()).flat_map(|template| [(template, 1), (template, 0)]) {
        let current = model.get_or_insert_with(Model::start);
        if let Err(violation) = current.run_and_undo(0, Generated { template, a, b: 0 }, usize::from(a)) {
            violations.push(violation.to_string());
            model = None;
        }
        if model.as_mut().is_none_or(|model| !std::mem::take(&mut model.changes).is_empty()) {
            without_effect.remove(TEMPLATES[template].line);
        }
    }
    assert_eq!(Vec::from_iter(without_effect), WITHOUT_EFFECT, "these commands checked nothing");
    assert!(violations.is_empty(), "{} violations:\n{}", violations.len(), violations.join("\n\n"));
}

#[test]
fn a_removal_a_demotion_and_a_new_password_survive_concurrent_changes_of_the_user() {
    let [add, password, demote, remove] =
        ["person add u{a}", "person password u{a}", "person rights u{a} read", "person remove u{a}"];
    let first = vec![generated(remove, 0), generated(demote, 1), generated(password, 2)];
    let second = vec![generated(password, 0), generated(password, 1), generated(demote, 2)];
    let [one, two] = [1, 2].map(|a| Step::Run { on: 0, command: generated(add, a) });
    check(&[one, two, Step::Partition([first, second])]).unwrap_or_else(|violation| panic!("{violation}"));
}

#[test]
fn a_node_that_has_just_restarted_does_not_lock_a_member_out_by_a_key_rotation() {
    check(&[Step::Partition([Vec::new(), vec![generated("keys rotate", 0)]])])
        .unwrap_or_else(|violation| panic!("{violation}"));
}

fn generated(line: &str, a: u8) -> Generated {
    Generated { template: TEMPLATES.iter().position(|template| template.line == line).expect("a template"), a, b: 0 }
}
