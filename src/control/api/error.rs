//! API errors: an HTTP status and a JSON body.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use grapevine_configuration::blocking::ChangeRefused;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::tables::TableError;
use grapevine_dns::zone::Name;
use grapevine_node::node::CommandError;
use grapevine_replication::HistoryError;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::error_code::ErrorCode;
use super::remedy::Remedy;

/// The error of every release for a route that it does not have. Clients recognise it, so it must not change.
pub(crate) const UNKNOWN_ROUTE: &str = "no such request; the interface begins at /v1/status";

/// The body of every error response.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct ErrorBody {
    /// The problem and its solution.
    pub(crate) error: String,
    /// The kind of the error, which later releases keep.
    #[serde(default)]
    pub(crate) code: ErrorCode,
    /// The zone or the name that it concerns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) subject: Option<Name>,
}

/// An API error. Its audience is the caller.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct ApiError {
    status: StatusCode,
    code: ErrorCode,
    subject: Option<Name>,
    message: String,
}

impl ApiError {
    /// An error with the general code of its status.
    pub fn new(status: StatusCode, message: impl Into<String>) -> ApiError {
        ApiError { status, code: ErrorCode::of_status(status), subject: None, message: message.into() }
    }

    /// The code that clients match on.
    pub fn code(&self) -> ErrorCode {
        self.code
    }

    /// The zone or the name that it concerns.
    pub fn subject(&self) -> Option<&Name> {
        self.subject.as_ref()
    }

    /// The same error with a code of its own, and the zone or the name that it concerns.
    pub fn about(self, code: ErrorCode, subject: Name) -> ApiError {
        ApiError { code, subject: Some(subject), ..self }
    }

    /// The same error with another message.
    pub fn saying(self, message: String) -> ApiError {
        ApiError { message, ..self }
    }

    /// The problem and its solution.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// The HTTP status.
    pub fn status(&self) -> StatusCode {
        self.status
    }

    /// Improves the error about a missing zone, if views have that zone.
    pub(crate) fn with_views(self, zones: &ClusterSnapshot) -> ApiError {
        let is_missing = |zone: &&Name| self.code == ErrorCode::NoSuchZone && zones.get(zone).is_none();
        let Some(zone) = self.subject.as_ref().filter(is_missing) else { return self };
        let views = Vec::from_iter(zones.overlays_of(zone).filter_map(|it| Some(it.origin().view()?.to_string())));
        let message = match &views[..] {
            [] => return self,
            [view] => format!("the zone {zone} exists only in the view {view}; add `--view {view}`"),
            views => format!("the zone {zone} exists only in the views {}; add `--view VIEW`", views.join(", ")),
        };
        self.saying(message)
    }

    /// The error about a zone that does not exist.
    pub fn no_zone(zones: &ClusterSnapshot, origin: &Name) -> ApiError {
        ApiError::from(CommandError::NoSuchZone(origin.clone())).with_views(zones)
    }

    /// Appends advice to the message.
    pub fn and(self, advice: &str) -> ApiError {
        ApiError { message: format!("{}; {advice}", self.message), ..self }
    }

    /// Adds to the message which part of the request was already applied.
    pub fn after(self, done: &str) -> ApiError {
        ApiError { message: format!("{done}, but then: {}", self.message), ..self }
    }

    /// The daemon is stopping.
    pub fn stopping() -> ApiError {
        ApiError::new(StatusCode::SERVICE_UNAVAILABLE, "the node is stopping")
    }
}

/// The refusal of an undo.
pub fn not_undone(reason: impl std::fmt::Display) -> ApiError {
    ApiError::new(StatusCode::CONFLICT, format!("nothing was undone: {reason}"))
}

impl From<HistoryError> for ApiError {
    fn from(error: HistoryError) -> ApiError {
        match error {
            HistoryError::Store(_) => ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, error.to_string()),
            HistoryError::Stopping => ApiError::stopping(),
        }
    }
}

impl From<CommandError> for ApiError {
    fn from(error: CommandError) -> ApiError {
        let general = ApiError::new(status_of(&error), error.with_remedy());
        match ErrorCode::of_refusal(error) {
            Some((code, subject)) => ApiError { code, subject, ..general },
            None => general,
        }
    }
}

fn status_of(error: &CommandError) -> StatusCode {
    match error {
        CommandError::NoSuchZone(_) | CommandError::NoSuchMember(_) => StatusCode::NOT_FOUND,
        CommandError::ZoneExists(_)
        | CommandError::SecondaryExists(_)
        | CommandError::HasCluster
        | CommandError::Replaced(_)
        | CommandError::RequestReused { .. }
        | CommandError::Shrinks { .. }
        | CommandError::Displaces(..)
        | CommandError::Outdated { .. }
        | CommandError::Changed { .. }
        | CommandError::Whole(_)
        | CommandError::Twice(_)
        | CommandError::Unmet(_)
        | CommandError::OldSerial { .. } => StatusCode::CONFLICT,
        CommandError::Decision(refused) => status_of_change(refused),
        CommandError::Part { reason, .. } => status_of(reason),
        CommandError::NotInitialised | CommandError::Busy | CommandError::HasChanged(_) | CommandError::Disowned => {
            StatusCode::SERVICE_UNAVAILABLE
        }
        CommandError::NotStored(_) => StatusCode::INSUFFICIENT_STORAGE,
        CommandError::Invalid(_)
        | CommandError::NoSuchIncarnation { .. }
        | CommandError::NotDropped(_)
        | CommandError::SerialJump { .. } => StatusCode::UNPROCESSABLE_ENTITY,
    }
}

/// A change that can never be made is a bad request. One that does not fit the present configuration is a conflict.
fn status_of_change(refused: &ChangeRefused) -> StatusCode {
    match refused {
        ChangeRefused::Table(TableError::Missing(_)) => StatusCode::NOT_FOUND,
        ChangeRefused::Table(TableError::Invalid(_) | TableError::TooLong(_)) => StatusCode::BAD_REQUEST,
        ChangeRefused::Blocking(reason) if !reason.is_conflict() => StatusCode::BAD_REQUEST,
        _ => StatusCode::CONFLICT,
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let body = ErrorBody { error: self.message, code: self.code, subject: self.subject };
        (self.status, Extension(body.clone()), Json(body)).into_response()
    }
}

/// Reduces an error to its message, as the PowerDNS API has it.
pub(crate) async fn without_code(response: Response) -> Response {
    match response.extensions().get::<ErrorBody>() {
        Some(body) => (response.status(), Json(json!({ "error": body.error }))).into_response(),
        None => response,
    }
}
