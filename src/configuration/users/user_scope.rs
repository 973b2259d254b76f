//! The scope of a user.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::token_scope::{ScopeError, TokenScope};

/// The scope suffix that grants access to the query log.
const QUERIES: &str = "+queries";

/// A user's scope: a token scope, optionally with access to the query log. Written `edit+queries`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(try_from = "String", into = "String")]
#[schemars(with = "String")]
#[schemars(rename = "PersonRights")]
pub struct UserScope {
    /// The scope.
    pub scope: TokenScope,
    /// Whether the user may read the query log, regardless of the scope.
    pub sees_queries: bool,
}

impl UserScope {
    /// The scope after two concurrent changes: what both permit.
    ///
    /// No scope is empty. So `read` remains of scopes that have no zone in common, and one of two `records` scopes.
    pub fn intersection(self, other: UserScope) -> UserScope {
        use TokenScope::{Admin, Edit, Queries, Read, Records};
        let sees_queries = [&self, &other].iter().all(|it| it.sees_queries || matches!(it.scope, Admin | Queries));
        let scope = match (self.scope, other.scope) {
            (Admin, scope) | (scope, Admin) => scope,
            (Records(one), Records(other)) => Records(std::cmp::min_by_key(one, other, |it| String::from(it.clone()))),
            (Records(records), Edit(zones)) | (Edit(zones), Records(records))
                if zones.is_empty()
                    || !records.zones().is_empty() && records.zones().iter().all(|it| zones.contains(it)) =>
            {
                Records(records)
            }
            (Edit(one), Edit(other)) if one.is_empty() || other.is_empty() => Edit([one, other].concat()),
            (Edit(mut one), Edit(other)) => {
                one.retain(|zone| other.contains(zone));
                if one.is_empty() { Read } else { Edit(one) }
            }
            (Queries, Queries) => Queries,
            _ => Read,
        };
        match scope {
            Read if sees_queries => UserScope { scope: Queries, sees_queries: false },
            Queries if !sees_queries => UserScope { scope: Read, sees_queries },
            scope => UserScope { sees_queries: sees_queries && !matches!(scope, Admin | Queries), scope },
        }
    }
}

impl fmt::Display for UserScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.scope, if self.sees_queries { QUERIES } else { "" })
    }
}

impl FromStr for UserScope {
    type Err = ScopeError;

    fn from_str(text: &str) -> Result<UserScope, ScopeError> {
        let (scope, sees_queries) = text.strip_suffix(QUERIES).map_or((text, false), |scope| (scope, true));
        let scope: TokenScope = scope.parse().map_err(|problem| ScopeError::OfUser(Box::new(problem)))?;
        let is_included = matches!(scope, TokenScope::Admin | TokenScope::Queries);
        Ok(UserScope { scope, sees_queries: sees_queries && !is_included })
    }
}

impl TryFrom<String> for UserScope {
    type Error = ScopeError;

    fn try_from(text: String) -> Result<UserScope, ScopeError> {
        text.parse()
    }
}

impl From<UserScope> for String {
    fn from(rights: UserScope) -> String {
        rights.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scope_is_written_as_it_is_read() {
        let written = |text: &str| text.parse::<UserScope>().ok().map(|rights| rights.to_string());
        for rights in ["admin", "edit+queries", "edit:a.example.+queries", "read", "queries"] {
            assert_eq!(written(rights).as_deref(), Some(rights));
        }
        assert_eq!((written("admin+queries").as_deref(), written("write")), (Some("admin"), None));
    }
}
