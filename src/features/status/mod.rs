//! The status of the cluster: its summary and notices, Prometheus metrics, health probes, and the event stream for the console.

pub(crate) mod commands;
pub(crate) mod events;
mod exposition;
pub(crate) mod handlers;
mod health;
mod overview;

pub(crate) use commands::held::save_is_held;
pub use events::ZoneChange;
