//! The control plane that all features share: settings, the command line, the HTTP API, requests to members, jobs and transactions.
//!
//! It names no feature. A feature implements [`feature::Feature`].

pub mod admin;
pub mod api;
pub mod cli;
pub mod client;
pub mod cluster;
pub mod config;
pub mod feature;
pub mod job_schedule;
pub mod transaction;
