//! Policy zone rules that match names by regular expression.

use std::fmt;

use regex::bytes::{RegexSet, RegexSetBuilder};

/// The memory limit for a compiled regular expression, and for all in one set, in bytes. Public lists need a tenth of
/// the first.
const COMPILED: usize = 256 << 10;
const COMPILED_SET: usize = 64 << 20;

/// The action for names that match. If rules of lists conflict, the first one in this order wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum PatternAction {
    /// The real answer, overriding all other rules.
    AllowAlways,
    /// The name is blocked, overriding exceptions.
    BlockAlways,
    /// The real answer.
    Allow,
    /// The name is blocked.
    Block,
}

/// A rule for all names that match a regular expression.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct NamePattern {
    /// The action.
    pub action: PatternAction,
    /// The regular expression. Names are compared in lower case and without the trailing dot.
    pub expression: String,
}

impl fmt::Display for NamePattern {
    /// The name with wildcards that the expression stands for, or the expression between slashes.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.wildcard() {
            Some(name) => write!(f, "{name}"),
            None => write!(f, "/{}/", self.expression),
        }
    }
}

impl NamePattern {
    /// The wildcard pattern that the regular expression came from, such as `ads-*.example.net`.
    fn wildcard(&self) -> Option<String> {
        let pattern = self.expression.strip_prefix(r"(^|\.)")?.strip_suffix('$')?;
        let name = pattern.replace(".*", "*").replace(r"\.", ".");
        let is_usual = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.*".contains(&byte);
        let is_wildcard = name.contains('*') && !name.starts_with("*.") && name.bytes().all(is_usual);
        let is_same = name.replace('.', r"\.").replace('*', ".*") == pattern;
        (is_wildcard && is_same).then_some(name)
    }

    /// Compiles regular expressions. An error identifies the invalid one, or reports that they are too large together.
    pub fn compile<'p>(expressions: impl IntoIterator<Item = &'p str>) -> Result<RegexSet, regex::Error> {
        let expressions: Vec<&str> = expressions.into_iter().collect();
        let limit = COMPILED_SET.min(COMPILED * expressions.len().max(1));
        let mut set = RegexSetBuilder::new(expressions);
        set.unicode(false).case_insensitive(true).size_limit(limit).build()
    }
}
