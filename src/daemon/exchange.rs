//! Starts the background jobs, the NOTIFY sender, and the handler of dynamic updates.

use std::collections::BTreeSet;
use std::sync::Arc;

use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use super::dns;
use super::supervisor::Supervisor;
use crate::admin::Admin;
use crate::blocking::ListState;
use crate::cluster::Cluster;
use crate::config::Config;
use crate::features::access::store_logouts;
use crate::features::alias::{AliasCleanupJob, AliasJob};
use crate::features::blocking::{ApproveFilesJob, ListJob};
use crate::features::encryption::{ResealJob, SealUrlsJob};
use crate::features::secondary::{CatalogJob, Notifier, RefreshJob};
use crate::secondary::{MirrorState, SecondarySettings};
use crate::serve::{Servers, Updates};
use crate::zone::ZoneSet;

/// The most notifications of primaries that wait.
const MAX_NOTIFIED: usize = 1024;

/// Starts them. Returns the part that carries out updates, and the settings of secondaries, which can change.
pub(super) fn start(
    tasks: &mut Supervisor,
    config: &Config,
    admin: &Admin,
    published: watch::Receiver<Arc<ZoneSet>>,
    mirror_states: watch::Sender<Arc<Vec<MirrorState>>>,
    (list_states, inherited): (watch::Sender<Vec<ListState>>, BTreeSet<String>),
    servers: &Servers,
) -> (Arc<Updates>, watch::Sender<SecondarySettings>) {
    let Admin { cluster, sealer, metrics, audit, resolver, .. } = admin.clone();
    let Cluster { zones, status_handle, commands, .. } = cluster.clone();
    let (secondaries, settings) = watch::channel(dns::secondaries(config));
    let notifier = Notifier {
        zones: published,
        status_handle: status_handle.clone(),
        resolver,
        settings,
        decided: zones.clone(),
        metrics: metrics.clone(),
        audit: audit.clone(),
    };
    tasks.spawn_named("notifications of secondaries", notifier.run(tasks.stop()));

    let (notified_in, notified) = mpsc::channel(MAX_NOTIFIED);
    let notes = (metrics.clone(), audit.clone());
    let updates = Updates::new(zones.clone(), commands.clone(), config.update_wait, notified_in, notes);
    let updates = Arc::new(updates);
    servers.settings().take_updates(updates.clone());

    let (refresh, late) = RefreshJob::new(cluster.clone(), (metrics, audit), notified, mirror_states);
    tasks.spawn_job(refresh, admin);
    tasks.spawn_job(late, admin);
    tasks.spawn_job(CatalogJob(cluster.clone()), admin);
    tasks.spawn_job(
        AliasJob { cluster: cluster.clone(), resolver: admin.resolver.clone(), began: Instant::now() },
        admin,
    );
    tasks.spawn_job(AliasCleanupJob(cluster.clone()), admin);
    tasks.spawn_job(ResealJob(cluster.clone()), admin);
    tasks.spawn_job(SealUrlsJob::new(admin.urls.clone()), admin);
    tasks.spawn_job(ApproveFilesJob { cluster: cluster.clone(), inherited: inherited.clone() }, admin);
    tasks.spawn_job(ListJob::new(cluster, sealer, admin.secret_files.clone(), inherited, list_states), admin);
    tasks.spawn_named("the storing of logouts", store_logouts(admin.clone(), tasks.stop()));
    (updates, secondaries)
}
