//! Lets every node try the primaries of a zone whose owner cannot reach them. Only the owner's route may have failed.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::sync::mpsc;

use super::refresh::{RefreshError, Refresher};
use super::refresh_job::RefreshJob;
use crate::cluster::jobs::{Job, Owner};
use crate::cluster_state::ClusterSnapshot;
use crate::jobs::{Backoff, Limits};
use crate::secondary::{MirroredZone, all_mirrored_zones};
use crate::zone::Name;

/// Requests a refresh on this node if a primary answers it. A failure here says nothing about a zone's expiry.
pub(crate) struct FallbackJob {
    pub(super) refresher: Refresher,
    pub(super) requests: mpsc::UnboundedSender<Name>,
}

impl Job for FallbackJob {
    type Key = MirroredZone;
    type State = ();
    type Error = RefreshError;
    const NAME: &'static str = "secondary zone fallback";
    const LIMITS: Limits = Limits { total: RefreshJob::LIMITS.total, per_lane: 1 };
    const BACKOFF: Backoff = Backoff { first: Duration::from_secs(10), longest: Duration::from_secs(600) };
    const DELAY: Duration = Duration::from_secs(3);
    const HAS_OWN_NOTICE: bool = true;

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<MirroredZone> {
        let silent = zones.state().decisions().silent();
        let mirrors = if silent.is_empty() { Vec::new() } else { all_mirrored_zones(zones) };
        mirrors.into_iter().filter(|zone| silent.contains_key(&zone.origin)).collect()
    }

    fn owner(&self, _: &MirroredZone) -> Owner {
        Owner::Every
    }

    fn label(zone: &MirroredZone) -> Option<String> {
        RefreshJob::label(zone)
    }

    fn lane(zone: &MirroredZone) -> Option<SocketAddr> {
        RefreshJob::lane(zone)
    }

    async fn run(&self, zone: &MirroredZone, (): &mut ()) -> Result<Duration, RefreshError> {
        self.refresher.newest(zone, false).await?;
        // The refresh job owns the receiver.
        let _ = self.requests.send(zone.origin.clone());
        Ok(Self::BACKOFF.first)
    }
}
