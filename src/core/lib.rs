//! The core: everything that Grapevine decides. It is pure and deterministic: time, randomness and bytes are passed in.

// Some tests share code with tests outside the crate, which use its name.
#[cfg(test)]
extern crate self as grapevine;

pub mod answer;
pub mod bgp;
pub mod cluster_state;
pub mod codec;
pub mod devices;
pub mod master;
pub mod membership;
pub mod named_conf;
pub mod node;
pub mod queries;
pub mod rendezvous;
pub mod replica;
pub mod service_address;
pub mod signing;
pub mod tables;
pub mod update;
pub mod vocabulary;
pub mod working_copy;
pub mod zone;
