//! The rules of a blocklist, independent of its format.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault};
use std::net::IpAddr;

use grapevine_configuration::blocking::{MAX_EXPRESSIONS, NamePattern, PatternAction, check_expression, expression_of};
use grapevine_dns::zone::NameHasher;
use indexmap::IndexSet;

use super::disabled::DisabledRules;
use super::omitted::{LineResult, OmittedLines};
use super::usable_name::{usable, usable_domain};

/// The action for a listed name. If rules for a name conflict, the first in this order wins. Those before `Allow` also
/// override exceptions in other lists.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum ListAction {
    /// The real answer, overriding all other rules.
    AllowAlways,
    /// NXDOMAIN, overriding exceptions and rewrites.
    Refuse,
    /// NODATA, overriding exceptions and rewrites.
    NoData,
    /// A rewrite to another name, such as for safe search: its index in the list's aliases.
    Alias(Index),
    /// The address with this index, overriding exceptions.
    Rewrite(Index),
    /// NXDOMAIN, overriding exceptions.
    BlockAlways,
    /// The real answer.
    Allow,
    /// The address with this index.
    Answer(Index),
    /// NXDOMAIN.
    Block,
    /// No effect. For CNAME targets, it hides a rule that exempts them.
    Skip,
}

/// A position in the aliases or addresses of a list. Its alignment would add a quarter to the size of each rule.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[repr(Rust, packed)]
pub(super) struct Index(pub(super) u32);

impl ListAction {
    /// The `important` variant of this action.
    pub(super) fn important(self) -> ListAction {
        match self {
            ListAction::Allow => ListAction::AllowAlways,
            ListAction::Block => ListAction::BlockAlways,
            action => action,
        }
    }

    /// Whether the action is a rewrite, as opposed to passing or blocking.
    pub(super) fn is_answer(self) -> bool {
        matches!(self, ListAction::Alias(_) | ListAction::Rewrite(_) | ListAction::Answer(_))
    }

    pub(super) fn is_exception(self) -> bool {
        matches!(self, ListAction::Allow | ListAction::AllowAlways)
    }

    /// The equivalent action for regular expression rules, which cannot have records.
    fn for_pattern(self) -> Option<PatternAction> {
        Some(match self {
            ListAction::AllowAlways => PatternAction::AllowAlways,
            // Clients get the usual reply about blocked names, because there is no record that could say more.
            ListAction::Refuse | ListAction::NoData | ListAction::BlockAlways => PatternAction::BlockAlways,
            ListAction::Allow => PatternAction::Allow,
            ListAction::Alias(_) | ListAction::Rewrite(_) | ListAction::Answer(_) | ListAction::Skip => return None,
            ListAction::Block => PatternAction::Block,
        })
    }
}

/// The names that a rule covers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Covers {
    /// The name alone.
    Name,
    /// All names below it.
    Below,
    /// Both.
    Domain,
    /// Both, and the names below get the answer of the rules for the name alone, if there are any.
    Redirected,
}

/// A rule for a name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct NameRule {
    /// The position and the length of its name in [`Rules::text`].
    start: u32,
    length: u8,
    /// The hash of its name. Comparing the names themselves would miss the processor's cache each time.
    hash: u32,
    pub(super) action: ListAction,
    pub(super) covers: Covers,
    /// Whether the rule has `$dnstype=~CNAME`: it matches the QNAME, but not CNAME targets.
    pub(super) is_qname_only: bool,
}

impl NameRule {
    /// Its name, from the text of its rules.
    pub(super) fn name<'t>(&self, text: &'t str) -> &'t str {
        &text[self.start as usize..][..usize::from(self.length)]
    }

    /// The same rule with another action.
    pub(super) fn with_action(self, action: ListAction) -> NameRule {
        NameRule { action, ..self }
    }

    /// Whether another rule is for the same name.
    pub(super) fn has_name_of(&self, other: &NameRule, text: &str) -> bool {
        self.hash == other.hash && self.name(text) == other.name(text)
    }
}

/// The rules of a list, and its skipped lines.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Rules {
    /// The format of the list, for users.
    pub(super) form: &'static str,
    pub(super) names: Vec<NameRule>,
    /// Their names one after another, in lower case and ASCII, without trailing dots.
    pub(super) text: String,
    pub(super) patterns: Vec<NamePattern>,
    /// The indexes in `patterns` of the rules with `$dnstype=~CNAME`.
    pub(super) qname_patterns: BTreeSet<usize>,
    /// The targets of aliases.
    pub(super) aliases: IndexSet<Box<str>>,
    /// The addresses of answers. An address in each rule would be a third of its size.
    pub(super) addresses: IndexSet<IpAddr>,
    /// Whether the strongest rule for a name or a domain above it wins, as for ad blockers. For name servers, the rule
    /// for the longest name wins.
    pub(super) are_ranked: bool,
    /// The disabled rules.
    pub(super) disabled: DisabledRules,
    /// The lines of this list that disable rules. They also apply to other lists.
    pub(super) disabling: Vec<String>,
    /// The number of lines that added nothing because they disable rules or are disabled.
    pub(super) void: usize,
    /// The skipped lines, which are not DNS rules.
    pub(super) left_out: OmittedLines,
    /// The partial patterns that match only whole domains.
    pub(super) narrowed: OmittedLines,
}

/// Why a pattern with wildcards is skipped.
pub(super) const NO_PATTERN: &str = "it is not a pattern for names, or covers a whole top-level domain";
impl Rules {
    /// Adds all rules of a line, or none.
    pub(super) fn add_all(&mut self, add: impl FnOnce(&mut Rules) -> LineResult) -> LineResult {
        let (names, patterns) = (self.names.len(), self.patterns.len());
        let added = add(self);
        if added.is_err() {
            self.names.truncate(names);
            self.patterns.truncate(patterns);
        }
        added
    }

    /// Adds rules that apply only to the queried name.
    pub(super) fn add_for_qname(&mut self, add: impl FnOnce(&mut Rules) -> LineResult) -> LineResult {
        let (names, patterns) = (self.names.len(), self.patterns.len());
        add(self)?;
        self.names[names..].iter_mut().for_each(|rule| rule.is_qname_only = true);
        self.qname_patterns.extend(patterns..self.patterns.len());
        Ok(())
    }

    /// Adds a rule for a name.
    pub(super) fn add(&mut self, word: &str, covers: Covers, action: ListAction) -> LineResult {
        self.push(&usable(word)?, covers, action);
        Ok(())
    }

    /// The same for a rule that explicitly covers a domain, which can be a top-level one.
    pub(super) fn add_explicit(&mut self, word: &str, covers: Covers, action: ListAction) -> LineResult {
        self.push(&usable_domain(word)?, covers, action);
        Ok(())
    }

    fn push(&mut self, name: &str, covers: Covers, action: ListAction) {
        let hash = (BuildHasherDefault::<NameHasher>::new().hash_one(name) >> 32) as u32;
        self.names.push(NameRule {
            start: self.text.len() as u32,
            length: name.len() as u8,
            hash,
            action,
            covers,
            is_qname_only: false,
        });
        self.text.push_str(name);
    }

    /// Makes the rules for each name adjacent, with the strongest first, and removes duplicates.
    pub(super) fn group_by_name(&mut self) {
        let key = |rule: &NameRule| (rule.name(&self.text), rule.action, rule.covers, rule.is_qname_only);
        self.names.sort_unstable_by(|a, b| a.hash.cmp(&b.hash).then_with(|| key(a).cmp(&key(b))));
        self.names.dedup_by(|a, b| a.hash == b.hash && key(a) == key(b));
        // In this short loop the cache misses overlap. Later passes read the names in the order of memory.
        let mut text = String::with_capacity(self.text.len());
        for rule in &mut self.names {
            let name = rule.name(&self.text);
            rule.start = text.len() as u32;
            text.push_str(name);
        }
        self.text = text;
    }

    /// Adds a rule for a domain, whose name may contain `*`.
    pub(super) fn add_domain(&mut self, word: &str, action: ListAction) -> LineResult {
        let word = word.strip_prefix("*.").or_else(|| word.strip_prefix('.')).unwrap_or(word);
        if word.contains('*') {
            return self.add_pattern(&expression_of(&format!("||{word}^")).ok_or(NO_PATTERN)?, action);
        }
        self.add(word, Covers::Domain, action)
    }

    /// Adds a rule for all names that match a regular expression.
    pub(super) fn add_pattern(&mut self, expression: &str, action: ListAction) -> LineResult {
        let action = action.for_pattern().ok_or("only names can be rewritten, not regular expressions")?;
        if self.patterns.len() >= MAX_EXPRESSIONS {
            return Err("the list has too many rules with wildcards or regular expressions");
        }
        check_expression(expression).map_err(|_| "the regular expression is invalid, or matches nearly all names")?;
        self.patterns.push(NamePattern { action, expression: expression.to_owned() });
        Ok(())
    }

    /// Allows all names, overriding other lists.
    pub(super) fn allow_all(&mut self) {
        self.names.iter_mut().for_each(|rule| rule.action = ListAction::AllowAlways);
        self.patterns.iter_mut().for_each(|rule| rule.action = PatternAction::AllowAlways);
    }

    /// The action for an address in a hosts file. A reachable address is the answer.
    pub(super) fn address(&mut self, address: IpAddr) -> ListAction {
        if address.is_unspecified() || address.is_loopback() {
            return ListAction::Block;
        }
        ListAction::Answer(Index(self.addresses.insert_full(address).0 as u32))
    }

    /// The action that rewrites to another name.
    pub(super) fn alias(&mut self, target: &str) -> Result<ListAction, &'static str> {
        Ok(ListAction::Alias(Index(self.aliases.insert_full(usable(target)?.into()).0 as u32)))
    }
}
