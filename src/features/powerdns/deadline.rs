//! The deadline of a request. octoDNS times out after 5 s, and would not learn what was stored.

use std::time::Duration;

use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode};
use tokio::time::{Instant, timeout_at};

use super::state::PowerDnsFeature;
use crate::admin::{ApiError, Caller};
use crate::node::{Applied, Command, Detail, DirectEdit, Edit, Wait, WaitFor};
use crate::replica::{EditOrigin, EditSource, EditTerms};
use crate::zone::Name;

/// The time limit of a request.
const LIMIT: Duration = Duration::from_millis(4500);
/// The part of it that is reserved for the response after the wait for other members.
const FOR_ANSWER: Duration = Duration::from_millis(500);
/// The header with the members that have not stored an edit yet.
const PENDING: &str = "x-grapevine-pending";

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

    /// Waits for all members until the deadline, because tools may query any node next.
    pub(super) fn wait(self) -> Wait {
        let timeout = self.0.saturating_duration_since(Instant::now()).saturating_sub(FOR_ANSWER);
        Wait { level: WaitFor::All, timeout }
    }

    /// Waits until the other members have stored the zone as it is here. Returns those that have not.
    pub(super) async fn spread(self, shared: &PowerDnsFeature, zone: &Name, caller: &Caller) -> Vec<String> {
        // An edit without changes waits for all those before it.
        let edit = Edit { zone: zone.clone(), changes: Vec::new(), serial: None, source: source(caller) };
        let wait = Some(self.wait());
        let nothing = Command::Direct(DirectEdit {
            edit,
            wait,
            dry_run: false,
            prerequisites: None,
            terms: EditTerms::default(),
        });
        // A secondary zone takes no edits, and a zone may be deleted meanwhile. What is stored here stays stored.
        let waited = timeout_at(self.0, shared.cluster.carry_out(nothing, LIMIT)).await;
        waited.ok().and_then(Result::ok).map(|applied| pending(&applied)).unwrap_or_default()
    }
}

/// The members that an edit has not reached in time.
pub(super) fn pending(applied: &Applied) -> Vec<String> {
    let is_incomplete = |detail: &&Detail| detail.spread.is_some_and(|spread| !spread.reached);
    applied.detail.as_deref().filter(is_incomplete).map(|detail| detail.lagging.clone()).unwrap_or_default()
}

/// The header that lists the members that have not stored an edit. Every running member receives it later.
pub(super) fn pending_header(zone: &Name, mut members: Vec<String>) -> HeaderMap {
    members.sort();
    members.dedup();
    let names = members.join(", ");
    if names.is_empty() {
        return HeaderMap::new();
    }
    tracing::info!(%zone, members = names, "an edit over PowerDNS' API is stored, but not on all members yet");
    HeaderValue::from_str(&names)
        .map(|value| HeaderMap::from_iter([(HeaderName::from_static(PENDING), value)]))
        .unwrap_or_default()
}

pub(super) fn source(caller: &Caller) -> EditSource {
    EditSource { who: caller.who().to_owned(), ..EditSource::new(EditOrigin::Api) }
}
