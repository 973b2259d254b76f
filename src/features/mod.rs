//! One folder for each feature, with its HTTP handlers, background tasks, commands and console statuses.
//!
//! The pure logic and the tables of a feature are in the core, in the module of the same name.

pub mod access;
pub mod alias;
pub mod backup;
pub mod blocking;
pub mod console;
pub mod devices;
pub mod dnssec;
pub mod encryption;
pub mod explain;
pub mod history;
pub mod import;
pub mod members;
pub mod powerdns;
pub mod querylog;
pub mod resolver;
pub mod secondary;
pub mod service_address;
pub mod settings;
pub mod status;
pub mod users;
pub mod zones;
