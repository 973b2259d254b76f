//! Encrypts the secrets in the cluster's tables again when the cluster key changes, so that the old key can be removed.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use crate::cluster_state::EntryChange;
use crate::node::{Command, Decide};
use crate::ports::{CommandRequest, Published};
use crate::replica::{EditOrigin, EditSource};
use crate::tables::Trouble;

/// The interval between checks.
const LOOK_EVERY: Duration = Duration::from_secs(10);

/// Encrypts secrets again until `stop`. All nodes do it, and make the same edit.
pub async fn keep_sealed(zones: Arc<Published>, commands: mpsc::Sender<CommandRequest>, stop: CancellationToken) {
    while stop.run_until_cancelled(sleep(LOOK_EVERY)).await.is_some() {
        if zones.load().state().tables().with_trouble(Trouble::OldKey).next().is_none() {
            continue;
        }
        let source = EditSource { note: "keys sealed again".to_owned(), ..EditSource::new(EditOrigin::System) };
        let command =
            Command::Decide(Decide { change: EntryChange::Reseal(Trouble::OldKey).into(), wait: None, source });
        let (reply, result) = oneshot::channel();
        if commands.send((command, reply)).await.is_ok() && matches!(result.await, Ok(Ok(_))) {
            tracing::info!("the stored secrets are sealed with the cluster's new key; the old one can be removed");
        }
    }
}
