//! The tasks around the store: requests about the history, backups, and the record of the peers.

use std::io::{self, BufWriter};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow};
use grapevine_configuration::dnssec::Signer;
use grapevine_control::cluster::Ended;
use grapevine_control::config::Config;
use grapevine_features::backup::RESTORE_FILE;
use grapevine_io::host::{spawn_blocking, wall_ms};
use grapevine_io::ports::{BackupRequest, HistoryRequest, Published};
use grapevine_io::private_file;
use grapevine_io::store::{BackupHead, KnownCluster, PeerRecord, SnapshotReply, Store, Writer};
use grapevine_replication::{Facts, StoredState};
use tokio::sync::{mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;

/// The size of the pieces in which a backup is sent.
const BACKUP_PIECE: usize = 256 << 10;

/// How often the record of the peers is compared with the signed and private zones.
const RECORD_AGAIN: Duration = Duration::from_secs(1);

/// Opens the store, and reads its content. If that is lost, it also returns the cluster that the node was in.
pub(super) fn open(config: &Config) -> anyhow::Result<(Store, StoredState, KnownCluster)> {
    std::fs::create_dir_all(&config.zones)
        .with_context(|| format!("zone directory {} cannot be made", config.zones.display()))?;
    protect_data(config)?;
    let (mut store, mut saved) = Store::open(&config.data)?;
    crate::zone_files::take_over(&config.data, &mut store, &mut saved)
        .with_context(|| format!("cannot convert {}", config.data.join("bases").display()))?;
    store.retain(config.history);
    let mut known = peer_record(config).read();
    saved.private_zones = std::mem::take(&mut known.private);
    saved.is_restored = config.data.join(RESTORE_FILE).exists();
    let former = if saved.facts.initialised { KnownCluster::default() } else { known };
    Ok((store, saved, former))
}

/// Makes existing data private. The directory itself stays readable, because users may keep zone files in it.
fn protect_data(config: &Config) -> anyhow::Result<()> {
    let warn = |path: &Path, error| tracing::warn!(%error, "other users keep their access to {}", path.display());
    for path in config.data_files() {
        private_file::check_owner(&path)
            .map_err(|planted| anyhow!("{planted}; remove it, or choose another --data"))?;
        private_file::protect(&path).unwrap_or_else(|error| warn(&path, error));
    }
    private_file::protect_entries(&config.data).unwrap_or_else(|error| warn(&config.data, error));
    Ok(())
}

/// The record of this node's peers outside the store.
pub(super) fn peer_record(config: &Config) -> PeerRecord {
    PeerRecord::new(&config.cluster, &config.name, &config.data, &config.zones)
}

/// Keeps the record equal to the peers in the store and the signed and private zones, once the node is in a cluster.
pub(super) async fn record_peers(
    record: PeerRecord,
    mut facts: watch::Receiver<Facts>,
    signer: Arc<Signer>,
    zones: Arc<Published>,
) {
    let (mut recorded, mut has_warned) = (None, false);
    while let Ok(peers) = facts.wait_for(|facts| facts.initialised).await.map(|facts| facts.peers.clone()) {
        let (record, signer, last) = (record.clone(), Arc::clone(&signer), recorded.take());
        let private = zones.load().state().private().clone();
        let write = move || {
            let known = KnownCluster { peers, signed: signer.origins(), private: private.origins() };
            if last.as_ref() == Some(&known) { Ok(known) } else { record.write(&known).map(|()| known) }
        };
        match spawn_blocking(write).await {
            Ok(Ok(known)) => (recorded, has_warned) = (Some(known), false),
            Ok(Err(error)) if !std::mem::replace(&mut has_warned, true) => tracing::warn!(
                %error,
                "cannot record that this node is in a cluster; if it loses its data directory, start it with --join"
            ),
            _ => {}
        }
        if let Ok(Err(_)) = tokio::time::timeout(RECORD_AGAIN, facts.changed()).await {
            break;
        }
    }
    std::future::pending().await
}

/// Passes requests to the store's thread, and waits until it ends.
pub(super) async fn keep(
    writer: Writer,
    mut history: mpsc::Receiver<HistoryRequest>,
    mut snapshots: mpsc::Receiver<SnapshotReply>,
) -> Ended {
    loop {
        tokio::select! {
            () = writer.ended() => break,
            // A late request gets no answer, as always while the daemon stops.
            Some((query, reply)) = history.recv() => writer.read(move |store| store.history(&query), reply).await,
            Some(reply) = snapshots.recv() => writer.read(Store::snapshot, reply).await,
        }
    }
    spawn_blocking(move || writer.close()).await?;
    Ok("the store")
}

/// Takes backups, one after another, while the node works on.
pub(super) async fn back_up(
    (node, cluster): (String, String),
    mut wanted: mpsc::Receiver<BackupRequest>,
    snapshots: mpsc::Sender<SnapshotReply>,
    stop: CancellationToken,
) -> Ended {
    loop {
        let pieces = tokio::select! {
            () = stop.cancelled() => return Ok("backups"),
            Some(pieces) = wanted.recv() => pieces,
        };
        let (reply, snapshot) = oneshot::channel();
        snapshots.send(reply).await?;
        let snapshot = snapshot.await?;
        let taken_ms = wall_ms();
        let head = BackupHead::new(taken_ms, &node, &cluster);
        let written = spawn_blocking(move || {
            let mut out = BufWriter::with_capacity(BACKUP_PIECE, BodyWriter(&pieces));
            let result = snapshot.and_then(|snapshot| snapshot.write(&head, &mut out));
            if let Err(error) = result {
                tracing::warn!(%error, "a backup was not finished");
                let _ = pieces.blocking_send(Err(io::Error::other(error.to_string())));
            }
        });
        tokio::select! {
            // The client notices that the backup is incomplete.
            () = stop.cancelled() => return Ok("backups"),
            result = written => result?,
        }
    }
}

/// Writes to the response of the control interface.
struct BodyWriter<'p>(&'p BackupRequest);

impl io::Write for BodyWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let gone = |_| io::Error::other("the client has closed the connection");
        self.0.blocking_send(Ok(bytes.to_vec().into())).map_err(gone)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
