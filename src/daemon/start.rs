//! Starts the core, the zone files and the features of a node.

use std::sync::Arc;
use std::time::Duration;

use grapevine_control::cluster::{
    Cluster, JobResults, MemberClient, OwnReport, Parts, Registry, Tasks, answer_members,
};
use grapevine_control::config::Config;
use grapevine_failover::address_holder::AddressPermission;
use grapevine_features::devices::DevicesFeature;
use grapevine_features::local::LocalFeature;
use grapevine_io::audit::{self, AuditJournal};
use grapevine_io::gossip::{Driver, DriverOptions, Network};
use grapevine_io::host::{source_refresh, spawn_blocking};
use grapevine_io::pace::next_poll;
use grapevine_io::ports::{BackupRequest, HistoryRequest, IncomingInquiry, Published};
use grapevine_io::serve::{LaterListeners, Servers};
use grapevine_io::store::WriteResult;
use grapevine_membership::readiness::ReadinessState;
use grapevine_node::node::{Event, PersistId};
use grapevine_replication::WriteSet;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{sleep_until, timeout};
use tokio_util::sync::CancellationToken;

use crate::addresses::{self, OwnAddresses};
use crate::dns;
use crate::features::{Features, responders};
use crate::instance::{Instance, LoadedNode};
use crate::log::LogLevel;
use crate::reload::{self, Reload};
use crate::settings::{SettingsFollower, SettingsInUse};
use crate::zone_files::{FilesTask, ToNode, directories};

/// How long a new node without zone files waits for its cluster before it answers queries.
const JOIN_TIME: Duration = Duration::from_secs(3);
/// How soon outgoing traffic follows a change of the addresses or routes.
const SOURCE_REFRESH: Duration = Duration::from_secs(2);

/// A node whose tasks run. Its DNS servers do not yet.
pub(super) struct Running {
    pub(super) tasks: Tasks,
    pub(super) registry: Registry,
    pub(super) reload: Reload,
    pub(super) servers: Servers,
    pub(super) later_listeners: mpsc::Receiver<LaterListeners>,
    /// Reports whether the zone files had zones. Only a node without stored zones waits for that.
    pub(super) offered: Option<oneshot::Receiver<bool>>,
    pub(super) ports: NodePorts,
}

/// The channels between a node and its store and network.
#[derive(Debug)]
pub struct NodePorts {
    /// Takes events for the core, such as its seeds.
    pub events: mpsc::Sender<Event>,
    /// Sets of writes, in order.
    pub writes: mpsc::Receiver<WriteSet<PersistId>>,
    /// Takes the result of each set.
    pub written: mpsc::Sender<WriteResult<PersistId>>,
    /// Queries of the history.
    pub history: mpsc::Receiver<HistoryRequest>,
    /// Requests for backups.
    pub backups: mpsc::Receiver<BackupRequest>,
}

/// The connections to a core that runs.
struct RunningNode {
    tasks: Tasks,
    ports: NodePorts,
    inquiries: mpsc::Receiver<IncomingInquiry>,
    offered: Option<oneshot::Receiver<bool>>,
}

impl Instance {
    pub(super) fn start(self, network: Network, log: Option<LogLevel>, permission: AddressPermission) -> Running {
        let Instance { config, cluster_values, node, servers, server_parts, mut parts, .. } = self;
        let is_joining = node.is_joining;
        let RunningNode { mut tasks, ports, inquiries, offered } = start_node(node, network, &config, &mut parts);
        let live = servers.settings();
        let updates = dns::accept_updates(&config, &live, &mut parts);
        tasks.spawn_named("the reverse names", servers.settings().follow_reverse_names(parts.get(), tasks.stop()));
        let ((values, to_use), used) = (mpsc::channel(1), cluster_values.clone());
        let follower =
            SettingsFollower { published: parts.get(), zones: parts.get(), in_use: parts.get(), used, to_use: values };
        tasks.spawn_until_stop("the cluster's settings", follower.run());
        let (later, later_listeners) = mpsc::channel::<LaterListeners>(1);
        parts.provide(later).provide(permission);

        let features = Features::new(&mut parts);
        features.start(&config, &mut parts, &mut tasks);
        let registry = parts.into_registry();
        tasks.spawn_until_stop("answers to members", answer_members(responders(), registry.clone(), inquiries));
        if is_joining {
            tasks.spawn_until_stop("the first sync", finish_joining(registry.clone(), ports.events.clone()));
        }

        if config.resolver.as_ref().is_some_and(|resolver| resolver.is_without_system) {
            addresses::tell_system_resolvers(&config);
        }
        let reload = Reload {
            started: config.clone(),
            last: config.clone(),
            features,
            keys: registry.get(),
            secret_files: registry.get(),
            updates,
            server_parts,
            service: watch::Sender::new(config.dns.service.clone()),
            servers: live,
            locator: watch::Sender::new(config.locator()),
            log,
            files: reload::replaced_files(&config),
            addresses: OwnAddresses::new(&config),
            cluster: cluster_values,
            to_use,
            in_use: registry.get(),
        };
        Running { tasks, registry, reload, servers, later_listeners, offered, ports }
    }
}

/// Starts the driver and the zone files, and provides the access to them.
fn start_node(loaded: LoadedNode, network: Network, config: &Config, parts: &mut Parts) -> RunningNode {
    let LoadedNode { node, clock, is_offer_wanted, baselines, .. } = loaded;
    let (zones, stop) = (parts.get::<Arc<Published>>(), CancellationToken::new());
    let (files, files_handle, offered) = FilesTask::new(directories(config, parts, &baselines.into(), is_offer_wanted));
    let options = DriverOptions { clock, zones: zones.clone(), history: parts.get(), shutdown: stop.clone() };
    let (driver, ports) = Driver::new(node, network, options);
    let cluster = Cluster {
        status_handle: ports.status_handle.clone(),
        zones,
        commands: ports.commands.clone(),
        questions: ports.questions,
        history: parts.get(),
        members: MemberClient::new(ports.inquiries, ports.urgent_inquiries),
    };
    let (jobs, audit) = (JobResults::default(), Arc::new(AuditJournal::open(&config.data)));
    let (backups, wanted_backups) = mpsc::channel::<BackupRequest>(1);
    let mut tasks = Tasks::new(cluster.clone(), jobs.clone(), stop.clone());
    parts.provide(cluster).provide(jobs).provide(stop).provide(audit.clone()).provide(backups);
    parts.provide(files_handle).provide(ports.published.clone());
    parts.provide(Arc::new(OwnReport::new(config.site.clone(), ports.events.clone())));

    tasks.spawn_named("the audit journal", audit::keep(audit, config.data.clone(), tasks.stop()));
    tasks.spawn(async move { driver.run().await.map(|()| "the gossip driver").map_err(Into::into) });
    if let Some(refresh) = source_refresh() {
        tasks.spawn_until_stop("the refresh of source addresses", async move {
            loop {
                sleep_until(next_poll(SOURCE_REFRESH)).await;
                let _ = spawn_blocking(refresh).await;
            }
        });
    }
    let to_node =
        ToNode { offer: ports.files, commands: ports.commands, versions: ports.versions, published: ports.published };
    tasks.spawn(files.run(to_node, tasks.stop()));
    let (events, writes, written) = (ports.events, ports.writes, ports.written);
    RunningNode {
        tasks,
        ports: NodePorts { events, writes, written, history: parts.take(), backups: wanted_backups },
        inquiries: ports.asked,
        offered: is_offer_wanted.then_some(offered),
    }
}

/// Waits until a new node serves its zone files. Without any, it gives its cluster a moment.
pub(super) async fn await_first_zones(registry: &Registry, offered: Option<oneshot::Receiver<bool>>) {
    if let Some(offered) = offered
        && !offered.await.unwrap_or(false)
    {
        let Cluster { status_handle, .. } = registry.get();
        let _ = timeout(JOIN_TIME, status_handle.wait_for(|it| it.readiness.state != ReadinessState::Joining)).await;
    }
}

/// Makes a node ready once it has its cluster's zones, uses its settings, and has the names of its devices.
async fn finish_joining(registry: Registry, node: mpsc::Sender<Event>) {
    let cluster: Cluster = registry.get();
    cluster.status_handle.wait_for(|status| status.initialised).await;
    registry.get::<Arc<SettingsInUse>>().first(&cluster.configuration()).await;
    registry.get::<Arc<DevicesFeature>>().catch_up().await;
    let local: Arc<LocalFeature> = registry.get();
    let _ = spawn_blocking(move || local.assign_names()).await;
    let _ = node.send(Event::SettingsApplied).await;
    std::future::pending().await
}
