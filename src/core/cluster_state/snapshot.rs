//! The zones together with what the cluster has decided at the same moment.

use std::ops::Deref;
use std::sync::Arc;

use super::ClusterState;
use crate::access::Revocations;
use crate::encryption::KeySealer;
use crate::zone::{Zone, ZoneSet};

/// One version of all zones, with the decisions that stand in them. So an answer never mixes two versions.
#[derive(Clone, Debug)]
pub struct ClusterSnapshot {
    zones: Arc<ZoneSet>,
    state: Arc<ClusterState>,
}

impl Default for ClusterSnapshot {
    fn default() -> ClusterSnapshot {
        ClusterSnapshot { zones: Arc::default(), state: ClusterState::nothing() }
    }
}

impl From<ZoneSet> for ClusterSnapshot {
    fn from(zones: ZoneSet) -> ClusterSnapshot {
        ClusterSnapshot::default().next(Arc::new(zones))
    }
}

impl ClusterSnapshot {
    /// The first snapshot of a node that can open what the cluster seals.
    pub fn sealed_by(sealer: Arc<KeySealer>) -> ClusterSnapshot {
        ClusterSnapshot { zones: Arc::default(), state: Arc::new(ClusterState::sealed_by(sealer)) }
    }

    /// The snapshot with a later version of the zones.
    pub fn next(&self, zones: Arc<ZoneSet>) -> ClusterSnapshot {
        ClusterSnapshot { state: self.state.after(&zones), zones }
    }

    /// The same snapshot without these credentials and sessions. `None` if it refuses all of them already. Later snapshots
    /// refuse them too.
    pub fn revoking(&self, revocations: &Revocations) -> Option<ClusterSnapshot> {
        let state = Arc::new(self.state.revoking(revocations)?);
        Some(ClusterSnapshot { zones: Arc::clone(&self.zones), state })
    }

    /// The revocations in a later version of the catalog.
    pub fn revoked_in(&self, catalog: &Arc<Zone>) -> Revocations {
        Revocations::until(self.state.tables(), catalog)
    }

    /// The same decisions with other signed versions of the same zones.
    pub fn with_zones(&self, zones: Arc<ZoneSet>) -> ClusterSnapshot {
        ClusterSnapshot { zones, state: Arc::clone(&self.state) }
    }

    /// The zones.
    pub fn zones(&self) -> &Arc<ZoneSet> {
        &self.zones
    }

    /// What the cluster has decided.
    pub fn state(&self) -> &Arc<ClusterState> {
        &self.state
    }
}

impl Deref for ClusterSnapshot {
    type Target = ZoneSet;

    fn deref(&self) -> &ZoneSet {
        &self.zones
    }
}
