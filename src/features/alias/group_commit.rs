//! Writes concurrent observations of a zone as one version.
//!
//! Many aliases can have the same target. A version for each would be slow, and would exceed the history that IXFR needs.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::OnceCell;

use crate::cluster::{Cluster, CommandFailed};
use crate::zone::{Change, Name};

/// How long the first change of a group waits for others.
const GATHERING: Duration = Duration::from_millis(20);

/// The open group of each zone.
#[derive(Default)]
pub(super) struct GroupCommit(Mutex<HashMap<Name, Group>>);

#[derive(Default)]
struct Group {
    changes: Vec<Change>,
    result: Arc<OnceCell<Result<(), CommandFailed>>>,
}

impl GroupCommit {
    /// Returns when the change is stored. It is not cancel safe: one caller writes for the whole group.
    pub(super) async fn observe(&self, cluster: &Cluster, zone: &Name, change: Change) -> Result<(), CommandFailed> {
        let result = {
            let mut groups = self.0.lock();
            let group = groups.entry(zone.clone()).or_default();
            group.changes.push(change);
            Arc::clone(&group.result)
        };
        let write = async {
            tokio::time::sleep(GATHERING).await;
            let group = self.0.lock().remove(zone).unwrap_or_default();
            cluster.observe(zone, group.changes).await
        };
        result.get_or_init(|| write).await.clone()
    }
}
