//! Access rules for dynamic updates, zone transfers and NOTIFY.

use serde::{Deserialize, Serialize};

use super::rule::AccessRule;
use crate::tables::{Field, Kind, Role};

/// An access rule.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Rule {
    /// Its canonical text. A rule in the syntax of a later release is listed, and permits nothing.
    pub text: String,
}

impl From<&AccessRule> for Rule {
    fn from(rule: &AccessRule) -> Rule {
        Rule { text: rule.to_string() }
    }
}

impl Kind for Rule {
    const TABLE: &str = "rule";
    const NOUN: &str = "rule";
    const ROLE: Role = Role::Credential;
    const FIELDS: &[Field] = &[Field::latest("text")];

    fn key(&self) -> String {
        self.text.clone()
    }

    fn describe(before: Option<&Self>, after: Option<&Self>) -> String {
        let what = if after.is_some() { "added" } else { "removed" };
        after.or(before).map(|rule| format!("rule {what}: {}", rule.text)).unwrap_or_default()
    }
}
