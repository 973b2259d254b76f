//! Names outside the cluster's zones: what members ask each other about them, and what people see.

use serde::{Deserialize, Serialize};

/// A question that the cluster has one cached answer to.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct OutsideQuestion {
    /// In wire form and lower case.
    pub name: Box<[u8]>,
    /// The type's number.
    pub rtype: u16,
    /// Whether the client validates itself. Such answers may be invalid.
    pub checking_disabled: bool,
    /// Whether the node validates all other answers.
    pub is_validated: bool,
}

/// The default upstreams of a node, as its report shows them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct UpstreamFacts {
    /// A hash of their addresses, in any order.
    pub fingerprint: u64,
    /// Whether one is on this machine or in its LAN. At another site, that address is another server.
    pub is_local: bool,
    /// Whether the node validates their answers.
    pub validates: bool,
    /// Whether all of them fail.
    pub is_failing: bool,
}

/// The answer of another member.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SharedAnswer {
    /// A message with the question and the records.
    #[serde(with = "serde_bytes")]
    pub message: Vec<u8>,
    /// How long ago it came from an upstream.
    pub age_ms: u64,
    /// Whether it was validated.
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
    /// The domain that it is asked about.
    pub domain: String,
    /// The moving average of its latency. `None` if it was not asked yet.
    pub latency_ms: Option<u32>,
    /// The queries that it got since the start.
    pub asked: u64,
    /// Those of them without a usable answer.
    pub failed: u64,
    /// What is wrong with it, if it fails.
    #[serde(default)]
    pub problem: Option<UpstreamProblem>,
}

/// What is wrong with an upstream resolver.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct UpstreamProblem {
    /// The words to follow its address, such as "refuses the connection".
    pub reason: String,
    /// Since when, in milliseconds since 1970.
    pub since_ms: u64,
}

/// One cached answer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct CachedAnswer {
    /// The name that was asked.
    pub name: String,
    /// The type that was asked.
    pub rtype: String,
    /// The response code, such as NOERROR.
    pub rcode: String,
    /// How long it is still used, in seconds.
    pub remaining_s: u64,
    /// The records as text, with their present TTLs.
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
