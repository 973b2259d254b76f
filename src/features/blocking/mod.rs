//! Blocking: blocked and allowed names, blocklist subscriptions, client groups and pauses.
//!
//! `lists` downloads and converts blocklists. `sources` checks who may use a local file as a list.

pub(crate) mod change;
pub(crate) mod commands;
mod feature;
mod filters;
pub(crate) mod list_states;
pub(crate) mod lists;
mod messages;
pub(crate) mod report;
mod sources;
mod state;

pub(crate) use change::{ChangeAnswer, ChangeOptions};
pub use change::{GroupRequest, ListGroupsRequest, ListRequest, NamesRequest, PauseRequest};
pub(crate) use commands::policy_zone::{client_of_group, told};
pub use filters::FilterRequest;
pub(crate) use messages::{broken_warning, result_message, stale_warning};
pub use report::{BlockingReport, PauseReport};
pub(crate) use sources::EditGuard;
pub(crate) use state::BlockingFeature;
