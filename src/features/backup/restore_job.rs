//! Records a restore for all members, so that they send no IXFR from the serials that it reuses.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use crate::cluster::jobs::Job;
use crate::cluster::{Cluster, CommandFailed};
use crate::cluster_state::ClusterSnapshot;
use crate::host::wall_ms;
use crate::node::Command;
use crate::replica::{NoteKind, catalog_notes};

/// The empty file that `grapevine restore` leaves in the data directory, until the node has recorded the restore.
pub(crate) const RESTORE_FILE: &str = "restored";

/// Runs until it has succeeded once.
pub(super) struct RestoreJob {
    pub(super) cluster: Cluster,
    pub(super) file: PathBuf,
}

impl Job for RestoreJob {
    type Key = ();
    type State = ();
    type Error = CommandFailed;
    const NAME: &'static str = "record of the restore";

    fn keys(&self, _: &ClusterSnapshot) -> Vec<()> {
        vec![()]
    }

    async fn run(&self, (): &(), (): &mut ()) -> Result<Duration, CommandFailed> {
        let earlier = catalog_notes(&self.cluster.zones.load(), NoteKind::Restore);
        self.cluster.execute(Command::notes(NoteKind::Restore, earlier, vec![wall_ms().to_string()])).await?;
        if let Err(error) = fs::remove_file(&self.file) {
            tracing::warn!(file = %self.file.display(), %error, "secondaries get full transfers until this file is removed");
        }
        Ok(Duration::MAX)
    }
}
