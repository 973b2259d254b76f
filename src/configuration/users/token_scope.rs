//! The scope of a token, and its text form.
//!
//! The text has no spaces, because a stored token is `NAME SCOPE HASH`. `,` and `:` separate its parts, so names have them
//! escaped.

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use grapevine_dns::zone::{Change, Name, NameError, RecordType, Zone};
use serde::{Deserialize, Serialize};

use crate::access::{NotCovered, RecordLimits, RuleError, mistaken_zone, within};

/// The permissions of a client.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum TokenScope {
    /// Read everything except secrets.
    Read,
    /// As `Read`, plus client devices and the query log.
    Queries,
    /// Read what anonymous clients may read, and change some records of existing zones.
    Records(RecordsScope),
    /// Read everything except secrets, and edit and delete these zones, or all if none are listed.
    Edit(Vec<Name>),
    /// Everything.
    Admin,
}

/// The records that a client may change: `ZONE,ZONE:NAMES:TYPES`, as in a scope.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(try_from = "String", into = "String")]
#[schemars(with = "String")]
pub struct RecordsScope {
    /// Empty for all zones.
    zones: Vec<Name>,
    limits: RecordLimits,
}

/// Why a text is not a scope.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ScopeError {
    /// It is none of the scopes.
    #[error("{0:?} is not a scope: read, queries, records:ZONE[:NAMES[:TYPES]], edit, edit:ZONE,ZONE or admin")]
    Unknown(String),
    /// The arguments of `records` are invalid.
    #[error("{text:?}: {error}; it is records:ZONE,ZONE:NAMES:TYPES, such as {EXAMPLE}")]
    Records {
        /// The scope.
        text: String,
        /// The cause.
        error: Box<ScopeError>,
    },
    /// The zones of `edit` are invalid.
    #[error("{text:?}: {error}")]
    Edit {
        /// The scope.
        text: String,
        /// The cause.
        error: Box<ScopeError>,
    },
    /// The name of a zone is invalid.
    #[error("{zone:?}: {error}")]
    Zone {
        /// The name.
        zone: String,
        /// The cause.
        error: NameError,
    },
    /// The names or the types are invalid.
    #[error("{}", .0.reason())]
    Limits(RuleError),
    /// It contains whitespace.
    #[error("it has no spaces")]
    Whitespace,
    /// It has this part after the types.
    #[error("{0:?} is too much; a colon in a name is written \\058")]
    ExtraPart(String),
    /// The scope of a user is invalid.
    #[error("{0}; `+queries` after it also shows who asked what")]
    OfUser(Box<ScopeError>),
}

impl TokenScope {
    /// The scope that permits the change of one RRset.
    pub fn for_record(zone: &Name, owner: &Name, rtype: RecordType) -> TokenScope {
        if rtype == RecordType::CHECK {
            return TokenScope::Edit(vec![zone.clone()]);
        }
        let limits = RecordLimits::of_rrset(owner.clone(), rtype);
        TokenScope::Records(RecordsScope { zones: vec![zone.clone()], limits })
    }

    /// Why the scope's names match nothing. A scope for all zones is compared with the existing ones.
    pub fn warning(&self, existing: &[&Name]) -> Option<String> {
        let (TokenScope::Records(RecordsScope { zones, .. }) | TokenScope::Edit(zones)) = self else { return None };
        if let Some(zone) = zones.iter().find(|zone| zone.is_wildcard()) {
            return Some(format!("{zone} matches no zone, because a scope has no wildcards for zones; list each one"));
        }
        if let Some(warning) = zones.iter().find_map(mistaken_zone) {
            return Some(warning);
        }
        let TokenScope::Records(RecordsScope { limits, .. }) = self else { return None };
        let known = BTreeSet::from_iter(existing.iter().map(|zone| zone.without_view()));
        if let Some(zone) = zones.iter().find(|zone| !known.is_empty() && !known.contains(&zone.without_view())) {
            let parent = known.iter().filter(|it| zone.is_at_or_below(it)).max_by_key(|it| it.as_wire().len());
            let meant = parent.map(|it| format!("; for that name in {it}, write records:{it}:{zone}"));
            return Some(format!(
                "the scope permits nothing in {zone} until that zone exists{}",
                meant.unwrap_or_default()
            ));
        }
        limits.warning(&if zones.is_empty() { existing.to_vec() } else { zones.iter().collect() })
    }

    /// Why the scope is invalid for a token with this name.
    pub fn misfit(&self, token: &str) -> Option<String> {
        let TokenScope::Records(RecordsScope { zones, limits }) = self else { return None };
        let own: Option<Name> = token.parse().ok();
        let is_inside = own.is_some_and(|own| zones.iter().any(|zone| own.is_at_or_below(zone)));
        (limits.is_own() && !zones.is_empty() && !is_inside).then(|| {
            format!("`self` permits the records of the token's own name, and {token:?} is not a name in the zone of the scope")
        })
    }
}

impl RecordsScope {
    /// The records that belong to no program, in these zones, or in all if there are none.
    pub fn in_zones(zones: Vec<Name>) -> RecordsScope {
        RecordsScope { zones, limits: RecordLimits::of_token(None, None).expect("no words are wrong") }
    }

    /// The zones. Empty means all.
    pub fn zones(&self) -> &[Name] {
        &self.zones
    }

    /// The changes if the scope covers them, see [`within`]. `token` is the name of the client's token.
    pub fn check(&self, token: &str, served: &Zone, changes: Vec<Change>) -> Result<Vec<Change>, NotCovered> {
        within(&[&self.limits], token.parse().ok().as_ref(), served, changes, None)
    }

    /// Whether the scope covers an RRset.
    pub fn covers(&self, token: &str, zone: &Name, owner: &Name, rtype: RecordType) -> bool {
        self.limits.covers(token.parse().ok().as_ref(), zone, owner, rtype)
    }
}

/// A name without the characters that separate the parts of a scope.
fn escaped(name: &Name) -> String {
    name.to_string().replace(',', r"\044").replace(':', r"\058")
}

fn joined(zones: &[Name]) -> String {
    zones.iter().map(escaped).collect::<Vec<_>>().join(",")
}

impl fmt::Display for TokenScope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TokenScope::Read => f.write_str("read"),
            TokenScope::Queries => f.write_str("queries"),
            TokenScope::Records(records) => match &String::from(records.clone())[..] {
                "all" => f.write_str("records"),
                records => write!(f, "records:{records}"),
            },
            TokenScope::Edit(zones) if zones.is_empty() => f.write_str("edit"),
            TokenScope::Edit(zones) => write!(f, "edit:{}", joined(zones)),
            TokenScope::Admin => f.write_str("admin"),
        }
    }
}

impl FromStr for TokenScope {
    type Err = ScopeError;

    fn from_str(text: &str) -> Result<TokenScope, ScopeError> {
        match text.split_once(':') {
            None if text == "read" => Ok(TokenScope::Read),
            None if text == "queries" => Ok(TokenScope::Queries),
            None if text == "records" => RecordsScope::try_from("all".to_owned()).map(TokenScope::Records),
            None if text == "edit" => Ok(TokenScope::Edit(Vec::new())),
            None if text == "admin" => Ok(TokenScope::Admin),
            Some(("edit", zones)) => read_zones(zones)
                .map(TokenScope::Edit)
                .map_err(|error| ScopeError::Edit { text: text.to_owned(), error: Box::new(error) }),
            Some(("records", records)) => RecordsScope::try_from(records.to_owned())
                .map(TokenScope::Records)
                .map_err(|error| ScopeError::Records { text: text.to_owned(), error: Box::new(error) }),
            _ => Err(ScopeError::Unknown(text.to_owned())),
        }
    }
}

const EXAMPLE: &str = "records:corp.example:_acme-challenge.*:TXT";

impl TryFrom<String> for RecordsScope {
    type Error = ScopeError;

    fn try_from(text: String) -> Result<RecordsScope, ScopeError> {
        if text.contains(char::is_whitespace) {
            return Err(ScopeError::Whitespace);
        }
        let mut parts = text.split(':');
        let zones = match parts.next().unwrap_or_default() {
            "all" => Vec::new(),
            zones => read_zones(zones)?,
        };
        let limits = RecordLimits::of_token(parts.next(), parts.next()).map_err(ScopeError::Limits)?;
        match parts.next() {
            None => Ok(RecordsScope { zones, limits }),
            Some(extra) => Err(ScopeError::ExtraPart(extra.to_owned())),
        }
    }
}

impl From<RecordsScope> for String {
    fn from(RecordsScope { zones, limits }: RecordsScope) -> String {
        let zones = if zones.is_empty() { "all".to_owned() } else { joined(&zones) };
        std::iter::once(zones).chain(limits.words(escaped)).collect::<Vec<_>>().join(":")
    }
}

fn read_zones(text: &str) -> Result<Vec<Name>, ScopeError> {
    text.split(',')
        .map(|zone| zone.parse().map_err(|error| ScopeError::Zone { zone: zone.to_owned(), error }))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scope(text: &str) -> TokenScope {
        text.parse().unwrap_or_else(|error| panic!("{error}"))
    }

    #[test]
    fn a_scope_is_written_as_it_is_read() {
        for (text, written) in [
            ("edit:a.example,b.example.", "edit:a.example.,b.example."),
            (r"edit:a\044b.example", r"edit:a\044b.example."),
            ("records", "records"),
            ("queries", "queries"),
            ("records:all", "records"),
            ("records:a.example", "records:a.example."),
            ("records:a.example,b.example:all:all", "records:a.example.,b.example.:all:all"),
            ("records:all:_ACME-challenge.*:txt", "records:all:_acme-challenge.*:TXT"),
            (r"records:a.example:\*.a.example:A", r"records:a.example.:\042.a.example.:A"),
            (r"records:a\058b.example:self", r"records:a\058b.example.:self"),
            (r"records:a.example:*.x\058\,.a.example:A,AAAA", r"records:a.example.:*.x\058\044.a.example.:A,AAAA"),
        ] {
            assert_eq!(scope(text).to_string(), written);
            assert_eq!(scope(written), scope(text));
            let json = serde_json::to_string(&scope(text)).expect("it is JSON");
            assert_eq!(serde_json::from_str::<TokenScope>(&json).ok(), Some(scope(text)), "{json}");
        }
        for wrong in [
            "",
            "write",
            "edit:",
            "edit:a..b",
            "records:",
            "records:a.example:",
            "records:a.example:all:",
            "records:a b",
            "records:a.example:all:X",
            "records:a.example:all:A:B",
            "records:a.example:a.b.*",
            "read:a.example",
        ] {
            assert!(wrong.parse::<TokenScope>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_token_for_its_own_name_is_named_after_a_record() {
        let own = scope("records:corp.example:self:A,AAAA");
        assert_eq!(own.misfit("host.corp.example"), None);
        assert!(own.misfit("ci").is_some() && own.misfit("a..b").is_some());
        assert_eq!(scope("records:corp.example").misfit("ci"), None);
    }
}
