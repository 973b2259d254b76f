//! Grapevine: N equal nodes that answer DNS as one server.
//!
//! This crate has the command line, the daemon and the features. It builds on the shell (sockets, disk, clocks) and the core, which is
//! pure and deterministic. ARCHITECTURE.md has the map.

pub use grapevine_core::{
    access, alias, answer, bgp, blocking, blocklist, checks, clock, cluster_state, codec, devices, dnssec, encryption,
    inquiry, jobs, local, master, member_zones, membership, migration, named_conf, net, node, observation, policy,
    querylog, readiness, registry, rendezvous, replica, report, resolution, secondary, service_address, settings,
    system_tables, tables, text, update, users, validation_policy, view, working_copy, zone,
};
pub use grapevine_shell::{
    account, address_holder, admission, allocator, audit, certificate, files, gossip, host, late_address, metrics,
    named_file, netlink, pace, ports, private_file, query_store, recursion, resolv_conf, resolver, route_announcer,
    secret_files, serve, store, tls_provider, tls_server_provider,
};

pub mod admin;
pub mod api;
pub mod cli;
pub mod client;
pub mod cluster;
pub mod config;
pub mod daemon;
pub mod features;
pub mod program;
pub mod transaction;
