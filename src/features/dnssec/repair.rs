//! Makes a zone and the rows of its signing plans agree after a crash, a merge or an adoption.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_configuration::dnssec::{SigningKeys, SigningPlan};
use grapevine_configuration::tables::RowChange;
use grapevine_control::api::{ApiError, Caller};
use grapevine_dns::zone::{Name, RecordType, Zone, metazone_name, serial_gt, served_serial};
use grapevine_replication::{EditSource, TAKEN_OVER, deleted_zones, signing_plans};

use super::change::SPREAD_TIME;
use super::state::{DnssecFeature, now_s};

impl DnssecFeature {
    /// Completes the takeovers that a crash has interrupted. Otherwise nothing would renew the signatures of a pre-signed zone, and an
    /// unrelated edit would activate the plan of an unsigned one.
    pub(super) async fn finish_interrupted(&self, is_mine: &(dyn Fn(&Name) -> bool + Sync)) {
        for (plan, _) in self.sealed_plans(is_mine) {
            let zones = Arc::clone(&self.cluster.zones.load());
            let is_pending = zones.get(&plan.origin).is_some_and(|zone| {
                served_serial(zone.serial() + 1) == plan.from_serial
                    && signing_plans(zone).is_empty()
                    && !zones.state().secondaries().contains(&plan.origin)
                    && (!zone.is_signed() || publishes_key_of(zone, &plan))
            });
            let is_of_deleted_zone = || {
                let stub =
                    zones.get(&metazone_name()).and_then(|metazone| deleted_zones(metazone).remove(&plan.origin));
                stub.is_some_and(|stub| !serial_gt(plan.from_serial, served_serial(stub.serial)))
            };
            if is_pending && !plan.keys.is_empty() && !is_recent(&plan) && !is_of_deleted_zone() {
                let (zone, source) = (&plan.origin, EditSource::dnssec("", true, TAKEN_OVER));
                match self.take_over(&plan, source, &Caller::administrator()).await {
                    Ok(_) => tracing::info!(%zone, "an interrupted DNSSEC command was completed"),
                    Err(error) => tracing::error!(%zone, %error, "an interrupted DNSSEC command cannot be completed"),
                }
            }
        }
    }

    /// Repeats an end of signing that has won over a concurrent plan with a higher serial. Otherwise a restored zone, which selects
    /// its plan by serial, would be signed again.
    pub(super) async fn repeat_merged_ends(&self, is_mine: &(dyn Fn(&Name) -> bool + Sync)) {
        let (plans, zones) = (self.sealed_plans(is_mine), Arc::clone(&self.cluster.zones.load()));
        let end_of = |origin: &Name| {
            let zone = zones.get(origin).filter(|zone| signing_plans(zone).len() > 1)?;
            let (merged, from_serial) = (signing_plans(zone), zone.soa().serial);
            // Any other plan with keys can belong to a takeover in progress, or to a command on an older node.
            let counts =
                |plan: &&SigningPlan| plan.keys.is_empty() || merged.iter().any(|it| it.starts_with(&plan.id()));
            let own = plans.iter().map(|(plan, _)| plan).filter(|plan| plan.origin == *origin).filter(counts);
            let lost = SigningPlan::for_serial(own, from_serial).filter(|plan| !plan.keys.is_empty())?;
            let plan = SigningPlan { from_serial, ..lost.with_keys(Vec::new(), now_s()) }.to_string();
            (self.signing.plan(&zones, origin) == Ok(None)).then(|| RowChange::put(&SigningKeys { plan }))
        };
        let ended = BTreeSet::from_iter(plans.iter().filter(|it| it.0.keys.is_empty()).map(|it| &it.0.origin));
        let rows = Vec::from_iter(ended.into_iter().filter_map(end_of));
        if !rows.is_empty()
            && let Err(error) = self.publish(rows, &EditSource::dnssec("", false, "")).await
        {
            tracing::error!(%error, "a merged end of signing cannot be stored");
        }
    }

    /// Gives adopted zones the last plans of deleted ones with their names, under a new serial. Otherwise the primary's serial
    /// would select one of the earlier plans. Returns a warning for each zone that is signed now.
    pub(crate) async fn resume_signing(&self, adopted: BTreeSet<&Name>) -> Result<Vec<String>, ApiError> {
        let (mut kept, mut warnings) = (BTreeMap::<Name, Vec<SigningPlan>>::new(), Vec::new());
        let zones = Arc::clone(&self.cluster.zones.load());
        let lacks_plan = |origin: &Name| {
            adopted.contains(origin) && zones.get(origin).is_some_and(|it| signing_plans(it).is_empty())
        };
        for (plan, _) in self.sealed_plans(lacks_plan) {
            kept.entry(plan.origin.clone()).or_default().push(plan);
        }
        for plan in kept.values().filter_map(SigningPlan::joined) {
            let (origin, is_signed) = (&plan.origin, !plan.keys.is_empty());
            let (renewed, rows) = self.with_rows(plan.renewed(now_s()))?;
            self.activate_plan(&renewed, rows, None, EditSource::dnssec("", is_signed, "")).await?;
            warnings.extend(is_signed.then(|| {
                format!("{origin} is signed with the keys of a deleted zone with its name; `grapevine dnssec unsign {origin}` ends that")
            }));
        }
        Ok(warnings)
    }
}

/// Whether a pre-signed zone has a DNSKEY record for a key of the plan.
fn publishes_key_of(zone: &Zone, plan: &SigningPlan) -> bool {
    let dnskeys = zone.apex().get(RecordType::DNSKEY);
    dnskeys.iter().flat_map(|keys| keys.rdatas()).any(|dnskey| plan.keys.iter().any(|it| it.key.dnskey() == dnskey))
}

/// Whether the author of a published plan may still activate it.
fn is_recent(plan: &SigningPlan) -> bool {
    u64::from(now_s().abs_diff(plan.changed_s)) <= 2 * SPREAD_TIME.as_secs()
}
