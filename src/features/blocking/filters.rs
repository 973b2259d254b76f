//! Handlers for content filters: safe search and blocked services. [`WantedFilter`] maps them to lists.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use grapevine_configuration::blocking::{
    BlockingChange, ListDraft, REWRITING_FILTERS, SERVICES_FILE, WantedFilter, filter_of, without_quote,
};
use grapevine_configuration::policy::{Schedule, is_short_name};
use grapevine_control::api::ApiError;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_io::host::spawn_blocking;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout};

use super::change::bad;
use super::lists::services::download_services;
use super::state::{BlockingFeature, Ctx};

/// How long a download of the registry is reused, and a failed one.
const KEEP: Duration = Duration::from_hours(1);
const KEEP_FAILURE: Duration = Duration::from_secs(10);
/// How long a request waits for the download.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(8);
/// The most periods of one filter: two on each day. Each is a list.
const MAX_SCHEDULES: usize = 14;

/// The state of a content filter for one group, or for all clients.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FilterRequest {
    /// `safe-search`, `youtube-restricted`, or a service such as `tiktok`.
    pub name: String,
    /// The group. Default: all clients.
    #[serde(default)]
    pub group: Option<String>,
    /// Whether the filter applies.
    pub enabled: bool,
    /// The periods in which it applies. They replace the present ones. Default: always.
    #[serde(default)]
    pub schedules: Vec<Schedule>,
}

/// The content filters that can be enabled.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct AvailableFilters {
    /// The filters.
    pub(crate) filters: Vec<AvailableFilter>,
    /// Why the services are missing.
    pub(crate) problem: Option<String>,
}

/// A content filter.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct AvailableFilter {
    /// Its name in requests.
    pub(crate) name: String,
    /// Its name for users.
    pub(crate) title: String,
}

/// The last download of the registry.
pub(super) struct CachedFilters {
    url: String,
    until: Instant,
    available: AvailableFilters,
}

pub(crate) const AVAILABLE_FILTERS: ApiRequest<(), AvailableFilters> =
    get("/v1/filters", "The content filters that can be enabled; the node downloads the registry of services");

pub(super) async fn available(State(shared): Ctx) -> Json<AvailableFilters> {
    Json(shared.available_filters().await)
}

impl CachedFilters {
    fn download(url: String) -> CachedFilters {
        let (services, problem, time) = match download_services(&url) {
            Ok(services) => (services, None, KEEP),
            Err(error) => (Vec::new(), Some(without_quote(&error.to_string()).to_owned()), KEEP_FAILURE),
        };
        let services = services.into_iter().map(|it| AvailableFilter { name: it.id, title: it.name }).collect();
        CachedFilters { url, until: Instant::now() + time, available: AvailableFilters::with(services, problem) }
    }
}

impl AvailableFilters {
    fn with(services: Vec<AvailableFilter>, problem: Option<String>) -> AvailableFilters {
        let rewriting =
            REWRITING_FILTERS.map(|(name, title, _)| AvailableFilter { name: name.into(), title: title.into() });
        AvailableFilters { filters: rewriting.into_iter().chain(services).collect(), problem }
    }
}

impl BlockingFeature {
    pub(super) fn filter_source(&self) -> String {
        self.filter_source.borrow().clone()
    }

    async fn available_filters(&self) -> AvailableFilters {
        let url = format!("{}/{SERVICES_FILE}", self.filter_source());
        let found = async {
            // The download keeps the lock even if the request ends, so there is never a second one.
            let mut cached = Arc::clone(&self.available).lock_owned().await;
            let refresh = move || {
                let fresh = cached.take().filter(|it| it.url == url && Instant::now() < it.until);
                cached.insert(fresh.unwrap_or_else(|| CachedFilters::download(url))).available.clone()
            };
            spawn_blocking(refresh).await.ok()
        };
        let late = || AvailableFilters::with(Vec::new(), Some("its server has not responded yet".to_owned()));
        timeout(LOOKUP_TIMEOUT, found).await.ok().flatten().unwrap_or_else(late)
    }

    /// Refuses new filters that the registry does not have. Returns warnings if it cannot be downloaded.
    pub(crate) async fn check_filters(&self, requests: Vec<&FilterRequest>) -> Result<Vec<String>, ApiError> {
        let zones = Arc::clone(&self.cluster.zones.load());
        let mut names =
            BTreeSet::from_iter(requests.iter().filter(|it| it.enabled).map(|it| it.name.to_ascii_lowercase()));
        let known = zones.state().blocking().lists.iter().filter_map(filter_of);
        known.chain(REWRITING_FILTERS.map(|(name, ..)| name)).for_each(|name| _ = names.remove(name));
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let AvailableFilters { filters, problem } = self.available_filters().await;
        let unknown = names.into_iter().filter(|name| !filters.iter().any(|it| it.name == *name));
        let warning = |name| match &problem {
            Some(problem) => Ok(format!("the registry cannot be downloaded, so {name} blocks nothing yet: {problem}")),
            None => Err(bad(format!("there is no filter {name:?}; `grapevine filter list --available` lists them"))),
        };
        unknown.map(warning).collect()
    }

    /// The changes of lists that give a filter the requested state. New lists get names that are not `taken`.
    pub(crate) fn filter_changes(
        &self,
        request: &FilterRequest,
        draft: &mut ListDraft,
    ) -> Result<Vec<BlockingChange>, ApiError> {
        let (name, group) = (request.name.to_ascii_lowercase(), request.group.as_deref().map(str::to_ascii_lowercase));
        if !is_short_name(&name.replace('_', "-")) {
            return Err(bad(format!(
                "{name:?} is not the name of a filter; `grapevine filter list --available` lists them"
            )));
        }
        if request.schedules.len() > MAX_SCHEDULES {
            return Err(bad(format!("a filter has at most {MAX_SCHEDULES} schedules")));
        }
        let hours: BTreeSet<_> =
            request.schedules.iter().map(|it| it.read().map(Some)).collect::<Result<_, _>>().map_err(bad)?;
        let periods = match (request.enabled, hours.is_empty()) {
            (false, _) => Vec::new(),
            (true, true) => vec![None],
            (true, false) => hours.into_iter().collect(),
        };
        let wanted = WantedFilter { name: &name, group: group.as_deref(), periods: &periods };
        Ok(wanted.changes(self.cluster.zones.load().state().blocking(), &self.filter_source(), draft))
    }
}
