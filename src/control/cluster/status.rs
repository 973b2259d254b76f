//! The API's JSON reports.
//!
//! Scripts read them, so fields are only ever added.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use grapevine_configuration::secondary::MirrorState;
use grapevine_configuration::service_address::ServiceAddress;
use grapevine_dns::zone::Name;
use grapevine_membership::report::{HeldOn, MemberHealth};
use grapevine_node::node::{NodeStatus, ZoneStatus};
use serde::{Deserialize, Serialize};

use super::problem::Notice;

/// Everything about a node.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Status {
    /// The node, its members and its zones.
    #[serde(flatten)]
    pub node_status: NodeStatus,
    /// The process that runs it.
    pub process: Process,
    /// How long the process has run, in milliseconds.
    pub uptime_ms: u64,
    /// Held zone files of this node, with the reasons.
    pub held: Vec<HeldOn>,
    /// Held zone files of the other live members.
    #[serde(default)]
    pub held_elsewhere: Vec<HeldOn>,
    /// Live members that did not answer within a second.
    #[serde(default)]
    pub silent: Vec<String>,
    /// Secondary zones that were not refreshed, with the reasons.
    #[serde(default)]
    pub not_refreshed: Vec<MirrorState>,
    /// The state of the cluster in one sentence, and what needs attention.
    #[serde(default)]
    pub overview: Overview,
}

impl Status {
    /// The number of problems and held files.
    pub fn problem_count(&self) -> usize {
        self.overview.problems.len() + self.held.len() + self.held_elsewhere.len()
    }
}

/// Constant information about the daemon's process.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Process {
    /// The version of the program.
    pub version: String,
    /// The process id.
    pub pid: u32,
    /// The start time, in milliseconds since 1970.
    pub started_ms: u64,
    /// The addresses where only this node answers DNS.
    pub dns: Vec<SocketAddr>,
    /// The addresses that it shares with other nodes.
    pub service: Vec<SocketAddr>,
    /// The directory of its zone files.
    pub zones_dir: PathBuf,
    /// The directory of its own data.
    pub data_dir: PathBuf,
    /// The certificate for DNS over TLS.
    #[serde(default)]
    pub certificate: Option<PathBuf>,
    /// Its addresses for encrypted DNS, by protocol: `tls`, `https` or `quic`.
    #[serde(default)]
    pub encrypted: BTreeMap<String, Vec<SocketAddr>>,
    /// The addresses of its web console.
    #[serde(default)]
    pub http: Vec<SocketAddr>,
    /// Its advertised address, if the machine does not have it, as behind NAT.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nat_address: Option<IpAddr>,
    /// Whether the node has no gossip port, because it was given no key, seed or gossip address.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_standalone: bool,
}

/// One zone in detail.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ZoneReport {
    /// Its entry in the list of zones.
    #[serde(flatten)]
    pub zone: ZoneStatus,
    /// The number of its names, including empty non-terminals.
    pub names: usize,
    /// The number of records of each type.
    pub types: BTreeMap<String, usize>,
    /// The timers of its SOA.
    pub soa: SoaReport,
    /// Its file, if that is held.
    pub held: Option<HeldOn>,
}

/// The fields of a SOA record (RFC 1035 §3.3.13). All but the serial are in seconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct SoaReport {
    /// The serial as served.
    pub serial: u32,
    /// TTL of the SOA record.
    pub ttl: u32,
    /// The time between two refreshes of a secondary.
    pub refresh: u32,
    /// The time before a failed refresh is repeated.
    pub retry: u32,
    /// The time after which a secondary stops answering.
    pub expire: u32,
    /// The upper bound of the negative TTL.
    pub minimum: u32,
}

/// The result of a wait.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct WaitReport {
    /// Whether the condition was met in time.
    pub reached: bool,
    /// The zone at that moment. `null` if this node does not have it.
    pub zone: Option<ZoneStatus>,
    /// A held file that prevents the condition, so that waiting is useless.
    #[serde(default)]
    pub held: Vec<HeldOn>,
    /// Live members that did not answer in time.
    #[serde(default)]
    pub silent: Vec<String>,
}

/// A zone was deleted on this node, and the others will follow.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Deleted {
    /// The zone.
    pub origin: Name,
    /// Its last serial. 0 if it was a secondary zone without content yet.
    pub serial: u32,
    /// Whether this node still serves it, because its disk is failing.
    pub still_served: bool,
    /// The command that restores it, on any node.
    #[serde(default)]
    pub restore: Option<String>,
    /// Why validating resolvers may fail to resolve its names now.
    #[serde(default)]
    pub warning: Option<String>,
}

/// A held file was approved or rejected.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct DecisionReport {
    /// The zone.
    pub origin: Name,
    /// The node that has the file.
    #[serde(default)]
    pub node: String,
    /// A description of the result.
    pub outcome: String,
    /// The warnings about the deletion of the zone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// The state of the cluster for users.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Overview {
    /// The state in one sentence.
    pub summary: String,
    /// Whether all nodes serve the same zones, and nothing needs attention.
    pub is_well: bool,
    /// Problems, without held files. The most urgent comes first.
    #[serde(default)]
    pub problems: Vec<Notice>,
    /// The same with the critical ones first, and with one entry for all members whose upstreams fail.
    #[serde(default)]
    pub ranked: Vec<Notice>,
    /// Warnings about zone files of this node that are served anyway.
    #[serde(default)]
    pub remarks: Vec<String>,
    /// The nodes whose own settings differ from the cluster's.
    #[serde(default)]
    pub settings: Vec<String>,
    /// The upstreams of this node that are used without DNSSEC validation, with the reasons.
    #[serde(default)]
    pub unvalidated: Vec<String>,
    /// The report of each live member about itself.
    pub health: BTreeMap<String, HealthReport>,
    /// The members that lack edits of a zone.
    #[serde(default)]
    pub lags: Vec<LagReport>,
    /// The holders of the service addresses.
    #[serde(default)]
    pub service: Vec<ServiceAddress>,
    /// The members that keep the cluster level from rising, until they are upgraded or removed.
    #[serde(default)]
    pub upgrade_waits_for: Vec<String>,
}

/// The edits that a member lacks.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct LagReport {
    /// The member's name.
    pub node: String,
    /// The zone.
    pub zone: Name,
    /// The number of edits. 0 if it is unknown.
    pub edits: u32,
    /// How long ago the first of them was made.
    pub seconds: u64,
}

/// A member's report about itself.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct HealthReport {
    /// The report.
    #[serde(flatten)]
    pub health: MemberHealth,
    /// Its response time, in microseconds. `null` for this node.
    pub latency_us: Option<u64>,
    /// When `queries` and `latency_us` were measured, in milliseconds since 1970. `null` if they are not known yet.
    #[serde(default)]
    pub measured_ms: Option<u64>,
    /// How far its clock is ahead of this node's, in milliseconds.
    #[serde(default)]
    pub clock_offset_ms: Option<i64>,
}
