//! The status of the cluster: its summary and notices, Prometheus metrics, health probes, and the event stream for the console.

pub(crate) mod commands;
pub(crate) mod events;
mod exposition;
mod feature;
pub(crate) mod handlers;
mod overview;
mod state;

pub use state::StatusFeature;
