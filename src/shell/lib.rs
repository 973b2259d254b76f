//! The shell: sockets, disks and clocks around the core.

// Some tests share code with tests outside the crate, which use its name.
#[cfg(test)]
extern crate self as grapevine;

pub use grapevine_core::{
    access, alias, answer, bgp, blocking, clock, cluster_state, codec, devices, dnssec, encryption, inquiry, jobs,
    local, master, member_zones, membership, migration, named_conf, net, node, observation, policy, querylog,
    readiness, registry, rendezvous, replica, report, resolution, secondary, service_address, settings, system_tables,
    tables, text, update, users, validation, validation_policy, view, working_copy, zone,
};

pub mod account;
pub mod address_holder;
pub mod admission;
pub mod allocator;
pub mod audit;
pub mod certificate;
mod expiry_clock;
pub mod files;
pub mod gossip;
pub mod host;
pub mod late_address;
pub mod metrics;
pub mod named_file;
pub mod netlink;
pub mod pace;
pub mod ports;
pub mod private_file;
pub mod query_store;
pub mod recursion;
pub mod resolv_conf;
pub mod resolver;
pub mod route_announcer;
pub mod secret_files;
pub mod serve;
pub mod store;
mod tls_provider;
mod watched;

pub use tls_provider::{tls_provider, tls_server_provider};
