//! Replaces the name set of a list with records when its zone is signed.
//!
//! This is not a part of the refresh: a disabled list has none, and its owner may be down.

use std::time::Duration;

use grapevine_configuration::blocking::Blocklist;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_control::cluster::Cluster;
use grapevine_control::cluster::jobs::{Job, Owner};
use grapevine_io::host::spawn_blocking;
use grapevine_replication::signing_plans;

use super::reading::{RefreshError, declare};

/// The pause between runs. A change of the condition ends it early.
const CHECK_EVERY: Duration = Duration::from_hours(1);
/// The pause before a list is expected to be unpacked.
pub(super) const RECHECK_AFTER: Duration = Duration::from_secs(1);

/// Whether a list may have a name set.
pub(super) fn may_pack(list: &Blocklist, zones: &ClusterSnapshot) -> bool {
    zones.get(&list.zone).is_none_or(|zone| signing_plans(zone).is_empty())
}

/// Whether a list has a name set.
pub(super) fn is_packed(list: &Blocklist, zones: &ClusterSnapshot) -> bool {
    zones.get(&list.zone).is_some_and(|zone| zone.has_name_set())
}

/// Unpacks the lists that may not be packed, without their sources.
pub(crate) struct UnpackJob {
    pub(crate) cluster: Cluster,
}

impl Job for UnpackJob {
    type Key = Blocklist;
    /// Whether the last run found that the list may stay packed.
    type State = bool;
    type Error = RefreshError;
    const NAME: &'static str = "blocklist unpacking";

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<Blocklist> {
        zones.state().blocking().lists.iter().filter(|list| is_packed(list, zones)).cloned().collect()
    }

    fn label(list: &Blocklist) -> Option<String> {
        Some(list.name.clone())
    }

    fn owner(&self, list: &Blocklist) -> Owner {
        Owner::hashed(&list.name)
    }

    fn has_changed(&self, list: &Blocklist, may_stay: &bool, zones: &ClusterSnapshot) -> bool {
        *may_stay && !may_pack(list, zones)
    }

    async fn run(&self, list: &Blocklist, may_stay: &mut bool) -> Result<Duration, RefreshError> {
        let zones = self.cluster.zones.load();
        *may_stay = may_pack(list, &zones);
        let packed = zones.get(&list.zone).filter(|zone| zone.has_name_set() && !*may_stay).cloned();
        drop(zones);
        let Some(zone) = packed else { return Ok(if *may_stay { CHECK_EVERY } else { RECHECK_AFTER }) };
        let content = spawn_blocking(move || zone.unpacked()).await?;
        let note = "unpacked for signing".to_owned();
        declare(&self.cluster, list, content, false, note).await?;
        // A concurrent refresh may have packed it again. Otherwise the key is gone.
        Ok(RECHECK_AFTER)
    }
}
