//! Grapevine: N equal nodes that answer DNS as one server.
//!
//! ```text
//! main ── cli ── daemon ── config
//!                  │
//!   shell          ├── gossip ──► node          sockets, disk, clocks
//!                  ├── serve ───► answer
//!                  ├── files ───► master
//!                  ├── store ───► replica
//!                  └── admin
//!   core           node ──► membership, replica ──► zone ◄── answer, master
//! ```
//!
//! The core is pure and deterministic: time, randomness and bytes are passed in. The shell and the core are crates of
//! their own.

pub use grapevine_core::{
    answer, bgp, cluster_state, codec, devices, master, membership, named_conf, node, queries, rendezvous, replica,
    service_address, signing, tables, update, vocabulary, working_copy, zone,
};
pub use grapevine_shell::{
    account, address_holder, admin, admission, audit, blocklists, certificate, device_watch, exchange, files, gossip,
    late_address, metrics, named_file, netlink, pace, ports, query_store, recursion, resolver, route_announcer,
    secret_files, serve, store, wall_clock,
};

pub mod cli;
pub mod config;
pub mod daemon;
