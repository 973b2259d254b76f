//! The requests about the node itself: its status, its members, its metrics and its health.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Deserialize;

use super::exposition;
use crate::admin::{ApiError, Caller, Ctx, HandlerState};
use crate::cluster::{Overview, Refresh, Status};
use crate::membership::MemberEvent;
use crate::node::{Command, Inspection, InspectionResult, MemberStatus};
use crate::working_copy::{HeldFile, HeldOn};

#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct StatusQuery {
    /// Ask up to 32 members now, also those that do not differ.
    #[schemars(with = "Option<bool>")]
    live: Option<String>,
}

pub(crate) async fn status(State(shared): Ctx, caller: Caller, Query(query): Query<StatusQuery>) -> Json<Status> {
    let refresh = if query.live.is_some_and(|value| value != "false") { Refresh::Live } else { Refresh::Differing };
    let (mut status, public) = shared.whole_status(refresh).await;
    if caller.is_public_reader() {
        status.overview = public;
    }
    for held in [&mut status.held, &mut status.held_elsewhere] {
        *held = std::mem::take(held).into_iter().map(|held| shared.shown_held(&caller, held)).collect();
    }
    Json(status)
}

pub(crate) async fn members(State(shared): Ctx) -> Json<Vec<MemberStatus>> {
    Json(shared.cluster.node_status().await.members.clone())
}

/// The number of events in an answer, unless the request has a limit.
const EVENTS: usize = 100;

#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct MemberEventsQuery {
    /// Only events about the member with this name.
    member: Option<String>,
    /// Only events after the one with this number.
    after: Option<u64>,
    /// The number of events, counted from the newest.
    limit: Option<usize>,
}

pub(crate) async fn member_events(
    State(shared): Ctx,
    Query(query): Query<MemberEventsQuery>,
) -> Result<Json<Vec<MemberEvent>>, ApiError> {
    let InspectionResult::MemberEvents(mut events) = shared.cluster.inspect(Inspection::MemberEvents).await? else {
        return Err(ApiError::stopping());
    };
    if let Some(name) = &query.member {
        events.retain(|event| event.member == *name);
        if events.is_empty() && !shared.cluster.node_status().await.members.iter().any(|member| member.name == *name) {
            let message = format!("no member is named {name:?}; `grapevine members` lists them");
            return Err(ApiError::new(StatusCode::NOT_FOUND, message));
        }
    }
    events.retain(|event| query.after.is_none_or(|after| event.number > after));
    events.drain(..events.len().saturating_sub(query.limit.unwrap_or(EVENTS)));
    Ok(Json(events))
}

/// Treats a member that is down as having left.
pub(crate) async fn forget(
    State(shared): Ctx,
    caller: Caller,
    Path(member): Path<String>,
) -> Result<Json<()>, ApiError> {
    shared.cluster.carry_out(Command::Forget { member: member.clone() }, Duration::ZERO).await?;
    shared.record_irreversible(format!("member {member} forgotten"), &caller).await?;
    Ok(Json(()))
}

/// Starts a cluster from the zone files of a node that waits for one.
pub(crate) async fn new_cluster(State(shared): Ctx) -> Result<Json<()>, ApiError> {
    shared.cluster.carry_out(Command::NewCluster, Duration::ZERO).await?;
    Ok(Json(()))
}

pub(crate) async fn metrics(State(shared): Ctx) -> Response {
    let resolver = shared.admin.resolver.get().map(|resolver| resolver.report());
    let page = exposition::render(
        &shared.admin.metrics,
        &shared.whole_status(Refresh::Nobody).await.0,
        &shared.admin.dnssec.present_plans(),
        resolver.as_ref(),
    );
    ([(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")], page).into_response()
}

/// Whether the process answers at all.
pub(crate) async fn live() -> &'static str {
    "ok\n"
}

/// Whether the node should get queries.
pub(crate) async fn ready(State(shared): Ctx) -> (StatusCode, String) {
    let node_status = shared.cluster.node_status().await;
    match node_status.initialised {
        true => (StatusCode::OK, "ok\n".to_owned()),
        false => (StatusCode::SERVICE_UNAVAILABLE, format!("{} has not reached its cluster yet\n", node_status.name)),
    }
}

impl HandlerState {
    /// A held file as a client may see it. What is wrong with its lines can quote them.
    pub(crate) fn shown_held(&self, caller: &Caller, mut held: HeldOn) -> HeldOn {
        if !caller.may_read(&self.cluster.zones.load(), &held.held.origin) {
            held.held.diagnostics.clear();
        }
        held
    }

    /// The status of the cluster, and its overview for callers without the scope `read`.
    pub(crate) async fn whole_status(&self, refresh: Refresh) -> (Status, Overview) {
        let node_status = Arc::unwrap_or_clone(self.cluster.node_status().await);
        let mut facts = self.admin.cluster_facts(&node_status, refresh).await;
        let held_on = |node: &str, files: &[HeldFile]| -> Vec<HeldOn> {
            files.iter().map(|held| HeldOn { node: node.to_owned(), held: held.clone() }).collect()
        };
        let elsewhere = facts.details().filter(|(node, _)| **node != node_status.name);
        let mirrors = facts.details().flat_map(|(_, details)| details.mirrors.iter().cloned());
        let status = Status {
            process: self.admin.process.clone(),
            uptime_ms: self.started.elapsed().as_millis() as u64,
            held: held_on(&node_status.name, &self.admin.files.held.borrow()),
            held_elsewhere: elsewhere.flat_map(|(node, details)| held_on(node, &details.files)).collect(),
            not_refreshed: self.with_silent_mirrors(mirrors.collect()),
            silent: std::mem::take(&mut facts.silent),
            overview: Overview::default(),
            node_status,
        };
        let (overview, public) = self.overview(&status, facts);
        (Status { overview, ..status }, public)
    }
}
