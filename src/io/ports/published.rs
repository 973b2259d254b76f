//! The newest snapshot of the zones.

use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use arc_swap::{ArcSwap, Guard};
use grapevine_configuration::access::Revocations;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::encryption::KeySealer;
use grapevine_dns::zone::{Name, ZoneSet};
use parking_lot::Mutex;

/// A snapshot with its number.
#[derive(Debug, Default)]
pub struct PublishedZones {
    snapshot: ClusterSnapshot,
    generation: u64,
}

impl PublishedZones {
    /// The number of snapshots published before this one. The first, empty one has number zero.
    pub fn generation(&self) -> u64 {
        self.generation
    }
}

impl Deref for PublishedZones {
    type Target = ClusterSnapshot;

    fn deref(&self) -> &ClusterSnapshot {
        &self.snapshot
    }
}

/// Makes what clients get of a snapshot, and publishes that.
type Follower = Box<dyn Fn(&ClusterSnapshot) + Send + Sync>;

/// Publishes snapshots to many readers. Reading takes no lock.
#[derive(Default)]
pub struct Published {
    newest: ArcSwap<PublishedZones>,
    follower: OnceLock<Follower>,
    /// Held while the next snapshot is made of the newest one.
    next: Mutex<()>,
}

impl fmt::Debug for Published {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Published({})", self.load().generation)
    }
}

impl From<ZoneSet> for Published {
    fn from(zones: ZoneSet) -> Published {
        let published = Published::default();
        published.publish(Arc::new(zones));
        published
    }
}

impl Published {
    /// Has no zones yet. `sealer` opens what the cluster seals in them.
    pub fn new(sealer: Arc<KeySealer>) -> Published {
        let snapshot = ClusterSnapshot::sealed_by(sealer);
        Published { newest: ArcSwap::from_pointee(PublishedZones { snapshot, generation: 0 }), ..Published::default() }
    }

    /// The newest snapshot. Hold it only briefly, so that old snapshots can be freed.
    pub fn load(&self) -> Guard<Arc<PublishedZones>> {
        self.newest.load()
    }

    /// Passes on each snapshot from now on, before others see it. There can be one follower.
    pub fn follow(&self, follower: impl Fn(&ClusterSnapshot) + Send + Sync + 'static) {
        let _ = self.follower.set(Box::new(follower));
    }

    /// Publishes these zones, with what the cluster has decided in them.
    pub fn publish(&self, zones: Arc<ZoneSet>) {
        let _next = self.next.lock();
        let snapshot = self.load().next(zones);
        self.publish_snapshot(snapshot);
    }

    /// Reads again what the cluster has decided, after its key has changed.
    pub fn read_again(&self) {
        let _next = self.next.lock();
        let newest = self.load().snapshot.clone();
        self.publish_snapshot(newest.next(Arc::clone(newest.zones())));
    }

    /// Treats these zones as policy zones from now on.
    pub fn set_policy_zones(&self, origins: Vec<Name>) {
        let _next = self.next.lock();
        let snapshot = self.load().with_policy_zones(origins);
        snapshot.into_iter().for_each(|snapshot| self.publish_snapshot(snapshot));
    }

    /// Refuses these credentials and sessions from now on, although the zones still have them.
    pub fn revoke(&self, revocations: &Revocations) {
        let _next = self.next.lock();
        self.publish_revoking(revocations);
    }

    /// The same without waiting. Returns `false` if another thread is publishing.
    pub fn try_revoke(&self, revocations: &Revocations) -> bool {
        self.next.try_lock().map(|_next| self.publish_revoking(revocations)).is_some()
    }

    fn publish_revoking(&self, revocations: &Revocations) {
        let snapshot = self.load().revoking(revocations);
        snapshot.into_iter().for_each(|snapshot| self.publish_snapshot(snapshot));
    }

    /// Publishes a snapshot.
    pub fn publish_snapshot(&self, snapshot: ClusterSnapshot) {
        if let Some(follower) = self.follower.get() {
            follower(&snapshot);
        }
        self.newest.rcu(|before| PublishedZones { snapshot: snapshot.clone(), generation: before.generation + 1 });
    }
}
