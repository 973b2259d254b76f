//! The settings that the child process gets from its node.

use std::net::IpAddr;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// The longest message between the two processes: that of any DNS message.
pub(super) const LONGEST: usize = u16::MAX as usize;

/// The settings for full recursion.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct EngineSettings {
    /// The trusted keys of the root zone, as DS or DNSKEY records.
    pub anchors: String,
    /// A directory for these keys, in which they follow the root zone's (RFC 5011). `None` if another program keeps them up
    /// to date.
    pub key_directory: Option<PathBuf>,
    /// The name servers of a private root zone. Without any, those of the public one are used.
    pub root_servers: Vec<IpAddr>,
    /// The longest time in seconds for which the library caches a record.
    pub max_ttl: u32,
    /// The source addresses of queries. The engine sets them for each child.
    pub sources: Vec<IpAddr>,
}
