//! The HTTP handlers for the node's status, metrics and health probes.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use grapevine_control::api::Caller;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::cluster::{Gauge, Overview, Refresh, Status, others, shown_held};
use grapevine_dns::zone::Name;
use grapevine_membership::readiness::ReadinessState;
use grapevine_membership::report::{HeldFile, HeldOn};
use serde::{Deserialize, Serialize};

use super::exposition::{self, Names};
use super::overview::{is_own_zone, summary_without_zones};
use super::state::{Ctx, StatusFeature};

#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct StatusQuery {
    /// Query up to 32 members now, including those that do not differ.
    #[schemars(with = "Option<bool>")]
    live: Option<String>,
}

pub(crate) async fn status(State(shared): Ctx, caller: Caller, Query(query): Query<StatusQuery>) -> Json<Status> {
    let refresh = if query.live.is_some_and(|value| value != "false") { Refresh::Live } else { Refresh::Differing };
    let (mut status, public) = shared.whole_status(refresh, caller.is_public_reader().then_some(&caller)).await;
    if let Some(public) = public {
        status.overview = public;
    }
    let zones = shared.cluster.zones.load();
    status.node_status.zones.retain(|zone| caller.may_list(&zones, &zone.origin));
    status.not_refreshed.retain(|mirror| caller.may_list(&zones, &mirror.origin));
    if caller.is_public_reader() && !zones.state().private().is_empty() {
        (status.node_status.problems, status.node_status.warnings) = Default::default();
    }
    for held in [&mut status.held, &mut status.held_elsewhere] {
        *held = std::mem::take(held).into_iter().filter_map(|held| shown_held(&caller, &zones, held)).collect();
    }
    Json(status)
}

/// The state of the cluster in numbers. It names no zone, domain, upstream or client.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct Summary {
    /// The numbers of nodes and zones, in one sentence.
    pub(crate) summary: String,
    /// Whether all nodes serve the same zones, and nothing needs attention.
    pub(crate) is_well: bool,
    /// The number of problems and held files.
    pub(crate) problems: usize,
}

pub(crate) const SUMMARY: ApiRequest<(), Summary> = get("/v1/summary", "The state of the cluster in numbers");

pub(crate) async fn summary(State(shared): Ctx) -> Json<Summary> {
    let (status, _) = shared.whole_status(Refresh::Differing, None).await;
    let summary = summary_without_zones(&shared.cluster.zones.load(), &status);
    Json(Summary { summary, is_well: status.overview.is_well, problems: status.problem_count() })
}

pub(crate) async fn metrics(State(shared): Ctx, caller: Caller) -> Response {
    let (mut status, _) = shared.whole_status(Refresh::Nobody, None).await;
    let (zones, of_all) = (shared.cluster.zones.load(), Caller::default());
    let may_list = |zone: &Name| caller.may_list(&zones, zone);
    // Totals cover all zones.
    let (names, reader) =
        if caller.sees_only_totals() { (Names::Hidden, &of_all) } else { (Names::Listed(&may_list), &caller) };
    status.node_status.zones.retain(|zone| reader.may_list(&zones, &zone.origin));
    let mut count = Gauge::new("zones", "Zones, without those of blocking and of views.");
    count.add(&[], status.node_status.zones.iter().filter(|zone| is_own_zone(&zones, &zone.origin)).count() as u64);
    let mut gauges = shared.reports.gauges(&caller);
    gauges.push(count);
    let resolver = shared.resolver.get().map(|resolver| resolver.report());
    let signed = shared.dnssec.listed_plans(reader);
    let page = exposition::render(&shared.metrics, &status, &signed, resolver.as_ref(), gauges, names);
    ([(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")], page).into_response()
}

/// The liveness probe: whether the process responds.
pub(crate) async fn live() -> &'static str {
    "ok\n"
}

/// The readiness probe: whether the node should receive queries.
pub(crate) async fn ready(State(shared): Ctx) -> (StatusCode, String) {
    let status = shared.cluster.status_handle.members().await;
    let members = Vec::from_iter(others(&status).filter_map(|member| Some(member.report.as_ref()?.readiness)));
    match status.readiness.state {
        state if state.takes_queries(&members) => (StatusCode::OK, "ok\n".to_owned()),
        ReadinessState::Joining => {
            (StatusCode::SERVICE_UNAVAILABLE, format!("{} has not reached its cluster yet\n", status.name))
        }
        // The reason can name zones and addresses, and this route needs no token.
        _ => (
            StatusCode::SERVICE_UNAVAILABLE,
            format!("{} is not fit to serve; `grapevine status` says why\n", status.name),
        ),
    }
}

impl StatusFeature {
    /// The status of the cluster, and its overview for `reader`, if there is one who lacks the scope `read`.
    pub(crate) async fn whole_status(&self, refresh: Refresh, reader: Option<&Caller>) -> (Status, Option<Overview>) {
        let node_status = Arc::unwrap_or_clone(self.cluster.node_status().await);
        let mut facts = self.reports.cluster_facts(&node_status, refresh).await;
        let held_on = |node: &str, files: &[HeldFile]| -> Vec<HeldOn> {
            files.iter().map(|held| HeldOn { node: node.to_owned(), held: held.clone() }).collect()
        };
        let elsewhere = facts.details().filter(|(node, _)| **node != node_status.name);
        let mirrors = facts.details().flat_map(|(_, details)| details.mirrors.iter().cloned());
        let status = Status {
            process: self.process.clone(),
            uptime_ms: self.started.elapsed().as_millis() as u64,
            held: held_on(&node_status.name, &self.files.held.borrow()),
            held_elsewhere: elsewhere.flat_map(|(node, details)| held_on(node, &details.files)).collect(),
            not_refreshed: self.secondary.with_silent_mirrors(mirrors.collect()),
            silent: std::mem::take(&mut facts.silent),
            overview: Overview::default(),
            node_status,
        };
        let (overview, public) = self.overview(&status, facts, reader);
        (Status { overview, ..status }, public)
    }
}
