//! `grapevine zone import`: imports the zones, keys and ACLs of a BIND server. [`crate::named_conf`] reads its configuration.
//!
//! ```text
//! command     the options, and the configuration's files
//! plan        the steps, and the losses that need a confirmation
//! zone_file   a zone's content, with the updates in its journal
//! signing     the DNSSEC keys beside the zones
//! privacy, views, advice    restricted zones; views; the replacements of other statements
//! existing    the differences between BIND's options and the cluster's rules and settings
//! preview     the text of a plan
//! execution   the requests
//! ```

mod advice;
mod command;
mod execution;
mod existing;
mod plan;
mod preview;
mod privacy;
mod signing;
mod views;
mod zone_file;

pub(super) use command::run;
