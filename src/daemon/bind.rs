//! A node with real sockets and a real store. They are opened first, so that a failure ends it before any task runs.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;

use anyhow::Context;
use futures_util::FutureExt;
use grapevine_control::admin::{self, ControlSocket, HttpOptions};
use grapevine_control::cluster::Cluster;
use grapevine_control::config::{Config, GOSSIP_PORT};
use grapevine_failover::address_holder::AddressPermission;
use grapevine_features::blocking::lists::inherited_files::{InheritedFiles, inherited_files};
use grapevine_features::encryption::load_keys;
use grapevine_features::service_address::GossipPort;
use grapevine_io::gossip::{Locator, LocatorSettings, Network, Sealer, Secrets};
use grapevine_io::metrics::Metrics;
use grapevine_io::ports::Published;
use grapevine_io::query_store::QueryStore;
use grapevine_io::store::{Store, Writer};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use crate::instance::{Instance, InstanceOptions};
use crate::log::LogLevel;
use crate::start::{Running, await_first_zones};
use crate::supervisor::{Signals, Supervisor, listen_to_signals};
use crate::{dns, first_settings, service_manager, store};

/// The address that identifies a node without a gossip port as a member.
const STANDALONE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), GOSSIP_PORT);

/// A daemon with all sockets and files open.
pub(super) struct Daemon {
    pub(super) instance: Instance,
    signals: Signals,
    store: Store,
    /// `None` in a standalone node.
    locator: Option<Locator>,
    network: Network,
    control: ControlSocket,
    http: Vec<TcpListener>,
}

impl Daemon {
    /// `streams` are the threads for clients on streams.
    pub(super) async fn bind(config: Config, streams: Handle) -> anyhow::Result<Daemon> {
        let (signals, metrics) = (listen_to_signals()?, Arc::new(Metrics::default()));
        let secrets = Arc::new(Secrets::new(&config.cluster, &load_keys(&config)?));
        let (mut store, saved, former) = store::open(&config)?;
        let members = saved.facts.peers.iter().map(|peer| peer.ip()).collect();
        let (locator, network, port) = if config.gossip.is_standalone {
            (None, Network::Closed(metrics.clone()), STANDALONE.port())
        } else {
            let settings = LocatorSettings { members, ..config.locator() };
            let (locator, endpoint) = Locator::bind(settings, secrets.clone(), metrics.clone()).await?;
            let port = endpoint.local_addr().port();
            (Some(locator), Network::Real(endpoint), port)
        };
        let (control, http) = (ControlSocket::bind(&config.control).await?, admin::bind_http(&config.http.listen)?);
        let gossip = locator.as_ref().map_or(STANDALONE, Locator::advertised);
        let options = InstanceOptions { saved, former, gossip, secrets, metrics, streams, listens: true };
        let mut instance = Instance::new(config, options)?;
        let Instance { config, parts, .. } = &mut instance;
        parts.get::<Arc<QueryStore>>().start().context("the query log")?;
        // Before the driver runs, these are the stored zones.
        let files = inherited_files(&config.data, &mut store, &config.name, &parts.get::<Arc<Published>>().load());
        parts.provide(InheritedFiles(files)).provide(GossipPort(port));
        Ok(Daemon { instance, signals, store, locator, network, control, http })
    }

    /// Runs until the daemon is told to stop, or a task fails.
    pub(super) async fn run(self, log: LogLevel, permission: AddressPermission) -> anyhow::Result<()> {
        let Daemon { instance, signals, store, locator, network, control, http } = self;
        let (gossip, shares) =
            (locator.as_ref().map_or("off".to_owned(), |it| it.advertised().to_string()), instance.shares);
        let Running { mut tasks, registry, mut reload, servers, later_listeners, offered, ports } =
            instance.start(network, Some(log), permission);
        let (config, streams) = (reload.started.clone(), reload.server_parts.streams.clone());
        let Cluster { status_handle, .. } = registry.get();

        let peers = store::record_peers(store::peer_record(&config), store.facts(), registry.get(), registry.get());
        tasks.spawn_until_stop("the record of the peers", peers);
        let (snapshots_in, snapshots) = mpsc::channel(1);
        let writer = Writer::start(store, ports.writes, ports.written, registry.get())?;
        tasks.spawn(store::keep(writer, ports.history, snapshots));
        let names = (config.name.clone(), config.cluster.clone());
        tasks.spawn(store::back_up(names, ports.backups, snapshots_in, tasks.stop()));
        let locator = match locator {
            Some(it) => it.run(reload.locator.subscribe(), Sealer::new(registry.get()), ports.events).left_future(),
            None => Locator::run_standalone(reload.locator.subscribe(), ports.events).right_future(),
        };
        tasks.spawn_until_stop("the locator", locator);
        let reporting = service_manager::keep_reporting(status_handle.clone());
        tasks.spawn_until_stop("the reports to the service manager", reporting);
        if !http.is_empty() {
            let options = HttpOptions {
                listeners: http,
                connections: shares.http,
                service: reload.service.subscribe(),
                tls: if config.http.tls { reload.servers.http_acceptor() } else { None },
                hosts: config.http.hosts.clone(),
                anonymous: config.http.anonymous,
            };
            let served = admin::serve_http(options, registry.clone(), tasks.stop());
            tasks.running.spawn_on(served.map(|()| Ok("the HTTP interface")), &streams);
        }
        // The settings from `init` could overwrite an earlier change by a user, or be undone in its place.
        let setup = first_settings::are_pending(&config).then(|| tasks.stop().child_token());
        let commands = admin::serve(control, shares.control, registry.clone(), setup.clone(), tasks.stop());
        tasks.spawn_named("the control socket", commands);

        let stop_serving = CancellationToken::new();
        let stop = stop_serving.clone();
        let server = async move {
            stop.run_until_cancelled(await_first_zones(&registry, offered)).await;
            tracing::info!(name = %config.name, cluster = %config.cluster, dns = ?servers.addresses(), %gossip, "serving");
            let ready = first_settings::apply(config.clone(), || {
                setup.inspect(CancellationToken::cancel);
                service_manager::tell(sd_notify::NotifyState::Ready);
            });
            let begin = async { tokio::join!(ready, dns::serve_anycast(config, status_handle, registry.get())) };
            let (served, _) = tokio::join!(servers.run(later_listeners, stop.clone()), stop.run_until_cancelled(begin));
            Ok(served.map(|()| "the DNS server")?)
        };
        Supervisor::new(tasks, server, stop_serving, &streams).run(signals, &mut reload).await
    }
}
