//! The core: everything that Grapevine decides. It is pure and deterministic: time, randomness and bytes are passed in.

#[cfg(not(target_pointer_width = "64"))]
compile_error!("Grapevine needs a 64-bit system. On a Raspberry Pi 3 or later, install the 64-bit operating system.");

// Some tests share code with tests outside the crate, which use its name.
#[cfg(test)]
extern crate self as grapevine;

pub mod access;
pub mod alias;
pub mod answer;
pub mod bgp;
pub mod blocking;
pub mod blocklist;
pub mod checks;
pub mod clock;
pub mod cluster_state;
pub mod codec;
pub mod devices;
pub mod dnssec;
pub mod encryption;
pub mod inquiry;
pub mod jobs;
pub mod local;
pub mod master;
pub mod member_zones;
pub mod membership;
pub mod migration;
pub mod named_conf;
pub mod net;
pub mod node;
pub mod observation;
pub mod policy;
pub mod querylog;
#[cfg(any(test, feature = "testing"))]
pub mod random_tests;
pub mod readiness;
pub mod registry;
pub mod rendezvous;
pub mod replica;
pub mod report;
pub mod resolution;
pub mod secondary;
pub mod service_address;
pub mod settings;
pub mod system_tables;
pub mod tables;
pub mod text;
pub mod update;
pub mod users;
pub mod validation;
pub mod validation_policy;
pub mod view;
pub mod working_copy;
pub mod zone;
