//! The PowerDNS metadata that stands for access rules. Those rules belong to their zone, and end with it.

use std::collections::{BTreeMap, BTreeSet};

use percent_encoding::percent_decode_str;
use serde::Deserialize;

use crate::access::{AccessRule, ClientAction};
use crate::net::network;
use crate::replica::ZoneNote;
use crate::zone::Name;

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

/// All kinds.
pub const RULE_KINDS: [RuleKind; 3] = [
    RuleKind { name: "ALLOW-AXFR-FROM", action: ClientAction::Transfer, has_keys: false },
    TRANSFER_KEYS,
    RuleKind { name: "TSIG-ALLOW-DNSUPDATE", action: ClientAction::Update, has_keys: true },
];

/// The part of a zone's stored settings that has the metadata.
#[derive(Deserialize)]
struct StoredMetadata {
    metadata: BTreeMap<String, Vec<String>>,
}

impl RuleKind {
    /// The rule for a value. `None` if that is no key name or no network.
    pub fn rule(self, zone: &Name, value: &str) -> Option<AccessRule> {
        let client = match self.has_keys {
            true => percent_decode_str(&value.replace('=', "%")).decode_utf8().ok()?.parse::<Name>().ok()?.to_string(),
            false => network(value)?.to_string(),
        };
        format!("{client} {} {zone}", self.action).parse().ok()
    }
}

/// The rules that the PowerDNS API has added for a zone, from the notes about it. Concurrent changes leave several notes.
pub fn granted_rules(zone: &Name, notes: &[ZoneNote]) -> BTreeSet<String> {
    let versions = notes
        .iter()
        .filter(|note| note.rrset.is_none())
        .filter_map(|note| serde_json::from_str::<StoredMetadata>(&note.text).ok());
    let mut rules = BTreeSet::new();
    for (name, values) in versions.flat_map(|it| it.metadata) {
        let kind = RULE_KINDS.into_iter().find(|kind| kind.name == name);
        rules.extend(values.iter().filter_map(|value| Some(kind?.rule(zone, value)?.to_string())));
    }
    rules
}
