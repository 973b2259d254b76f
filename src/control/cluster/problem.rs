//! The problems that `status` reports, as data. The web console words them itself, and offers their remedies.

use std::net::IpAddr;

use grapevine_configuration::cluster_state::{ZoneKind, ZoneOperation};
use grapevine_dns::zone::Name;
use grapevine_io::host::wall_ms;
use serde::{Deserialize, Serialize};

use crate::api::Caller;

/// A problem of the cluster.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Notice {
    /// The problem and its remedy, as `status` prints them.
    pub text: String,
    /// The same as data. Its kind is a code that later releases keep.
    pub problem: Problem,
    /// The zone or the name that it concerns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<Name>,
    /// The callers that see it. The others see only the number of such problems.
    #[serde(default)]
    pub audience: Audience,
    /// Whether clients get no answers, or a node cannot do its work.
    #[serde(default)]
    pub is_critical: bool,
}

impl Notice {
    /// The same notice for callers with the scope `read` only.
    pub fn restricted(self) -> Notice {
        Notice { audience: Audience::Read, ..self }
    }

    /// The same notice about a zone or a name. The names of overlays, lists and groups reveal the configuration.
    pub fn about(self, subject: &Name) -> Notice {
        let is_public = ZoneKind::of_name(subject).allows(ZoneOperation::ListPublicly);
        let audience = if is_public { self.audience } else { self.audience.max(Audience::Zone) };
        Notice { subject: Some(subject.clone()), audience, ..self }
    }
}

/// The callers that may see a problem or a warning.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Audience {
    /// Every caller.
    #[default]
    Public,
    /// Callers that may read the zone that is its subject.
    Zone,
    /// Callers with the scope `read`.
    #[serde(other)]
    Read,
}

impl Audience {
    pub(crate) fn includes(self, caller: &Caller) -> bool {
        self == Audience::Public || !caller.is_public_reader()
    }
}

/// The kind of a problem, with its subject. Times are in milliseconds since 1970.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Problem {
    /// No upstream of these members responds. `cause` has the failure of each.
    ResolutionFailing { nodes: Vec<String>, cause: String },
    /// A member has failed.
    MemberDown { node: String, since_ms: u64 },
    /// A member was stopped.
    MemberStopped { node: String, since_ms: u64 },
    /// A member is alive, but does not respond over TCP.
    MemberUnreachable { node: String },
    /// A member reports a problem of its machine or its configuration file.
    OfMember { node: String, reason: String },
    /// A member is drained on purpose.
    Drained { node: String },
    /// No node holds a service address.
    AddressUnheld { address: IpAddr },
    /// A member lacks edits of a zone. Their number is 0 if it is unknown.
    Lag { node: String, zone: Name, edits: u32 },
    /// Concurrent edits of a zone need a decision.
    Conflicts { zone: Name },
    /// Users have removed records that a deployment declared.
    Drift { zone: Name, records: usize },
    /// Edits of other nodes cannot be applied to a zone.
    Quarantined { zone: Name, edits: usize },
    /// No member was reachable for longer than a zone's EXPIRE.
    Stale { zone: Name },
    /// A zone has no NS record.
    NoNameServer { zone: Name },
    /// The signed zone `parent` lacks an NS record for `zone`. `server` is a suitable one.
    MissingDelegation { zone: Name, parent: Name, server: Name },
    /// The TSIG key for NOTIFY messages to a secondary does not exist.
    MissingKey { key: Name, secondary: String },
    /// A blocklist cannot be refreshed. `read_ms` is its last download.
    ListFailing { list: String, reason: String, read_ms: Option<u64> },
    /// An address of a name fails its health check.
    AddressDown { name: Name, address: IpAddr, since_ms: u64, reason: String },
    /// None of the regular addresses of a checked name works. `is_down` if no backup works either.
    NameDown { name: Name, is_down: bool },
    /// The signatures of a zone expire soon, or have expired. `is_own` if the cluster signs it.
    SignaturesExpire { zone: Name, at_ms: u64, is_own: bool },
    /// These members run an older version than `newest`.
    MixedVersions { newest: String, nodes: Vec<String> },
    /// A network is in two views, and the first one applies.
    ViewOverlap { network: String, view: String, other: String },
    /// The records of a zone for a view are not served.
    ViewUnserved { zone: Name, reason: String },
    /// A local name has a CNAME record beside another record.
    LocalConflict { name: Name },
    /// A node of another cluster holds a service address too.
    ForeignHolder { address: IpAddr, machine: String },
    /// The caller may not see this number of problems.
    Hidden { count: usize },
    /// Another problem of health checks.
    Checks,
    /// Another problem of views.
    Views,
    /// Another problem of local names.
    LocalNames,
    /// Another problem of zones, such as their aliases, primaries or signatures.
    Zones,
    /// Another problem of devices.
    Devices,
    /// Another problem of members, service addresses or settings. It also stands for the kinds of later releases.
    #[serde(other)]
    Cluster,
}

impl Problem {
    /// The notice with this text.
    pub fn says(self, text: String) -> Notice {
        let subject = self.subject().cloned();
        let is_critical = match self {
            Problem::ResolutionFailing { .. } | Problem::AddressUnheld { .. } => true,
            Problem::NameDown { is_down, .. } => is_down,
            Problem::SignaturesExpire { at_ms, .. } => at_ms <= wall_ms(),
            _ => false,
        };
        let notice = Notice { text, problem: self, subject: None, audience: Audience::Public, is_critical };
        subject.iter().fold(notice, Notice::about)
    }

    fn subject(&self) -> Option<&Name> {
        match self {
            Problem::Lag { zone, .. }
            | Problem::Conflicts { zone }
            | Problem::Drift { zone, .. }
            | Problem::Quarantined { zone, .. }
            | Problem::Stale { zone }
            | Problem::NoNameServer { zone }
            | Problem::MissingDelegation { zone, .. }
            | Problem::SignaturesExpire { zone, .. }
            | Problem::ViewUnserved { zone, .. } => Some(zone),
            Problem::AddressDown { name, .. } | Problem::NameDown { name, .. } | Problem::LocalConflict { name } => {
                Some(name)
            }
            _ => None,
        }
    }

    /// One notice for each text.
    pub fn says_all(self, texts: impl IntoIterator<Item = String>) -> impl Iterator<Item = Notice> {
        texts.into_iter().map(move |text| self.clone().says(text))
    }
}
