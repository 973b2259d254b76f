//! The tables of validation at one moment, indexed for queries.

use std::collections::BTreeSet;

use grapevine_dns::zone::{Name, is_wire_at_or_below};

use super::tables::{AcceptedUpstream, InheritedExemptions, NegativeAnchor, SigningUpstream};
use crate::system_tables::{ClusterLevel, LEVEL};
use crate::tables::Tables;

/// See the module.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ValidationRules {
    /// The domains of the negative trust anchors that have not expired.
    pub negative_anchors: BTreeSet<Name>,
    /// The ids of the upstreams that have supplied signatures.
    pub signing: BTreeSet<u64>,
    /// The ids of the verdicts that are for one node.
    pub accepted: BTreeSet<u64>,
    /// The exemptions from an upgrade, with sorted routes.
    pub inherited: Option<InheritedExemptions>,
    /// Whether the cluster is still at the level of the previous release, which did not validate by default.
    pub has_earlier_level: bool,
}

impl ValidationRules {
    /// The rules at this time, in milliseconds since 1970.
    pub fn read(tables: &Tables, now_ms: u64) -> ValidationRules {
        let mut inherited = InheritedExemptions::of(tables).cloned();
        inherited.iter_mut().for_each(|inherited| inherited.routes.sort_unstable());
        ValidationRules {
            negative_anchors: NegativeAnchor::active(tables, now_ms).map(|anchor| anchor.domain.clone()).collect(),
            signing: tables.all::<SigningUpstream>().map(|row| row.id).collect(),
            accepted: tables.all::<AcceptedUpstream>().map(|row| row.id).collect(),
            inherited,
            has_earlier_level: ClusterLevel::of(tables).is_some_and(|level| level < LEVEL),
        }
    }

    /// Whether a negative trust anchor covers a name in wire form and lower case.
    pub fn is_suspended(&self, name: &[u8]) -> bool {
        self.negative_anchors.iter().any(|domain| is_wire_at_or_below(name, domain.as_wire()))
    }
}
