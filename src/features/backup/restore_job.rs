//! Completes a restore. Secondaries can have versions from after the backup, so it raises all serials above those, and records
//! the restore for all members, so that they send no IXFR from a serial that is used again.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use futures_util::future::join_all;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_control::cluster::jobs::Job;
use grapevine_control::cluster::{Cluster, CommandFailed};
use grapevine_dns::zone::{Name, Zone, metazone_name, serial_gt};
use grapevine_io::host::wall_ms;
use grapevine_node::node::{Command, CommandError, Edit};
use grapevine_replication::{EditSource, MetazoneDraft, SharedFactKind, shared_facts};

/// The file that `grapevine restore` leaves in the data directory, until the node has completed the restore. It has the time of
/// the backup, in milliseconds since 1970.
pub const RESTORE_FILE: &str = "restored";

/// The least step of a serial. It covers a year of serials in the form YYYYMMDDnn.
const LEAST_STEP: u64 = 1_000_000;
/// The step grows by one for each such period since the backup, so that it is higher at a second restore.
const VERSION_MS: u64 = 100;
/// Half of the highest step that secondaries take for an increase (RFC 1982 §3.1).
const MOST_STEP: u64 = 1 << 30;
/// The most zones that are edited at once.
const AT_ONCE: usize = 256;
/// The pause until the stored zones are published.
const SOON: Duration = Duration::from_millis(10);

/// Runs until it has succeeded once.
pub(super) struct RestoreJob {
    pub(super) cluster: Cluster,
    pub(super) file: PathBuf,
}

impl Job for RestoreJob {
    type Key = ();
    /// The new serials. They are chosen once, so that a retry does not raise them again.
    type State = Vec<(Name, u32)>;
    type Error = CommandFailed;
    const NAME: &'static str = "completion of the restore";

    fn keys(&self, _: &ClusterSnapshot) -> Vec<()> {
        vec![()]
    }

    async fn run(&self, (): &(), serials: &mut Vec<(Name, u32)>) -> Result<Duration, CommandFailed> {
        if self.cluster.zones.load().get(&metazone_name()).is_none() {
            return Ok(SOON);
        }
        if serials.is_empty() {
            *serials = raised_serials(&self.cluster.zones.load(), self.step());
        }
        for some in serials.chunks(AT_ONCE) {
            let raises = some.iter().map(|(zone, serial)| self.raise(zone, *serial));
            join_all(raises).await.into_iter().collect::<Result<(), _>>()?;
        }
        let earlier = shared_facts(&self.cluster.zones.load(), SharedFactKind::Restore);
        self.cluster.execute(Command::facts(SharedFactKind::Restore, earlier, vec![wall_ms().to_string()])).await?;
        if let Err(error) = fs::remove_file(&self.file) {
            tracing::warn!(file = %self.file.display(), %error, "each start raises all serials until this file is removed");
        }
        Ok(Duration::MAX)
    }
}

impl RestoreJob {
    fn step(&self) -> u32 {
        let taken_ms = fs::read_to_string(&self.file).ok().and_then(|text| text.parse().ok());
        let age_ms = taken_ms.map_or(0, |taken_ms| wall_ms().saturating_sub(taken_ms));
        (LEAST_STEP + age_ms / VERSION_MS).min(MOST_STEP) as u32
    }

    async fn raise(&self, zone: &Name, serial: u32) -> Result<(), CommandFailed> {
        if self.cluster.zones.load().get(zone).is_none_or(|zone| !serial_gt(serial, zone.soa().serial)) {
            return Ok(());
        }
        let source = EditSource::system("serial raised after a restore");
        let command = match *zone == metazone_name() {
            true => Command::Configure { edit: MetazoneDraft::of_serial(serial), source },
            false => Command::Edit(Edit { zone: zone.clone(), changes: Vec::new(), serial: Some(serial), source }),
        };
        match self.cluster.execute(command).await {
            // A member of a running cluster has a later state of the zone.
            Ok(_) | Err(CommandFailed::Refused(CommandError::NoSuchZone(_) | CommandError::Whole(_))) => Ok(()),
            Err(failed) => Err(failed),
        }
    }
}

/// The new serial of each zone that is edited in the cluster. A view's serial rises with that of its base.
fn raised_serials(zones: &ClusterSnapshot, step: u32) -> Vec<(Name, u32)> {
    let is_edited = |zone: &Zone| !zone.is_signed() && !zones.state().secondaries().contains(zone.origin());
    let has_base =
        |zone: &Zone| zone.is_overlay() && zones.get(&zone.origin().without_view()).is_some_and(|it| is_edited(it));
    let raised = zones.of_kinds(|_| true).filter(|zone| is_edited(zone) && !has_base(zone));
    raised.map(|zone| (zone.origin().clone(), zone.soa().serial.wrapping_add(step))).collect()
}
