//! The configuration of BIND (`named.conf`): the parts of it that a cluster can take over.
//!
//! This module is pure: the caller reads the files. `bind_syntax` of the features returns statements, [`BindServer::read`] finds the zones, keys
//! and permissions in them, and lists every statement that has no counterpart here, with the reason.

mod binary;
mod clients;
mod match_clients;
mod options;
mod query_clients;
mod rules;
mod server;
mod storage;
#[cfg(test)]
mod tests;
mod view_reach;
mod views;
mod zones;

pub use binary::{BinaryError, apply_journal, read_raw};
pub use options::{BindOptions, BindRecursion};
pub use query_clients::QueryClients;
pub use server::{BindServer, Choice};
pub use storage::ZoneStorage;
pub use views::{read_all_views, read_one_view};
pub use zones::{BindZone, NoContent, ZoneSource};
