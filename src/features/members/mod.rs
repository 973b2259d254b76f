//! Setting up a node, joining a cluster, and listing its members.

pub(crate) mod commands;

pub(crate) use commands::members::{word, zones_of};
