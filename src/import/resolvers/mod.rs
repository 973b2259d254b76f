//! `grapevine resolver import`: imports the configuration of another product, as one change.
//!
//! `detect` chooses a reader. The reader fills an `imported` value, and accounts for every option in its `report`. `plan` fits
//! that value into the cluster's configuration, `prepare` leaves out what the cluster refuses, and `command` or
//! `upload` applies the rest.

mod adguard;
mod archive;
mod command;
mod detect;
mod dnsmasq;
mod error;
mod existing_rules;
mod imported;
mod includes;
mod local_names;
mod option_tree;
mod pihole;
mod plan;
mod prepare;
mod report;
mod rules;
mod settings;
mod technitium;
mod unbound;
pub(crate) mod upload;

pub(crate) use command::run;
