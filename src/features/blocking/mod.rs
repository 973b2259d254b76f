//! Blocking: blocked and allowed names, blocklist subscriptions, client groups and pauses.
//!
//! `lists` downloads and converts blocklists.

pub(crate) mod change;
pub(crate) mod commands;
mod feature;
mod filters;
pub mod formats;
pub(crate) mod list_states;
pub mod lists;
mod messages;
pub mod report;
mod state;
mod warnings;

pub use change::{GroupRequest, ListGroupsRequest, ListRequest, NamesRequest, PauseRequest};
pub(crate) use commands::policy_zone::client_of_group;
pub use filters::FilterRequest;
pub(crate) use messages::{broken_warning, reason, stale_warning};
pub use report::{BlockingReport, PauseReport};
pub use state::BlockingFeature;
