//! The vocabulary of the HTTP API: typed requests, callers and their permissions, and errors with their remedies.
//!
//! An [`ApiRequest`] declares the path and the types of a request once, for the server and for commands. An error is
//! `{"error": "…", "code": "…"}` with a matching status.

pub mod api_request;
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
pub use body::read;
pub(crate) use caller::{CHANGE_HEADER, CONFIRM_HEADER, RecordAccess};
pub use caller::{Caller, NEEDS_CONFIRMATION};
pub use error::{ApiError, not_undone};
pub(crate) use error::{ErrorBody, UNKNOWN_ROUTE, without_code};
pub use error_code::ErrorCode;
pub use needs::Needs;
pub use path_names::{parse_base_origin, parse_origin, parse_question};
pub use remedy::Remedy;
pub use streamed::{JSON, streamed};
