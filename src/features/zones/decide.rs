//! Approves or rejects held zone files on any node.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use grapevine_control::api::api_request::{ApiRequest, post};
use grapevine_control::api::{ApiCall, ApiError, Caller, NEEDS_CONFIRMATION, parse_origin};
use grapevine_control::cluster::{Answers, DecisionReport, others};
use grapevine_control::transaction::ALL_MEMBERS;
use grapevine_dns::zone::{Name, metazone_name};
use grapevine_membership::report::Decision;
use grapevine_node::inquiry::{ApproveFile, DecisionOutcome, ListHeldFiles, RejectFile};
use grapevine_node::node::{NodeStatus, REQUEST_TIMEOUT};
use serde::Deserialize;

use super::state::{Ctx, ZonesFeature};

/// The query of a decision.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct DecisionQuery {
    /// The node that has the file, if several have one.
    node: Option<String>,
    /// Whether the zone may be deleted on every node.
    #[schemars(with = "Option<bool>")]
    delete: Option<String>,
}

pub(crate) const APPROVE_FILE: ApiRequest<(), DecisionReport> =
    post("/v1/zones/{origin}/approve", "Accept the held file of the zone");

pub(crate) async fn approve(
    State(shared): Ctx,
    caller: Caller,
    origin: Path<String>,
    query: Query<DecisionQuery>,
) -> Result<Json<DecisionReport>, ApiError> {
    let origin = parse_origin(&origin)?;
    let before = Arc::clone(&shared.cluster.zones.load());
    let mut report = shared.decide(&origin, Decision::Approve, query.0, &caller).await?;
    if before.get(&origin).is_some() && shared.cluster.zones.load().get(&origin).is_none() {
        report.warnings = shared.transactions.finish_deletion(&caller, origin.clone(), &before).await;
        let members = shared.transactions.await_members(metazone_name(), ALL_MEMBERS).await;
        report.outcome = format!("the zone is deleted on {}", members.nodes());
    }
    Ok(Json(report))
}

pub(crate) const REJECT_FILE: ApiRequest<(), DecisionReport> =
    post("/v1/zones/{origin}/reject", "Restore the served zone in its held file");

pub(crate) async fn reject(
    State(shared): Ctx,
    caller: Caller,
    origin: Path<String>,
    query: Query<DecisionQuery>,
) -> Result<Json<DecisionReport>, ApiError> {
    shared.decide(&parse_origin(&origin)?, Decision::Reject, query.0, &caller).await.map(Json)
}

impl ZonesFeature {
    async fn decide(
        &self,
        origin: &Name,
        decision: Decision,
        query: DecisionQuery,
        caller: &Caller,
    ) -> Result<DecisionReport, ApiError> {
        let may_delete = caller.is_confirmed() || query.delete.is_some_and(|value| value != "false");
        let node_status = self.cluster.node_status().await;
        let node = match query.node {
            Some(node) => node,
            None if self.files.held(origin).is_some() => node_status.name.clone(),
            None => self.holder(origin, &node_status).await?,
        };
        let decided = if node == node_status.name {
            self.files.decide(origin, decision, may_delete).await.map_err(|_| ApiError::stopping())?
        } else {
            self.decide_at(&node, &node_status, origin, decision, may_delete).await?
        };
        match decided {
            DecisionOutcome::Done(outcome) => {
                Ok(DecisionReport { origin: origin.clone(), node, outcome, warnings: Vec::new() })
            }
            DecisionOutcome::Refused(reason) => Err(ApiError::new(StatusCode::CONFLICT, reason)),
            DecisionOutcome::WouldDelete => {
                let records = self.cluster.zones.load().get(origin).map_or(0, |zone| zone.record_count());
                let message = format!(
                    "the file of zone {origin} is missing on {node}; approving that deletes the zone and its {records} \
                     records on every node"
                );
                Err(ApiError::new(NEEDS_CONFIRMATION, message))
            }
        }
    }

    /// The only other member that holds a file of this zone.
    async fn holder(&self, origin: &Name, node_status: &NodeStatus) -> Result<String, ApiError> {
        let Answers { replies, silent } = self.cluster.members.ask_all(node_status, ListHeldFiles).await;
        let held = replies.iter().flat_map(|(node, files)| files.iter().map(move |file| (node, file)));
        let mut nodes = Vec::from_iter(held.filter(|(_, file)| file.origin == *origin).map(|(node, _)| node.clone()));
        let message = match nodes.len() {
            1 => return Ok(nodes.remove(0)),
            0 if silent.is_empty() => {
                format!("no file of zone {origin} is held; `grapevine status` lists those that are")
            }
            0 => format!("no file of zone {origin} is known to be held, but {} did not answer", silent.join(", ")),
            _ => format!("files of zone {origin} are held on {}: choose one with --node", nodes.join(", ")),
        };
        Err(ApiError::new(if nodes.is_empty() { StatusCode::NOT_FOUND } else { StatusCode::CONFLICT }, message))
    }

    async fn decide_at(
        &self,
        node: &str,
        node_status: &NodeStatus,
        origin: &Name,
        decision: Decision,
        may_delete: bool,
    ) -> Result<DecisionOutcome, ApiError> {
        let Some(member) = others(node_status).find(|member| member.name == node) else {
            let message = format!("no live member is named {node:?}; `grapevine member list` lists them");
            return Err(ApiError::new(StatusCode::NOT_FOUND, message));
        };
        let (members, to) = (&self.cluster.members, member.gossip);
        let decided = match decision {
            Decision::Approve => members.ask(to, ApproveFile(origin.clone(), may_delete), REQUEST_TIMEOUT).await,
            Decision::Reject => members.ask(to, RejectFile(origin.clone()), REQUEST_TIMEOUT).await,
        };
        decided.map_err(|error| {
            let message = format!("{node} did not answer ({error}); look with `grapevine status` whether it happened");
            ApiError::new(StatusCode::GATEWAY_TIMEOUT, message)
        })
    }
}

/// The request to decide about the held file of a zone: the one on this node, or else the one on `node`, which can be
/// omitted if there is only one. Without `may_delete` a missing file is not approved, because that deletes the zone on
/// every node. The refusal then has the status [`NEEDS_CONFIRMATION`].
pub fn decision_request(
    origin: &Name,
    decision: Decision,
    node: Option<&str>,
    may_delete: bool,
) -> ApiCall<DecisionReport> {
    let request = match decision {
        Decision::Approve => APPROVE_FILE,
        Decision::Reject => REJECT_FILE,
    };
    request.of(origin).maybe("node", node).flag("delete", may_delete)
}
