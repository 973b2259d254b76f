//! Creates a new signing plan for a zone, which all members adopt at the same serial.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use futures_util::future::join_all;

use super::handlers::{refused, unusable};
use super::nesting::denied_zones;
use super::state::{DnssecFeature, now_s};
use super::views::OVERLAY_KEYS_LEVEL;
use crate::admin::{ApiError, Caller};
use crate::cluster_state::{EntryChange, ZoneOperation};
use crate::dnssec::{ClosedPlan, SigningKeys, SigningPlan};
use crate::node::{Command, Part, Transaction, Wait, WaitFor};
use crate::replica::{EditSource, EditTerms, TAKEN_OVER, deleted_zones, signing_plans};
use crate::tables::{ClusterLevel, Kind, RowChange};
use crate::zone::{Change, Name, ZoneSet, catalog_name, serial_gt, served_serial};

/// How long live members may take to receive a new plan.
const SPREAD_TIME: Duration = Duration::from_secs(5);
const SPREAD: Wait = Wait { level: WaitFor::All, timeout: SPREAD_TIME };
/// The maximum number of plans kept per zone, for secondaries that have older versions.
pub(super) const KEPT: usize = 10;

impl DnssecFeature {
    /// All plans that this node can decrypt, each with the key of its row.
    pub(super) fn sealed_plans(&self) -> Vec<(SigningPlan, String)> {
        let decisions = self.cluster.decisions();
        let rows = decisions.tables().all::<SigningKeys>();
        let (texts, keys): (Vec<String>, Vec<String>) = rows.map(|row| (row.plan.clone(), row.key())).unzip();
        self.signing.read(&texts).into_iter().zip(keys).filter_map(|(plan, key)| Some((plan?, key))).collect()
    }

    /// The plans for the current versions of all signed zones.
    pub(super) fn present_plans(&self) -> Vec<SigningPlan> {
        self.signing.plans(&self.cluster.zones.load())
    }

    /// Those whose zones the caller may know.
    pub(crate) fn listed_plans(&self, caller: &Caller) -> Vec<SigningPlan> {
        let zones = self.cluster.zones.load();
        self.present_plans().into_iter().filter(|plan| caller.may_list(&zones, &plan.origin)).collect()
    }

    /// The plan for the current version of a zone, if the cluster signs it.
    pub(crate) fn present_plan(&self, origin: &Name) -> Result<Option<SigningPlan>, ApiError> {
        self.signing.plan(&self.cluster.zones.load(), origin).map_err(|ClosedPlan| {
            refused(format!(
                "this node cannot decrypt the keys of {origin}; `grapevine status` says why. If they are lost, turn \
                 signing off with `grapevine dnssec unsign {origin} --now`, and sign the zone again"
            ))
        })
    }
}

impl DnssecFeature {
    /// Signs a zone with this plan from now on. `step` describes the command for the history. With [`TAKEN_OVER`], a
    /// secondary zone or one that is signed elsewhere is taken over at the same time, with warnings about its records.
    pub(super) async fn put_plan(
        &self,
        plan: SigningPlan,
        step: &str,
        caller: &Caller,
    ) -> Result<(SigningPlan, Vec<String>), ApiError> {
        let source = EditSource::dnssec(caller.who(), !plan.keys.is_empty(), step);
        let is_first = self.sealed_plans().iter().all(|(known, _)| known.origin != plan.origin);
        let (plan, mut rows) = self.with_rows(plan)?;
        // Members sign only zones that have a row, and a takeover replaces the signatures before the plan is activated.
        if is_first || step == TAKEN_OVER {
            let parts = vec![EntryChange::Rows(std::mem::take(&mut rows)).into()];
            self.cluster.submit(Transaction::new(parts, source.clone()).into_command(Some(SPREAD))).await?;
        }
        let record_warnings = match step == TAKEN_OVER {
            true => self.secondary.take_over(plan.origin.clone(), &[], caller).await?.record_warnings,
            false => Vec::new(),
        };
        self.activate_plan(&plan, rows, EditTerms::default(), source).await?;
        let denied = denied_zones(&self.cluster.zones.load(), |parent| *parent.origin() == plan.origin);
        Ok((plan, record_warnings.into_iter().chain(denied.into_iter().map(|notice| notice.text)).collect()))
    }

    /// Makes an automatic step from the plan `base`. Returns `false` if it yields to a concurrent change, which it would overwrite.
    pub(super) async fn step_plan(&self, base: &SigningPlan, next: SigningPlan) -> Result<bool, ApiError> {
        let (zones, origin) = (Arc::clone(&self.cluster.zones.load()), &base.origin);
        let is_base = |zones: &ZoneSet| self.signing.plan(zones, origin).ok().flatten().as_ref() == Some(base);
        if !is_base(&zones) {
            return Ok(false);
        }
        let terms = EditTerms { plans: zones.get(origin).map(|zone| signing_plans(zone)), ..EditTerms::default() };
        let (next, rows) = self.with_rows(next)?;
        match self.activate_plan(&next, rows, terms, EditSource::dnssec("", !next.keys.is_empty(), "")).await {
            Err(_) if !is_base(&self.cluster.zones.load()) => Ok(false),
            result => result.map(|()| true),
        }
    }

    /// Activates the plans that a crash has left for the next serial of a zone without a plan of its own. Otherwise an unrelated edit
    /// would.
    pub(super) async fn finish_interrupted(&self, is_mine: &(dyn Fn(&Name) -> bool + Sync)) {
        for (plan, _) in self.sealed_plans() {
            let zones = Arc::clone(&self.cluster.zones.load());
            let is_pending = zones.get(&plan.origin).is_some_and(|zone| {
                served_serial(zone.serial() + 1) == plan.from_serial
                    && signing_plans(zone).is_empty()
                    && zones.state().allows(zone, ZoneOperation::Observe)
            });
            let is_of_deleted_zone = || {
                let stub = zones.get(&catalog_name()).and_then(|catalog| deleted_zones(catalog).remove(&plan.origin));
                stub.is_some_and(|stub| !serial_gt(plan.from_serial, served_serial(stub.serial)))
            };
            if is_pending && !is_recent(&plan) && is_mine(&plan.origin) && !is_of_deleted_zone() {
                let (zone, source) = (&plan.origin, EditSource::dnssec("", !plan.keys.is_empty(), ""));
                match self.activate_plan(&plan, Vec::new(), EditTerms::default(), source).await {
                    Ok(()) => tracing::info!(%zone, "an interrupted DNSSEC command was completed"),
                    Err(error) => tracing::error!(%zone, %error, "an interrupted DNSSEC command cannot be completed"),
                }
            }
        }
    }

    /// Repeats an end of signing that has won over a concurrent plan with a higher serial. Otherwise a restored zone, which selects
    /// its plan by serial, would be signed again.
    pub(super) async fn repeat_merged_ends(&self, is_mine: &(dyn Fn(&Name) -> bool + Sync)) {
        let (plans, zones) = (self.sealed_plans(), Arc::clone(&self.cluster.zones.load()));
        let end_of = |origin: &Name| {
            let zone = zones.get(origin).filter(|zone| signing_plans(zone).len() > 1 && is_mine(origin))?;
            let (merged, from_serial) = (signing_plans(zone), zone.soa().serial);
            // Any other plan with keys can belong to a command in progress.
            let counts =
                |plan: &&SigningPlan| plan.keys.is_empty() || merged.iter().any(|it| it.starts_with(&plan.id()));
            let own = plans.iter().map(|(plan, _)| plan).filter(|plan| plan.origin == *origin).filter(counts);
            let lost = SigningPlan::for_serial(own, from_serial).filter(|plan| !plan.keys.is_empty())?;
            let plan = SigningPlan { from_serial, ..lost.with_keys(Vec::new(), now_s()) }.to_string();
            (self.signing.plan(&zones, origin) == Ok(None)).then(|| RowChange::put(&SigningKeys { plan }))
        };
        let ended = BTreeSet::from_iter(plans.iter().filter(|it| it.0.keys.is_empty()).map(|it| &it.0.origin));
        let rows = Vec::from_iter(ended.into_iter().filter_map(end_of));
        if !rows.is_empty() {
            let transaction = Transaction::new(vec![EntryChange::Rows(rows).into()], EditSource::dnssec("", false, ""));
            if let Err(error) = self.cluster.submit(transaction.into_command(None)).await {
                tracing::error!(%error, "a merged end of signing cannot be stored");
            }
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
        for (plan, _) in self.sealed_plans().into_iter().filter(|(plan, _)| lacks_plan(&plan.origin)) {
            kept.entry(plan.origin.clone()).or_default().push(plan);
        }
        for plan in kept.values().filter_map(SigningPlan::joined) {
            let (origin, is_signed) = (&plan.origin, !plan.keys.is_empty());
            let (renewed, rows) = self.with_rows(plan.renewed(now_s()))?;
            self.activate_plan(&renewed, rows, EditTerms::default(), EditSource::dnssec("", is_signed, "")).await?;
            warnings.extend(is_signed.then(|| {
                format!("{origin} is signed with the keys of a deleted zone with its name; `grapevine dnssec unsign {origin}` ends that")
            }));
        }
        Ok(warnings)
    }

    /// The plan from the zone's next serial on, and the changes that store its row. The last plans stay, for secondaries that have
    /// earlier versions, and for a zone that is created again.
    fn with_rows(&self, plan: SigningPlan) -> Result<(SigningPlan, Vec<RowChange>), ApiError> {
        let origin = &plan.origin.clone();
        let gone = || ApiError::new(StatusCode::NOT_FOUND, format!("there is no zone {origin}"));
        let serial = self.cluster.zones.load().get(origin).map(|zone| zone.serial()).ok_or_else(gone)?;
        if !plan.denial.fits(origin) {
            return Err(unusable(format!(
                "{origin} is too long for NSEC3: the names of its records would have more than 255 bytes; sign it with \
                 --denial nsec"
            )));
        }
        if !plan.keys.is_empty() {
            // Otherwise the keys of the plan that cannot be opened would go.
            self.present_plan(origin)?;
        }
        let plan = SigningPlan { from_serial: served_serial(serial + 1), ..plan };
        let mut known = self.sealed_plans();
        known.retain(|(plan, _)| plan.origin == *origin);
        known.sort_by_key(|(known, _)| std::cmp::Reverse(plan.from_serial.wrapping_sub(known.from_serial)));
        let surplus = (known.len() + 1).saturating_sub(KEPT);
        let mut rows =
            Vec::from_iter(known.iter().take(surplus).map(|(_, key)| RowChange::discard::<SigningKeys>(key)));
        rows.push(RowChange::put(&SigningKeys { plan: plan.to_string() }));
        // A node that never had a peer has stored no level. An old node that joined it would serve the view unsigned.
        if origin.has_view() && ClusterLevel::of(self.cluster.zones.load().state().tables()).is_none() {
            rows.push(RowChange::put(&ClusterLevel { level: OVERLAY_KEYS_LEVEL }));
        }
        self.in_zone(&plan)?;
        Ok((plan, rows))
    }

    /// The form in which the zone refers to a plan.
    fn in_zone(&self, plan: &SigningPlan) -> Result<Vec<u8>, ApiError> {
        let without_key =
            || ApiError::new(StatusCode::CONFLICT, "the cluster has no key to encrypt the DNSSEC keys with".to_owned());
        Ok(plan.in_zone(&self.sealer.seal_text(&plan.to_string()).ok_or_else(without_key)?))
    }

    /// Switches the zone to a plan, and stores the rows in the same transaction. A restored zone selects its plan among the rows,
    /// so none may remain of a change that was interrupted or refused.
    async fn activate_plan(
        &self,
        plan: &SigningPlan,
        rows: Vec<RowChange>,
        terms: EditTerms,
        source: EditSource,
    ) -> Result<(), ApiError> {
        let (origin, in_zone) = (&plan.origin, self.in_zone(plan)?);
        let changes = vec![Change::SignBy(in_zone.clone())];
        let mut parts = Vec::from_iter((!rows.is_empty()).then(|| EntryChange::Rows(rows).into()));
        parts.push(Part::Records { zone: origin.clone(), changes, serial: Some(plan.from_serial), terms });
        let stored = self.cluster.submit(Transaction::new(parts, source).into_command(None)).await;
        // The answer can be late although the edit was made.
        let has_plan = self.cluster.zones.load().get(origin).is_some_and(|zone| signing_plans(zone).contains(&in_zone));
        if !has_plan {
            stored?;
        }
        // The plan is stored, whether the members confirm it or not.
        let confirmed = |zone| self.cluster.submit(Command::Await { zone, is_created: false, wait: SPREAD });
        join_all([catalog_name(), origin.clone()].map(confirmed)).await;
        Ok(())
    }
}

/// Whether the author of a published plan may still activate it.
fn is_recent(plan: &SigningPlan) -> bool {
    u64::from(now_s().abs_diff(plan.changed_s)) <= 2 * SPREAD_TIME.as_secs()
}
