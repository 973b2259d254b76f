//! One folder for each feature, with its state, HTTP handlers, background tasks, commands and console views.
//!
//! A feature's `feature.rs` registers all of that, and the crate `daemon` lists the features. Pure logic that only one feature needs is
//! in its folder. Its tables are in the crate `configuration`, in the module of the same name.

pub mod access;
pub mod alias;
pub mod backup;
pub mod bind_syntax;
pub mod blocking;
pub mod checks;
pub mod console;
pub mod devices;
pub mod dnssec;
pub mod encryption;
pub mod explain;
pub mod history;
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
