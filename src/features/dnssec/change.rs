//! Creates a new signing plan for a zone, which all members adopt at the same serial.

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use futures_util::future::join_all;
use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::dnssec::{ClosedPlan, SigningKeys, SigningPlan};
use grapevine_configuration::tables::{Kind, RowChange};
use grapevine_control::api::{ApiError, Caller};
use grapevine_dns::zone::{Change, Name, metazone_name, served_serial};
use grapevine_node::node::{Command, CommandError, Part, Transaction, Wait, WaitFor};
use grapevine_replication::{EditSource, EditTerms, signing_plans};
use tokio::time::sleep;

use super::handlers::{refused, unusable};
use super::state::DnssecFeature;

/// How long live members may take to receive a new plan.
pub(super) const SPREAD_TIME: Duration = Duration::from_secs(5);
const SPREAD: Wait = Wait { level: WaitFor::All, timeout: SPREAD_TIME };
/// How often a change is tried while other plans precede it, and the pause between the attempts.
const ATTEMPTS: usize = 100;
const RETRY_PAUSE: Duration = Duration::from_millis(10);
/// The maximum number of plans kept per zone, for secondaries that have older versions.
pub(super) const KEPT: usize = 10;

impl DnssecFeature {
    /// The plans of some zones that this node can decrypt, each with the key of its row.
    pub(super) fn sealed_plans(&self, is_wanted: impl Fn(&Name) -> bool) -> Vec<(SigningPlan, String)> {
        let configuration = self.cluster.configuration();
        let rows = configuration.tables().all::<SigningKeys>();
        let (texts, keys): (Vec<String>, Vec<String>) = rows.map(|row| (row.plan.clone(), row.key())).unzip();
        let plans = self.signing.read(&texts).into_iter().zip(keys);
        plans.filter_map(|(plan, key)| Some((plan.filter(|plan| is_wanted(&plan.origin))?, key))).collect()
    }

    /// The stored plans of one zone.
    pub(super) fn plans_of(&self, origin: &Name) -> Vec<SigningPlan> {
        self.sealed_plans(|zone| zone == origin).into_iter().map(|(plan, _)| plan).collect()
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

    /// Signs a zone with a plan that a command has derived from `base`. `step` describes the command for the history.
    pub(super) async fn put_plan(
        &self,
        base: Option<&SigningPlan>,
        plan: SigningPlan,
        step: &str,
        caller: &Caller,
    ) -> Result<SigningPlan, ApiError> {
        let (origin, source) = (&plan.origin.clone(), EditSource::dnssec(caller.who(), !plan.keys.is_empty(), step));
        // Members sign only zones that have a row. One without keys has no effect if a crash follows.
        if self.plans_of(origin).is_empty() {
            let (next, _) = self.with_rows(plan.clone())?;
            let unsigned = SigningPlan { from_serial: next.from_serial.wrapping_sub(1), keys: Vec::new(), ..next };
            self.publish(vec![RowChange::put(&SigningKeys { plan: unsigned.to_string() })], &source).await?;
        }
        let derive = |present: Option<&SigningPlan>| {
            (present.map(SigningPlan::parameters) == base.map(SigningPlan::parameters)).then(|| plan.clone())
        };
        self.replace_plan(origin, derive, source).await?.ok_or_else(|| changed_meanwhile(origin))
    }

    /// Stores the plan that `derive` makes of the present one. `None` if it makes none, because of a concurrent change.
    pub(super) async fn replace_plan(
        &self,
        origin: &Name,
        derive: impl Fn(Option<&SigningPlan>) -> Option<SigningPlan>,
        source: EditSource,
    ) -> Result<Option<SigningPlan>, ApiError> {
        for _ in 0..ATTEMPTS {
            let zones = Arc::clone(&self.cluster.zones.load());
            let Some(plan) = derive(self.signing.plan(&zones, origin).ok().flatten().as_ref()) else { return Ok(None) };
            let (next, rows) = self.with_rows(plan)?;
            let plans = zones.get(origin).map(|zone| signing_plans(zone));
            if self.activate_plan(&next, rows, plans, source.clone()).await? {
                return Ok(Some(next));
            }
            // The other plan is published a moment after it is stored.
            sleep(RETRY_PAUSE).await;
        }
        Ok(None)
    }

    /// Takes a zone over with a plan whose row is stored. Returns warnings about its records.
    pub(super) async fn take_over(
        &self,
        plan: &SigningPlan,
        source: EditSource,
        caller: &Caller,
    ) -> Result<Vec<String>, ApiError> {
        let adopted = self.secondary.take_over(plan.origin.clone(), &[], caller).await?;
        if !self.activate_plan(plan, Vec::new(), Some(Vec::new()), source.clone()).await? {
            // A simultaneous takeover was faster.
            let merge = |other: Option<&SigningPlan>| SigningPlan::joined(other.into_iter().chain([plan]));
            self.replace_plan(&plan.origin, merge, source).await?.ok_or_else(|| changed_meanwhile(&plan.origin))?;
        }
        Ok(adopted.record_warnings)
    }

    /// The plan from the zone's next serial on, and the changes that store its row. The last plans stay, for secondaries that have
    /// earlier versions, and for a zone that is created again.
    pub(super) fn with_rows(&self, plan: SigningPlan) -> Result<(SigningPlan, Vec<RowChange>), ApiError> {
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
        let mut known = self.sealed_plans(|zone| zone == origin);
        known.sort_by_key(|(known, _)| std::cmp::Reverse(plan.from_serial.wrapping_sub(known.from_serial)));
        let surplus = (known.len() + 1).saturating_sub(KEPT);
        let mut rows =
            Vec::from_iter(known.iter().take(surplus).map(|(_, key)| RowChange::discard::<SigningKeys>(key)));
        rows.push(RowChange::put(&SigningKeys { plan: plan.to_string() }));
        self.in_zone(&plan)?;
        Ok((plan, rows))
    }

    /// Stores rows, and waits until the members have them.
    pub(super) async fn publish(&self, rows: Vec<RowChange>, source: &EditSource) -> Result<(), ApiError> {
        let transaction = Transaction::new(vec![EntryChange::Rows(rows).into()], source.clone());
        self.cluster.submit(transaction.into_command(Some(SPREAD))).await.map(drop)
    }

    /// The form in which the zone refers to a plan.
    fn in_zone(&self, plan: &SigningPlan) -> Result<Vec<u8>, ApiError> {
        let without_key =
            || ApiError::new(StatusCode::CONFLICT, "the cluster has no key to encrypt the DNSSEC keys with".to_owned());
        Ok(plan.in_zone(&self.sealer.seal_text(&plan.to_string()).ok_or_else(without_key)?))
    }

    /// Switches the zone to a plan, and stores the rows in the same transaction. A restored zone selects its plan among the rows,
    /// so none may remain of a change that was interrupted or refused. Returns `false` if the zone has a plan that is not among `seen`.
    pub(super) async fn activate_plan(
        &self,
        plan: &SigningPlan,
        rows: Vec<RowChange>,
        seen: Option<Vec<Vec<u8>>>,
        source: EditSource,
    ) -> Result<bool, ApiError> {
        let (origin, in_zone) = (&plan.origin, self.in_zone(plan)?);
        let (changes, terms) =
            (vec![Change::SignBy(in_zone.clone())], EditTerms { plans: seen, ..EditTerms::default() });
        let mut parts = Vec::from_iter((!rows.is_empty()).then(|| EntryChange::Rows(rows).into()));
        parts.push(Part::Records { zone: origin.clone(), changes, serial: Some(plan.from_serial), terms });
        let stored = self.cluster.result_of(Transaction::new(parts, source).into_command(None)).await;
        if matches!(&stored, Ok(Err(error)) if is_changed(error)) {
            return Ok(false);
        }
        // The answer can be late although the edit was made.
        if self.cluster.zones.load().get(origin).is_none_or(|zone| !signing_plans(zone).contains(&in_zone)) {
            stored??;
        }
        // The plan is stored, whether the members confirm it or not.
        let confirmed = |zone| self.cluster.submit(Command::Await { zone, edit: None, wait: SPREAD });
        join_all([metazone_name(), origin.clone()].map(confirmed)).await;
        Ok(true)
    }
}

/// Whether an edit was refused because of a plan that its author has not seen.
fn is_changed(error: &CommandError) -> bool {
    match error {
        CommandError::Part { reason, .. } => is_changed(reason),
        error => matches!(error, CommandError::Changed { .. }),
    }
}

fn changed_meanwhile(origin: &Name) -> ApiError {
    refused(format!("the signing of {origin} has changed meanwhile; repeat the command"))
}
