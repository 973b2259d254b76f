//! The compiled regular expressions of a policy zone.
//!
//! Compiling thousands is slow, so a change compiles only some: new rules get their own set, which is merged with the
//! preceding sets once it reaches a fraction of their size.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use regex::bytes::RegexSet;
use smallvec::SmallVec;

use super::name_pattern::NamePattern;
use crate::zone::MAX_NAME;

/// Smaller sets are always merged with new rules. Compiling this many takes a few milliseconds.
const SMALL: usize = 256;
/// A set is merged with new rules if it has fewer than this many times their number. So there are only a few sets.
const GROWTH: usize = 4;

/// The compiled rules of a policy zone.
#[derive(Clone, Debug, Default)]
pub(crate) struct CompiledRules {
    levels: Vec<CompiledLevel>,
    /// The invalid rules, with the reasons.
    pub(super) wrong: BTreeMap<NamePattern, String>,
}

/// Rules that were compiled together.
#[derive(Clone, Debug)]
struct CompiledLevel {
    set: Arc<RuleSet>,
    /// The indexes of rules that have been removed since.
    gone: BTreeSet<usize>,
}

#[derive(Debug)]
struct RuleSet {
    /// In order of precedence.
    rules: Vec<NamePattern>,
    /// Each part with the index of its first rule.
    parts: Vec<(usize, RegexSet)>,
}

impl CompiledRules {
    /// The compiled form of these sorted rules, which reuses the existing sets.
    pub(crate) fn after(&self, rules: &[NamePattern]) -> CompiledRules {
        let is_wanted = |rule: &NamePattern| rules.binary_search(rule).is_ok();
        let (mut levels, mut proven) = (Vec::new(), BTreeSet::new());
        for CompiledLevel { set, .. } in &self.levels {
            let gone: BTreeSet<usize> = (0..set.rules.len()).filter(|&place| !is_wanted(&set.rules[place])).collect();
            if gone.len() * 2 > set.rules.len() {
                proven.extend(set.rules.iter().filter(|rule| is_wanted(rule)).cloned());
            } else {
                levels.push(CompiledLevel { set: Arc::clone(set), gone });
            }
        }
        let mut wrong = self.wrong.clone();
        wrong.retain(|rule, _| is_wanted(rule));
        let is_known = |rule: &&NamePattern| {
            levels.iter().any(|level| level.has(rule)) || proven.contains(*rule) || wrong.contains_key(*rule)
        };
        let new: Vec<NamePattern> = rules.iter().filter(|rule| !is_known(rule)).cloned().collect();
        for rule in new {
            match NamePattern::compile([&rule.expression[..]]) {
                Ok(_) => drop(proven.insert(rule)),
                Err(problem) => drop(wrong.insert(rule, problem.to_string())),
            }
        }
        if !proven.is_empty() {
            while let Some(last) = levels.pop_if(|last| last.count() < SMALL.max(GROWTH * proven.len())) {
                proven.extend(last.rules().cloned());
            }
            let rules: Vec<NamePattern> = proven.into_iter().collect();
            let mut parts = Vec::new();
            compile(&rules, 0, &mut parts);
            levels.push(CompiledLevel { set: Arc::new(RuleSet { rules, parts }), gone: BTreeSet::new() });
        }
        CompiledRules { levels, wrong }
    }

    /// The first rule that matches a name in wire form.
    pub(crate) fn find(&self, name: &[u8]) -> Option<&NamePattern> {
        let text = dotted(name);
        self.levels.iter().filter_map(|level| level.find(&text)).min()
    }
}

impl CompiledLevel {
    fn rules(&self) -> impl Iterator<Item = &NamePattern> {
        self.set.rules.iter().enumerate().filter(|(place, _)| !self.gone.contains(place)).map(|(_, rule)| rule)
    }

    fn count(&self) -> usize {
        self.set.rules.len() - self.gone.len()
    }

    fn has(&self, rule: &NamePattern) -> bool {
        self.set.rules.binary_search(rule).is_ok_and(|place| !self.gone.contains(&place))
    }

    fn find(&self, text: &[u8]) -> Option<&NamePattern> {
        let find = |(first, part): &(usize, RegexSet)| {
            let matching = part.matches(text);
            let place = matching.iter().map(|place| first + place).find(|place| !self.gone.contains(place))?;
            Some(&self.set.rules[place])
        };
        self.set.parts.iter().find_map(find)
    }
}

/// Compiles the rules in as few sets as their size allows.
fn compile(rules: &[NamePattern], first: usize, sets: &mut Vec<(usize, RegexSet)>) {
    match NamePattern::compile(rules.iter().map(|rule| &rule.expression[..])) {
        Ok(set) if set.is_empty() => {}
        Ok(set) => sets.push((first, set)),
        Err(_) if rules.len() < 2 => {}
        Err(_) => {
            let half = rules.len() / 2;
            compile(&rules[..half], first, sets);
            compile(&rules[half..], first + half, sets);
        }
    }
}

/// The name with dots between its labels.
fn dotted(name: &[u8]) -> SmallVec<[u8; MAX_NAME]> {
    let mut text = SmallVec::new();
    let mut rest = name;
    while let Some((length, tail)) = rest.split_first().filter(|(length, _)| **length > 0) {
        let (label, below) = tail.split_at(usize::from(*length).min(tail.len()));
        if !text.is_empty() {
            text.push(b'.');
        }
        text.extend_from_slice(label);
        rest = below;
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::blocking::name_pattern::PatternAction;
    use crate::zone::Name;

    fn rule(action: PatternAction, expression: &str) -> NamePattern {
        NamePattern { action, expression: expression.to_owned() }
    }

    fn find(compiled: &CompiledRules, name: &str) -> Option<PatternAction> {
        Some(compiled.find(name.parse::<Name>().expect("a name").as_wire())?.action)
    }

    #[test]
    fn the_strongest_rule_that_matches_counts() {
        let mut rules = vec![
            rule(PatternAction::Block, r"^ads[0-9]+\."),
            rule(PatternAction::Allow, r"(^|\.)good\.example$"),
            rule(PatternAction::BlockAlways, r"^ads666\."),
            rule(PatternAction::Block, "("),
        ];
        rules.sort_unstable();
        let compiled = CompiledRules::default().after(&rules);
        assert_eq!(find(&compiled, "ads12.example.com."), Some(PatternAction::Block));
        assert_eq!(find(&compiled, "ads12.good.example."), Some(PatternAction::Allow));
        assert_eq!(find(&compiled, "ads666.good.example."), Some(PatternAction::BlockAlways));
        assert_eq!((find(&compiled, "www.example.com."), find(&compiled, ".")), (None, None));
        assert_eq!(compiled.wrong.keys().map(|wrong| &wrong.expression[..]).collect::<Vec<_>>(), ["("]);
    }

    #[test]
    fn a_change_compiles_few_rules_again_and_has_the_same_effect() {
        let numbered = |number: usize| rule(PatternAction::Block, &format!("^n{number}x[0-9]"));
        let sorted = |numbers: &BTreeSet<usize>| {
            let mut rules: Vec<NamePattern> = numbers.iter().map(|number| numbered(*number)).collect();
            rules.sort_unstable();
            rules
        };
        let mut numbers: BTreeSet<usize> = (0..1200).collect();
        let mut compiled = CompiledRules::default().after(&sorted(&numbers));
        let first = Arc::clone(&compiled.levels[0].set);
        let is_blocked = |compiled: &CompiledRules, number: usize| find(compiled, &format!("n{number}x1.")).is_some();
        for step in 0..20 {
            numbers.remove(&(step * 7));
            numbers.insert(5000 + step);
            compiled = compiled.after(&sorted(&numbers));
            assert!(Arc::ptr_eq(&compiled.levels[0].set, &first) && compiled.levels.len() <= 2);
            assert!(
                !is_blocked(&compiled, step * 7) && is_blocked(&compiled, 5000 + step) && is_blocked(&compiled, 1199)
            );
        }
        numbers.retain(|number| *number < 300);
        compiled = compiled.after(&sorted(&numbers));
        assert!(compiled.levels.len() == 1 && is_blocked(&compiled, 299) && !is_blocked(&compiled, 300));
        assert!(compiled.after(&[]).levels.is_empty());
    }
}
