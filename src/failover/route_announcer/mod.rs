//! Announces the service addresses to routers: the shell around [`crate::bgp`], which decides.
//!
//! ```text
//! announcer thread ── peer ── BGP over TCP (`connection`), BFD over UDP (`path_link`) ── a router
//! route state      ── the decisions, for the requests of other members to stay
//! ```

mod announcer_thread;
mod connection;
mod next_hop;
mod path_link;
mod peer;
mod route_state;
mod socket_options;
mod target;

pub use announcer_thread::RouteAnnouncer;
pub use connection::{PasswordFileError, read_password};
pub use peer::Offers;
pub use route_state::{RouteState, RouterLinks};
