//! A node's slowly changing facts, which it gossips to all members. They never depend on the versions of zones.

use std::net::{IpAddr, SocketAddr};

use grapevine_configuration::blocking::ListState;
use grapevine_configuration::secondary::MirrorState;
use grapevine_configuration::service_address::{OtherMachine, RouterState, ServiceReport};
use grapevine_configuration::settings::NodeSetting;
use serde::{Deserialize, Serialize};

use super::held_file::HeldFile;
use crate::readiness::ReadinessState;

/// The site of all nodes without the setting `site`.
pub const DEFAULT_SITE: &str = "default";

/// The maximum length of a site or a release.
const MAX_WORD: usize = 63;

/// A node's report about itself. Later releases may append fields.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct NodeReport {
    /// Its site.
    pub site: String,
    /// Its software version.
    pub release: String,
    /// Retired, and empty. It keeps its place in the encoding.
    pub capabilities: Vec<String>,
    /// The start of its process, in milliseconds since 1970.
    pub started_ms: u64,
    /// How often its wall clock has jumped. Members then measure its offset again.
    pub clock_jumps: u32,
    /// Whether nothing in its details needs attention.
    pub is_healthy: bool,
    /// Whether the node gossips over TCP, because datagrams are dropped.
    pub uses_tcp: bool,
    /// The service addresses that it holds.
    pub held: Vec<IpAddr>,
    /// The service addresses that it announces to routers.
    pub announced: Vec<IpAddr>,
    /// The service addresses in its LANs.
    pub in_lan: Vec<IpAddr>,
    /// Whether the node is drained.
    pub is_drained: bool,
    /// Its upstreams, if it has a resolver.
    pub upstreams: Option<UpstreamFacts>,
    /// Counts the changes of the details.
    pub details_version: u64,
    /// `None` if they do not fit a datagram. Members then request them.
    pub details: Option<NodeDetails>,
    /// Whether the node is fit to serve. Gossip appends it to the other fields.
    #[serde(skip)]
    pub readiness: ReadinessState,
}

/// The facts that `status` shows about a node.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct NodeDetails {
    /// The addresses where it answers DNS.
    pub dns: Vec<SocketAddr>,
    /// Problems that keep it from doing its work, each with the remedy.
    pub problems: Vec<String>,
    /// Warnings about future problems.
    pub warnings: Vec<String>,
    /// Its held zone files.
    pub files: Vec<HeldFile>,
    /// The secondary zones that it could not refresh.
    pub mirrors: Vec<MirrorState>,
    /// The settings in which it does not follow the cluster.
    pub settings: Vec<NodeSetting>,
    /// The blocklists that it refreshes.
    pub lists: Vec<ListState>,
    /// Its part in holding the service addresses.
    pub service: ServiceReport,
    /// The machines outside the cluster that have one of its service addresses.
    pub other_machines: Vec<OtherMachine>,
    /// Its BGP sessions.
    pub routers: Vec<RouterState>,
}

impl NodeDetails {
    /// Whether nothing in them needs attention.
    pub fn is_healthy(&self) -> bool {
        let has_trouble = self.settings.iter().any(|setting| setting.problem.is_some())
            || self.lists.iter().any(|list| list.problem.is_some())
            || self.routers.iter().any(|router| router.session.problem.is_some())
            || self.service.addresses.iter().any(|state| state.is_near && state.problem.is_some());
        let counts =
            [self.problems.len(), self.warnings.len(), self.files.len(), self.mirrors.len(), self.other_machines.len()];
        !has_trouble && counts == [0; 5]
    }
}

/// The facts of a node that change too fast for a report.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NodeVitals {
    /// Its wall clock, in milliseconds since 1970.
    pub wall_ms: u64,
    /// The DNS queries that it has received since its start.
    pub queries: u64,
}

impl NodeReport {
    /// Whether the report's strings can be shown in tables and labels.
    pub fn is_valid(&self) -> bool {
        let is_word =
            |word: &String| (1..=MAX_WORD).contains(&word.len()) && word.bytes().all(|it| it.is_ascii_graphic());
        [&self.site, &self.release].into_iter().all(is_word)
    }

    /// Drops the details, or else an address. Returns whether there was any.
    pub fn shorten(&mut self) -> bool {
        self.details.take().is_some()
            || [&mut self.announced, &mut self.held, &mut self.in_lan].into_iter().any(|list| list.pop().is_some())
    }

    /// Whether this node may use the answers of another one, because both have the same upstreams.
    pub fn shares_upstreams_with(&self, other: &NodeReport) -> bool {
        self.upstreams.zip(other.upstreams).is_some_and(|(ours, theirs)| {
            let are_namesakes = ours.is_local && theirs.is_local && self.site != other.site;
            ours.fingerprint == theirs.fingerprint && !are_namesakes && (theirs.validates || !ours.validates)
        })
    }

    /// Why the node does not take a service address.
    pub fn address_problem(&self, address: IpAddr) -> Option<&str> {
        let states = &self.details.as_ref()?.service.addresses;
        states.iter().find(|state| state.address == address)?.problem.as_deref()
    }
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
