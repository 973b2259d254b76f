//! Commits a request within its deadline. octoDNS times out after 5 s, and would not learn what was stored.

use std::time::Duration;

use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use grapevine_control::api::{ApiError, Caller};
use grapevine_control::cluster::source_of;
use grapevine_control::transaction::CommitOptions;
use grapevine_dns::zone::Name;
use grapevine_node::node::{Part, Transaction, Wait, WaitFor};
use tokio::sync::MutexGuard;
use tokio::time::{Instant, timeout_at};

use super::state::PowerDnsFeature;

/// The time limit of a request.
const LIMIT: Duration = Duration::from_millis(4500);
/// The part of it that is reserved for the response after the wait for other members.
const FOR_ANSWER: Duration = Duration::from_millis(500);
/// The header with the members that have not stored an edit yet.
const PENDING: &str = "x-grapevine-pending";

/// The header with one warning. Their number and length are limited, because proxies accept only 4 kB of headers.
const WARNING: &str = "x-grapevine-warning";
const MAX_WARNINGS: usize = 8;
const MAX_WARNING_LENGTH: usize = 400;

/// The time by which a request must be answered.
#[derive(Clone, Copy, Debug)]
pub(super) struct Deadline(Instant);

impl Deadline {
    pub(super) fn start() -> Deadline {
        Deadline(Instant::now() + LIMIT)
    }

    /// Runs a step. `undone` describes what is not stored if the deadline passes first.
    pub(super) async fn meet<T>(
        self,
        undone: &str,
        step: impl Future<Output = Result<T, ApiError>>,
    ) -> Result<T, ApiError> {
        timeout_at(self.0, step).await.unwrap_or_else(|_| {
            let message = format!(
                "{undone} after {} s, but may be soon: read the zone again before you repeat the request; `grapevine \
                 status` says whether this node's disk fails",
                LIMIT.as_secs_f32()
            );
            Err(ApiError::new(StatusCode::GATEWAY_TIMEOUT, message))
        })
    }

    /// Runs a step whose result the response does not need, until the deadline.
    pub(super) async fn attempt(self, step: impl Future) {
        drop(timeout_at(self.0, step).await);
    }

    /// Waits for all members until the deadline, because tools may query any node next.
    fn wait(self) -> Wait {
        let timeout = self.0.saturating_duration_since(Instant::now()).saturating_sub(FOR_ANSWER);
        Wait { level: WaitFor::All, timeout }
    }
}

impl PowerDnsFeature {
    /// Commits the parts of a request about a zone. Returns the headers with the outcome, for which the API has no fields.
    /// `lock` is released before the wait for other members.
    pub(super) async fn commit(
        &self,
        caller: &Caller,
        zone: &Name,
        parts: Vec<Part>,
        deadline: Deadline,
        lock: Option<MutexGuard<'_, ()>>,
    ) -> Result<HeaderMap, ApiError> {
        if parts.is_empty() {
            drop(lock);
            return Ok(self.await_members(zone.clone(), deadline).await);
        }
        let options =
            CommitOptions { wait: Some(deadline.wait()), is_deadline: true, lock, ..CommitOptions::default() };
        // The tools of this API cannot confirm a change, so they get the warnings instead.
        let caller = &caller.confirmed();
        let commit = self.transactions.commit_with(caller, Transaction::new(parts, source_of(caller)), options);
        let edited = deadline.meet("the change is not stored", commit).await?.into_zone(zone);
        Ok(outcome_headers(zone, &edited.members.unwrap_or_default().pending, &edited.warnings))
    }

    /// Waits until the other members have a zone, or the metazone, as it is here.
    pub(super) async fn await_members(&self, zone: Name, deadline: Deadline) -> HeaderMap {
        outcome_headers(&zone, &self.transactions.await_members(zone.clone(), deadline.wait()).await.pending, &[])
    }
}

/// The headers with the members that have not stored a change yet, and with its warnings.
pub(super) fn outcome_headers(zone: &Name, pending: &[String], warnings: &[String]) -> HeaderMap {
    let pending = Some(pending.join(", ")).filter(|names| !names.is_empty());
    if pending.is_some() {
        tracing::info!(%zone, members = pending, "an edit over PowerDNS' API is stored, but not on all members yet");
    }
    let warnings = &warnings[..warnings.len().min(MAX_WARNINGS)];
    // Most tools do not show headers.
    warnings.iter().for_each(|warning| tracing::warn!(%zone, warning, "a change over PowerDNS' API has a warning"));
    let printable = |c: char| if c.is_ascii_graphic() { c } else { ' ' };
    let warnings =
        warnings.iter().map(|text| (WARNING, text.chars().take(MAX_WARNING_LENGTH).map(printable).collect()));
    let all = pending.map(|names| (PENDING, names)).into_iter().chain(warnings);
    all.filter_map(|(name, text)| Some((HeaderName::from_static(name), HeaderValue::try_from(text).ok()?))).collect()
}
