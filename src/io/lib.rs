//! Sockets, disks and clocks around the pure crates: DNS transports, the resolver, gossip, the store and zone files.

pub mod account;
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
pub mod secret_files;
pub mod serve;
pub mod store;
pub mod tls_provider;
mod watched;
