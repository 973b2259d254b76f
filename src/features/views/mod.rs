//! Views (split horizon). [`grapevine_configuration::view`] has their logic, and the commands for zones edit their records.

mod commands;
mod feature;
mod handlers;
mod negative_ttl;
mod state;
mod warnings;

pub(crate) use commands::known_views;
pub use handlers::{ViewRequest, ViewVerb};
pub use state::ViewsFeature;
