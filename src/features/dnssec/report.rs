//! Reports on signed zones: their keys, the next step, and any action that the operator must take.

use std::time::Duration;

use data_encoding::HEXUPPER;
use futures_util::{StreamExt, stream};
use serde::{Deserialize, Serialize};

use super::handlers::now_s;
use super::parent::date;
use super::state::DnssecFeature;
use crate::dnssec::{KeyUse, ParentRecords, SigningPlan, Situation, key_tag, next_step};
use crate::text::span;
use crate::wall_clock::wall_ms;
use crate::zone::Name;

/// If signatures expire in less time than this, their renewal has failed for a day.
const EARLY_S: u64 = 6 * 86_400;
/// The number of zones reported concurrently. Each report queries the parent's servers.
const REPORTS_AT_ONCE: usize = 32;

/// A zone that the cluster signs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct SignedZone {
    /// The zone.
    pub zone: Name,
    /// The DS records that the parent zone should have: key tag, algorithm, digest type and digest.
    pub ds: Vec<String>,
    /// The DS records that the parent has. Absent if the node cannot determine them.
    pub parent: Option<Vec<String>>,
    /// The keys that sign the zone.
    pub keys: Vec<ZoneKeyReport>,
    /// The denial of existence: `nsec` or `nsec3`.
    pub denial: String,
    /// The interval of automatic rollovers, in days.
    pub roll_days: Option<u16>,
    /// The next step, and any action that the operator must take.
    pub next: String,
    /// The next automatic rollover step, in seconds since 1970. Absent if there is none, or if it awaits another event.
    #[serde(default)]
    pub next_s: Option<u32>,
    /// If the request has adopted the zone: the aliases that were converted, and the records that have no effect here.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub record_warnings: Vec<String>,
    /// Further notes, such as skipped keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// When the first signatures expire, in seconds since 1970.
    pub expires_s: u32,
    /// When the next ones are renewed, in seconds since 1970.
    pub renewed_s: u32,
}

/// A key that signs a zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ZoneKeyReport {
    /// Its key tag.
    pub tag: u16,
    /// Its algorithm, such as ECDSAP256SHA256.
    pub algorithm: String,
    /// Whether the key is a KSK or CSK, which a DS record can refer to.
    pub named: bool,
    /// `current`, `next` or `past`.
    pub state: String,
}

impl DnssecFeature {
    /// The states of signed zones.
    pub(super) async fn reports(&self, plans: Vec<SigningPlan>) -> Vec<SignedZone> {
        stream::iter(plans).map(|plan| self.report(plan)).buffered(REPORTS_AT_ONCE).collect().await
    }

    /// The state of a signed zone.
    pub(super) async fn report(&self, plan: SigningPlan) -> SignedZone {
        let parent = self.parent_records(&plan.origin).await;
        let keys = plan.keys.iter().map(|planned| ZoneKeyReport {
            tag: planned.key.tag(),
            algorithm: planned.key.algorithm().to_string(),
            named: planned.key.is_named(),
            state: planned.is_for.word().to_owned(),
        });
        let node_status = self.cluster.node_status().await;
        let missing: Vec<&str> = node_status.missing().map(|member| &member.name[..]).collect();
        let now_s = now_s();
        let situation = Situation {
            now_s,
            seen_s: None,
            is_responsible: true,
            is_complete: missing.is_empty(),
            parent: parent.as_ref(),
            memory: self.memory(&plan),
        };
        let next_s = next_step(&plan, &situation).filter(|_| missing.is_empty());
        let next_s = next_s.map(|step| now_s.saturating_add(step.in_s));
        let mut next = advice(&plan, parent.as_ref(), next_s);
        if let [first, ..] = missing[..]
            && plan.keys.iter().any(|planned| planned.is_for != KeyUse::Current)
        {
            let names = missing.join(", ");
            next = format!(
                "The keys stay as they are while {names} is away; if it will not return: `grapevine member remove {first}`. {next}"
            );
        }
        SignedZone {
            record_warnings: Vec::new(),
            ds: plan.present_keys().filter(|key| key.is_named()).map(|key| ds_text(&key.ds(&plan.origin))).collect(),
            keys: keys.collect(),
            denial: plan.denial.to_string(),
            roll_days: plan.roll_days,
            next,
            next_s,
            notes: self.other_keys(&plan).into_iter().collect(),
            parent: parent.map(|parent| parent.ds.iter().map(|ds| ds_text(ds)).collect()),
            expires_s: plan.expiration_s(),
            renewed_s: plan.renewal_s(),
            zone: plan.origin,
        }
    }

    /// Describes the zone's keys of other providers.
    fn other_keys(&self, plan: &SigningPlan) -> Option<String> {
        let keys = plan.other_keys(self.cluster.zones.load().get(&plan.origin)?);
        let tags: Vec<String> = keys.iter().map(|dnskey| key_tag(dnskey.as_wire()).to_string()).collect();
        let origin = &plan.origin;
        (!tags.is_empty()).then(|| {
            format!(
                "The zone also has the keys {} of another provider. If none signs it: `grapevine record remove {origin} @ DNSKEY`.",
                tags.join(", ")
            )
        })
    }
}

impl DnssecFeature {
    /// The zones whose signatures are not renewed, or cannot be generated.
    pub(crate) fn late_renewals(&self) -> Vec<String> {
        let now_s = wall_ms() / 1000;
        let late = self.present_plans().into_iter().filter_map(|plan| {
            let left_s = u64::from(plan.expiration_s()).saturating_sub(now_s);
            let days = left_s / 86_400;
            let zone = &plan.origin;
            (left_s < EARLY_S).then(|| {
                format!(
                    "the signatures of {zone} expire in {days} days, and no node renews them; the nodes' logs say why"
                )
            })
        });
        let closed = self.closed_zones().into_iter().map(|zone| {
            format!(
                "the keys of {zone} were encrypted by a cluster with another key or another name, so it has no \
                 signatures: start the nodes with that name, or add that key as a second line to the key file"
            )
        });
        let failed = self.signing.failed().into_iter().map(|zone| {
            format!(
                "the program fails to sign {zone}, which is a bug: `grapevine dnssec unsign {zone} --now --yes` ends the attempts"
            )
        });
        late.chain(closed).chain(failed).chain(self.zones_without_expected_signatures()).collect()
    }
}

/// The rdata of a DS record, in the format that registrars expect.
pub(crate) fn ds_text(ds: &[u8]) -> String {
    let (head, digest) = ds.split_at(ds.len().min(4));
    let number = |place: usize| head.get(place).copied().unwrap_or_default();
    let tag = u16::from_be_bytes([number(0), number(1)]);
    format!("{tag} {} {} {}", number(2), number(3), HEXUPPER.encode(digest))
}

/// Describes the next step, and any action that the operator must take. The report lists the right DS records after
/// this text. `next_s` is the next automatic rollover step.
fn advice(plan: &SigningPlan, parent: Option<&ParentRecords>, next_s: Option<u32>) -> String {
    let has_named = |is_for| plan.keys_for(is_for).any(|key| key.is_named());
    let when = next_s.map_or("once all members are there".to_owned(), |next_s| format!("on {}", date(next_s)));
    let (from, until) = match next_s {
        Some(next_s) => (format!("From {} on", date(next_s)), format!("until {}", date(next_s))),
        None => ("Once all members are there, and caches know it".to_owned(), "until then".to_owned()),
    };
    let Some(parent) = parent else {
        return if plan.is_ending() {
            "The signing ends, but this node cannot find out whether the parent zone still has DS records. Once they have been \
             gone for two days: `grapevine dnssec unsign --now`."
                .to_owned()
        } else if plan.is_first() {
            format!(
                "This node cannot find out which DS records the parent zone has. Caches and secondaries can still \
                 have unsigned answers. {from}, the parent zone can have these:"
            )
        } else if has_named(KeyUse::Next) {
            format!(
                "A new key signs beside the old one. {from}, the parent zone can change to it. This node cannot find out which DS \
                 records it has. Until then it needs these:"
            )
        } else if has_named(KeyUse::Past) {
            "The zone has a new key, and this node cannot find out which DS records the parent zone has. Replace them by those \
             below. Two days later, remove the old key: `grapevine dnssec roll --finish`."
                .to_owned()
        } else {
            "This node cannot find out which DS records the parent zone has. It needs these:".to_owned()
        };
    };
    let names = |is_for| parent.names_one(plan, is_for);
    if plan.is_ending() {
        return if parent.ds.is_empty() {
            format!("The signatures are removed {when}: no cache has its DS record then. There is nothing to do.")
        } else {
            let after = span(Duration::from_secs(parent.forgotten_after_s.into()));
            format!(
                "The signing ends. Remove the DS records from the parent zone; some parents do that automatically. \
                 The signatures are removed {after} after that."
            )
        };
    }
    if plan.is_first() {
        return if parent.ds.is_empty() {
            format!(
                "The parent zone has no DS record, so resolvers do not validate the signatures yet. Caches and \
                 secondaries can still have unsigned answers. {from}, give the parent zone these:"
            )
        } else {
            format!(
                "The parent zone has a DS record already, so validating resolvers reject the unsigned answers that \
                 caches and secondaries can still have, {until}. These are the right records:"
            )
        };
    }
    if parent.ds.is_empty() {
        return "The parent zone has no DS record, so resolvers do not validate the signatures yet. Give it these:"
            .to_owned();
    }
    match (names(KeyUse::Current), names(KeyUse::Past)) {
        _ if has_named(KeyUse::Next) => {
            format!(
                "A new key signs beside the old one. {from}, the parent zone can change to it. Until then it needs these DS records:"
            )
        }
        (true, true) => {
            "The parent zone has DS records for the new key and the old one. Remove the DS record of the old key, and keep these:".to_owned()
        }
        (false, true) => "The zone has a new key. Replace the DS records at the parent zone by these:".to_owned(),
        (true, false) if has_named(KeyUse::Past) => {
            format!("The parent zone has the new key's DS record. The old key is removed {when}. There is nothing to do. The DS records:")
        }
        (true, false) => {
            let next = next_s.map(|next_s| format!(" The next rollover is on {}.", date(next_s))).unwrap_or_default();
            format!("The parent zone has the key's DS record.{next} There is nothing to do. The DS records:")
        }
        (false, false) => {
            "The parent zone has DS records for other keys, so validation fails. Replace its DS records by these:".to_owned()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dnssec::{Algorithm, Denial, PlannedKey, ZoneKey};

    #[test]
    fn the_advice_follows_from_the_keys_and_the_parent() {
        let key = |number| ZoneKey::new(Algorithm::Ecdsa, &[number; 32], true).expect("a key");
        let origin: Name = "corp.example.".parse().expect("a name");
        let said = |uses: &[KeyUse], parent: Option<&[u8]>| {
            let keys = (1..).zip(uses).map(|(number, is_for)| PlannedKey { is_for: *is_for, key: key(number) });
            let plan = SigningPlan::new(origin.clone(), 0, keys.collect(), Denial::Nsec);
            let parent = parent.map(|numbers| ParentRecords {
                ds: numbers.iter().map(|number| key(*number).ds(&origin)).collect(),
                settled_in_s: 0,
                forgotten_after_s: 90_000,
                is_direct: true,
            });
            advice(&plan, parent.as_ref(), Some(86_341))
        };
        let one = [KeyUse::Current];
        assert!(said(&one, None).contains("cannot find out"));
        assert!(said(&[KeyUse::Current, KeyUse::Next], None).contains("From 1970-01-02T00:00:00Z on, the parent"));
        assert!(said(&[KeyUse::Past, KeyUse::Current], None).contains("roll --finish"));
        assert!(said(&one, Some(&[])).contains("no DS record"));
        assert!(said(&one, Some(&[1])).contains("nothing to do"));
        assert!(said(&one, Some(&[9])).contains("for other keys"));
        let first = [KeyUse::Next];
        assert!(said(&first, None).contains("From 1970-01-02T00:00:00Z on"));
        assert!(said(&first, Some(&[])).contains("From 1970-01-02T00:00:00Z on, give"));
        assert!(said(&first, Some(&[1])).contains("until 1970-01-02T00:00:00Z"));
        assert!(said(&[KeyUse::Current, KeyUse::Next], Some(&[1])).contains("can change to it"));
        let changed = [KeyUse::Past, KeyUse::Current];
        assert!(said(&changed, Some(&[1])).contains("Replace the DS records"));
        assert!(said(&changed, Some(&[1, 2])).contains("Remove the DS record of the old key"));
        assert!(said(&changed, Some(&[2])).contains("removed on 1970-01-02T00:00:00Z"));
        let ending = [KeyUse::Past];
        assert!(said(&ending, None).contains("--now"));
        assert!(said(&ending, Some(&[1])).contains("removed 1day 1h after that"));
        assert!(said(&ending, Some(&[])).contains("removed on 1970-01-02T00:00:00Z"));
        assert_eq!(ds_text(&[1, 2, 13, 2, 0xab]), "258 13 2 AB");
    }
}
