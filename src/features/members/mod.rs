//! Setting up a node, joining a cluster, and listing its members.

pub(crate) mod commands;
mod feature;
mod handlers;
mod state;

pub(crate) use commands::members::{word, zones_of};
pub use state::MembersFeature;
