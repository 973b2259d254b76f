//! Adblock-style lines that disable rules, also in other lists: `||a.example^$badfilter` disables `||a.example^`, and
//! `@@||b.example^$dnsrewrite` all rewrites for a domain.
//!
//! The policy zone of a list stores these lines as TXT records of `rpz-disabled`, for the lists that other nodes read.

use std::collections::HashSet;

use indexmap::IndexMap;

use super::browser_rule::{rewritten, split_modifiers};
use super::omitted::LineResult;
use super::rules::{Covers, ListAction, Rules};

/// The maximum number of a list's lines that are shared with other lists. Public lists have a few dozen.
pub(super) const MAX_SHARED: usize = 1000;
const BAD_FILTER: &str = "badfilter";
const REWRITE: &str = "dnsrewrite";

/// The disabled rules.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct DisabledRules {
    rules: HashSet<String>,
    /// The line that disables each rewrite for the names of a domain. `None` means all rewrites.
    answers: IndexMap<(String, Option<ListAction>), String>,
}

/// Whether the line disables rules.
pub(super) fn disables(line: &str) -> bool {
    let has = |name: &str| line.contains(name) && split_modifiers(line).1.split(',').any(|part| part.starts_with(name));
    line.contains('$') && (has(BAD_FILTER) || line.starts_with("@@") && has(REWRITE))
}

impl DisabledRules {
    /// Disables the rules that a line refers to. `rules` receives the name in it.
    pub(super) fn add(&mut self, line: &str, rules: &mut Rules) -> LineResult {
        let (pattern, modifiers) = split_modifiers(line);
        let others: Vec<&str> = modifiers.split(',').filter(|modifier| *modifier != BAD_FILTER).collect();
        if others.len() < modifiers.split(',').count() {
            if pattern.contains(' ') {
                return Err("lines of hosts files cannot be disabled");
            }
            let separator = if others.is_empty() { "" } else { "$" };
            self.rules.insert(format!("{pattern}{separator}{}", others.join(",")));
            return Ok(());
        }
        let answer = others.iter().find_map(|modifier| modifier.strip_prefix(REWRITE)?.strip_prefix('='));
        let answer = answer.map(|answer| rewritten(answer, rules)).transpose()?;
        self.answers.insert((name_of(pattern), answer), line.to_owned());
        Ok(())
    }

    /// Whether this rule was disabled.
    pub(super) fn has_rule(&self, line: &str) -> bool {
        !self.rules.is_empty() && self.rules.contains(line)
    }

    /// Whether this rewrite for the names of a pattern was disabled.
    pub(super) fn has_answer(&self, pattern: &str, action: ListAction) -> bool {
        let is_disabled = |domain: &str| {
            [None, Some(action)].iter().any(|answer| self.answers.contains_key(&(domain.to_owned(), *answer)))
        };
        !self.answers.is_empty() && domains_of(&name_of(pattern)).any(is_disabled)
    }

    /// The lines that disable a rewrite for a part of a domain only, which a policy zone cannot express.
    pub(super) fn partial<'t>(&'t self, rules: &'t Rules) -> impl Iterator<Item = &'t str> {
        let names = rules.names.iter().take_while(|_| !self.answers.is_empty());
        let wider: HashSet<_> = names
            .filter(|rule| rule.action.is_answer() && rule.covers != Covers::Name)
            .flat_map(|rule| [None, Some(rule.action)].map(|answer| (rule.name(&rules.text), answer)))
            .collect();
        self.answers
            .iter()
            .filter(move |((name, answer), _)| domains_of(name).any(|domain| wider.contains(&(domain, *answer))))
            .map(|(_, line)| line.as_str())
    }
}

/// The name in a pattern such as `@@||a.example^`.
fn name_of(pattern: &str) -> String {
    pattern.trim_matches(['@', '|', '^']).to_ascii_lowercase()
}

/// A name and all its ancestors.
pub(super) fn domains_of(name: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(name), |name| Some(name.split_once('.')?.1))
}
