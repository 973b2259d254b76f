//! The job that limits the negative TTL of signed zones with views.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::dnssec::Signer;
use grapevine_configuration::view::negative_ttl_changes;
use grapevine_control::cluster::jobs::{Job, Owner};
use grapevine_control::cluster::{Cluster, CommandFailed};
use grapevine_dns::zone::{Change, Name, ZoneSet};

/// The pause after a run. Its key normally disappears before that.
const PAUSE: Duration = Duration::from_secs(1);

pub(super) struct NegativeTtlJob {
    pub(super) cluster: Cluster,
    pub(super) signer: Arc<Signer>,
}

impl NegativeTtlJob {
    fn changes(&self, zones: &ZoneSet) -> BTreeMap<Name, Change> {
        negative_ttl_changes(zones, |origin| self.signer.signed(origin).is_some())
    }
}

impl Job for NegativeTtlJob {
    type Key = ();
    type State = ();
    type Error = CommandFailed;

    const NAME: &'static str = "negative TTL update";

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<()> {
        if self.changes(zones).is_empty() { Vec::new() } else { vec![()] }
    }

    fn owner(&self, (): &()) -> Owner {
        Owner::hashed(&"views")
    }

    async fn run(&self, (): &(), (): &mut ()) -> Result<Duration, CommandFailed> {
        let (changes, mut result) = (self.changes(&self.cluster.zones.load()), Ok(PAUSE));
        for (zone, change) in changes {
            result = self.cluster.observe(&zone, vec![change]).await.and(result);
        }
        result
    }
}
