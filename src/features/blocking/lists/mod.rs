//! Blocklist subscriptions: downloads each list, and publishes it as a policy zone of the cluster.
//!
//! The subscriptions are a part of the [cluster's state](grapevine_configuration::cluster_state), so every node knows them. One node refreshes the
//! list for all.

mod connector;
mod download;
mod downloads;
pub mod inherited_files;
pub(crate) mod packing;
mod reading;
pub(crate) mod refresh;
pub(crate) mod services;
pub(crate) mod trial;
pub mod unpack;
