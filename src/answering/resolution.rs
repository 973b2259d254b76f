//! Recursive resolution: the messages that members exchange, and the reports for users.

use serde::{Deserialize, Serialize};

/// The key of one answer in the cluster's shared cache.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct OutsideQuestion {
    /// In wire form and lower case.
    pub name: Box<[u8]>,
    /// The type's number.
    pub rtype: u16,
    /// The CD bit: the client validates itself, so such answers may be bogus.
    pub checking_disabled: bool,
    /// Whether the node validates all other answers.
    pub is_validated: bool,
}

/// The answer of another member.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SharedAnswer {
    /// A DNS message with the question and answer records.
    #[serde(with = "serde_bytes")]
    pub message: Vec<u8>,
    /// How long ago it came from an upstream.
    pub age_ms: u64,
    /// Whether the answer was validated.
    pub is_authentic: bool,
}

/// The state of the resolver.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ResolverReport {
    /// The upstreams, in the order of the configuration.
    pub upstreams: Vec<UpstreamReport>,
    /// The number of cached answers.
    pub answers: u64,
    /// Their size.
    pub bytes: u64,
}

/// One upstream resolver.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct UpstreamReport {
    /// Its address.
    pub address: String,
    /// The domain that is forwarded to it.
    pub domain: String,
    /// The moving average of its latency. `None` if it was not queried yet.
    pub latency_ms: Option<u32>,
    /// The queries that it got since the start.
    pub asked: u64,
    /// The number of queries without a usable answer.
    pub failed: u64,
    /// Its problem, if it fails.
    #[serde(default)]
    pub problem: Option<UpstreamProblem>,
    /// Whether the upstream's answers are validated with DNSSEC. `None` while its support for signatures is unknown.
    #[serde(default)]
    pub is_validated: Option<bool>,
}

/// A problem of an upstream resolver.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct UpstreamProblem {
    /// The phrase that follows its address, such as "refuses the connection".
    pub reason: String,
    /// Since when, in milliseconds since 1970.
    pub since_ms: u64,
}

/// One cached answer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct CachedAnswer {
    /// The queried name.
    pub name: String,
    /// The queried type.
    pub rtype: String,
    /// The response code, such as NOERROR.
    pub rcode: String,
    /// Its remaining lifetime, in seconds.
    pub remaining_s: u64,
    /// The records as text, with their current TTLs.
    pub records: Vec<String>,
}

/// How many answers were removed from the caches of the cluster.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct FlushReport {
    /// The number on all members together.
    pub answers: u64,
    /// The members that removed them.
    pub members: Vec<String>,
    /// The live members that did not answer.
    pub silent: Vec<String>,
}
