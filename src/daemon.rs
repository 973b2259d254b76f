//! The daemon opens all sockets and files, starts every task, and connects them.
//!
//! Tasks communicate through channels and immutable snapshots. `supervisor` watches them and stops them in order.
//!
//! There are two sets of threads for tasks. One serves clients on streams: DNS over TCP, TLS, HTTPS and QUIC, answers that
//! take time, and the HTTP interface. The other runs everything that must go on however busy the clients are: gossip,
//! commands, edits and zone files.

mod addresses;
mod descriptors;
mod dns;
mod exchange;
mod first_settings;
mod log;
mod reload;
mod service_manager;

mod settings;
mod store;
mod supervisor;
mod zone_files;

pub(crate) use dns::{CATCH_UP_TIME, has_zones};
pub(crate) use supervisor::{Ended, Supervisor};

use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::Context;
use futures_util::FutureExt;
use rand::TryRng;
use rand::rngs::SysRng;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};

use self::addresses::OwnAddresses;
use self::descriptors::DescriptorShares;
use self::log::LogLevel;
use self::reload::Reload;
use crate::features::devices::DeviceSharing;
use crate::features::encryption::{NodeKeys, load_keys};
use crate::features::service_address::ServicePart;

use self::settings::{SettingsFollower, SettingsInUse, ValuesToUse};
use self::supervisor::Signals;
use self::zone_files::{FilesStart, FilesTask, ToNode};
use crate::address_holder::{AddressPermission, HolderState, StateFiles};
use crate::admin::{self, Admin, ControlSocket, HttpOptions, Logins, WebCertificates};
use crate::audit::{self, AuditJournal};
use crate::cluster::{
    Cluster, JobResults, MemberClient, OwnReport, Process, answer_members, publish_reports, watch_members,
};
use crate::config::{Config, Overrides};
use crate::devices::Sighting;
use crate::dnssec::Signer;
use crate::encryption::KeySealer;
use crate::features::blocking::lists::inherited_files::inherited_files;
use crate::features::devices::{KnownDevices, sharing};
use crate::features::dnssec::{Dnssec, RenewalJob, signed_zones};
use crate::features::encryption::UrlSealer;
use crate::features::resolver::CacheSharing;
use crate::features::service_address::control;
use crate::gossip::{Driver, DriverOptions, Endpoint, Secrets, SystemClock};
use crate::metrics::Metrics;
use crate::node::{Node, NodeConfig, WAITING_BYTES};
use crate::ports::{HistoryRequest, Published};
use crate::query_store::{self, QueryStore};
use crate::replica::FileNote;
use crate::resolver::{OwnerRequest, QuestionOwners, ResolverSlot};
use crate::route_announcer::RouteState;
use crate::secret_files::SecretFiles;
use crate::serve::{self, CookieRoots, ServeConfig, ServedVersions, Servers};
use crate::store::{Retention, Store, Writer};

/// The most questions about other zones that wait to be passed to their owners. This node asks the upstreams about
/// further ones itself.
const MAX_WAITING_QUESTIONS: usize = 1024;

/// Runs a node until SIGTERM or SIGINT. `config` is the result of `overrides`, which are used again at SIGHUP.
pub fn run(config: Config, overrides: Overrides) -> anyhow::Result<()> {
    // Before there is any other thread.
    let permission = AddressPermission::take();
    serve::give_back_memory_at_once();
    let (log, _last_lines) = LogLevel::start(&config.log)?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .thread_name("grapevine")
        .build()
        .context("the runtime does not start")?;
    let streams = serve::stream_threads().context("the threads for streams do not start")?;
    let threads = streams.handle().clone();
    let result = runtime
        .block_on(async { Daemon::bind(config, &overrides, threads).await?.run(overrides, log, permission).await });
    // Tasks that are still running have exceeded their time.
    streams.shutdown_timeout(Duration::from_secs(1));
    runtime.shutdown_timeout(Duration::from_secs(1));
    result
}

/// A daemon with all sockets and files open, before any task runs.
struct Daemon {
    config: Config,
    /// The threads for clients on streams.
    streams: Handle,
    shares: DescriptorShares,
    clock: SystemClock,
    metrics: Arc<Metrics>,
    secrets: Arc<Secrets>,
    sealer: Arc<KeySealer>,
    /// The zones that the cluster signs.
    signed: Arc<Signer>,
    store: Store,
    /// Whether the node has no zones and needs those of its files.
    is_offer_wanted: bool,
    /// Whether the node has been in a cluster with other members.
    has_saved_peers: bool,
    /// The store's notes about zone files.
    notes: Vec<FileNote>,
    node: Node,
    endpoint: Endpoint,
    zones: Arc<Published>,
    servers: Servers,
    cookies: Arc<CookieRoots>,
    resolver: Arc<ResolverSlot>,
    /// Questions of the resolver for other members.
    owned: mpsc::Receiver<OwnerRequest>,
    owners: QuestionOwners,
    /// The devices of clients, and what other members should know of them.
    devices: (Arc<KnownDevices>, mpsc::Receiver<Sighting>),
    queries: Arc<QueryStore>,
    /// Asks the store about the history, and the questions for it.
    history: (mpsc::Sender<HistoryRequest>, mpsc::Receiver<HistoryRequest>),
    control: ControlSocket,
    http: Vec<TcpListener>,
    signals: Signals,
    /// The settings of the cluster in the store, and those that this node uses.
    cluster: ValuesToUse,
    settings: Arc<SettingsInUse>,
}

impl Daemon {
    async fn bind(config: Config, overrides: &Overrides, streams: Handle) -> anyhow::Result<Daemon> {
        let signals = Signals::listen()?;
        let clock = SystemClock::start();
        let metrics = Arc::new(Metrics::default());
        let secrets = Arc::new(Secrets::new(&config.cluster, &load_keys(&config)?));
        std::fs::create_dir_all(&config.zones)
            .with_context(|| format!("zone directory {} cannot be made", config.zones.display()))?;
        let (mut store, mut saved) = Store::open(&config.data)?;
        zone_files::take_over(&config.data, &mut store, &mut saved)
            .with_context(|| format!("cannot convert {}", config.data.join("bases").display()))?;
        let history = config.history;
        let keep_ms = u64::try_from(history.keep.as_millis()).unwrap_or(u64::MAX / 2);
        store.retain(Retention { keep_ms, edits: history.edits.into(), bytes: history.bytes });
        let (is_offer_wanted, notes) = (!saved.facts.initialised, saved.file_notes.clone());
        if is_offer_wanted {
            saved.former_peers = store::peer_record(&config).read();
        }
        let is_returning = !saved.former_peers.is_empty();
        let has_saved_peers = is_returning || !saved.facts.peers.is_empty();
        let endpoint = Endpoint::bind(config.gossip.listen, secrets.clone(), metrics.clone()).await?;
        let control = ControlSocket::bind(&config.control).await?;
        let http = admin::bind_http(&config.http.listen)?;
        let sealer = Arc::new(KeySealer::new(secrets.setting_roots()));
        let node =
            Node::new(node_config(&config, endpoint.local_addr(), Arc::clone(&sealer)).await?, saved, clock.now());
        // The zones are published before the sockets are open, so that a restarted node never refuses queries for its
        // own zones.
        let zones = Arc::new(Published::new(Arc::clone(&sealer)));
        let signed = Arc::new(Signer::new(signed_zones::source(&sealer)));
        let served = signed_zones::served(&zones, signed.clone());
        zones.publish(node.served());
        let cluster = ValuesToUse::all(zones.load().state().decisions().settings().values());
        let (config, refused) = config.with_cluster(overrides, &cluster.values)?;
        let settings = SettingsInUse::new(overrides.clone(), config.clone(), &cluster, &refused);
        let cookies = cookie_roots(&config, &secrets)?;
        let (owners, owned) = mpsc::channel(MAX_WAITING_QUESTIONS);
        let owners = QuestionOwners::from(owners);
        let resolver = Arc::new(ResolverSlot::new(owners.clone(), metrics.clone()));
        let history = mpsc::channel(1);
        let (shares, versions) =
            (descriptors::share_out(&config), ServedVersions::new(history.0.clone(), signed.clone()));
        let (devices, news) = KnownDevices::new();
        let devices = (Arc::new(devices), news);
        let queries = QueryStore::start(Some(devices.0.clone()), metrics.clone()).context("the store of queries")?;
        // After the loss of its store, the node learns from its peers whether to keep its query log.
        if config.queries.is_on() || !is_returning {
            queries.configure(config.queries.clone());
        }
        let serve = dns::serve_config(&config, &shares, &streams, &cookies, &resolver, &versions, &devices.0);
        let serve = ServeConfig { queries: Some(queries.clone()), ..serve };
        let servers = Servers::bind(serve, served, dns::server(&config.name, &config), metrics.clone())?;
        Ok(Daemon {
            config,
            streams,
            shares,
            clock,
            metrics,
            sealer,
            signed,
            secrets,
            store,
            is_offer_wanted,
            has_saved_peers,
            notes,
            node,
            endpoint,
            zones,
            servers,
            cookies,
            resolver,
            owned,
            owners,
            devices,
            queries,
            history,
            control,
            http,
            signals,
            cluster,
            settings,
        })
    }

    async fn run(self, overrides: Overrides, log: LogLevel, permission: AddressPermission) -> anyhow::Result<()> {
        let Daemon { config, clock, metrics, secrets, mut store, node, endpoint, zones, is_offer_wanted, .. } = self;
        let mut tasks = Supervisor::default();
        let (dns, gossip) = (self.servers.addresses(), endpoint.local_addr());
        let (history_in, history) = self.history;
        let (seeds_in, seeds) = watch::channel(config.gossip.join.iter().map(ToString::to_string).collect());
        let options =
            DriverOptions { clock, seeds, zones: zones.clone(), history: history_in.clone(), shutdown: tasks.stop() };
        // Before the driver runs, these are the stored zones.
        let inherited = inherited_files(&config.data, &mut store, &config.name, &zones.load());
        let secret_files = SecretFiles::default();
        secret_files.add(config.secret_files());
        let (driver, ports) = Driver::new(node, endpoint, options);
        let (files, files_handle, offered) = FilesTask::new(FilesStart {
            config: config.clone(),
            metrics: metrics.clone(),
            secrets: secret_files.clone(),
            notes: self.notes.into(),
            stored: zones.load().zones().clone(),
            is_offer_wanted,
        });
        let (backups, wanted) = mpsc::channel(1);
        let (mirror_states, mirrors) = watch::channel(Arc::default());
        let (list_states, lists) = watch::channel(Vec::new());
        let (handle, routes) = (HolderState::new(StateFiles::new(&config.data)), RouteState::default());
        control::configure(&handle, &routes, &config);
        let audit = Arc::new(AuditJournal::open(&config.data));
        tasks.spawn_named("the journal of accesses", audit::keep(audit.clone(), config.data.clone(), tasks.stop()));
        let keys =
            Arc::new(NodeKeys::new(&config, secrets.clone(), self.sealer.clone(), zones.clone(), self.cookies.clone()));
        let logins = Arc::new(Logins::new(self.sealer.clone()));
        let certificates =
            Arc::new(WebCertificates::new(self.sealer.clone(), config.cluster.clone(), config.http.hosts.clone()));
        let members = MemberClient::new(ports.inquiries, ports.urgent_inquiries);
        let cluster = Cluster {
            status_handle: ports.status_handle.clone(),
            zones: zones.clone(),
            commands: ports.commands.clone(),
            questions: ports.questions,
            history: history_in.clone(),
            members: members.clone(),
        };
        let admin = Admin {
            logins,
            certificates,
            dnssec: Dnssec::new(cluster.clone(), self.signed.clone(), self.resolver.clone(), self.sealer.clone()),
            urls: UrlSealer { cluster: cluster.clone(), sealer: self.sealer.clone(), keys: keys.clone() },
            cluster,
            jobs: JobResults::default(),
            backups,
            files: files_handle,

            own_report: Arc::new(OwnReport::new(config.site.clone(), ports.reports)),
            observations: Arc::default(),
            answers: self.servers.client_answers(),

            resolver: self.resolver.clone(),
            sealer: self.sealer,
            mirrors,
            lists,
            service: handle.clone(),
            routes: routes.clone(),
            metrics: metrics.clone(),
            devices: self.devices.0.clone(),
            queries: self.queries.clone(),
            audit: audit.clone(),
            secret_files: secret_files.clone(),
            keys: keys.clone(),
            settings: self.settings.clone(),
            process: process(&config, &dns),
        };

        let has_peers = !config.gossip.join.is_empty() || self.has_saved_peers;
        let peers = store::record_peers(store::peer_record(&config), store.facts(), tasks.stop());
        tasks.spawn_named("the record of the peers", peers);
        let writer = Writer::start(store, ports.writes, ports.written)?;
        let (snapshots_in, snapshots) = mpsc::channel(1);
        tasks.spawn(store::keep(writer, history, snapshots));
        let names = (config.name.clone(), config.cluster.clone());
        tasks.spawn(store::back_up(names, wanted, snapshots_in, tasks.stop()));
        tasks.spawn(async move { driver.run().await.map(|()| "the gossip driver").map_err(Into::into) });
        let (updates, secondaries) = exchange::start(
            &mut tasks,
            &config,
            &admin,
            ports.published.clone(),
            mirror_states,
            (list_states, inherited),
            &self.servers,
        );
        let (to_use_in, to_use) = mpsc::channel(1);
        let follower = SettingsFollower {
            published: ports.published.clone(),
            zones: zones.clone(),

            in_use: self.settings.clone(),
            used: self.cluster.clone(),
            to_use: to_use_in,
        };
        tasks.spawn(follower.run(tasks.stop()));
        let reverse_names = self.servers.settings().follow_reverse_names(ports.published.clone(), tasks.stop());
        tasks.spawn_named("the reverse names", reverse_names);
        let to_node = ToNode {
            offer: ports.files,
            commands: ports.commands,
            versions: ports.versions,
            published: ports.published,
        };
        tasks.spawn(files.run(to_node, tasks.stop()));
        tasks.spawn(answer_members(admin.clone(), ports.asked, tasks.stop()).map(Ok));
        tasks.spawn_named("the node report", publish_reports(admin.clone(), tasks.stop()));
        tasks.spawn_named("the observation of members", watch_members(admin.clone(), tasks.stop()));
        let (devices, news) = self.devices;
        let status_handle = ports.status_handle.clone();
        let leases = sharing::start(
            &mut tasks,
            config.leases.clone(),
            DeviceSharing { status_handle, members: members.clone(), news, devices: devices.clone() },
        );

        let sharing = CacheSharing {
            status_handle: ports.status_handle.clone(),
            members: members.clone(),
            questions: self.owned,
            owners: self.owners,
            metrics: metrics.clone(),
        };
        tasks.spawn(sharing.run(tasks.stop()));
        let (wanted_in, wanted) = watch::channel(config.dns.service.clone());
        if !self.http.is_empty() {
            let options = HttpOptions {
                listeners: self.http,
                connections: self.shares.http,
                service: wanted,
                tls: if config.http.tls { self.servers.settings().http_acceptor() } else { None },
                hosts: config.http.hosts.clone(),
                anonymous: config.http.anonymous,
            };
            let served = admin::serve_http(options, admin.clone(), tasks.stop());
            tasks.spawn_on(served.map(|()| Ok("the HTTP interface")), &self.streams);
        }
        tasks.spawn_job(RenewalJob(admin.dnssec.clone()), &admin);
        tasks.spawn_named("the signatures", signed_zones::prepare(self.signed.clone(), tasks.stop()));
        let reports = service_manager::keep_reporting(ports.status_handle.clone(), tasks.stop());
        tasks.spawn_named("the reports to the service manager", reports);
        let control = admin::serve(self.control, self.shares.control, admin, tasks.stop());
        tasks.spawn_named("the control socket", control);

        let (later, later_listeners) = mpsc::channel(1);
        let part = ServicePart {
            name: config.name.clone(),
            site: config.site.clone(),
            gossip_port: gossip.port(),
            has_peers,
            secrets,
            files: StateFiles::new(&config.data),
            handle: handle.clone(),
            routes: routes.clone(),
            status_handle: ports.status_handle.clone(),
            zones: zones.clone(),
            resolver: self.resolver.clone(),
            members: members.clone(),
            dns: dns.clone(),
            dns_port: config.dns.service_port(),
            static_anycast: config.dns.anycast.iter().map(SocketAddr::ip).collect(),
            listeners: later.clone(),
            metrics,
        };
        tasks.spawn_named("the service addresses", part.run(permission, tasks.stop()));
        tasks.do_first_at_stop(control::leave(handle.clone()));
        tasks.spawn_named("the store of queries", query_store::write_at_end(self.queries.clone(), tasks.stop()));

        if config.resolver.as_ref().is_some_and(|resolver| resolver.is_without_system) {
            addresses::tell_system_resolvers(&config);
        }
        let mut reload = Reload {
            overrides,
            started: config.clone(),
            last: config.clone(),
            keys,
            secret_files,
            updates,
            cookies: self.cookies,
            resolver: self.resolver,
            streams: self.streams.clone(),
            versions: ServedVersions::new(history_in, self.signed),
            secondaries,
            service: wanted_in,
            service_parts: (handle, routes),
            leases,
            devices,
            queries: self.queries.clone(),
            servers: self.servers.settings(),
            seeds: seeds_in,
            log,
            files: reload::replaced_files(&config),
            addresses: OwnAddresses::new(&config),
            cluster: self.cluster,
            to_use,
            in_use: self.settings.clone(),
        };
        let (servers, status_handle, settings, stop) =
            (self.servers, ports.status_handle, self.settings, tasks.stop_serving());
        let server = async move {
            if is_offer_wanted {
                stop.run_until_cancelled(dns::first_zones(&config, &status_handle, offered)).await;
                let decisions = Arc::clone(zones.load().state().decisions());
                stop.run_until_cancelled(settings.first(&decisions)).await;
            }
            let first_settings = first_settings::apply(config.clone(), || {
                service_manager::tell(sd_notify::NotifyState::Ready);
            });
            tracing::info!(name = %config.name, cluster = %config.cluster, dns = ?dns, gossip = %gossip, "serving");
            let begin = async { tokio::join!(first_settings, dns::serve_anycast(config, status_handle, zones, later)) };
            let (served, _) =
                tokio::join!(servers.run_adding(later_listeners, stop.clone()), stop.run_until_cancelled(begin));
            Ok(served.map(|()| "the DNS server")?)
        };
        tasks.spawn_server(server, &self.streams);
        tasks.run(self.signals, &mut reload).await
    }
}

/// The version, the addresses and other facts about this process, for the status.
fn process(config: &Config, dns: &[SocketAddr]) -> Process {
    Process {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        pid: std::process::id(),
        started_ms: SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64,
        dns: dns.to_vec(),
        service: config.dns.anycast.clone(),
        zones_dir: config.zones.clone(),
        data_dir: config.data.clone(),
        certificate: config.dns.tls.as_ref().map(|tls| tls.certificate.clone()),
        http: config.http.listen.clone(),
    }
}

/// The roots of DNS cookies. They come from the cluster's key, so that all nodes accept each other's cookies. Without a
/// key everyone could make cookies, so the root is random and each node has its own.
fn cookie_roots(config: &Config, secrets: &Secrets) -> anyhow::Result<Arc<CookieRoots>> {
    let roots = if config.gossip.key_file.is_some() {
        secrets.cookie_roots()
    } else {
        let mut root = [0; 32];
        SysRng.try_fill_bytes(&mut root).context("the system has no random numbers")?;
        vec![root]
    };
    Ok(Arc::new(CookieRoots::new(roots).expect("a keyring is never empty")))
}

async fn node_config(config: &Config, bound: SocketAddr, sealer: Arc<KeySealer>) -> anyhow::Result<NodeConfig> {
    let advertise = config.gossip.advertise.unwrap_or(bound);
    let mut random = [0; 16];
    SysRng.try_fill_bytes(&mut random).context("the system has no random numbers")?;
    let [id, seed] = [0, 8].map(|at| u64::from_le_bytes(*random[at..].first_chunk().expect("16 bytes hold two")));
    Ok(NodeConfig {
        name: config.name.clone(),
        cluster: config.cluster.clone(),
        gossip: advertise,
        id,
        // The driver resolves them, and repeats that regularly.
        seeds: Vec::new(),
        joins: !config.gossip.join.is_empty(),
        settings: Default::default(),
        seed,
        waiting_bytes: WAITING_BYTES,
        history_bytes: config.history.bytes,
        sealer,
    })
}
