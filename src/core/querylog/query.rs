//! Queries of clients: how nodes keep them, and what they tell each other about them.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use crate::blocking::{POLICY_ZONE, group_of, list_of};
use crate::net::HardwareAddress;
use crate::zone::{Name, RecordType};

/// The client of a query. What the setting `queries.addresses` leaves out is missing.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct AskingClient {
    /// Its address, or the first one of its network.
    pub address: Option<IpAddr>,
    /// The MAC address of its device.
    pub hardware: Option<HardwareAddress>,
}

/// Where an answer came from.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum AnswerSource {
    /// The node: one of the cluster's zones, or a refusal.
    Own,
    /// The common cache of the cluster.
    Cache,
    /// This upstream resolver.
    Upstream(Arc<str>),
    /// This policy zone, which blocks the name.
    Blocked(Arc<str>),
    /// Nowhere, for this reason.
    Nowhere(Arc<str>),
}

impl fmt::Display for AnswerSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            AnswerSource::Own => f.write_str("own zone"),
            AnswerSource::Cache => f.write_str("cache"),
            AnswerSource::Upstream(address) => write!(f, "{address}"),
            AnswerSource::Nowhere(reason) => write!(f, "{reason}"),
            AnswerSource::Blocked(zone) => match zone.parse::<Name>().map(|zone| (list_of(&zone), group_of(&zone))) {
                Ok((Some(list), _)) => write!(f, "the list {list}"),
                Ok((None, Some(group))) => write!(f, "the group {group}"),
                _ if **zone == *POLICY_ZONE => f.write_str("a rule of the cluster"),
                _ => write!(f, "the policy zone {zone}"),
            },
        }
    }
}

/// One kept query, or several equal ones within a second.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct KeptQuery {
    /// The time of the first one, in milliseconds since 1970, by the clock of the node.
    pub at_ms: u64,
    /// The number of queries.
    pub count: u32,
    /// The client.
    pub client: AskingClient,
    /// The name.
    pub name: Name,
    /// The type.
    pub rtype: RecordType,
    /// The response code.
    pub rcode: u8,
    /// Where the answer came from.
    pub source: AnswerSource,
    /// How long the answer took, in microseconds. It is up to a fifth too long.
    pub took_us: u64,
}

/// Which answers are wanted.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum WantedAnswers {
    /// All.
    #[default]
    All,
    /// Those about blocked names.
    Blocked,
    /// Errors: SERVFAIL, REFUSED and the like, not missing names.
    Errors,
    /// Those that took a tenth of a second or longer.
    Slow,
}

/// The names that are searched.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum WantedNames {
    /// This one and all below it.
    Below(Name),
    /// Those with this text in one of their labels. It is in lower case.
    With(Vec<u8>),
}

/// A search for queries.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct QuerySearch {
    /// The names. `None` for all.
    pub names: Option<WantedNames>,
    /// The clients. `None` for all.
    pub clients: Option<WantedClients>,
    /// The answers.
    pub answers: WantedAnswers,
    /// Only those at this time or later, in milliseconds since 1970.
    pub from_ms: u64,
    /// Only those before this time.
    pub until_ms: u64,
    /// The number of results. The newest ones count, and those of the same millisecond as the last one come too.
    pub limit: u32,
    /// Whether to leave out the last second, in which counts still grow.
    pub is_settled: bool,
}

impl QuerySearch {
    /// Whether the search has no condition except the time.
    pub fn is_about_all(&self) -> bool {
        self.names.is_none() && self.clients.is_none() && self.answers == WantedAnswers::All
    }
}

/// The clients that are searched.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct WantedClients {
    /// Devices with these MAC addresses.
    pub hardware: Vec<HardwareAddress>,
    /// Clients in these networks, if no other device has their address.
    pub networks: Vec<IpNet>,
}

impl WantedClients {
    /// Whether a client is among them.
    pub fn include(&self, client: &AskingClient) -> bool {
        let is_known = client.hardware.is_some_and(|hardware| self.hardware.contains(&hardware));
        // A device that has an address now may not have had it then.
        let is_other = client.hardware.is_some() && !self.hardware.is_empty();
        is_known
            || !is_other
                && client.address.is_some_and(|address| self.networks.iter().any(|network| network.contains(&address)))
    }
}

/// The result of a search on one node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FoundQueries {
    /// The queries, the newest first.
    pub queries: Vec<KeptQuery>,
    /// All queries before this time were searched, in milliseconds since 1970 by the node's clock.
    pub until_ms: u64,
    /// The time for which the node has queries.
    pub kept: KeptSpan,
}

/// Which queries a node keeps.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct KeptSpan {
    /// From this time on, the node has all queries except those in `gaps`. In milliseconds since 1970; `None` if it keeps none.
    pub since_ms: Option<u64>,
    /// The node's clock. Newer queries may follow at this time.
    pub now_ms: u64,
    /// Why the disk takes no queries now, if it does not.
    pub problem: Option<String>,
    /// The queries that are missing.
    pub gaps: Vec<QueryGap>,
}

/// Queries that a node has not kept.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct QueryGap {
    /// The time of the first one.
    pub from_ms: u64,
    /// The time of the last one.
    pub until_ms: u64,
    /// Their number.
    pub queries: u64,
    /// The cause.
    pub cause: GapCause,
}

/// Why queries are missing.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum GapCause {
    /// They came faster than the node could note them.
    TooFast,
    /// The disk had no room, or another problem.
    Disk(String),
    /// This client asked so much that nothing else would have found room.
    Flood(AskingClient),
}
