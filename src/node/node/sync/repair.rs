//! Repairs a zone whose content differs between nodes at the same version. That happens only if memory or a disk
//! failed.
//!
//! First the running digest is checked against the content. If the contents do differ, the content of most live members
//! is right, and the others fetch it whole. That is decided only when the content of every live member at that version
//! is known, so that a wrong one does not win for lack of witnesses.

use std::collections::VecDeque;
use std::net::SocketAddr;

use grapevine_replication::{Digest, IncarnationId, Summary};

use super::Synchronisation;
use crate::node::Severity;
use crate::node::state::NodeState;

impl Synchronisation {
    /// The zones whose content here is wrong: the peer has another content at the same version, and so do most members.
    pub(super) fn diverged_from(&self, state: &mut NodeState, theirs: &[Summary]) -> VecDeque<IncarnationId> {
        let mut wrong = VecDeque::new();
        for theirs in theirs {
            let Some(mine) = state.replica.get(theirs.incarnation) else { continue };
            if *mine.state().version() != theirs.version || mine.state().digest() == theirs.digest {
                continue;
            }
            let zone = mine.state().zone().clone();
            if !state.replica.recount(theirs.incarnation) {
                let message = format!("zone {zone}: its running digest was wrong and is corrected; this is a bug");
                state.out.report(Severity::Error, message);
                continue;
            }
            let message = format!("zone {zone}: content differs from a member's at the same version");
            state.out.report_once(Severity::Error, message);
            if self.is_outvoted(state, theirs) {
                wrong.push_back(theirs.incarnation);
            }
        }
        wrong
    }

    /// Whether more members have the peer's content than this node's. If the numbers are equal, the higher digest wins.
    /// False as long as some live member's content at this version is unknown.
    fn is_outvoted(&self, state: &NodeState, theirs: &Summary) -> bool {
        let Some(mine) = state.replica.get(theirs.incarnation) else { return false };
        let (digest, version) = mine.fingerprint();
        let (mut for_mine, mut for_theirs) = (1, 0);
        for member in state.membership.alive() {
            match self.content_at(state, member.addr, theirs.incarnation) {
                Some((held, content)) if held == version => {
                    for_mine += usize::from(content == digest);
                    for_theirs += usize::from(content == theirs.digest);
                }
                _ => return false,
            }
        }
        (for_theirs, theirs.digest) > (for_mine, digest)
    }

    /// The version and the content that a member has of a zone, if they are known.
    fn content_at(&self, state: &NodeState, addr: SocketAddr, incarnation: IncarnationId) -> Option<([u8; 8], Digest)> {
        let same = self.peers.get(addr)?.root == Some(state.replica.root());
        if same {
            return state.replica.get(incarnation).map(|zone| (zone.state().version().hash(), zone.state().digest()));
        }
        self.peers.zone(addr, incarnation)
    }
}
