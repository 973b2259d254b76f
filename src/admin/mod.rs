//! The HTTP API: its listeners, authentication and OpenAPI document. The handlers are in [`crate::features`].
//!
//! It listens on a Unix socket in the data directory, and on TCP addresses (`http`). The socket's file mode (0600) controls access:
//! every user who can open it can do everything. `curl --unix-socket data/grapevine.sock http://localhost/v1/status` uses it.
//!
//! `requests` declares each request once, and `routes` gives it a handler and the scope that it requires. An error is `{"error": "…"}`
//! with a matching status.

mod api_request;
mod caller;
pub(crate) mod document;
mod error;
mod login;
mod needs;
pub mod requests;
pub(crate) mod routes;
mod scope;
mod server;
mod state;

pub(crate) use api_request::TIMEOUT;
pub use api_request::{ApiCall, ApiRequest};
pub(crate) use caller::{CHANGE_HEADER, Caller, RecordRights};
pub(crate) use error::{ApiError, ErrorBody};
pub(crate) use login::sessions::Sessions;
pub use login::{Logins, misnamed};
pub(crate) use needs::Needs;
pub use routes::route_table;
pub use server::control::serve;
pub(crate) use server::gate::unescaped;
pub use server::http::{HttpOptions, bind_http, serve_http};
pub use server::socket::{ControlSocket, ControlSocketError};
pub use server::web_certificate::WebCertificates;
pub use state::{Admin, SharedSettings};
pub(crate) use state::{CachedStatusJson, Ctx, HandlerState, parse_origin, parse_question};
