//! The zones together with what the cluster has decided at the same moment.

use std::net::IpAddr;
use std::ops::Deref;
use std::sync::{Arc, LazyLock};

use grapevine_dns::zone::{Change, Name, ViewName, Zone, ZoneSet, metazone_name};

use super::ClusterState;
use crate::access::Revocations;
use crate::encryption::KeySealer;
use crate::view::Views;

/// One version of all zones, with the configuration that is stored in them. So an answer never mixes two versions.
#[derive(Clone, Debug)]
pub struct ClusterSnapshot {
    zones: Arc<ZoneSet>,
    state: Arc<ClusterState>,
    /// In the snapshot for DNS clients, that of each view, in the order of [`Views::names`].
    of_views: Option<Arc<[ClusterSnapshot]>>,
}

impl Default for ClusterSnapshot {
    fn default() -> ClusterSnapshot {
        static EMPTY: LazyLock<Arc<ClusterState>> = LazyLock::new(Arc::default);
        ClusterSnapshot { zones: Arc::default(), state: Arc::clone(&EMPTY), of_views: None }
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
        ClusterSnapshot { zones: Arc::default(), state: Arc::new(ClusterState::sealed_by(sealer)), of_views: None }
    }

    /// The snapshot with a later version of the zones.
    pub fn next(&self, zones: Arc<ZoneSet>) -> ClusterSnapshot {
        ClusterSnapshot { state: self.state.after(&zones), zones, of_views: None }
    }

    /// The snapshot that a dry run would lead to, from its zones and its changes of the metazone.
    pub fn previewing(&self, mut zones: ZoneSet, metazone_changes: &[Change]) -> ClusterSnapshot {
        if let Some(metazone) = self.get(&metazone_name()).filter(|_| !metazone_changes.is_empty()) {
            let mut changed = metazone.preview(metazone_changes);
            // The configuration is read again only from another version.
            changed.set_version(metazone.version().map(|byte| !byte));
            zones.insert(Arc::new(changed));
        }
        self.next(Arc::new(zones))
    }

    /// The same snapshot without these credentials and sessions. `None` if it refuses all of them already. Later snapshots
    /// refuse them too.
    pub fn revoking(&self, revocations: &Revocations) -> Option<ClusterSnapshot> {
        let state = Arc::new(self.state.revoking(revocations)?);
        Some(ClusterSnapshot { zones: Arc::clone(&self.zones), state, of_views: None })
    }

    /// The revocations in a later version of the metazone.
    pub fn revoked_in(&self, metazone: &Arc<Zone>) -> Revocations {
        Revocations::until(self.state.tables(), metazone)
    }

    /// The same configuration with other signed versions of the same zones.
    pub fn with_zones(&self, zones: Arc<ZoneSet>) -> ClusterSnapshot {
        ClusterSnapshot { zones, state: Arc::clone(&self.state), of_views: None }
    }

    /// The same snapshot, in which queries fail for these zones: they are signed, and this node lacks their keys.
    pub fn with_unsigned(&self, origins: Vec<Name>) -> ClusterSnapshot {
        let mut next = self.clone();
        if !origins.is_empty() {
            Arc::make_mut(&mut next.state).unsigned = origins;
        }
        next
    }

    /// The same snapshot, in which these zones are policy zones. `None` if they are already.
    pub fn with_policy_zones(&self, mut origins: Vec<Name>) -> Option<ClusterSnapshot> {
        origins.retain(|origin| *origin != self.state.policy_zone().name);
        let mut next = (origins != self.state.kinds.policies).then(|| self.clone())?;
        Arc::make_mut(&mut next.state).kinds.policies = origins;
        Some(next)
    }

    /// The snapshot for DNS clients, from the result of [`crate::view::ViewZones::of`].
    pub fn served(&self, (base, of_views): (Arc<ZoneSet>, Vec<ZoneSet>)) -> ClusterSnapshot {
        let of_views = Arc::from_iter(of_views.into_iter().map(|zones| self.with_zones(Arc::new(zones))));
        ClusterSnapshot { of_views: Some(of_views).filter(|all: &Arc<[_]>| !all.is_empty()), ..self.with_zones(base) }
    }

    /// The views.
    pub fn views(&self) -> &Views {
        self.state.configuration().views()
    }

    /// The snapshots of all views, if this is the one for DNS clients.
    #[inline]
    pub fn of_views(&self) -> &[ClusterSnapshot] {
        self.of_views.as_deref().unwrap_or_default()
    }

    /// The snapshot of a view, or this one for no view. `None` if the view does not exist.
    pub fn of_view(&self, view: Option<&ViewName>) -> Option<&ClusterSnapshot> {
        view.map_or(Some(self), |view| self.of_views().get(self.views().position(view)?))
    }

    /// The snapshot for the queries of a client.
    #[inline]
    pub fn of_client(&self, client: IpAddr) -> &ClusterSnapshot {
        self.views().of_address(client).and_then(|view| self.of_views().get(view)).unwrap_or(self)
    }

    /// The served zone for the origin of a base zone or of an overlay.
    pub fn served_zone(&self, origin: &Name) -> Option<&Arc<Zone>> {
        self.of_view(origin.view().as_ref())?.get(&origin.without_view())
    }

    /// The zones.
    pub fn zones(&self) -> &Arc<ZoneSet> {
        &self.zones
    }

    /// The cluster's configuration.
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
