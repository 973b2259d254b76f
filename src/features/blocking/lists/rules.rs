//! The rules of a blocklist, in whatever form it was published.

use std::net::IpAddr;

use super::disabled::DisabledRules;
use super::omitted::{LineResult, OmittedLines};
use super::usable_name::usable;
use crate::blocking::{MAX_EXPRESSIONS, NamePattern, PatternAction, check_expression, expression_of};

/// The answer for a name on a list. If rules for a name contradict each other, the first one in this order counts. Those
/// before `Allow` also count more than exceptions in other lists.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum ListAction {
    /// The real answer, whatever other rules say.
    AllowAlways,
    /// The name does not exist, whatever exceptions and other answers say.
    Refuse,
    /// The name exists without data, whatever exceptions and other answers say.
    NoData,
    /// The answer for another name, such as a search engine without adult pages: its place among the aliases of the list.
    Alias(usize),
    /// This address, whatever exceptions say.
    Rewrite(IpAddr),
    /// The name does not exist, whatever exceptions say.
    BlockAlways,
    /// The real answer.
    Allow,
    /// This address.
    Answer(IpAddr),
    /// The name does not exist.
    Block,
}

impl ListAction {
    /// The same action as an important rule.
    pub(super) fn important(self) -> ListAction {
        match self {
            ListAction::Allow => ListAction::AllowAlways,
            ListAction::Block => ListAction::BlockAlways,
            action => action,
        }
    }

    /// The action for an address in a hosts file. An address that can be reached is the answer.
    pub(super) fn of_address(address: IpAddr) -> ListAction {
        let is_blocked = address.is_unspecified() || address.is_loopback();
        if is_blocked { ListAction::Block } else { ListAction::Answer(address) }
    }

    /// Whether clients get another answer than the real one or none.
    pub(super) fn is_answer(self) -> bool {
        matches!(self, ListAction::Alias(_) | ListAction::Rewrite(_) | ListAction::Answer(_))
    }

    pub(super) fn is_exception(self) -> bool {
        matches!(self, ListAction::Allow | ListAction::AllowAlways)
    }

    /// The same action for names that match an expression, which cannot have records.
    fn for_pattern(self) -> Option<PatternAction> {
        Some(match self {
            ListAction::AllowAlways => PatternAction::AllowAlways,
            // Clients get the usual reply about blocked names, because there is no record that could say more.
            ListAction::Refuse | ListAction::NoData | ListAction::BlockAlways => PatternAction::BlockAlways,
            ListAction::Allow => PatternAction::Allow,
            ListAction::Alias(_) | ListAction::Rewrite(_) | ListAction::Answer(_) => return None,
            ListAction::Block => PatternAction::Block,
        })
    }
}

/// The names that a rule is for.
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
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct NameRule {
    /// In lower case and ASCII, without the last dot.
    pub(super) name: Box<str>,
    pub(super) action: ListAction,
    pub(super) covers: Covers,
}

/// The rules of a list, and what was left out.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Rules {
    /// The form of the list, for users.
    pub(super) form: &'static str,
    pub(super) names: Vec<NameRule>,
    pub(super) patterns: Vec<NamePattern>,
    /// The targets of aliases.
    pub(super) aliases: Vec<Box<str>>,
    /// Whether the strongest rule for a name or a domain above it counts, as for ad blockers. For name servers, the rule for
    /// the longest name counts.
    pub(super) are_ranked: bool,
    /// The rules that do not count.
    pub(super) disabled: DisabledRules,
    /// The lines of this list that disable rules. They also count for other lists.
    pub(super) disabling: Vec<String>,
    /// The number of lines that added nothing because they disable rules or are disabled.
    pub(super) void: usize,
    /// The lines that are no rules for a name server.
    pub(super) left_out: OmittedLines,
}

/// Why a pattern with wildcards is left out.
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

    /// Adds a rule for a name.
    pub(super) fn add(&mut self, word: &str, covers: Covers, action: ListAction) -> LineResult {
        self.names.push(NameRule { name: usable(word)?.into(), action, covers });
        Ok(())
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

    /// Allows all names, whatever other lists say.
    pub(super) fn allow_all(&mut self) {
        self.names.iter_mut().for_each(|rule| rule.action = ListAction::AllowAlways);
        self.patterns.iter_mut().for_each(|rule| rule.action = PatternAction::AllowAlways);
    }

    /// The action that gives clients the answer for another name.
    pub(super) fn alias(&mut self, target: &str) -> Result<ListAction, &'static str> {
        let target = usable(target)?;
        let known = self.aliases.iter().position(|known| **known == *target);
        Ok(ListAction::Alias(known.unwrap_or_else(|| {
            self.aliases.push(target.into());
            self.aliases.len() - 1
        })))
    }
}
