//! The compiled regular expressions of a policy zone.
//!
//! Compiling thousands is slow, so a change compiles only some: new rules get their own set, which is merged with the
//! preceding sets once it reaches a fraction of their size.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_dns::zone::{MAX_NAME, rdata};
use hashbrown::HashMap;
use regex::bytes::RegexSet;
use smallvec::SmallVec;

use super::name_pattern::NamePattern;

/// Smaller sets are always merged with new rules. Compiling this many takes a few milliseconds.
const SMALL: usize = 256;
/// A set is merged with new rules if it has fewer than this many times their number. So there are only a few sets.
const GROWTH: usize = 4;

/// The compiled rules of a policy zone.
#[derive(Clone, Debug, Default)]
pub struct CompiledRules {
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
    /// The indexes of the rules that only require the end of a name. Lists have thousands, which would make a regular expression slow.
    suffixes: HashMap<Box<[u8]>, Vec<usize>>,
    /// The other rules in parts, each with the indexes of its rules.
    parts: Vec<(Vec<usize>, RegexSet)>,
}

impl CompiledRules {
    /// The compiled form of these sorted rules, which reuses the existing sets.
    pub fn after(&self, rules: &[NamePattern]) -> CompiledRules {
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
            levels.push(CompiledLevel { set: Arc::new(RuleSet::new(Vec::from_iter(proven))), gone: BTreeSet::new() });
        }
        CompiledRules { levels, wrong }
    }

    /// The first rule that matches a name in wire form.
    pub fn find(&self, name: &[u8]) -> Option<&NamePattern> {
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
        let RuleSet { rules, suffixes, parts } = &*self.set;
        let is_present = |place: &usize| !self.gone.contains(place);
        let find =
            |(places, part): &(Vec<usize>, RegexSet)| part.matches(text).iter().map(|it| places[it]).find(is_present);
        let starts = (0..text.len()).take_while(|_| !suffixes.is_empty());
        let by_suffix = starts.filter_map(|start| suffixes.get(&text[start..])).flatten().copied().filter(is_present);
        Some(&rules[by_suffix.chain(parts.iter().find_map(find)).min()?])
    }
}

impl RuleSet {
    fn new(rules: Vec<NamePattern>) -> RuleSet {
        let (mut set, mut others) = (RuleSet { rules, suffixes: HashMap::new(), parts: Vec::new() }, Vec::new());
        for (place, rule) in set.rules.iter().enumerate() {
            match literal_suffix(&rule.expression) {
                Some(suffix) => set.suffixes.entry(suffix.into_bytes().into()).or_default().push(place),
                None => others.push(place),
            }
        }
        set.compile(&others);
        set
    }

    /// Compiles these rules in as few parts as their size allows.
    fn compile(&mut self, places: &[usize]) {
        match NamePattern::compile(places.iter().map(|place| &self.rules[*place].expression[..])) {
            Ok(set) if set.is_empty() => {}
            Ok(set) => self.parts.push((places.to_vec(), set)),
            Err(_) if places.len() < 2 => {}
            Err(_) => places.chunks(places.len().div_ceil(2)).for_each(|half| self.compile(half)),
        }
    }
}

/// The text of an expression such as `ample\.org$`.
fn literal_suffix(expression: &str) -> Option<String> {
    let labels = Vec::from_iter(expression.strip_suffix('$')?.split(r"\."));
    let is_literal = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-_".contains(&byte);
    (labels.len() > 1 && labels.iter().all(|label| label.bytes().all(is_literal))).then(|| labels.join("."))
}

/// The name in lower case, with dots between its labels.
fn dotted(name: &[u8]) -> SmallVec<u8, MAX_NAME> {
    let mut text = SmallVec::<u8, MAX_NAME>::new();
    // Labels are encoded like character strings.
    for label in rdata::strings(name).take_while(|label| !label.is_empty()) {
        if !text.is_empty() {
            text.push(b'.');
        }
        text.extend_from_slice_copy(label);
    }
    text.make_ascii_lowercase();
    text
}

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::Name;

    use super::*;
    use crate::blocking::name_pattern::PatternAction;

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
