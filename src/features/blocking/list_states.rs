//! The state of the blocklists, from the nodes that refresh them.

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use grapevine_configuration::blocking::ListState;
use grapevine_configuration::encryption::LockedUrl;
use grapevine_configuration::policy::list_origin;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::api::{ApiError, Caller, Remedy};
use grapevine_control::cluster::{Answers, ClusterFacts, Notice, Problem};
use grapevine_io::host::wall_ms;
use grapevine_node::inquiry::ListStates;
use grapevine_node::node::NodeStatus;

use super::state::{BlockingFeature, Ctx};

/// How long a list may fail to refresh before a notice appears, in milliseconds.
const QUIET_MS: u64 = 3 * 86_400_000;

pub(crate) const LIST_STATES: ApiRequest<(), Vec<ListState>> =
    get("/v1/blocklists", "The last refresh of each blocklist, and its error");

pub(crate) async fn lists(State(shared): Ctx, caller: Caller) -> Result<Json<Vec<ListState>>, ApiError> {
    let node_status = shared.cluster.node_status().await;
    Ok(Json(shared.list_states(&node_status, caller.sees_secrets()).await))
}

pub(crate) const LIST_URL: ApiRequest<(), String> =
    get("/v1/blocklists/{name}/url", "The whole URL of a blocklist, with its password");

/// The full URL of a list, which is encrypted in the policy zone if it has a secret.
pub(crate) async fn url(State(shared): Ctx, Path(list): Path<String>) -> Result<Json<String>, ApiError> {
    let zones = shared.cluster.zones.load();
    let known = zones.state().blocking().list(&list);
    let known = known.ok_or_else(|| ApiError::new(StatusCode::NOT_FOUND, format!("there is no list {list}")))?;
    let sealed = || ApiError::new(StatusCode::CONFLICT, LockedUrl { list: list.clone() }.with_remedy());
    shared.sealer.open_url(&known.source).map(Json).ok_or_else(sealed)
}

impl BlockingFeature {
    /// The state of each list. Only administrators get excerpts: other users could not fetch what the node has fetched.
    pub(super) async fn list_states(&self, node_status: &NodeStatus, with_quotes: bool) -> Vec<ListState> {
        let own = self.lists.borrow().to_vec();
        let Answers { replies, .. } = self.cluster.members.ask_all(node_status, ListStates).await;
        let others = replies.into_iter().flat_map(|(_, lists)| lists);
        let states = own.into_iter().chain(others);
        newest(states.map(|state| if with_quotes { state } else { state.without_quotes() }).collect())
    }

    /// The lists that block nothing or are stale.
    pub(crate) fn failing_lists(&self, facts: &ClusterFacts) -> Vec<Notice> {
        let zones = self.cluster.zones.load();
        let is_there = |name: &str| list_origin(name).is_some_and(|origin| zones.get(&origin).is_some());
        let states = facts.details().flat_map(|(_, details)| &details.lists).cloned();
        let states = newest(states.map(ListState::without_quotes).collect());
        let failing = states.into_iter().filter_map(|state| {
            let text = notice(&state, is_there(&state.name), wall_ms())?;
            Some(Problem::ListFailing { list: state.name, reason: state.problem?, read_ms: state.read_ms }.says(text))
        });
        failing.collect()
    }
}

/// The notice about a list, if it needs one.
fn notice(state: &ListState, is_there: bool, now_ms: u64) -> Option<String> {
    let (name, problem) = (&state.name, state.problem.as_ref()?);
    if !is_there {
        return Some(format!("the blocklist {name} blocks nothing yet: {problem}"));
    }
    let age_ms = now_ms.saturating_sub(state.read_ms?);
    let days = age_ms / 86_400_000;
    (age_ms > QUIET_MS).then(|| format!("the blocklist {name} was not read for {days} days: {problem}"))
}

/// One state for each list. After a node fails, another one refreshes its lists, and both may know them.
fn newest(mut states: Vec<ListState>) -> Vec<ListState> {
    states.sort_by(|a, b| a.name.cmp(&b.name).then(b.read_ms.cmp(&a.read_ms)));
    states.dedup_by(|later, earlier| later.name == earlier.name);
    states
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_two_nodes_the_one_that_read_the_list_last_counts() {
        let state =
            |name: &str, read_ms| ListState { name: name.to_owned(), read_ms, rules: None, read: None, problem: None };
        let states = vec![state("b", None), state("a", Some(1)), state("a", Some(2)), state("a", None)];
        let failing = |read_ms| ListState { problem: Some("status 404".to_owned()), ..state("a", read_ms) };
        assert!(notice(&failing(None), false, 0).is_some_and(|notice| notice.ends_with("yet: status 404")));
        assert_eq!(notice(&failing(Some(0)), true, 86_400_000), None);
        assert!(notice(&failing(Some(0)), true, 4 * 86_400_000).is_some_and(|notice| notice.contains("4 days")));
        assert_eq!(newest(states), [state("a", Some(2)), state("b", None)]);
    }
}
