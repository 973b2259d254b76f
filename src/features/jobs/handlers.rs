//! Lists the background jobs of all nodes.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::State;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::cluster::Answers;
use grapevine_control::cluster::jobs::JobStatus;
use grapevine_node::inquiry::NamedRequest;
use serde::{Deserialize, Serialize};

use super::state::Ctx;

pub(crate) const JOBS: ApiRequest<(), JobsReport> =
    get("/v1/jobs", "The background jobs of all nodes, with their last results");

/// The background jobs of all nodes.
#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct JobsReport {
    /// The jobs of each node, by its name.
    pub(super) nodes: BTreeMap<String, Vec<JobStatus>>,
    /// The live members that did not answer, or run a release without this request.
    pub(super) silent: Vec<String>,
    /// The members that are down or stopped.
    pub(super) down: Vec<String>,
}

/// Lists the jobs of a member.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct ListJobs {}

impl NamedRequest for ListJobs {
    const WIRE_NAME: &'static str = "jobs.list";
    type Answer = Vec<JobStatus>;
}

pub(super) async fn list(State(shared): Ctx) -> Json<JobsReport> {
    let status = shared.cluster.node_status().await;
    let Answers { replies, silent } = shared.cluster.members.ask_all(&status, ListJobs {}).await;
    let nodes = replies.into_iter().chain([(status.name.clone(), shared.jobs.all())]).collect();
    Json(JobsReport { nodes, silent, down: status.missing().map(|member| member.name.clone()).collect() })
}
