//! Code that several tests use: nodes, networks, clients, and programs of other projects.

pub(crate) mod browser;
pub(crate) mod client;
pub(crate) mod cluster;
pub(crate) mod harness;
pub(crate) mod internet;
pub(crate) mod lab;
pub(crate) mod loads;
pub(crate) mod network;
mod ports;
pub(crate) mod sites;
pub(crate) mod steady_client;
pub(crate) mod stock;
pub(crate) mod upstream;
pub(crate) mod web_server;
