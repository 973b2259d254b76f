//! The health report of a member.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

/// A member's own report about its state.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct MemberHealth {
    /// Its software version.
    pub version: String,
    /// The start of its process, in milliseconds since 1970.
    pub started_ms: u64,
    /// The DNS queries that it has received since then.
    pub queries: u64,
    /// The addresses where it answers DNS.
    pub dns: Vec<SocketAddr>,
    /// Problems that keep it from doing its work, each with the remedy.
    pub problems: Vec<String>,
    /// Warnings, such as about a certificate that expires soon.
    pub warnings: Vec<String>,
}

/// A member's own answer to a DNS query.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct OwnAnswer {
    /// The DNS message, or the reason why there is none.
    pub message: Result<Vec<u8>, String>,
    /// How long the answer took on that machine, in microseconds.
    pub took_us: u64,
}
