//! The HTTP API: its listeners, authentication and OpenAPI document. Each feature registers its own routes.
//!
//! It listens on a Unix socket in the data directory, and on TCP addresses (`http`). The socket's file mode (0600) controls access:
//! every user who can open it can do everything. `curl --unix-socket data/grapevine.sock http://localhost/v1/status` uses it.
//!
//! A request is declared with the types of [`crate::api`]. `routes` adds its handler and the scope that it requires.

mod assets;
pub mod document;
mod login;
pub mod routes;
mod server;

pub use assets::{Assets, ConsoleFile};
pub use document::openapi_route;
pub use login::Logins;
pub use login::sessions::Sessions;
pub use routes::{ApiRoute, RouteTable};
pub use server::control::serve;
pub use server::direct::DirectApi;
pub use server::gate::{names_in, needed, unescaped};
pub use server::http::{HttpOptions, bind_http, serve_http};
pub use server::socket::{ControlSocket, ControlSocketError};
pub use server::web_certificate::WebCertificates;
