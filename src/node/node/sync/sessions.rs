//! Sessions, in which this node fetches what it lacks from a peer: one for each peer, one request at a time.
//!
//! A session compares the versions of all zones, fetches the metazone if the peer's is newer, and then every listed zone
//! in which the peer is ahead: as batches, or as a whole state in chunks. It may end at any point without loss, because
//! everything applied so far stays, and the next session compares again.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use grapevine_replication::{IncarnationId, Summary};

use super::transfers::Partial;
use crate::node::RequestId;

/// The most sessions at once. Each may hold a zone's state in memory.
const MAX_SESSIONS: usize = 4;

/// The time without a response after which a request may be lost, although its timeout has not passed.
const STALLED: Duration = Duration::from_secs(1);

/// The plain payload of a response, or why there is none.
pub(super) type RequestResult = Result<Vec<u8>, String>;

/// One session.
#[derive(Debug, Default)]
pub(super) struct Session {
    pub(super) request: RequestId,
    /// When the request was sent.
    pub(super) sent: Duration,
    /// Whether the session replaces a stalled one. It is not replaced in turn, so that a slow peer can finish it.
    pub(super) is_retry: bool,
    /// Requests for the chunks after the one that is awaited, with the responses that came early.
    pub(super) ahead: VecDeque<(RequestId, Option<RequestResult>)>,
    pub(super) step: SessionStep,
    /// The versions that the peer has.
    pub(super) theirs: Vec<Summary>,
    /// Incarnations still to fetch.
    pub(super) todo: VecDeque<IncarnationId>,
    /// Incarnations of which this node has wrong content at the same version; see [`super::repair`].
    pub(super) repairs: VecDeque<IncarnationId>,
    /// Whether the listed zones have been compared, after the metazone.
    pub(super) compared: bool,
    /// Whether the peer has compared its zones with the cluster's, or has started the cluster.
    pub(super) initialised: bool,
    /// Whether something was left out, because too much waits for the disk.
    pub(super) is_partial: bool,
}

/// The response that a session waits for.
#[derive(Debug, Default)]
pub(super) enum SessionStep {
    /// All members that the peer knows.
    #[default]
    Roster,
    /// The versions of all zones.
    Summaries,
    /// The edits that this node lacks of these incarnations.
    Pull(Vec<IncarnationId>),
    /// An incarnation's state, to replace the one here.
    Repair(IncarnationId),
    /// A chunk of an incarnation's state.
    Chunks(Partial),
}

/// All sessions of a node.
#[derive(Debug, Default)]
pub(super) struct Sessions {
    active: BTreeMap<SocketAddr, Session>,
    /// Peers to ask as soon as there is room, or again when their session ends.
    waiting: BTreeSet<SocketAddr>,
    /// When a whole roster was last requested.
    pub(super) roster_asked: Option<Duration>,
}

impl Sessions {
    /// Whether a session with `peer` may begin now. If not, it is noted for later.
    pub(super) fn admit(&mut self, peer: SocketAddr) -> bool {
        let free = !self.active.contains_key(&peer) && self.active.len() < MAX_SESSIONS;
        if free {
            self.waiting.remove(&peer);
        } else {
            self.waiting.insert(peer);
        }
        free
    }

    /// The peer and the session that a response belongs to. The session is taken out.
    pub(super) fn take(&mut self, id: RequestId) -> Option<(SocketAddr, Session)> {
        self.active.extract_if(.., |_, session| session.request == id).next()
    }

    /// Takes out the session with `peer`. Its responses are ignored from now on.
    pub(super) fn cancel(&mut self, peer: SocketAddr) -> Option<Session> {
        self.active.remove(&peer)
    }

    /// Takes out the session with `peer` if its request seems lost. Chunks can take long, and are awaited.
    pub(super) fn cancel_stalled(&mut self, peer: SocketAddr, now: Duration) -> Option<Session> {
        let is_stalled =
            |it: &Session| !it.is_retry && it.sent + STALLED <= now && !matches!(it.step, SessionStep::Chunks(_));
        self.active.extract_if(peer..=peer, |_, session| is_stalled(session)).next().map(|(_, session)| session)
    }

    /// Keeps a response that came before its turn. Gives back any other.
    pub(super) fn set_aside(&mut self, id: RequestId, result: RequestResult) -> Option<RequestResult> {
        match self.active.values_mut().flat_map(|session| &mut session.ahead).find(|(ahead, _)| *ahead == id) {
            Some((_, early)) => {
                *early = Some(result);
                None
            }
            None => Some(result),
        }
    }

    /// Puts back a session that goes on.
    pub(super) fn put(&mut self, peer: SocketAddr, session: Session) {
        self.active.insert(peer, session);
    }

    /// Keeps at most this many waiting peers, and returns the others.
    pub(super) fn shorten_queue(&mut self, most: usize) -> BTreeSet<SocketAddr> {
        let first_skipped = self.waiting.iter().nth(most).copied();
        first_skipped.map_or_default(|first| self.waiting.split_off(&first))
    }

    /// The next waiting peer that has no session. It waits until [`Sessions::admit`] has room for it.
    pub(super) fn next_waiting(&self) -> Option<SocketAddr> {
        self.waiting.iter().copied().find(|peer| !self.active.contains_key(peer))
    }
}
