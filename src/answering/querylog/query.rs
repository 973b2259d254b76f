//! Logged queries: their stored form, and the messages that nodes exchange about them.

use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use grapevine_configuration::policy::{POLICY_ZONE, group_of, list_of};
use grapevine_dns::net::HardwareAddress;
use grapevine_dns::zone::{Name, RecordType, ViewName};
use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use super::modification::Modification;
use super::policy_match::PolicyMatch;

/// Stands for the response code of a query that a policy zone has dropped. Earlier releases show its low bits, NOERROR.
pub const DROPPED: u8 = 0xf0;

/// The client of a query. The setting `queries.addresses` can omit parts of it.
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
    /// The cluster's shared cache.
    Cache,
    /// This upstream resolver.
    Upstream(Arc<str>),
    /// This rule of a policy zone, which blocks the name.
    Blocked(PolicyMatch),
    /// The query failed for this reason, or the answer has this [`Modification`].
    Explained(Arc<str>),
    /// Like `Own`, for a client of this view.
    View(ViewName),
}

impl AnswerSource {
    /// The rule that has blocked or rewritten the answer.
    pub fn policy_match(&self) -> Option<PolicyMatch> {
        match (self, Modification::of(self)) {
            (AnswerSource::Blocked(matched), _) => Some(matched.clone()),
            (_, Some(Modification::Rewrite(matched))) => Some(matched),
            _ => None,
        }
    }

    /// The same source with only the zone of its rule.
    pub fn without_rule(&self) -> AnswerSource {
        match self.policy_match().map(|matched| PolicyMatch::from(matched.zone())) {
            Some(zone) if matches!(self, AnswerSource::Blocked(_)) => AnswerSource::Blocked(zone),
            Some(zone) => Modification::Rewrite(zone).source(),
            None => self.clone(),
        }
    }
}

impl fmt::Display for AnswerSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            AnswerSource::Own => f.write_str("own zone"),
            AnswerSource::View(view) => write!(f, "view {view}"),
            AnswerSource::Cache => f.write_str("cache"),
            AnswerSource::Upstream(address) => write!(f, "{address}"),
            AnswerSource::Explained(reason) => match Modification::of(self) {
                Some(modification) => write!(f, "{modification}"),
                None => write!(f, "{reason}"),
            },
            AnswerSource::Blocked(zone) => {
                match zone.zone().parse::<Name>().map(|zone| (list_of(&zone), group_of(&zone))) {
                    Ok((Some(list), _)) => write!(f, "the list {list}"),
                    Ok((None, Some(group))) => write!(f, "the group {group}"),
                    _ if zone.zone() == POLICY_ZONE => f.write_str("a rule of the cluster"),
                    _ => write!(f, "the policy zone {zone}"),
                }
            }
        }
    }
}

/// One logged query, or several equal ones within a second.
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
    /// The response code, or [`DROPPED`].
    pub rcode: u8,
    /// Where the answer came from.
    pub source: AnswerSource,
    /// How long the answer took, in microseconds. It is rounded up by at most a fifth.
    pub took_us: u64,
    /// The answered addresses, packed. They are sent separately, because earlier releases do not know them.
    #[serde(skip)]
    pub addresses: Vec<u8>,
}

/// The filter on answers.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum WantedAnswers {
    /// All.
    #[default]
    All,
    /// Blocked queries.
    Blocked,
    /// Errors: SERVFAIL, REFUSED and the like, not NXDOMAIN.
    Errors,
    /// Answers that took 100 ms or longer.
    Slow,
    /// Queries that were neither blocked nor failed.
    Answered,
}

/// The filter on names.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum WantedNames {
    /// This one and all below it.
    Below(Name),
    /// Names with this lower-case substring in one of their labels.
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
    /// Only queries at this time or later, in milliseconds since 1970.
    pub from_ms: u64,
    /// Only queries before this time.
    pub until_ms: u64,
    /// The maximum number of results, newest first. Queries in the same millisecond as the last one are included too.
    pub limit: u32,
    /// Whether to omit the last second, in which counts still grow.
    pub is_settled: bool,
}

impl QuerySearch {
    /// Whether the search has no condition except the time.
    pub fn is_about_all(&self) -> bool {
        self.names.is_none() && self.clients.is_none() && self.answers == WantedAnswers::All
    }
}

/// The filter on clients.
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
    /// The coverage of the node's log.
    pub kept: KeptSpan,
}

/// The coverage of a node's query log.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct KeptSpan {
    /// From this time on, the node has all queries except those in `gaps`. In milliseconds since 1970; `None` if it
    /// logs none.
    pub since_ms: Option<u64>,
    /// The node's clock. Newer queries may follow at this time.
    pub now_ms: u64,
    /// Why queries cannot be written to disk now, if so.
    pub problem: Option<String>,
    /// The queries that are missing.
    pub gaps: Vec<QueryGap>,
}

/// Queries that a node has not logged.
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
    /// They arrived faster than the node could log them.
    TooFast,
    /// The disk was full, or had another error.
    Disk(String),
    /// This client sent so many queries that they would have displaced all others.
    Flood(AskingClient),
}
