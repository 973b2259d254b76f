//! The versions of the other members' zones, as far as this node knows them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use grapevine_replication::{ChangeNumber, Digest, IncarnationId, Replica, Summary, VersionHash, ZoneState};

use super::tally::Tally;
use crate::node::recent_roots::RecentRoots;

/// The zones of one member, as it last reported them.
#[derive(Clone, Debug, Default)]
pub(in crate::node) struct Peer {
    /// The digest over all zones that it serves.
    pub(in crate::node) root: Option<Digest>,
    /// Whether the peer has compared its zones with the cluster's, or has started the cluster.
    pub(in crate::node) initialised: bool,
    /// Whether the peer has reported a digest that this node has had, so that this node had all its edits then.
    pub(in crate::node) has_been_equal: bool,
    /// Its version of each zone at the last session.
    zones: BTreeMap<IncarnationId, PeerZone>,
    /// The member has reported the digest that this node had after this change. `None` if `zones` is newer.
    same_after: Option<ChangeNumber>,
    /// This node's digest at the time when the member reported one that this node never had.
    pub(super) differed_from: Option<Digest>,
    /// When a session with it last began.
    pub(in crate::node) asked: Option<Duration>,
    /// Whether the next session should compare the rosters.
    pub(super) is_roster_wanted: bool,
}

/// A member's version of one zone.
#[derive(Clone, Copy, Debug)]
struct PeerZone {
    version: VersionHash,
    digest: Digest,
    /// Whether the member serves it. It does not serve what it cannot store.
    is_served: bool,
}

/// The peers by gossip address.
#[derive(Clone, Debug, Default)]
pub(in crate::node) struct Peers {
    all: BTreeMap<SocketAddr, Peer>,
    /// Follows the digests of the peers.
    pub(super) tally: Option<Tally>,
}

impl Peers {
    pub(in crate::node) fn get(&self, addr: SocketAddr) -> Option<&Peer> {
        self.all.get(&addr)
    }

    pub(in crate::node) fn entry(&mut self, addr: SocketAddr) -> &mut Peer {
        self.all.entry(addr).or_default()
    }

    /// Forgets a member that went, or that comes back.
    pub(in crate::node) fn forget(&mut self, addr: SocketAddr) {
        self.all.remove(&addr);
        self.tally.iter_mut().for_each(|tally| tally.note(addr, None));
    }

    /// Notes a member's digest. `own` has this node's recent digests.
    pub(in crate::node) fn note(&mut self, addr: SocketAddr, root: Digest, initialised: bool, own: &RecentRoots) {
        let peer = self.entry(addr);
        let same_after = own.find(root);
        peer.same_after = same_after.or(peer.same_after);
        peer.has_been_equal |= same_after.is_some();
        peer.differed_from = own.newest().filter(|_| same_after.is_none());
        peer.root = Some(root);
        peer.initialised = initialised;
        self.tally.iter_mut().for_each(|tally| tally.note(addr, Some(root)));
    }

    /// Notes a member's versions, and which of them it does not serve yet.
    pub(in crate::node) fn note_zones(&mut self, addr: SocketAddr, zones: &[Summary], unserved: &[IncarnationId]) {
        let unserved: BTreeSet<&IncarnationId> = unserved.iter().collect();
        let held = |zone: &Summary| {
            let is_served = !unserved.contains(&zone.incarnation);
            (zone.incarnation, PeerZone { version: zone.version.hash(), digest: zone.digest, is_served })
        };
        let peer = self.entry(addr);
        peer.zones = zones.iter().map(held).collect();
        peer.same_after = None;
    }

    /// Whether a member is known to serve the version of a zone that the replica has. Equal content would not prove it: a zone
    /// may return to an earlier content while the member serves a version in between.
    pub(in crate::node) fn serves(&self, addr: SocketAddr, zone: &ZoneState, replica: &Replica) -> bool {
        let Some(peer) = self.get(addr) else { return false };
        let is_same = |held: &PeerZone| held.is_served && held.version == zone.version().hash();
        peer.same_after.is_some_and(|change| replica.is_unchanged_since(zone, change))
            || peer.zones.get(&zone.incarnation()).is_some_and(is_same)
    }

    /// A member's version of a zone and the digest of its content, at the last session.
    pub(in crate::node) fn zone(&self, addr: SocketAddr, zone: IncarnationId) -> Option<(VersionHash, Digest)> {
        self.get(addr)?.zones.get(&zone).map(|held| (held.version, held.digest))
    }
}
