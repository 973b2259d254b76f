//! The status of the cluster: its summary and notices, Prometheus metrics, health probes, and the event stream for the console.

mod cached;
pub(crate) mod commands;
pub(crate) mod events;
mod exposition;
mod feature;
pub(crate) mod handlers;
mod health;
mod overview;
mod state;

pub(crate) use commands::held::save_is_held;
pub(crate) use events::CHANGES;
pub use events::ZoneChange;
pub use handlers::STATUS;
pub(crate) use state::StatusFeature;
