//! Blocking: blocked and allowed names, blocklist subscriptions, client groups and pauses.
//!
//! `lists` downloads and converts blocklists. `sources` checks who may name a local file as a list.

pub(crate) mod change;
pub(crate) mod commands;
pub(crate) mod list_states;
pub(crate) mod lists;
pub(crate) mod report;
mod sources;

pub(crate) use change::{ChangeAnswer, ChangeOptions};
pub use change::{GroupRequest, HoursRequest, ListGroupsRequest, ListRequest, NamesRequest, PauseRequest};
pub(crate) use commands::policy_zone::{client_of_group, told};
pub(crate) use lists::refresh::{ApproveFilesJob, ListJob};
pub use report::BlockingReport;
