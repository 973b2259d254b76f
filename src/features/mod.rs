//! One folder for each feature, with its state, HTTP handlers, background tasks, commands and console views.
//!
//! A feature's `feature.rs` registers all of that, and `all` lists the features. Its pure logic and its tables are in the core, in the module of
//! the same name.

pub mod access;
pub mod alias;
pub mod backup;
pub mod blocking;
pub mod checks;
pub mod console;
pub mod devices;
pub mod dnssec;
pub mod encryption;
pub mod explain;
pub mod history;
pub mod import;
pub mod jobs;
pub mod local;
pub mod members;
pub mod powerdns;
pub mod querylog;
pub mod resolver;
pub mod secondary;
pub mod service_address;
pub mod settings;
pub mod status;
pub mod users;
pub mod views;
pub mod zones;

pub(crate) mod all;
mod feature;

#[cfg(test)]
pub(crate) use all::routes;
pub use all::{Features, route_table};
pub(crate) use all::{commands, responders};
use feature::Feature;
