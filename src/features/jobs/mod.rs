//! The background jobs of all nodes, and their last results. [`crate::cluster::jobs`] runs them.

mod commands;
mod feature;
mod handlers;
mod state;

pub(crate) use state::JobsFeature;
