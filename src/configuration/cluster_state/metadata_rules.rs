//! The PowerDNS metadata that stands for access rules. Those rules belong to their zone, and end with it.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::net::network;
use grapevine_dns::zone::Name;
use grapevine_replication::Annotation;
use percent_encoding::percent_decode_str;
use serde::Deserialize;

use crate::access::{AccessRule, ClientAction};

/// A kind of metadata whose values are the clients of rules for a whole zone.
#[derive(Clone, Copy, Debug)]
pub struct RuleKind {
    /// Its name in the API.
    pub name: &'static str,
    /// The action that its rules permit.
    pub action: ClientAction,
    /// Whether the values are ids of TSIG keys, and not networks.
    pub has_keys: bool,
}

/// It is also the zone's `master_tsig_key_ids`.
pub const TRANSFER_KEYS: RuleKind =
    RuleKind { name: "TSIG-ALLOW-AXFR", action: ClientAction::Transfer, has_keys: true };

/// Its keys count only from the networks in [`UPDATE_NETWORKS`].
pub const UPDATE_KEYS: RuleKind =
    RuleKind { name: "TSIG-ALLOW-DNSUPDATE", action: ClientAction::Update, has_keys: true };

/// The metadata with the networks from which the keys in [`UPDATE_KEYS`] may update. It permits nothing by itself.
pub const UPDATE_NETWORKS: &str = "ALLOW-DNSUPDATE-FROM";
/// The networks of a zone without that metadata: the default of PowerDNS's `allow-dnsupdate-from`.
const LOOPBACK: [&str; 2] = ["127.0.0.0/8", "::1"];

/// All kinds.
pub const RULE_KINDS: [RuleKind; 3] =
    [RuleKind { name: "ALLOW-AXFR-FROM", action: ClientAction::Transfer, has_keys: false }, TRANSFER_KEYS, UPDATE_KEYS];

/// The part of a zone's stored settings that has the metadata.
#[derive(Deserialize)]
struct StoredMetadata {
    metadata: BTreeMap<String, Vec<String>>,
    #[serde(default)]
    deleted_generations: BTreeMap<String, u64>,
}

impl RuleKind {
    /// The rule for a value, without the networks of update keys. `None` if that is no key name or no network.
    pub fn rule(self, zone: &Name, value: &str) -> Option<AccessRule> {
        let client = match self.has_keys {
            true => percent_decode_str(&value.replace('=', "%")).decode_utf8().ok()?.parse::<Name>().ok()?.to_string(),
            false => network(value)?.to_string(),
        };
        format!("{client} {} {zone}", self.action).parse().ok()
    }

    /// The rules for a value in a zone with this metadata.
    pub fn rules(self, zone: &Name, value: &str, metadata: &BTreeMap<String, Vec<String>>) -> Vec<AccessRule> {
        let Some(rule) = self.rule(zone, value) else { return Vec::new() };
        let Some(key) = rule.key().filter(|_| self.action == ClientAction::Update) else { return vec![rule] };
        let listed = metadata.get(UPDATE_NETWORKS).map(|networks| Vec::from_iter(networks.iter().map(String::as_str)));
        let networks = listed.unwrap_or_else(|| LOOPBACK.to_vec()).into_iter().filter_map(network);
        networks.map(|network| rule.for_key(key, Some(network))).collect()
    }
}

/// The rules that the PowerDNS API has added for a zone, from the annotations about it. Concurrent changes leave several annotations.
pub fn granted_rules(zone: &Name, annotations: &[Annotation]) -> BTreeSet<String> {
    grants(zone, annotations).into_iter().map(|(rule, _)| rule).collect()
}

/// The same, each with the generation of the last deleted zone that its author knew. Early releases did not store that.
pub(super) fn grants(zone: &Name, annotations: &[Annotation]) -> Vec<(String, Option<u64>)> {
    let versions = annotations
        .iter()
        .filter(|annotation| annotation.rrset.is_none())
        .filter_map(|annotation| serde_json::from_str::<StoredMetadata>(&annotation.text).ok());
    let mut grants = Vec::new();
    for StoredMetadata { metadata, deleted_generations } in versions {
        for kind in RULE_KINDS {
            // Release 0.2.0 added update rules for any address.
            let rules = |value: &String| kind.rules(zone, value, &metadata).into_iter().chain(kind.rule(zone, value));
            let (values, known) = (metadata.get(kind.name), deleted_generations.get(kind.name).copied());
            grants.extend(values.into_iter().flatten().flat_map(rules).map(|rule| (rule.to_string(), known)));
        }
    }
    grants
}
