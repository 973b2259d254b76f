//! The vocabulary of the HTTP API: typed requests, callers and their permissions, and errors with their remedies.
//!
//! An [`ApiRequest`] declares the path and the types of a request once, for the server and for commands. An error is
//! `{"error": "…", "code": "…"}` with a matching status.

pub(crate) mod api_request;
mod body;
mod caller;
mod error;
mod error_code;
mod needs;
mod path_names;
mod remedy;
mod streamed;

pub(crate) use api_request::TIMEOUT;
pub use api_request::{ApiCall, ApiRequest};
pub(crate) use body::read;
pub use caller::NEEDS_CONFIRMATION;
pub(crate) use caller::{CHANGE_HEADER, CONFIRM_HEADER, Caller, RecordAccess};
pub(crate) use error::without_code;
pub(crate) use error::{ApiError, ErrorBody, UNKNOWN_ROUTE, not_undone};
pub(crate) use error_code::ErrorCode;
pub(crate) use needs::Needs;
pub(crate) use path_names::{parse_base_origin, parse_origin, parse_question};
pub(crate) use remedy::Remedy;
pub(crate) use streamed::{JSON, streamed};
