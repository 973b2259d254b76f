//! Undoes a DNSSEC command, if neither the parent's DS record nor caches forbid that.

use grapevine_configuration::dnssec::{SigningPlan, end};
use grapevine_control::api::{ApiError, Caller, not_undone};
use grapevine_dns::zone::{Name, RecordType, ZoneDelta};
use grapevine_replication::HistoryEntry;

use super::change::KEPT;
use super::state::{DnssecFeature, now_s};

impl DnssecFeature {
    /// Undoes the command that led to this serial of a zone at this time.
    pub(crate) async fn undo_dnssec_command(
        &self,
        zone: &Name,
        serial: u32,
        at_ms: u64,
        dry_run: bool,
        caller: &Caller,
    ) -> Result<(), ApiError> {
        let base = self.present_plan(zone)?;
        let restored = self.plan_before(zone, base.clone(), serial, at_ms).await?;
        if !dry_run {
            self.change(base.as_ref(), restored, "undo", caller).await.map(drop)?;
        }
        Ok(())
    }

    /// Whether the history of the parent zone proves that it has had no DS record since this time. Queries to a parent outside the
    /// cluster cannot prove that.
    async fn has_had_no_ds(&self, zone: &Name, since_ms: u64) -> Result<bool, ApiError> {
        let Some(parent) = self.local_parent(zone) else { return Ok(false) };
        let parents = Vec::from_iter(self.parents_in_views(zone).into_iter().chain([parent]));
        let zone = &zone.without_view();
        let concerns_ds = |delta: &ZoneDelta| {
            delta.removed.iter().any(|it| it.rtype == RecordType::DS && it.owner.without_view() == *zone)
        };
        let visit = |_, entry: HistoryEntry| match entry.at_ms < since_ms {
            true => Some(true),
            false => (entry.cause.made().is_none() || entry.delta.as_ref().is_none_or(concerns_ds)).then_some(false),
        };
        for parent in &parents {
            let base = self.cluster.zones.load().get(parent.origin()).cloned();
            for part in [base, parent.overlay().cloned()].into_iter().flatten() {
                if self.cluster.search_history(Some(part.origin()), None, visit).await? != Some(true) {
                    return Ok(false);
                }
            }
        }
        Ok(parents.iter().all(|parent| parent.rrset(zone, RecordType::DS).is_none()))
    }

    async fn plan_before(
        &self,
        zone: &Name,
        present: Option<SigningPlan>,
        serial: u32,
        at_ms: u64,
    ) -> Result<SigningPlan, ApiError> {
        let refuse = |why: &str| {
            not_undone(format_args!(
                "the change is a DNSSEC step for {zone}, and {why}; `grapevine dnssec list` shows the state, and `grapevine \
                 dnssec sign`, `roll` and `unsign` change it safely"
            ))
        };
        let plans = self.plans_of(zone);
        let before = SigningPlan::for_serial(&plans, serial.wrapping_sub(1));
        let Some(after) =
            plans.iter().find(|plan| plan.from_serial == serial).filter(|_| before.is_some() || plans.len() < KEPT)
        else {
            return Err(refuse("the cluster no longer has the keys from before it"));
        };
        if after.keys.is_empty() {
            return Err(refuse("resolvers may have cached unsigned answers"));
        }
        // A concurrent command can have the same serial.
        let is_unchanged =
            |now: &SigningPlan| plans.iter().all(|it| it.from_serial != serial || it.parameters() == now.parameters());
        let Some(now) = present.filter(is_unchanged) else {
            return Err(refuse("its signing has changed since, or concurrently"));
        };
        match before.filter(|before| !before.keys.is_empty()) {
            None => match self.reason_to_stay_signed(zone).await {
                // The zone was unsigned before, so only a DS record that has appeared since can be cached.
                Some(reason) if !now.is_first() || !self.has_had_no_ds(zone, at_ms).await? => Err(refuse(&reason)),
                _ => Ok(now.with_keys(Vec::new(), now_s())),
            },
            Some(before) if before.keys == after.keys => {
                Ok(SigningPlan { denial: before.denial, roll_days: before.roll_days, ..now })
            }
            // The waiting times of a rollover begin again.
            Some(before) if after.keys == end(&before) => Ok(now.with_keys(before.keys, now_s())),
            Some(_) => Err(refuse("resolvers and the parent zone may have seen its keys")),
        }
    }
}
