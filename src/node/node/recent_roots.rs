//! The digests that this node's zones had recently. A member that reports one of them is behind: it has nothing new for this
//! node, and serves the same version of every zone that has not changed here since.

use std::collections::VecDeque;

use grapevine_replication::{ChangeNumber, Digest};

/// The number of digests that are kept. A member that is further behind costs a session.
const KEPT: usize = 64;

/// Digests over all zones, the newest first.
#[derive(Debug, Default)]
pub(super) struct RecentRoots(VecDeque<(Digest, ChangeNumber)>);

impl RecentRoots {
    pub(super) fn note(&mut self, root: Digest, change: ChangeNumber) {
        self.0.truncate(KEPT - 1);
        self.0.push_front((root, change));
    }

    /// The present digest.
    pub(super) fn newest(&self) -> Option<Digest> {
        self.0.front().map(|(root, _)| *root)
    }

    /// The last change after which the zones had this digest.
    pub(super) fn find(&self, root: Digest) -> Option<ChangeNumber> {
        self.0.iter().find(|(recent, _)| *recent == root).map(|(_, change)| *change)
    }
}
