//! Block and allow rules with the precedence of another product.
//!
//! There, the class of a rule decides: an allow rule beats every block rule, however specific. Here the order is: device,
//! group, all clients; within each the closest domain, then regular expressions with allow rules first; then the policy
//! zone `imported`. So losing rules are dropped or moved down, and winning ones are copied up.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use grapevine_configuration::blocking::{NamePattern, Subject};
use grapevine_dns::net::network;
use grapevine_dns::zone::Name;
use grapevine_features::history::{NamesFor, OneChange};
use ipnet::IpNet;
use regex::bytes::RegexSet;

use super::imported::{BLOCKED, Imported, REAL_ANSWER, above, wildcards_above};
use super::report::OptionId;

/// The clients of a rule.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Scope {
    All,
    Group(String),
    Device(String),
}

/// The class of a rule. The highest one wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Rank {
    Block,
    Allow,
    ImportantBlock,
    ImportantAllow,
}

/// The names of a rule.
#[derive(Clone, Debug)]
pub(super) enum Pattern {
    Exact(Name),
    Domain(Name),
    Expression(String, RegexSet),
}

#[derive(Clone, Debug)]
pub(super) struct Rule {
    pattern: Pattern,
    rank: Rank,
    option: OptionId,
}

impl Scope {
    pub(super) fn network(&self) -> Option<IpNet> {
        let Scope::Device(client) = self else { return None };
        network(client).map(|it| it.trunc())
    }
}

impl Rank {
    fn allows(self) -> bool {
        matches!(self, Rank::Allow | Rank::ImportantAllow)
    }
}

impl Pattern {
    /// The pattern as `grapevine block` takes it.
    pub(super) fn subject(&self) -> String {
        match self {
            Pattern::Domain(name) if name.is_root() => "*".to_owned(),
            Pattern::Domain(name) => Subject::Domain(name.clone()).to_text(),
            other => other.expression(),
        }
    }

    fn expression(&self) -> String {
        match self {
            Pattern::Exact(name) => format!("/^{}$/", dotted(name).replace('.', r"\.")),
            Pattern::Domain(name) => format!(r"/(^|\.){}$/", dotted(name).replace('.', r"\.")),
            Pattern::Expression(text, _) => format!("/{text}/"),
        }
    }

    fn name(&self) -> Option<&Name> {
        match self {
            Pattern::Exact(name) | Pattern::Domain(name) => Some(name),
            Pattern::Expression(..) => None,
        }
    }

    fn matches(&self, name: &Name) -> bool {
        match self {
            Pattern::Exact(own) => name == own,
            Pattern::Domain(own) => name.is_at_or_below(own),
            Pattern::Expression(_, set) => set.is_match(dotted(name).as_bytes()),
        }
    }

    /// Whether the pattern certainly matches all names of another one.
    fn covers(&self, other: &Pattern) -> bool {
        match (self, other) {
            (_, Pattern::Exact(name)) | (Pattern::Domain(_), Pattern::Domain(name)) => self.matches(name),
            _ => self.expression() == other.expression(),
        }
    }

    /// Whether some name may match both.
    fn overlaps(&self, other: &Pattern) -> bool {
        match (self, other) {
            (Pattern::Exact(name), any) | (any, Pattern::Exact(name)) => any.matches(name),
            _ => {
                let (own, other) = (self.suffix(), other.suffix());
                own.ends_with(&other) || other.ends_with(&own)
            }
        }
    }

    /// The text in which all its names end, if they are written with a leading dot.
    fn suffix(&self) -> String {
        let text = match self {
            Pattern::Exact(name) | Pattern::Domain(name) => return format!(".{}", dotted(name)),
            Pattern::Expression(text, _) => text.trim_start_matches(r"(^|\.)").trim_start_matches(r"(\.|^)"),
        };
        // A space stands for a literal dot here.
        let text = text.replace(r"\.", " ").to_ascii_lowercase();
        let body = text.strip_suffix('$').filter(|body| !body.contains(['|', '\\'])).unwrap_or_default();
        let is_special = |it: char| !it.is_ascii_alphanumeric() && !" -_".contains(it);
        body.rsplit(is_special).next().unwrap_or_default().replace(' ', ".")
    }
}

/// Finds the rules that overlap a pattern, without comparing all pairs of names.
#[derive(Default)]
struct RuleIndex<'r> {
    by_name: BTreeMap<&'r Name, Vec<&'r Rule>>,
    expressions: Vec<&'r Rule>,
}

/// The block rules and the allow rules.
type RulePair<'r> = [RuleIndex<'r>; 2];

impl<'r> RuleIndex<'r> {
    fn pair(rules: &'r [Rule]) -> RulePair<'r> {
        let mut pair = RulePair::default();
        for rule in rules {
            let index = &mut pair[usize::from(rule.rank.allows())];
            match rule.pattern.name() {
                Some(name) => index.by_name.entry(name).or_default().push(rule),
                None => index.expressions.push(rule),
            }
        }
        pair
    }

    /// The overlapping rules with the opposite action.
    fn rivals(pair: &RulePair<'r>, rule: &Rule) -> Vec<&'r Rule> {
        pair[usize::from(!rule.rank.allows())].overlapping(&rule.pattern)
    }

    fn overlapping(&self, pattern: &Pattern) -> Vec<&'r Rule> {
        let name = pattern.name().cloned().unwrap_or_else(Name::root);
        let above = above(&name).filter_map(|domain| self.by_name.get(&domain));
        let below = self.by_name.range::<Name, _>(&name..).take_while(|(it, _)| it.is_at_or_below(&name));
        let named = above.chain(below.map(|(_, rules)| rules)).flatten();
        named.chain(&self.expressions).copied().filter(|rule| rule.pattern.overlaps(pattern)).collect()
    }
}

impl Imported {
    /// Adds a rule for the current option.
    pub(super) fn rule(&mut self, scope: Scope, pattern: Pattern, rank: Rank) {
        self.rules.entry(scope).or_default().push(Rule { pattern, rank, option: self.report.current });
    }

    /// Compiles a regular expression, or reports why it cannot be a rule.
    pub(super) fn expression(&mut self, text: &str) -> Option<Pattern> {
        if let Err(error) = Subject::read(&format!("/{text}/")) {
            self.report.lose(format!("{error}; correct it, or refuse a whole client with resolver.deny"));
            return None;
        }
        NamePattern::compile([text]).ok().map(|set| Pattern::Expression(text.to_owned(), set))
    }

    /// Reports the block rules that a local name overrides here, for a product in which they come first.
    pub(super) fn note_blocked_local_names(&mut self) {
        for rules in self.rules.values() {
            let [blocks, _] = RuleIndex::pair(rules);
            for name in self.names.keys() {
                for rule in blocks.overlapping(&Pattern::Exact(name.clone())) {
                    self.report.at(rule.option).lose(format!(
                        "the local name {name} comes before this rule; `grapevine local remove` removes it"
                    ));
                }
            }
        }
    }

    /// Reports the hosts and rewrites that block. They come before all rules there, and become rules themselves here.
    /// `exempt` has the groups that would then get the real answer.
    pub(super) fn note_weaker_blocks(&mut self, exempt: &[String]) {
        let (local, pairs) = (self.local_names(), Vec::from_iter(self.rules.values().map(|it| RuleIndex::pair(it))));
        let names = self.names.keys().filter(|name| !local.contains(name)).map(|name| match name.parent() {
            Some(domain) if name.is_wildcard() => (name, Pattern::Domain(domain)),
            _ => (name, Pattern::Exact(name.clone())),
        });
        let closed = self.closed.difference(&self.local_only).map(|name| (name, Pattern::Domain(name.clone())));
        let has_other_reply = self.settings.values.get("resolver.blocked").is_some_and(|(it, _)| it != "nxdomain");
        for (name, pattern) in names.chain(closed) {
            let report = self.report.at(self.origins.get(name).copied().unwrap_or_default());
            if pairs.iter().any(|[_, allows]| !allows.overlapping(&pattern).is_empty()) {
                report.lose_part(
                    dotted(name),
                    "it becomes a block rule, which an allow rule overrides here; narrow that rule",
                );
            }
            if !exempt.is_empty() {
                report.lose(format!(
                    "what it blocks is not blocked for the groups {}; `grapevine block --group GROUP NAME` does that",
                    exempt.join(", ")
                ));
            }
            if has_other_reply && self.closed.contains(name) {
                report.note("it becomes a block rule, with the response in resolver.blocked");
            }
        }
    }

    /// Converts the rules to changes, and to names in the policy zone. The cluster keeps its `local` names.
    pub(super) fn take_rules(&mut self, local: &BTreeSet<&Name>) -> Vec<(OneChange, OptionId)> {
        let (scopes, mut changes) = (std::mem::take(&mut self.rules), Vec::new());
        let common = RuleIndex::pair(scopes.get(&Scope::All).map_or(&[], Vec::as_slice));
        let mut networks = BTreeMap::<IpNet, Vec<RulePair<'_>>>::new();
        for (network, rules) in scopes.iter().filter_map(|(scope, rules)| Some((scope.network()?, rules))) {
            networks.entry(network).or_default().push(RuleIndex::pair(rules));
        }
        for (scope, own) in &scopes {
            let around = successors(scope.network(), IpNet::supernet).skip(1).filter_map(|it| networks.get(&it));
            let outer = Vec::from_iter(around.flatten().chain([&common]));
            if matches!(scope, Scope::Device(_)) && scope.network().is_none() {
                networks.values().flatten().for_each(|pair| self.note_possible_winners(own, pair));
            }
            let (group, device) = match scope.clone() {
                Scope::All => (None, None),
                Scope::Group(it) => (Some(it), None),
                Scope::Device(it) => (None, Some(it)),
            };
            let is_exempt =
                self.groups.iter().any(|(it, _)| Some(&it.name) == group.as_ref() && it.exempt == Some(true));
            let rules = if *scope == Scope::All || is_exempt { own.clone() } else { with_winners(own, &outer) };
            self.note_blocked_exemptions(scope, &rules[own.len()..]);
            let rules = without_losers(&rules);
            let (index, mut subjects) = (RuleIndex::pair(&rules), BTreeMap::new());
            for rule in &rules {
                let is_local = !rule.rank.allows() && rule.pattern.name().is_some_and(|name| local.contains(name));
                if is_local {
                    self.report.at(rule.option).lose("a local name comes before this rule; see `grapevine local list`");
                }
                let subject =
                    self.place_rule(rule, &RuleIndex::rivals(&index, rule), *scope == Scope::All && !is_local);
                subjects.extend(subject.map(|subject| ((rule.rank.allows(), subject), rule.option)));
            }
            for ((allows, subject), option) in subjects {
                let names =
                    NamesFor { group: group.clone(), device: device.clone(), names: vec![subject], hours: None };
                changes.push((if allows { OneChange::Allow(names) } else { OneChange::Block(names) }, option));
            }
        }
        changes
    }

    /// Reports the block rules that were copied to a network with unfiltered clients. Device rules come before their group.
    fn note_blocked_exemptions(&mut self, scope: &Scope, copies: &[Rule]) {
        let Some(outer) = scope.network().filter(|_| !copies.is_empty()) else { return };
        // The address of a device is unknown here.
        let is_inside = |client: &String| network(client).is_none_or(|it| outer.contains(&it) || it.contains(&outer));
        for (group, _) in self.groups.iter().filter(|(it, _)| it.exempt == Some(true) && it.add.iter().any(is_inside)) {
            for rule in copies.iter().filter(|rule| !rule.rank.allows()) {
                self.report.at(rule.option).note(format!(
                    "in {outer}, it also blocks the unfiltered group {}; see `grapevine allow --device`",
                    group.name
                ));
            }
        }
    }

    /// Reports the rules for a MAC address that lose if the device is in a network. The import does not know that.
    fn note_possible_winners(&mut self, own: &[Rule], network: &RulePair<'_>) {
        for rule in own.iter().filter(|rule| RuleIndex::rivals(network, rule).iter().any(|it| it.rank > rule.rank)) {
            self.report.at(rule.option).lose("it comes before the rules for addresses; see `grapevine block`");
        }
    }

    /// The widest scope with a rule for each of these names.
    pub(super) fn scopes_of<'n>(&self, names: impl Iterator<Item = &'n Name>) -> Vec<Option<Scope>> {
        let scopes = Vec::from_iter(self.rules.iter().map(|(scope, rules)| (scope, RuleIndex::pair(rules))));
        let widest = |name: Pattern| {
            let found = scopes.iter().find(|(_, pair)| pair.iter().any(|it| !it.overlapping(&name).is_empty()));
            found.map(|(scope, _)| (*scope).clone())
        };
        names.cloned().map(Pattern::Exact).map(widest).collect()
    }

    /// The subject with which a rule has its rank among its rivals. `None` if it goes into the policy zone.
    fn place_rule(&mut self, rule: &Rule, rivals: &[&Rule], may_use_zone: bool) -> Option<String> {
        let is_domain = |rule: &Rule| matches!(rule.pattern, Pattern::Domain(_));
        let yields = !rule.rank.allows()
            && !rule.pattern.name().is_some_and(Name::is_root)
            && rivals.iter().any(|it| it.rank > rule.rank && !is_domain(it));
        let beats_some = rivals.iter().any(|it| it.rank < rule.rank);
        self.report.at(rule.option);
        if rule.rank == Rank::ImportantBlock && beats_some && (yields || !is_domain(rule)) {
            self.report.lose("an allow rule that matches the same name wins here; narrow that rule");
        }
        let action = if rule.rank.allows() { REAL_ANSWER } else { BLOCKED };
        let is_free = |name: &Name| {
            !self.names.contains_key(name) && !wildcards_above(name).any(|it| self.names.contains_key(&it))
        };
        match &rule.pattern {
            Pattern::Exact(name) if may_use_zone && !beats_some && is_free(name) => {
                self.answer(&name.to_string(), action)
            }
            pattern => return Some(if yields { pattern.expression() } else { pattern.subject() }),
        }
        None
    }
}

/// The rules of a group or device, and those of the outer scopes that beat one of them.
fn with_winners(own: &[Rule], outer: &[&RulePair<'_>]) -> Vec<Rule> {
    let (mut rules, mut copied, mut next) = (own.to_vec(), BTreeSet::new(), 0);
    while let Some(rule) = rules.get(next).cloned() {
        let winners = outer.iter().flat_map(|pair| RuleIndex::rivals(pair, &rule)).filter(|it| it.rank > rule.rank);
        rules.extend(winners.filter(|it| copied.insert((it.rank, it.pattern.expression()))).cloned());
        next += 1;
    }
    rules
}

fn without_losers(rules: &[Rule]) -> Vec<Rule> {
    let index = RuleIndex::pair(rules);
    let loses = |rule: &Rule| {
        RuleIndex::rivals(&index, rule).iter().any(|it| it.rank > rule.rank && it.pattern.covers(&rule.pattern))
    };
    rules.iter().filter(|rule| !loses(rule)).cloned().collect()
}

fn dotted(name: &Name) -> String {
    name.to_string().trim_end_matches('.').to_owned()
}
