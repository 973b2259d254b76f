//! Reports on signed zones: their keys, the next step, and any action that the operator must take.

use std::collections::BTreeSet;

use data_encoding::HEXUPPER;
use grapevine_configuration::dnssec::{ChangeTimer, KeyUse, ParentRecords, SigningPlan, Situation, next_step};
use grapevine_control::cluster::{Notice, Problem};
use grapevine_dns::zone::{Name, key_tag};
use grapevine_io::host::wall_ms;
use serde::{Deserialize, Serialize};

use super::parent::ds_in;
use super::signed_zones;
use super::state::{DnssecFeature, now_s};
use super::step::SigningStep;

/// If signatures expire in less time than this, their renewal has failed for a day.
const EARLY_S: u64 = 6 * 86_400;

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
    /// The same as data.
    #[serde(default)]
    pub step: SigningStep,
    /// Whether a ZSK rollover is in progress. It needs no action.
    #[serde(default)]
    pub is_zsk_rollover: bool,
    /// The members that are away. The rollover waits for them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waits_for: Vec<String>,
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
            age_s: ChangeTimer::default().age_s(plan.changed_s, self.clock.now()),
            is_responsible: true,
            is_complete: missing.is_empty(),
            parent: parent.as_ref(),
            memory: self.memory(&plan),
        };
        let next_s = next_step(&plan, &situation).filter(|_| missing.is_empty());
        let next_s = next_s.map(|step| now_s.saturating_add(step.in_s));
        let mut step = SigningStep::of(&plan, parent.as_ref());
        // A DS record in a view does not help the clients outside it.
        if step == SigningStep::Complete
            && !self.parents_in_views(&plan.origin).is_empty()
            && self.ds_at_parent(&plan.origin).await.is_some_and(|found| found.ds.is_empty())
        {
            step = SigningStep::AddDs;
        }
        let mut next = step.advice(&plan, parent.is_some(), next_s);
        let is_rolling = plan.keys.iter().any(|planned| planned.is_for != KeyUse::Current);
        let waits_for = Vec::from_iter(missing.into_iter().filter(|_| is_rolling).map(str::to_owned));
        if let [first, ..] = &waits_for[..] {
            let names = waits_for.join(", ");
            next = format!(
                "The keys stay as they are in the absence of {names}; for a member that will not return: `grapevine member remove {first}`. {next}"
            );
        }
        SignedZone {
            record_warnings: Vec::new(),
            ds: plan.present_keys().filter(|key| key.is_named()).map(|key| ds_text(&key.ds(&plan.origin))).collect(),
            keys: keys.collect(),
            denial: plan.denial.to_string(),
            roll_days: plan.roll_days,
            next,
            step,
            is_zsk_rollover: plan.is_zsk_rollover(),
            waits_for,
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

    /// The zones whose signatures are not renewed, or cannot be generated.
    pub(crate) fn late_renewals(&self) -> Vec<Notice> {
        let now_s = wall_ms() / 1000;
        let late = self.present_plans().into_iter().filter_map(|plan| {
            let left_s = u64::from(plan.expiration_s()).saturating_sub(now_s);
            let days = left_s / 86_400;
            let zone = &plan.origin;
            (left_s < EARLY_S).then(|| {
                let at_ms = u64::from(plan.expiration_s()) * 1000;
                Problem::SignaturesExpire { zone: zone.clone(), at_ms, is_own: true }.says(format!(
                    "the signatures of {zone} expire in {days} days, and no node renews them; the nodes' logs say why"
                )).about(zone)
            })
        });
        let closed = signed_zones::closed(&self.cluster.zones.load(), &self.signing).into_iter().map(|zone| {
            Problem::Zones.says(format!(
                "the keys of {zone} were encrypted by a cluster with another key or another name, so queries for it \
                 fail: start the nodes with that name, or add that key as a second line to the key file"
            )).about(&zone)
        });
        let failed = self.signing.failed().into_iter().map(|zone| {
            Problem::Zones.says(format!(
                "the program fails to sign {zone}, which is a bug: `grapevine dnssec unsign {zone} --now --yes` ends the attempts"
            )).about(&zone)
        });
        let facts = self.parent_facts();
        let unsigned = facts.values().filter(|fact| !fact.ds.is_empty() && !self.has_signatures(&fact.origin));
        let unsigned = BTreeSet::from_iter(unsigned.map(|fact| &fact.origin)).into_iter().map(|zone| {
            Problem::Zones.says(format!(
                "the parent zone has a DS record for {zone}, which is not signed here any more: validating resolvers \
                 reject its answers until the record is removed there"
            )).about(zone)
        });
        let has_wrong_ds = |plan: &SigningPlan| {
            let Some(all) = facts.get(&plan.origin).map(|fact| fact.records(true, 0)) else { return false };
            let is_wrong = |records: &ParentRecords| SigningStep::of(plan, Some(records)) == SigningStep::WrongDs;
            // The right record in one view does not help the clients of another.
            let parents = self.parents_in_views(&plan.origin).into_iter().chain(self.local_parent(&plan.origin));
            let mut each = parents.map(|parent| ParentRecords { ds: ds_in(&parent, &plan.origin).ds, ..all.clone() });
            is_wrong(&all) || each.any(|records| is_wrong(&records))
        };
        let bogus = self.present_plans().into_iter().filter(has_wrong_ds).map(|SigningPlan { origin, .. }| {
            Problem::Zones.says(format!(
                "the parent zone of {origin} has DS records only for other keys, so validation fails; `grapevine dnssec \
                 show {origin}` prints the right ones"
            )).about(&origin)
        });
        late.chain(closed).chain(failed).chain(unsigned).chain(bogus).collect()
    }
}

/// The rdata of a DS record, in the format that registrars expect.
pub(crate) fn ds_text(ds: &[u8]) -> String {
    let (head, digest) = ds.split_at(ds.len().min(4));
    let number = |place: usize| head.get(place).copied().unwrap_or_default();
    let tag = u16::from_be_bytes([number(0), number(1)]);
    format!("{tag} {} {} {}", number(2), number(3), HEXUPPER.encode(digest))
}
