//! The reasons why a client did not get the upstream's current answer, other than a block or a failure.

use std::fmt;

use super::policy_match::PolicyMatch;
use super::query::AnswerSource;

/// The feature that changed or replaced an answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Modification {
    /// A local name or a local-only domain.
    LocalName,
    /// A rewrite by this rule.
    Rewrite(PolicyMatch),
    /// DNS64 synthesized or removed records.
    Dns64,
    /// Rebinding protection withheld a private address.
    Rebinding,
    /// IPv6 addresses were filtered.
    NoIpv6,
    /// A single-label name was not forwarded.
    SingleLabel,
    /// A special-use name was not forwarded.
    SpecialUse,
    /// No upstream responded, so an expired answer was used.
    Stale,
    /// The upstream reported that it filters the name.
    UpstreamFilter,
    /// The node described its own encrypted service (RFC 9462).
    Discovery,
}

/// The stored form is text, which earlier releases can show too. So these labels never change.
const LABELS: [(Modification, &str); 9] = [
    (Modification::LocalName, "local name"),
    (Modification::Dns64, "DNS64"),
    (Modification::Rebinding, "rebinding protection"),
    (Modification::NoIpv6, "IPv6 filter"),
    (Modification::SingleLabel, "single-label name"),
    (Modification::SpecialUse, "special-use name"),
    (Modification::Stale, "stale cache"),
    (Modification::UpstreamFilter, "upstream's filter"),
    (Modification::Discovery, "resolver discovery"),
];
const REWRITE: &str = "rewrite in ";

impl Modification {
    /// Its stored form.
    pub fn source(&self) -> AnswerSource {
        AnswerSource::Explained(match self {
            Modification::Rewrite(matched) => [REWRITE, matched.stored()].concat().into(),
            other => other.to_string().into(),
        })
    }

    /// The modification that a logged query has, if any.
    pub fn of(source: &AnswerSource) -> Option<Modification> {
        let AnswerSource::Explained(text) = source else { return None };
        let known = LABELS.into_iter().find(|(_, label)| *label == &**text).map(|(modification, _)| modification);
        known.or_else(|| Some(Modification::Rewrite(text.strip_prefix(REWRITE)?.into())))
    }
}

impl fmt::Display for Modification {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Modification::Rewrite(zone) => write!(f, "{REWRITE}{zone}"),
            other => f.write_str(LABELS.iter().find(|(known, _)| known == other).map_or("", |(_, label)| label)),
        }
    }
}
