//! Blocklist subscriptions: downloads each list and converts it to a policy zone of the cluster.
//!
//! The subscriptions are a part of the [cluster's state](crate::cluster_state), so every node knows them. One node refreshes the
//! list for all.

mod browser_rule;
mod convert;
mod disabled;
mod download;
mod downloads;
mod excluding;
pub(crate) mod inherited_files;
mod omitted;
pub(crate) mod packing;
mod policy_zone;
mod read;
mod reading;
pub(crate) mod refresh;
mod rules;
mod server_line;
pub(crate) mod services;
mod targets;
#[cfg(test)]
mod tests;
pub(crate) mod trial;
pub(crate) mod unpack;
mod usable_name;
