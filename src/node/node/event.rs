//! The interface between a node and the shell: everything that can happen to a node, and everything that it can ask
//! for.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::zone::{Name, Zone, ZoneSet};
use grapevine_membership::report::{NodeReport, WriteFailure};
use grapevine_replication::{FoundVersion, VersionName, Write};

use super::version_search::{SearchResult, VersionSearch};
use super::{Applied, Command, CommandError, NoVersion};
use crate::inquiry::{AskError, Inquiry, Reply};

/// Identifies a command until [`Effect::Done`], an inquiry until [`Effect::Inquired`], or a search for a version until
/// [`Effect::VersionFound`]. The shell chooses it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Ticket(pub u64);

/// Identifies a request to a peer until its [`Event::Response`]. The node chooses it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct RequestId(pub u64);

impl RequestId {
    const INQUIRY: u64 = 1 << 62;

    pub(super) fn for_inquiry(self) -> RequestId {
        RequestId(self.0 | RequestId::INQUIRY)
    }

    /// Whether the request is an inquiry. Inquiries have a budget of their own, so that they never delay replication.
    pub fn is_inquiry(self) -> bool {
        self.0 & RequestId::INQUIRY != 0
    }
}

/// Identifies an [`Effect::Persist`] until its [`Event::Persisted`]. The node chooses it. Results come in the order of
/// the effects.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct PersistId(pub u64);

/// Identifies a request of a peer until [`Effect::Respond`]. The shell chooses it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct InboundId(pub u64);

/// Identifies an [`Effect::ReadVersion`] until its [`Event::VersionRead`]. The node chooses it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SearchId(pub u64);

/// Something that happened.
#[derive(Clone, Debug)]
pub enum Event {
    /// The time of [`super::Node::next_deadline`] has come, or the node starts.
    Tick,
    /// An authentic datagram has arrived.
    Datagram {
        /// The sender's gossip address as the socket saw it.
        from: SocketAddr,
        /// The plain payload.
        payload: Vec<u8>,
    },
    /// A peer has sent a request over a stream.
    Request {
        /// Identifies the answer.
        inbound: InboundId,
        /// The plain payload.
        payload: Vec<u8>,
    },
    /// A request of this node was answered, or failed.
    Response {
        /// Which request.
        id: RequestId,
        /// The plain payload, or why there is none.
        result: Result<Vec<u8>, String>,
    },
    /// Sends a request to another member. It is answered with [`Effect::Inquired`].
    Inquire {
        /// Identifies the answer.
        ticket: Ticket,
        /// The member's gossip address.
        to: SocketAddr,
        /// The request.
        inquiry: Inquiry,
    },
    /// The shell answers another member's [`Effect::Inquiry`].
    Reply {
        /// Which request.
        inbound: InboundId,
        /// The answer.
        reply: Reply,
    },
    /// A user or a tool requests a change on this node.
    Command {
        /// Identifies the answer.
        ticket: Ticket,
        /// The change.
        command: Command,
    },
    /// The store has written an [`Effect::Persist`], or could not.
    Persisted {
        /// Which writes.
        id: PersistId,
        /// After `Ok` all of the writes are on disk, after an error none.
        result: Result<(), WriteFailure>,
    },
    /// Someone needs an older version of a zone. It is answered with [`Effect::VersionFound`].
    FindVersion {
        /// Identifies the answer.
        ticket: Ticket,
        /// The zone.
        zone: Name,
        /// The version.
        wanted: VersionName,
    },
    /// A search of the history has ended.
    VersionRead {
        /// Which search.
        id: SearchId,
        /// Its result.
        result: SearchResult,
    },
    /// The same zones as in the [`Event::Files`] that follows. They are only served, so that the first answer does not wait for
    /// the checks and digests of their import.
    FilesPreview(Vec<Zone>),
    /// The zone files were read for the first time. The node starts a cluster with them, or offers them to its cluster. The
    /// version of each is that in its file's marker, if it has one.
    Files(Vec<Zone>),
    /// The names of the seeds were resolved again.
    Seeds {
        /// Their gossip addresses.
        addresses: Vec<SocketAddr>,
        /// Whether the machine has a network, and every name has resolved.
        are_all: bool,
    },
    /// A node has announced this gossip address to the LAN.
    Discovered(SocketAddr),
    /// This node has another gossip address.
    Moved(SocketAddr),
    /// Why this node lacks the gossip address that its settings describe, if it does.
    AddressProblem(Option<String>),
    /// Members that stay away for this time are no longer missed.
    AbsenceTimeout(Option<Duration>),
    /// The shell uses the cluster's settings. See [`super::Node::await_settings`].
    SettingsApplied,
    /// The present facts about this node, for its members.
    Report(Box<NodeReport>),
    /// The daemon is about to stop, so the node leaves the cluster.
    Leave,
}

/// A request to the shell.
#[derive(Clone, Debug)]
pub enum Effect {
    /// Seal and send one datagram.
    SendDatagram {
        /// A gossip address.
        to: SocketAddr,
        /// The plain payload, small enough for one packet once sealed.
        payload: Vec<u8>,
    },
    /// Send a datagram over a stream, because UDP does not or may not work. It arrives as [`Event::Datagram`], or is lost.
    SendByStream {
        /// A gossip address.
        to: SocketAddr,
        /// The plain payload.
        payload: Vec<u8>,
    },
    /// Announce this node's gossip address to its LAN. Other nodes get it as [`Event::Discovered`].
    Multicast,
    /// Send a request over a stream and report back with [`Event::Response`], within [`super::REQUEST_TIMEOUT`].
    SendRequest {
        /// Identifies the result.
        id: RequestId,
        /// A gossip address.
        to: SocketAddr,
        /// The plain payload, of any size up to [`grapevine_dns::codec::MAX_DECODED`].
        payload: Vec<u8>,
    },
    /// Answer a peer's request.
    Respond {
        /// Which request.
        inbound: InboundId,
        /// The plain payload.
        payload: Vec<u8>,
    },
    /// Answer a request of another member, with [`Event::Reply`].
    Inquiry {
        /// Identifies the answer.
        inbound: InboundId,
        /// The request.
        inquiry: Inquiry,
    },
    /// The answer of another member to an [`Event::Inquire`].
    Inquired {
        /// Which inquiry.
        ticket: Ticket,
        /// The answer, or why there is none.
        result: Result<Reply, AskError>,
    },
    /// Store these writes, all or none, after all earlier ones, and report back with [`Event::Persisted`].
    Persist {
        /// Identifies the result.
        id: PersistId,
        /// The writes.
        writes: Vec<Write>,
    },
    /// Run this search in the store's history, in the background, and report back with [`Event::VersionRead`].
    ReadVersion {
        /// Identifies the result.
        id: SearchId,
        /// The search.
        search: VersionSearch,
    },
    /// The answer to an [`Event::FindVersion`].
    VersionFound {
        /// Which request.
        ticket: Ticket,
        /// The version.
        result: Result<Arc<FoundVersion>, NoVersion>,
    },
    /// Serve these zones from now on.
    Publish(Arc<ZoneSet>),
    /// The newest metazone, which is not served because the disk refuses it. Its revocations apply anyway.
    UnstoredMetazone(Arc<Zone>),
    /// A command is finished.
    Done {
        /// Which command.
        ticket: Ticket,
        /// Its result.
        result: Result<Applied, CommandError>,
    },
    /// Tell the operator something.
    Report {
        /// How urgent it is.
        severity: Severity,
        /// The text of the report.
        message: String,
    },
    /// Count an authentic message that was not understood and was dropped.
    Malformed,
    /// Count a serial that stood for two contents during concurrent edits.
    Ambiguous {
        /// The zone.
        zone: Name,
        /// The serial as served.
        serial: u32,
    },
    /// Count batches of other nodes that were applied.
    Merged {
        /// How many.
        batches: u64,
    },
}

/// How urgent a report is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Severity {
    /// Good to know.
    Info,
    /// Something is degraded.
    Warn,
    /// An operator must act.
    Error,
}
