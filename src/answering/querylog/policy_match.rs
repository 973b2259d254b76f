//! The policy zone and the rule that have blocked or rewritten an answer.
//!
//! The stored form is one text, so that equal matches share an entry of a block's dictionary: the zone, and after tabs the
//! schedule, the scope and the subject of the rule. Entries of release 0.2.0 have only the zone.

use std::fmt;
use std::sync::Arc;

use grapevine_configuration::policy::Hours;
use grapevine_dns::zone::Name;
use serde::{Deserialize, Serialize};

/// Names escape it, and only the last field can be another text.
const SEPARATOR: char = '\t';
/// The scope of a rule for single clients.
const FOR_CLIENT: &str = "client";

/// A policy zone, with its rule as it was at the time of the query.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct PolicyMatch(Arc<str>);

/// The rule of a [`PolicyMatch`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LoggedRule<'a> {
    /// A name, a wildcard or an expression.
    pub subject: &'a str,
    /// Its schedule.
    pub hours: Option<Hours>,
    /// Whether the rule is for a device, an address or a network. The log does not name them, because it may be anonymized.
    pub is_for_client: bool,
}

impl PolicyMatch {
    /// A match in this zone.
    pub fn new(zone: &Name, rule: Option<LoggedRule<'_>>) -> PolicyMatch {
        let Some(LoggedRule { subject, hours, is_for_client }) = rule else { return zone.to_string()[..].into() };
        let (hours, scope) = (hours.map_or_default(Hours::to_label), if is_for_client { FOR_CLIENT } else { "" });
        format!("{zone}{SEPARATOR}{hours}{SEPARATOR}{scope}{SEPARATOR}{subject}")[..].into()
    }

    /// The name of the zone.
    pub fn zone(&self) -> &str {
        self.0.split(SEPARATOR).next().unwrap_or_default()
    }

    /// The rule, if it was logged.
    pub fn rule(&self) -> Option<LoggedRule<'_>> {
        let mut fields = self.0.splitn(4, SEPARATOR).skip(1);
        let (hours, scope, subject) = (fields.next()?, fields.next()?, fields.next()?);
        Some(LoggedRule { subject, hours: Hours::of_label(hours), is_for_client: scope == FOR_CLIENT })
    }

    pub(super) fn stored(&self) -> &str {
        &self.0
    }
}

/// Reads the stored form.
impl From<&str> for PolicyMatch {
    fn from(stored: &str) -> PolicyMatch {
        PolicyMatch(stored.into())
    }
}

/// Shows the zone.
impl fmt::Display for PolicyMatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.zone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::querylog::{AnswerSource, Modification};

    #[test]
    fn a_match_is_read_as_it_was_written_with_or_without_its_rule() {
        let zone: Name = "a\\009b.".parse().expect("a name");
        let rule = LoggedRule { subject: "/a\tb/", hours: Hours::of_label("2000-0700-sat"), is_for_client: true };
        for rule in [None, Some(rule), Some(LoggedRule { hours: None, is_for_client: false, ..rule })] {
            let matched = PolicyMatch::new(&zone, rule);
            assert_eq!((matched.zone().parse().ok(), matched.rule()), (Some(zone.clone()), rule));
            let rewrite = Modification::Rewrite(matched.clone()).source();
            assert_eq!(rewrite.to_string(), format!("rewrite in {zone}"));
            assert_eq!(rewrite.policy_match(), Some(matched.clone()));
            assert_eq!(AnswerSource::Blocked(matched).to_string(), format!("the policy zone {zone}"));
        }
    }
}
