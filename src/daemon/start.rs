//! Starts the node, the features, the HTTP API and the DNS servers, in that order.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::addresses::{self, OwnAddresses};
use super::bind::{ApiSockets, BoundNode, Daemon};
use super::log::LogLevel;
use super::reload::{self, Reload};
use super::settings::{SettingsFollower, SettingsInUse, ValuesToUse};
use super::store::{self, Storage};
use super::supervisor::Supervisor;
use super::zone_files::{FilesStart, FilesTask, ToNode};
use super::{dns, first_settings, service_manager};
use crate::address_holder::AddressPermission;
use crate::admin::{self, HttpOptions};
use crate::audit::{self, AuditJournal};
use crate::cluster::{
    Cluster, JobResults, MemberClient, OwnReport, Parts, Registry, Tasks, answer_members, spawn_blocking,
};
use crate::config::{Config, Overrides};
use crate::features::blocking::lists::inherited_files::{InheritedFiles, inherited_files};
use crate::features::devices::DevicesFeature;
use crate::features::local::LocalFeature;
use crate::features::service_address::GossipPort;
use crate::features::{self, Features};
use crate::gossip::{Driver, DriverOptions, LocatorSettings, Sealer};
use crate::node::Event;
use crate::ports::{BackupRequest, IncomingInquiry, Published};
use crate::readiness::ReadinessState;
use crate::serve::{LaterListeners, LiveSettings};
use crate::store::Writer;

/// How long a new node without zone files waits for its cluster before it answers queries.
const JOIN_TIME: Duration = Duration::from_secs(3);

/// The connections to a node that runs.
struct RunningNode {
    tasks: Tasks,
    gossip: SocketAddr,
    locator: watch::Sender<LocatorSettings>,
    /// The way to the node, if it waits for the settings of a cluster.
    joining: Option<mpsc::Sender<Event>>,
    inquiries: mpsc::Receiver<IncomingInquiry>,
    /// Reports whether the zone files had zones. Only a node without stored zones waits for that.
    offered: Option<oneshot::Receiver<bool>>,
}

impl Daemon {
    /// Runs until the daemon is told to stop, or a task fails.
    pub(super) async fn run(
        self,
        overrides: Overrides,
        log: LogLevel,
        permission: AddressPermission,
    ) -> anyhow::Result<()> {
        let Daemon { config, cluster_values, signals, node, api, servers, server_parts, mut parts } = self;
        let RunningNode { mut tasks, gossip, locator, joining, inquiries, offered } =
            start_node(node, &config, &mut parts)?;
        let (live, streams) = (servers.settings(), server_parts.streams.clone());
        let updates = dns::accept_updates(&config, &live, &mut parts);
        tasks.spawn_named("the reverse names", servers.settings().follow_reverse_names(parts.get(), tasks.stop()));
        let to_use = follow_settings(cluster_values.clone(), &parts, &mut tasks);
        let (later, later_listeners) = mpsc::channel::<LaterListeners>(1);
        parts.provide(later).provide(permission);

        let features = Features::new(&mut parts);
        features.start(&config, &mut parts, &mut tasks);
        let registry = parts.into_registry();
        tasks.spawn_until_stop(
            "answers to members",
            answer_members(features::responders(), registry.clone(), inquiries),
        );
        if let Some(node) = joining {
            tasks.spawn_until_stop("the first sync", finish_joining(registry.clone(), node));
        }
        let service = serve_api(api, &config, &live, &registry, &streams, &mut tasks);

        if config.resolver.as_ref().is_some_and(|resolver| resolver.is_without_system) {
            addresses::tell_system_resolvers(&config);
        }
        let mut reload = Reload {
            overrides,
            started: config.clone(),
            last: config.clone(),
            features,
            keys: registry.get(),
            secret_files: registry.get(),
            updates,
            server_parts,
            service,
            servers: live,
            locator,
            log,
            files: reload::replaced_files(&config),
            addresses: OwnAddresses::new(&config),
            cluster: cluster_values,
            to_use,
            in_use: registry.get(),
        };
        let stop_serving = CancellationToken::new();
        let stop = stop_serving.clone();
        let server = async move {
            stop.run_until_cancelled(await_first_zones(&registry, offered)).await;
            tracing::info!(name = %config.name, cluster = %config.cluster, dns = ?servers.addresses(), %gossip, "serving");
            let ready = first_settings::apply(config.clone(), || {
                service_manager::tell(sd_notify::NotifyState::Ready);
            });
            let Cluster { status_handle, .. } = registry.get();
            let begin = async { tokio::join!(ready, dns::serve_anycast(config, status_handle, registry.get())) };
            let (served, _) =
                tokio::join!(servers.run_adding(later_listeners, stop.clone()), stop.run_until_cancelled(begin));
            Ok(served.map(|()| "the DNS server")?)
        };
        Supervisor::new(tasks, server, stop_serving, &streams).run(signals, &mut reload).await
    }
}

/// Starts gossip, the store and the zone files, and provides the access to them.
fn start_node(bound: BoundNode, config: &Config, parts: &mut Parts) -> anyhow::Result<RunningNode> {
    let BoundNode { node, clock, endpoint, locator, is_joining, storage } = bound;
    let Storage { mut store, notes, is_offer_wanted, .. } = storage;
    let (zones, gossip, stop) = (parts.get::<Arc<Published>>(), locator.advertised(), CancellationToken::new());
    parts.provide(GossipPort(endpoint.local_addr().port()));
    // Before the driver runs, these are the stored zones.
    parts.provide(InheritedFiles(inherited_files(&config.data, &mut store, &config.name, &zones.load())));
    let (files, files_handle, offered) = FilesTask::new(FilesStart {
        cluster: parts.get(),
        config: config.clone(),
        metrics: parts.get(),
        secrets: parts.get(),
        notes: notes.into(),
        stored: zones.load().zones().clone(),
        is_offer_wanted,
    });
    let options = DriverOptions { clock, zones: zones.clone(), history: parts.get(), shutdown: stop.clone() };
    let (driver, ports) = Driver::new(Box::new(node), endpoint, options);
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

    let (settings, followed) = watch::channel(config.locator());
    tasks.spawn_until_stop("the locator", locator.run(followed, Sealer::new(parts.get())?, ports.events.clone()));
    tasks.spawn_named("the audit journal", audit::keep(audit, config.data.clone(), tasks.stop()));
    tasks.spawn_until_stop(
        "the record of the peers",
        store::record_peers(store::peer_record(config), store.facts(), parts.get()),
    );
    let (writer, (snapshots_in, snapshots)) = (Writer::start(store, ports.writes, ports.written)?, mpsc::channel(1));
    tasks.spawn(store::keep(writer, parts.take(), snapshots));
    let names = (config.name.clone(), config.cluster.clone());
    tasks.spawn(store::back_up(names, wanted_backups, snapshots_in, tasks.stop()));
    tasks.spawn(async move { driver.run().await.map(|()| "the gossip driver").map_err(Into::into) });
    let to_node =
        ToNode { offer: ports.files, commands: ports.commands, versions: ports.versions, published: ports.published };
    tasks.spawn(files.run(to_node, tasks.stop()));
    let reporting = service_manager::keep_reporting(ports.status_handle, tasks.stop());
    tasks.spawn_named("the reports to the service manager", reporting);
    Ok(RunningNode {
        tasks,
        gossip,
        locator: settings,
        joining: is_joining.then_some(ports.events),
        inquiries: ports.asked,
        offered: is_offer_wanted.then_some(offered),
    })
}

/// Follows the cluster's settings. The receiver gets the values to use.
fn follow_settings(used: ValuesToUse, parts: &Parts, tasks: &mut Tasks) -> mpsc::Receiver<ValuesToUse> {
    let (to_use, values) = mpsc::channel(1);
    let follower = SettingsFollower { published: parts.get(), zones: parts.get(), in_use: parts.get(), used, to_use };
    tasks.spawn(follower.run(tasks.stop()));
    values
}

/// Serves the HTTP API. The sender sets the service addresses at which it listens too.
fn serve_api(
    sockets: ApiSockets,
    config: &Config,
    servers: &LiveSettings,
    registry: &Registry,
    streams: &Handle,
    tasks: &mut Tasks,
) -> watch::Sender<Vec<IpAddr>> {
    let ApiSockets { control, http, shares } = sockets;
    let service = watch::Sender::new(config.dns.service.clone());
    if !http.is_empty() {
        let options = HttpOptions {
            listeners: http,
            connections: shares.http,
            service: service.subscribe(),
            tls: if config.http.tls { servers.http_acceptor() } else { None },
            hosts: config.http.hosts.clone(),
            anonymous: config.http.anonymous,
        };
        let served = admin::serve_http(options, registry.clone(), tasks.stop());
        tasks.running.spawn_on(served.map(|()| Ok("the HTTP interface")), streams);
    }
    tasks.spawn_named("the control socket", admin::serve(control, shares.control, registry.clone(), tasks.stop()));
    service
}

/// Waits until a new node serves its zone files. Without any, it gives its cluster a moment.
async fn await_first_zones(registry: &Registry, offered: Option<oneshot::Receiver<bool>>) {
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
    registry.get::<Arc<SettingsInUse>>().first(&cluster.decisions()).await;
    registry.get::<Arc<DevicesFeature>>().catch_up().await;
    let local: Arc<LocalFeature> = registry.get();
    let _ = spawn_blocking(move || local.assign_names()).await;
    let _ = node.send(Event::SettingsApplied).await;
    std::future::pending().await
}
