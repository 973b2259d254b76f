//! The routes that list health checks. A check is a record, so the routes for records change it.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use futures_util::future::join_all;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::api::{ApiError, Caller, parse_origin};
use grapevine_control::cluster::blocking;
use grapevine_dns::zone::{Name, Zone};
use serde::{Deserialize, Serialize};

use super::report::CheckReport;
use super::state::{ChecksFeature, Ctx};
use crate::checks::logic::{Probers, TargetId, Vote};

/// A page of the checked names.
#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct ChecksReport {
    /// The names with a problem, and then the others, each in canonical order.
    pub(super) checks: Vec<CheckReport>,
    /// The number of matching names on all pages.
    pub(super) total: usize,
}

/// Selects checked names.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct ChecksQuery {
    /// Only this name and the names below it.
    domain: Option<String>,
    /// Only names that contain this text.
    text: Option<String>,
    /// The number of names to skip.
    skip: Option<usize>,
    /// The maximum number of names. The default is all.
    limit: Option<usize>,
}

pub(crate) const CHECKS: ApiRequest<(), ChecksReport> =
    get("/v1/checks", "The health checks, with the state of each address");

pub(super) async fn list(
    State(shared): Ctx,
    caller: Caller,
    Query(query): Query<ChecksQuery>,
) -> Result<Json<ChecksReport>, ApiError> {
    let domain = query.domain.as_deref().map_or_else(|| Ok(Name::root()), parse_origin)?;
    let (feature, text) = (Arc::clone(&shared), query.text.unwrap_or_default().to_ascii_lowercase());
    let is_wanted = move |name: &Name| name.is_at_or_below(&domain) && name.to_string().contains(&text);
    let mut all = blocking(move || feature.reports(&caller, is_wanted)).await?;
    all.sort_by_key(|check| !check.has_problem());
    let total = all.len();
    let mut checks: Vec<_> =
        all.into_iter().skip(query.skip.unwrap_or(0)).take(query.limit.unwrap_or(usize::MAX)).collect();
    shared.add_votes(&mut checks).await;
    Ok(Json(ChecksReport { checks, total }))
}

pub(crate) const CHECK: ApiRequest<(), CheckReport> =
    get("/v1/checks/{name}", "The zone and the addresses of a name, with its health check if it has one");

pub(super) async fn show(
    State(shared): Ctx,
    caller: Caller,
    Path(name): Path<String>,
) -> Result<Json<CheckReport>, ApiError> {
    let (name, zones) = (parse_origin(&name)?, Arc::clone(&shared.cluster.zones.load()));
    let zone = zones.find(name.as_wire()).filter(|zone| !zone.is_hidden() && caller.may_read(&zones, zone.origin()));
    let Some(zone) = zone else {
        let message = match name.view() {
            Some(view) => {
                format!("the view {view} has no records for {}; add its addresses there first", name.without_view())
            }
            None => format!("{name} is in no zone of this cluster; write the full name, and see `grapevine zone list`"),
        };
        return Err(ApiError::new(StatusCode::NOT_FOUND, message));
    };
    let mut checks = shared.reports_in(zone, [&name], zones.state().secondaries());
    shared.add_votes(&mut checks).await;
    Ok(Json(checks.remove(0)))
}

impl ChecksFeature {
    /// The reports on the wanted names that have a check and that the caller may read, without the probers' votes.
    pub(super) fn reports(&self, caller: &Caller, is_wanted: impl Fn(&Name) -> bool) -> Vec<CheckReport> {
        let zones = Arc::clone(&self.cluster.zones.load());
        let mut checked: Vec<_> = caller.readable(&zones).filter(|zone| zone.has_checks()).collect();
        checked.sort_by(|a, b| a.origin().cmp(b.origin()));
        let of_zone = |zone: &Arc<Zone>| {
            self.reports_in(zone, zone.checked_names().filter(|name| is_wanted(name)), zones.state().secondaries())
        };
        checked.into_iter().flat_map(of_zone).filter(CheckReport::has_check).collect()
    }

    /// One report for each of these names of a zone. `secondary` has the origins of the secondary zones.
    pub(super) fn reports_in<'n>(
        &self,
        zone: &Zone,
        names: impl IntoIterator<Item = &'n Name>,
        secondary: &BTreeSet<Name>,
    ) -> Vec<CheckReport> {
        let networks = (!zone.is_signed() && !secondary.contains(zone.origin())).then(|| self.networks.lock().clone());
        names.into_iter().map(|name| CheckReport::of(zone, name, networks.as_ref())).collect()
    }

    /// The complete reports on those of the names that have a check.
    pub(crate) async fn checks_of(&self, caller: &Caller, names: &BTreeSet<Name>) -> Vec<CheckReport> {
        let mut checks = self.reports(caller, |name| names.contains(name));
        self.add_votes(&mut checks).await;
        checks
    }

    /// Asks the probers of all addresses for their latest results.
    async fn add_votes(&self, checks: &mut [CheckReport]) {
        if checks.is_empty() {
            return;
        }
        let status = self.cluster.node_status().await;
        let (probers, mut asked) = (Probers::of(&status), BTreeMap::<&str, BTreeSet<TargetId>>::new());
        for address in checks.iter().flat_map(|check| &check.addresses).filter(|it| it.target.is_some()) {
            for prober in probers.of_address(address.address) {
                asked.entry(prober).or_default().extend(address.target);
            }
            tokio::task::coop::consume_budget().await;
        }
        let requests: Vec<_> = asked.iter().map(|(node, targets)| self.votes_of(&status, node, targets)).collect();
        let (answers, mut votes) = (join_all(requests).await, HashMap::<TargetId, Vec<(String, Vote)>>::new());
        for (node, answer) in asked.keys().zip(answers) {
            let probed = answer.into_iter().filter(|(_, vote)| *vote != Vote::UNPROBED);
            probed.for_each(|(id, vote)| votes.entry(id).or_default().push(((*node).to_owned(), vote)));
        }
        for address in checks.iter_mut().flat_map(|check| &mut check.addresses) {
            address.add_votes(address.target.and_then(|id| votes.get(&id)).map_or(&[], Vec::as_slice));
        }
    }
}
