//! The cluster's configuration: replicated tables, the rules for changing them, and its value in one version.
//!
//! `tables` is the mechanism, and `registry` lists the tables. `cluster_state` derives what answering and the features read.
//! The other modules have the tables and the rules of one subject each. The crate is pure.

pub mod access;
pub mod blocking;
pub mod cluster_state;
pub mod devices;
pub mod dnssec;
pub mod encryption;
pub mod local;
pub mod member_zones;
pub mod migration;
pub mod policy;
pub mod registry;
pub mod secondary;
pub mod service_address;
pub mod settings;
pub mod system_tables;
pub mod tables;
pub mod update;
pub mod users;
pub mod validation_policy;
pub mod view;
