//! Requests between members, and their replies. The position of a variant is its encoding, so retired ones stay.

use std::net::IpAddr;

use grapevine_answering::querylog::{FoundQueries, QuerySearch};
use grapevine_answering::resolution::{OutsideQuestion, SharedAnswer};
use grapevine_configuration::access::{CredentialUse, RefusedAttempts, Removal, Revocations};
use grapevine_configuration::blocking::ListState;
use grapevine_configuration::devices::Sighting;
use grapevine_configuration::encryption::KeyChange;
use grapevine_configuration::secondary::MirrorState;
use grapevine_configuration::service_address::{Drain, Impairment, OtherMachine, RouterSession, ServiceReport};
use grapevine_configuration::settings::NodeSetting;
use grapevine_configuration::users::FailedLogins;
use grapevine_dns::zone::{Name, RecordType};
use grapevine_membership::report::{HeldFile, MemberHealth, NodeReport, NodeVitals, OwnAnswer};
use serde::{Deserialize, Serialize};

use super::edits::{EditId, KnownEdit};

/// A request to one member.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Inquiry {
    /// The list of held zone files.
    Held,
    /// Read the file of this zone now, and answer once all complete saves are accepted or held.
    Settle(Name),
    /// The served version of this zone.
    Served(Name),
    /// Accept the held file of this zone as it is.
    Approve {
        /// The zone.
        zone: Name,
        /// Whether the zone may be deleted on every node. Approving a missing file does that.
        may_delete: bool,
    },
    /// Write the served zone back into its held file.
    Reject(Name),
    /// Retired.
    Resolve(OutsideQuestion),
    /// Remove the answers about names at or below this one from the cache.
    Flush(Name),
    /// The secondary zones that the member could not refresh.
    Mirrors,
    /// Retired.
    Health,
    /// The member's answer to a DNS query, as its clients get it.
    Ask(Name, RecordType),
    /// Change the cluster's keys.
    ChangeKeys(KeyChange),
    /// Details of edits that the asking member does not have in its history.
    Edits {
        /// The zone.
        zone: Name,
        /// The edits.
        wanted: Vec<EditId>,
    },
    /// The edit that led to this serial on the member.
    EditWithSerial {
        /// The zone.
        zone: Name,
        /// The serial as served.
        serial: u32,
    },
    /// The member's wall clock.
    Clock,
    /// The settings that the cluster can have, as the member uses them.
    Settings,
    /// The states of the blocklists that the member refreshes.
    Lists,
    /// The member's part in holding the service addresses.
    Service,
    /// The member's answer to a DNS query, as this client gets it.
    AskAs {
        /// The name.
        name: Name,
        /// The type.
        rtype: RecordType,
        /// The client's address.
        client: IpAddr,
    },
    /// Retired.
    OtherMachines,
    /// Retired.
    Abilities,
    /// When the member last accepted each token, key and rule.
    CredentialUses,
    /// The attempts that the member refused.
    RefusedAttempts,
    /// The devices that the member knows.
    Devices,
    /// Devices that the asking member has just seen.
    SeenDevices(Vec<Sighting>),
    /// Retired.
    Queries(QuerySearch),
    /// The member's statistics of the queries that such a search would find, without its limit.
    Figures(QuerySearch),
    /// The wrong passwords that the member has refused recently.
    FailedLogins {
        /// The client.
        client: IpAddr,
        /// The name of the user.
        name: String,
    },
    /// Hand over the member's service addresses, or take some again.
    Drain(bool),
    /// Retired.
    Routers,
    /// Whether the member goes on announcing these service addresses for ten seconds, whatever happens to it.
    Stay(Vec<IpAddr>),
    /// The host names and addresses of the member's console.
    ConsoleHosts,
    /// Refuse these credentials and sessions from now on, even if that cannot be stored.
    Revoke(Revocations),
    /// Store a revocation that the disk of the requesting member refuses.
    Remove {
        /// The revocation.
        removal: Removal,
        /// The author, for the history.
        who: String,
    },
    /// The member's present report, with all details.
    Report,
    /// The member's clock and its number of queries.
    Vitals,
    /// Drain the member with these options.
    DrainWith(Drain),
    /// Resolve a name from the member's cache or upstreams, if it has the same upstreams for the name.
    ResolveWith {
        /// The request.
        question: OutsideQuestion,
        /// The fingerprint of the upstreams.
        upstreams: u64,
        /// Whether the upstreams fail for the requesting member, which then has no other source.
        is_relay: bool,
    },
    /// Send a query to the member's default upstreams now.
    TestUpstreams,
    /// Like `Stay`, from a node with this impairment. The member need only be better than that.
    StayFor(Vec<IpAddr>, Impairment),
    /// Check new service addresses against the member's interfaces and LANs.
    TryAddresses(Vec<IpAddr>),
    /// The change with this id in the member's history, or without one its newest change by a user.
    Change(Option<String>),
    /// All entries of a change in the member's history.
    WholeChange(ChangeName),
    /// The name of a [`NamedRequest`](super::NamedRequest), and the request as JSON.
    Named(String, String),
}

/// The cluster-wide name of a change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum ChangeName {
    /// Its id.
    Id(String),
    /// The id of its set. It means the newest set with that id.
    Set(String),
}

/// The answer to an [`Inquiry`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Reply {
    /// The files that are held.
    Held(Vec<HeldFile>),
    /// No save is waiting any more. Contains the file if it is held.
    Settled(Option<HeldFile>),
    /// The served version, if the zone is served.
    Served(Option<ServedVersion>),
    /// The outcome of a decision about a held file.
    Decided(DecisionOutcome),
    /// The answer about another zone, if the member has a resolver and found one.
    Resolved(Option<SharedAnswer>),
    /// The number of answers that were removed.
    Flushed(u64),
    /// The zones that were not refreshed.
    Mirrors(Vec<MirrorState>),
    /// The member's report about itself.
    Health(MemberHealth),
    /// The member's answer to a DNS query.
    Asked(OwnAnswer),
    /// Whether the keys were changed, or why not.
    KeysChanged(Result<(), String>),
    /// The edits that the member knows.
    Edits(Vec<KnownEdit>),
    /// The member's wall clock, in milliseconds since 1970.
    Clock(u64),
    /// The settings that the cluster can have, except those with their default values.
    Settings(Vec<NodeSetting>),
    /// The states of its blocklists.
    Lists(Vec<ListState>),
    /// Its part in holding the service addresses.
    Service(ServiceReport),
    /// The machines outside the cluster that have an address of the member.
    OtherMachines(Vec<OtherMachine>),
    /// Retired.
    Abilities(Vec<String>),
    /// The last use of each token, key and rule.
    CredentialUses(Vec<CredentialUse>),
    /// The refused attempts.
    RefusedAttempts(Vec<RefusedAttempts>),
    /// The devices that it knows, and what keeps it from seeing more.
    Devices {
        /// The addresses with their devices.
        seen: Vec<Sighting>,
        /// The problems, each with the remedy.
        problems: Vec<String>,
    },
    /// It has noted the devices.
    SeenDevices,
    /// Retired.
    Queries(FoundQueries),
    /// The statistics, encoded by `queries::NodeFigures`.
    Figures(#[serde(with = "serde_bytes")] Vec<u8>),
    /// The wrong passwords for this client and this name.
    FailedLogins(FailedLogins),
    /// Whether the member does so, or why not.
    Drained(Result<(), String>),
    /// The sessions.
    Routers(Vec<RouterSession>),
    /// Whether the member promises to keep announcing the service addresses.
    Stays(bool),
    /// The host names and addresses of its console.
    ConsoleHosts(Vec<String>),
    /// The member refuses the credentials and sessions.
    Revoked,
    /// The revocations that the member has stored, or the error.
    Removed(Result<Revocations, String>),
    /// Its report.
    Report(Box<NodeReport>),
    /// Its clock and its number of queries.
    Vitals(NodeVitals),
    /// Whether an upstream has answered.
    UpstreamsTested(bool),
    /// Why one of the addresses cannot be a service address.
    AddressesTried(Result<(), String>),
    /// The change, if the history has it.
    Change(Option<ChangeOutline>),
    /// The encoded entries, if the history has all of them.
    WholeChange(Option<Vec<u8>>),
    /// The response to a named request as JSON. `None` if the member does not know the request.
    Named(Option<String>),
}

/// A change in a member's history, for comparison with this node's.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ChangeOutline {
    /// Its cluster-wide id.
    pub id: String,
    /// When it was made, by its author's clock, in milliseconds since 1970.
    pub made_ms: u64,
    /// A hash of the edits that belong to it.
    pub digest: [u8; 16],
}

/// The outcome of a decision about a held file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum DecisionOutcome {
    /// It was executed. Contains a description of the result.
    Done(String),
    /// It was not executed. Contains the reason.
    Refused(String),
    /// The file is missing, so approving it would delete the zone on every node, and that was not allowed.
    WouldDelete,
}

/// Identifies one version of a zone. A deleted zone that was created again can have the same version with another
/// serial.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ServedVersion {
    /// The serial as served.
    pub serial: u32,
    /// The short hash of the version vector.
    pub version: [u8; 8],
}

/// Why a request to a member has no response. Except for `Unsupported`, the member may have executed it.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum AskError {
    /// One of the two releases does not know the request or its response. That is normal during an upgrade.
    #[error("it runs another version of grapevine, which does not know this request")]
    Unsupported,
    /// The time limit has passed.
    #[error("no answer in time")]
    TimedOut,
    /// The connection failed, for this reason.
    #[error("{0}")]
    Connection(String),
    /// This node is shutting down.
    #[error("the node is stopping")]
    Stopping,
}
