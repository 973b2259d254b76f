//! The HTTP handlers for the members and their events.

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use grapevine_control::api::api_request::{ApiRequest, get, post};
use grapevine_control::api::{ApiError, Caller};
use grapevine_membership::swim::MemberEvent;
use grapevine_node::node::{Command, MemberStatus, Node};
use serde::Deserialize;

use super::state::Ctx;

pub(crate) const MEMBERS: ApiRequest<(), Vec<MemberStatus>> = get("/v1/members", "The members");

pub(crate) async fn members(State(shared): Ctx) -> Json<Vec<MemberStatus>> {
    Json(shared.cluster.node_status().await.members.clone())
}

/// The default number of events in a response.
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

pub(crate) const MEMBER_EVENTS: ApiRequest<(), Vec<MemberEvent>> =
    get("/v1/members/events", "The latest joins, suspicions, failures, recoveries and address failovers, oldest first");

pub(crate) async fn member_events(
    State(shared): Ctx,
    Query(query): Query<MemberEventsQuery>,
) -> Result<Json<Vec<MemberEvent>>, ApiError> {
    let mut events = shared.cluster.inspect(Node::member_events).await?;
    if let Some(name) = &query.member {
        events.retain(|event| event.member == *name);
        if events.is_empty() && !shared.cluster.node_status().await.members.iter().any(|member| member.name == *name) {
            let message = format!("no member is named {name:?}; `grapevine member list` lists them");
            return Err(ApiError::new(StatusCode::NOT_FOUND, message));
        }
    }
    events.retain(|event| query.after.is_none_or(|after| event.number > after));
    events.drain(..events.len().saturating_sub(query.limit.unwrap_or(EVENTS)));
    Ok(Json(events))
}

pub(crate) const FORGET_MEMBER: ApiRequest<(), ()> =
    post("/v1/members/{name}/forget", "Forget a member that is down and will not return");

/// Treats a member that is down as having left.
pub(crate) async fn forget(
    State(shared): Ctx,
    caller: Caller,
    Path(member): Path<String>,
) -> Result<Json<()>, ApiError> {
    shared.cluster.submit(Command::Forget { member: member.clone() }).await?;
    shared.transactions.record_irreversible(&caller, format!("member {member} forgotten")).await?;
    Ok(Json(()))
}

pub(crate) const NEW_CLUSTER: ApiRequest<(), ()> =
    post("/v1/members/new-cluster", "Start a new cluster from the zone files of a node that waits for its cluster");

/// Starts a cluster from the zone files of a node that waits for one.
pub(crate) async fn new_cluster(State(shared): Ctx) -> Result<Json<()>, ApiError> {
    shared.cluster.submit(Command::NewCluster).await?;
    Ok(Json(()))
}
