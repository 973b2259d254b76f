//! DNSSEC signing: sign, key rollover, unsign, signature renewal, and monitoring of the parent's DS records.
//!
//! A signing plan is a row of the cluster's configuration, encrypted with the cluster key. [`grapevine_configuration::dnssec`] decides each step.

mod change;
pub(crate) mod commands;
mod feature;
pub mod handlers;
mod import;
mod key_files;
mod nesting;
mod parent;
mod renewal;
mod repair;
mod report;
pub mod signed_zones;
mod state;
mod step;
mod undo;
mod views;
mod warnings;

pub use handlers::{RollKey, SignZone, UnsignZone};
pub use import::keys_in_use;
pub use key_files::{keys_by_zone, read_keys};
pub use report::SignedZone;
pub(crate) use report::ds_text;
pub use state::DnssecFeature;
