//! The stable codes of API errors. Programs read the code and the subject, and never the message.

use axum::http::StatusCode;
use grapevine_configuration::blocking::{BlockingRefusal, ChangeRefused, Subject};
use grapevine_dns::zone::Name;
use grapevine_node::node::CommandError;
use serde::{Deserialize, Serialize};

/// The kind of an error.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ErrorCode {
    /// The request can never succeed as it is.
    InvalidRequest,
    /// It needs a token or a login.
    Unauthenticated,
    /// The caller's scope does not permit it.
    Forbidden,
    /// Its target does not exist.
    NotFound,
    /// It does not fit the present state.
    Conflict,
    /// It takes something from clients, and must be confirmed.
    NeedsConfirmation,
    /// The node cannot handle it now; try again.
    Unavailable,
    /// The change may still be stored.
    Timeout,
    /// The disk has refused the change.
    NotStored,
    /// The zone does not exist.
    NoSuchZone,
    /// The zone exists already.
    ZoneExists,
    /// The zone is a secondary zone, or is signed elsewhere.
    ReadOnlyZone,
    /// The zone has changed while the request was handled; try again.
    ZoneChanged,
    /// The serial or a record that the client has seen has changed.
    ExpectationFailed,
    /// A deployment would remove much of its zone.
    WouldShrink,
    /// The request id was used for another change.
    RequestReused,
    /// The name has no block or allow rule.
    NoSuchRule,
    /// A local name would be in a zone of the cluster, which is the subject.
    InZone,
    /// Any other error, also one of a later release.
    #[default]
    #[serde(other)]
    Other,
}

impl ErrorCode {
    pub(super) fn of_status(status: StatusCode) -> ErrorCode {
        match status {
            StatusCode::UNAUTHORIZED => ErrorCode::Unauthenticated,
            StatusCode::FORBIDDEN => ErrorCode::Forbidden,
            StatusCode::NOT_FOUND => ErrorCode::NotFound,
            StatusCode::CONFLICT => ErrorCode::Conflict,
            StatusCode::PRECONDITION_REQUIRED => ErrorCode::NeedsConfirmation,
            StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE => ErrorCode::Unavailable,
            StatusCode::GATEWAY_TIMEOUT => ErrorCode::Timeout,
            StatusCode::INSUFFICIENT_STORAGE => ErrorCode::NotStored,
            status if status.is_client_error() => ErrorCode::InvalidRequest,
            _ => ErrorCode::Other,
        }
    }

    /// The code and the subject of a refusal by the node, if it has a code of its own.
    pub(super) fn of_refusal(error: CommandError) -> Option<(ErrorCode, Option<Name>)> {
        Some(match error {
            CommandError::NoSuchZone(zone) => (ErrorCode::NoSuchZone, Some(zone)),
            CommandError::ZoneExists(zone) | CommandError::SecondaryExists(zone) => (ErrorCode::ZoneExists, Some(zone)),
            CommandError::Whole(zone) => (ErrorCode::ReadOnlyZone, Some(zone)),
            CommandError::HasChanged(zone) | CommandError::Replaced(zone) => (ErrorCode::ZoneChanged, Some(zone)),
            CommandError::Outdated { zone: name, .. } | CommandError::Changed { owner: name, .. } => {
                (ErrorCode::ExpectationFailed, Some(name))
            }
            CommandError::Shrinks { .. } | CommandError::Displaces(..) => (ErrorCode::WouldShrink, None),
            CommandError::RequestReused { .. } => (ErrorCode::RequestReused, None),
            CommandError::Decision(ChangeRefused::Blocking(refusal)) => match *refusal {
                BlockingRefusal::NoRule { name: Subject::Domain(name), .. } => (ErrorCode::NoSuchRule, Some(name)),
                _ => return None,
            },
            CommandError::Part { zone, reason } => {
                return ErrorCode::of_refusal(*reason).map(|(code, subject)| (code, subject.or(Some(zone))));
            }
            _ => return None,
        })
    }
}
