//! The job that records the dead targets of MX and SRV records, and removes verdicts that no longer apply.

use std::collections::BTreeSet;
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_control::cluster::jobs::{Job, Owner};
use grapevine_control::cluster::{Cluster, CommandFailed};
use grapevine_dns::zone::{Name, Zone};
use grapevine_node::node::Command;
use parking_lot::Mutex;

use crate::checks::logic::{CheckUpkeep, Conclusions};

/// The pause after a run. A zone runs earlier as soon as it needs changes.
const PAUSE: Duration = Duration::from_hours(1);

pub(super) struct CheckUpkeepJob {
    pub(super) cluster: Cluster,
    pub(super) due: Mutex<DueChanges>,
}

/// The changes that all zones need. They are computed together, because a target can be in any zone.
#[derive(Default)]
pub(super) struct DueChanges {
    upkeep: CheckUpkeep,
    changes: Conclusions,
}

impl Job for CheckUpkeepJob {
    type Key = Name;
    type State = ();
    type Error = CommandFailed;
    const NAME: &'static str = "health check upkeep";
    const HAS_PUBLIC_ERRORS: bool = true;

    fn keys(&self, zones: &ClusterSnapshot) -> Vec<Name> {
        let mut due = self.due.lock();
        due.changes = due.upkeep.changes(zones, zones.views().names());
        let checked = zones.observable(Zone::has_checks).map(|zone| zone.origin());
        Vec::from_iter(checked.chain(due.changes.keys()).cloned().collect::<BTreeSet<Name>>())
    }

    fn owner(&self, zone: &Name) -> Owner {
        Owner::hashed(zone)
    }

    fn label(zone: &Name) -> Option<String> {
        Some(zone.to_string())
    }

    fn has_changed(&self, zone: &Name, (): &(), _: &ClusterSnapshot) -> bool {
        self.due.lock().changes.contains_key(zone)
    }

    async fn run(&self, zone: &Name, (): &mut ()) -> Result<Duration, CommandFailed> {
        let Some(changes) = self.due.lock().changes.get(zone).cloned() else { return Ok(PAUSE) };
        if zone.has_view() && self.cluster.zones.load().get(zone).is_none() {
            self.cluster.execute(Command::create_overlay(zone.clone())).await?;
        }
        self.cluster.observe(zone, changes.clone()).await?;
        let mut due = self.due.lock();
        if due.changes.get(zone) == Some(&changes) {
            due.changes.remove(zone);
        }
        Ok(PAUSE)
    }
}
