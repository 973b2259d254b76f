//! The number of queries that each list has blocked or rewritten, on all nodes.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use grapevine_answering::querylog::PolicyHits;
use grapevine_configuration::policy::list_of;
use grapevine_control::api::ApiError;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::cluster::blocking;
use grapevine_io::host::wall_ms;
use grapevine_node::inquiry::NamedRequest;
use serde::{Deserialize, Serialize};

use super::state::{Ctx, QueryLogFeature};

const DAY_MS: u64 = 86_400_000;
/// How long a member may take to count.
const COUNT_TIME: Duration = Duration::from_secs(5);

/// The hits of the lists in the query log of the last 24 hours.
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct ListHits {
    /// The number of queries by the name of the list. Lists without a hit are absent.
    hits: BTreeMap<String, u64>,
    /// The members whose queries are not counted.
    missing: Vec<String>,
    /// Whether the query log is on. Otherwise nothing is counted.
    is_logged: bool,
}

/// Counts a member's hits since a time in milliseconds since 1970.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct CountHits(pub(super) u64);

impl NamedRequest for CountHits {
    const WIRE_NAME: &'static str = "queries.count-hits";
    type Answer = PolicyHits;
}

pub(super) const LIST_HITS: ApiRequest<(), ListHits> =
    get("/v1/figures/lists", "The queries that each list has blocked or rewritten in the last 24 hours");

pub(super) async fn list_hits(State(shared): Ctx) -> Result<Json<ListHits>, ApiError> {
    let (status, from_ms) = (shared.cluster.node_status().await, wall_ms().saturating_sub(DAY_MS));
    let of_others = shared.cluster.members.ask_each(&status, |_| CountHits(from_ms), COUNT_TIME);
    let (own, replies) = tokio::join!(shared.policy_hits(from_ms), of_others);
    let counted = BTreeMap::from_iter(replies.into_iter().filter_map(|it| Some((it.node, it.reply.ok()?))));
    let others = status.members.iter().filter(|member| !member.this_node && !member.is_forgotten());
    let missing = others.map(|member| member.name.clone()).filter(|name| !counted.contains_key(name)).collect();
    let mut report = ListHits { missing, is_logged: shared.queries.is_on(), ..ListHits::default() };
    for (zone, count) in counted.into_values().chain([own?]).flatten() {
        if let Some(list) = zone.parse().ok().and_then(|zone| list_of(&zone)) {
            *report.hits.entry(list).or_default() += count;
        }
    }
    Ok(Json(report))
}

impl QueryLogFeature {
    pub(super) async fn policy_hits(&self, from_ms: u64) -> Result<PolicyHits, ApiError> {
        let store = self.queries.clone();
        blocking(move || store.policy_hits(from_ms)).await
    }
}
