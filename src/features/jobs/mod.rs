//! The background jobs of all nodes, and their last results. `cluster::jobs` runs them.

mod commands;
mod feature;
mod handlers;
mod state;

pub use state::JobsFeature;
