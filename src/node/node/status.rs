//! The status of a node, its members and its zones.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use grapevine_configuration::system_tables::{LEVEL, LOWEST_LEVEL};
use grapevine_dns::zone::Name;
use grapevine_membership::readiness::Readiness;
use grapevine_membership::report::{DEFAULT_SITE, DiskFault, NodeReport};
use grapevine_membership::swim::MemberState;
use serde::{Deserialize, Serialize};

/// The status of a node, its members and its zones at one moment.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "View")]
pub struct NodeStatus {
    /// This node's name.
    pub name: String,
    /// Its cluster's name.
    pub cluster: String,
    /// Its gossip address.
    pub gossip: SocketAddr,
    /// Its generation: unix milliseconds of its start, or more.
    pub generation: u64,
    /// Its actor, in hex, if it has made an edit.
    pub actor: Option<String>,
    /// Whether the node has joined its cluster's zones or started a cluster. Until then it answers from its own files.
    pub initialised: bool,
    /// Whether the node is fit to serve.
    #[serde(default)]
    pub readiness: Readiness,
    /// Whether the node has compared its zones with a member's since it started.
    pub synced: bool,
    /// Whether the node has just restarted, and does not know yet which members are down.
    #[serde(default)]
    pub rejoining: bool,
    /// Problems that keep the node from doing its work, each with the remedy.
    #[serde(default)]
    pub problems: Vec<String>,
    /// Why its disk refuses writes, if it does. The JSON has this in `problems`.
    #[serde(skip)]
    pub disk_fault: Option<DiskFault>,
    /// The cluster level. It rises when all members support a higher one.
    #[serde(default = "lowest_level")]
    pub level: u8,
    /// Faults that the node works around, each with the remedy.
    #[serde(default)]
    pub warnings: Vec<String>,
    /// Its local health score (Lifeguard), from 0 to 8. Above 0 it has missed answers, and probes more slowly.
    #[serde(default)]
    pub health_score: u32,
    /// The moment of this status, in milliseconds since 1970.
    pub at_ms: u64,
    /// All known members by name, this node included.
    pub members: Vec<MemberStatus>,
    /// All zones by origin.
    pub zones: Vec<ZoneStatus>,
}

impl NodeStatus {
    /// The members that keep the cluster level from rising, also if they are down or stopped.
    pub fn upgrade_waits_for(&self) -> impl Iterator<Item = &MemberStatus> {
        let active = self.members.iter().filter(|member| member.state.is_active());
        active.chain(self.missing()).filter(|member| self.level < LEVEL && member.protocol < LEVEL)
    }

    /// The names of the members that are alive and not suspected, this node included.
    pub fn names_alive(&self) -> impl Iterator<Item = &str> {
        let alive = self.members.iter().filter(|member| member.this_node || member.state == MemberState::Alive);
        alive.map(|member| member.name.as_str())
    }

    /// The members that are away and should return: nobody told the cluster to forget them, their absence has not timed
    /// out, and they are at no other address.
    pub fn missing(&self) -> impl Iterator<Item = &MemberStatus> {
        let is_here = |name: &str| self.members.iter().any(|member| member.state.is_active() && member.name == name);
        let away = self
            .members
            .iter()
            .filter(|member| !member.state.is_active() && !member.is_forgotten() && !member.timed_out);
        // A name can have had several addresses.
        let mut names = BTreeSet::new();
        away.filter(move |member| !is_here(&member.name) && names.insert(&member.name))
    }
}

/// One member.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "MemberView")]
pub struct MemberStatus {
    /// Its name.
    pub name: String,
    /// Its gossip address.
    pub gossip: SocketAddr,
    /// Its state as this node sees it.
    pub state: MemberState,
    /// The beginning of this state, in milliseconds since 1970. 0 if a user told the cluster to forget the member.
    pub since_ms: u64,
    /// Whether the member has been away for longer than `gossip.absence-timeout`, and so is no longer missed.
    #[serde(default)]
    pub timed_out: bool,
    /// Whether this is the node whose status it is.
    pub this_node: bool,
    /// Whether the member is known to serve the same version of every zone as this node.
    pub in_sync: bool,
    /// Its site.
    #[serde(default = "default_site")]
    pub site: String,
    /// The highest cluster level that it is known to support.
    #[serde(default = "lowest_level")]
    pub protocol: u8,
    /// Its latest report.
    #[serde(skip)]
    pub report: Option<Arc<NodeReport>>,
}

fn lowest_level() -> u8 {
    LOWEST_LEVEL
}

fn default_site() -> String {
    DEFAULT_SITE.to_owned()
}

impl MemberStatus {
    /// Another member, without a report, that is not known to serve the same as this node.
    pub fn new(name: String, gossip: SocketAddr, state: MemberState, since_ms: u64) -> MemberStatus {
        MemberStatus {
            name,
            gossip,
            state,
            since_ms,
            timed_out: false,
            this_node: false,
            in_sync: false,
            site: default_site(),
            protocol: LOWEST_LEVEL,
            report: None,
        }
    }

    /// The same member with its report.
    pub fn with_report(self, report: Option<Arc<NodeReport>>) -> MemberStatus {
        MemberStatus { site: report.as_ref().map_or(self.site, |report| report.site.clone()), report, ..self }
    }

    /// Whether a user told the cluster to forget the member.
    pub fn is_forgotten(&self) -> bool {
        self.state == MemberState::Left && self.since_ms == 0
    }
}

/// One zone.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "ZoneView")]
pub struct ZoneStatus {
    /// Its origin.
    pub origin: Name,
    /// The serial as served.
    pub serial: u32,
    /// The number of records served, the SOA included.
    pub records: usize,
    /// The digest of its live content, in hex. Empty while this node has an edit that is not on its disk, and so not
    /// served, yet.
    pub digest: String,
    /// The short hash of its version vector, in hex, as in the marker of its file.
    pub version: String,
    /// Its incarnation, in hex.
    pub incarnation: String,
    /// The number of live members that serve the same version as this node, itself included.
    pub same_on: usize,
    /// The number of live members, this node included.
    pub live: usize,
    /// The number of live records that are not served because others exclude them (CNAME beside other data).
    pub shadowed: usize,
    /// The number of names and types for which several clients stated different records at the same time, and about which
    /// nobody has decided since.
    #[serde(default)]
    pub contested: usize,
    /// The number of declared records that were removed by hand since the last deployment. 0 for a zone that was never
    /// deployed.
    pub drift: usize,
    /// The number of other incarnations of this name, which are kept but not served.
    pub conflicts: usize,
    /// The number of edits by other nodes that this node cannot apply. Its zone is not up to date then.
    pub quarantined: usize,
    /// The number of serials that stood for two contents during concurrent edits, since the node started.
    pub ambiguous: u64,
    /// Whether the zone is signed elsewhere. Then it is replaced as a whole, and its records cannot be edited here.
    pub signed: bool,
    /// Whether the zone is a secondary zone. Then its records cannot be edited here either.
    #[serde(default)]
    pub mirrored: bool,
    /// Whether only the clients that a rule allows can query the zone.
    #[serde(default)]
    pub private: bool,
    /// Whether the zone is served from this node's file and not replicated yet.
    pub provisional: bool,
    /// Whether this node has heard no other member for longer than the zone's SOA EXPIRE.
    pub stale: bool,
}
