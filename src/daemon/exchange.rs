//! The tasks that exchange zones with other name servers and websites.

use std::collections::BTreeSet;
use std::sync::Arc;

use tokio::sync::{mpsc, watch};

use super::dns;
use super::supervisor::Supervisor;
use crate::admin::{self, Admin};
use crate::blocking::ListState;
use crate::config::Config;
use crate::features::access::store_logouts;
use crate::features::alias::AliasFollower;
use crate::features::blocking::{ListRefresher, RefreshPorts};
use crate::features::encryption::{keep_sealed, keep_urls_sealed};
use crate::features::secondary::{Catalogs, Mirrors, Notifier};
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
    let changes = published.clone();
    let Admin { zones, status_handle, commands, sealer, metrics, audit, resolver, .. } = admin.clone();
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

    let mirrors = Mirrors {
        zones: zones.clone(),
        status_handle: status_handle.clone(),
        commands: commands.clone(),
        notified,
        states: mirror_states,
        metrics,
        audit,
    };
    tasks.spawn_named("mirrored zones", mirrors.run(tasks.stop()));
    let aliases = AliasFollower {
        zones: zones.clone(),
        status_handle: status_handle.clone(),
        commands: commands.clone(),
        members: admin.members.clone(),
        resolver: admin.resolver.clone(),
    };
    tasks.spawn_named("the aliases", aliases.run(tasks.stop()));
    let catalogs = Catalogs { zones: zones.clone(), status_handle: status_handle.clone(), commands: commands.clone() };
    tasks.spawn_named("catalogs", catalogs.run(tasks.stop()));
    tasks.spawn_named("the sealing of keys", keep_sealed(zones.clone(), commands.clone(), tasks.stop()));

    tasks.spawn_named("the sealing of URLs", keep_urls_sealed(admin.clone(), tasks.stop()));
    tasks.spawn_named("the storing of logouts", store_logouts(admin.clone(), tasks.stop()));

    let secrets = admin.secret_files.clone();
    let lists = RefreshPorts {
        zones,
        published: changes,
        status_handle,
        commands,
        sealer,
        secrets,
        inherited,
        states: list_states,
    };
    tasks.spawn_named("the refresh of blocklists", ListRefresher::new(lists).run(tasks.stop()));
    (updates, secondaries)
}
