//! The options that the requests for changes share: the members to wait for, and the author.

use std::time::Duration;

use axum::RequestPartsExt;
use axum::extract::{FromRequestParts, Query};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::Response;
use grapevine_configuration::blocking::BlockingChange;
use grapevine_node::node::{Part, Transaction, Wait, WaitFor};
use grapevine_replication::{EditSource, MAX_SOURCE_TEXT};
use serde::{Deserialize, Serialize};

use super::outcome::Edited;
use super::state::Transactions;
use crate::api::{ApiError, Caller};
use crate::cluster::source_of;

/// The route for change sets.
pub const CHANGES_PATH: &str = "/v1/changes";

/// The default timeout of a wait for other members.
pub(super) const DEFAULT_WAIT: Duration = Duration::from_secs(10);

/// The maximum timeout. A script without a timeout must not keep a connection for ever.
pub(crate) const MAX_WAIT: Duration = Duration::from_hours(1);

/// The options of a change.
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ChangeOptions {
    /// The members to wait for: `local`, `quorum` or `all`.
    pub wait: Option<String>,
    /// How long to wait, as `10s` or `2m`.
    pub timeout: Option<String>,
    /// The author, for the zone's history.
    pub who: Option<String>,
    /// The reason, for the zone's history.
    pub note: Option<String>,
}

/// The caller of a route that changes blocking, with the options in its query.
pub struct Requester {
    /// The client.
    pub caller: Caller,
    options: ChangeOptions,
}

impl<S: Send + Sync> FromRequestParts<S> for Requester {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Requester, Response> {
        let (caller, Query(options)) = parts.extract().await?;
        Ok(Requester { caller, options })
    }
}

impl Transactions {
    /// Commits a change of blocking. `more` are further parts.
    pub async fn commit_blocking(
        &self,
        by: Requester,
        change: BlockingChange,
        more: Vec<Part>,
    ) -> Result<Edited, ApiError> {
        let Requester { caller, options: ChangeOptions { wait, timeout, who, note } } = by;
        let level = wait.map(|level| serde_json::from_value(level.into())).transpose();
        let level = level.map_err(|_| ApiError::new(StatusCode::BAD_REQUEST, "wait is local, quorum or all"))?;
        let wait = parse_wait(level.unwrap_or_default(), timeout.as_deref())?;
        let caller = &if change.has_rows() { caller.in_one_change() } else { caller };
        let (zone, parts) = (change.zone(), [Part::Config(change.into())].into_iter().chain(more).collect());
        Ok(self.commit(caller, Transaction::new(parts, authored(caller, who, note)), wait).await?.into_zone(&zone))
    }
}

/// The members to wait for, and the time limit.
pub fn parse_wait(level: WaitFor, timeout: Option<&str>) -> Result<Option<Wait>, ApiError> {
    if level == WaitFor::Local {
        return Ok(None);
    }
    Ok(Some(Wait { level, timeout: timeout.map_or(Ok(DEFAULT_WAIT), parse_time_limit)? }))
}

/// The time limit in a request, up to `MAX_WAIT`.
pub fn parse_time_limit(text: &str) -> Result<Duration, ApiError> {
    let invalid =
        |error| ApiError::new(StatusCode::BAD_REQUEST, format!("timeout {text:?}: {error}; write it as 30s or 2m"));
    Ok(humantime::parse_duration(text).map_err(invalid)?.min(MAX_WAIT))
}

/// The source of a client's edit, with the author and the note in its request. The history also has the user that it runs as.
pub fn authored(caller: &Caller, who: Option<String>, note: Option<String>) -> EditSource {
    let user = caller.who();
    // The history shortens a long author, and must not cut off the authenticated user.
    let suffix = format!(" (as {user})");
    let with_user = |who: String| {
        format!("{}{suffix}", &who[..who.floor_char_boundary(MAX_SOURCE_TEXT.saturating_sub(suffix.len()))])
    };
    let who = who.filter(|who| who != user).map_or_else(|| user.to_owned(), with_user);
    EditSource { who, note: note.unwrap_or_default(), ..source_of(caller) }
}
