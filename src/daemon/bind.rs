//! Opens the store and the sockets of a node, so that a failure ends it before any task runs.

use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Context;
use rand::TryRng;
use rand::rngs::SysRng;
use tokio::runtime::Handle;
use tokio::sync::mpsc;

use super::descriptors::{self, DescriptorShares};
use super::dns::{self, ServerParts};
use super::settings::{SettingsInUse, ValuesToUse};
use super::store::{self, Storage};
use super::supervisor::Signals;
use crate::admin::{self, ControlSocket, Logins, WebCertificates};
use crate::cluster::{Parts, Process, ServedZones};
use crate::config::{Config, Overrides};
use crate::dnssec::Signer;
use crate::encryption::KeySealer;
use crate::features::checks::ProbeSockets;
use crate::features::devices::KnownDevices;
use crate::features::dnssec::signed_zones;
use crate::features::encryption::{ClusterKeys, NodeKeys, load_keys};
use crate::features::settings::SharedSettings;
use crate::gossip::{Endpoint, Locator, LocatorSettings, Secrets, SystemClock};
use crate::membership::{Settings, process_id};
use crate::metrics::Metrics;
use crate::node::{Node, NodeConfig, WAITING_BYTES};
use crate::ports::{HistoryRequest, Published};
use crate::query_store::QueryStore;
use crate::resolver::{OwnerRequest, QuestionOwners, ResolverSlot};
use crate::secret_files::SecretFiles;
use crate::serve::{CookieRoots, ServeConfig, ServedVersions, Servers};

/// The most questions about other zones that wait to be passed to their owners. This node asks the upstreams about
/// further ones itself.
const MAX_WAITING_QUESTIONS: usize = 1024;

/// A daemon with all sockets and files open.
pub(super) struct Daemon {
    pub(super) config: Config,
    /// The cluster's settings in the store.
    pub(super) cluster_values: ValuesToUse,
    pub(super) signals: Signals,
    pub(super) node: BoundNode,
    pub(super) api: ApiSockets,
    pub(super) servers: Servers,
    pub(super) server_parts: ServerParts,
    /// Everything that features and several tasks share.
    pub(super) parts: Parts,
}

/// The node with its store and its gossip sockets.
pub(super) struct BoundNode {
    pub(super) node: Node,
    pub(super) clock: SystemClock,
    pub(super) endpoint: Endpoint,
    pub(super) locator: Locator,
    /// Whether the node is new, and looks for a cluster.
    pub(super) is_joining: bool,
    pub(super) storage: Storage,
}

/// The sockets of the HTTP API.
pub(super) struct ApiSockets {
    pub(super) control: ControlSocket,
    pub(super) http: Vec<TcpListener>,
    pub(super) shares: DescriptorShares,
}

impl Daemon {
    /// `streams` are the threads for clients on streams.
    pub(super) async fn bind(config: Config, overrides: &Overrides, streams: Handle) -> anyhow::Result<Daemon> {
        let (signals, clock, metrics) = (Signals::listen()?, SystemClock::start(), Arc::new(Metrics::default()));
        let secrets = Arc::new(Secrets::new(&config.cluster, &load_keys(&config)?));
        let (storage, saved) = store::open(&config)?;
        let members = saved.facts.peers.iter().map(|peer| peer.ip()).collect();
        let (locator, endpoint) =
            Locator::bind(LocatorSettings { members, ..config.locator() }, secrets.clone(), metrics.clone()).await?;
        let (control, http) = (ControlSocket::bind(&config.control).await?, admin::bind_http(&config.http.listen)?);
        let sealer = Arc::new(KeySealer::new(secrets.setting_roots()));
        let mut node = Node::new(node_config(&config, locator.advertised(), sealer.clone())?, saved, clock.now());
        let is_joining = node.await_settings();
        // The zones are published before the sockets are open, so that a restarted node never refuses queries for its
        // own zones.
        let zones = Arc::new(Published::new(sealer.clone()));
        let signer = Arc::new(Signer::new(signed_zones::source(&sealer)));
        let served = signed_zones::served(&zones, signer.clone(), storage.former.signed.clone());
        zones.publish(node.served());
        let cluster_values = ValuesToUse::all(zones.load().state().decisions().settings().values());
        let (config, refused) = config.with_cluster(overrides, &cluster_values.values)?;
        let settings = SettingsInUse::new(overrides.clone(), config.clone(), &cluster_values, &refused);

        let mut parts = Parts::default();
        parts.provide(metrics.clone()).provide(secrets).provide(sealer).provide(zones).provide(signer);
        parts.provide::<Arc<dyn SharedSettings>>(settings.clone()).provide(settings);
        let server_parts = server_parts(&config, streams, &mut parts)?;
        provide_credentials(&config, server_parts.cookies.clone(), &mut parts);
        let queries =
            QueryStore::start(Some(server_parts.devices.clone()), metrics.clone()).context("the query log")?;
        // After the loss of its store, the node learns from its peers whether to keep its query log.
        if config.queries.is_on() || storage.former.peers.is_empty() {
            queries.configure(config.queries.clone());
        }
        let shares = descriptors::share_out(&config);
        parts.provide(ProbeSockets(shares.probes)).provide(ServedZones(served.clone()));
        let serve =
            ServeConfig { queries: Some(queries.clone()), ..dns::serve_config(&config, &shares, &server_parts) };
        let servers = Servers::bind(serve, served, dns::server(&config.name, &config), metrics)?;
        parts.provide(queries).provide(servers.client_answers()).provide(process(&config, &servers.addresses()));

        let (node, api) =
            (BoundNode { node, clock, endpoint, locator, is_joining, storage }, ApiSockets { control, http, shares });
        Ok(Daemon { config, cluster_values, signals, node, api, servers, server_parts, parts })
    }
}

/// Creates the parts of the DNS servers, and provides the other ends of their channels.
fn server_parts(config: &Config, streams: Handle, parts: &mut Parts) -> anyhow::Result<ServerParts> {
    let cookies = cookie_roots(config, &parts.get::<Arc<Secrets>>())?;
    let (owners, questions) = mpsc::channel::<OwnerRequest>(MAX_WAITING_QUESTIONS);
    let owners = QuestionOwners::from(owners);
    let resolver = Arc::new(ResolverSlot::new(owners.clone(), parts.get()));
    parts.provide(resolver.clone()).provide(owners).provide(questions);
    let (history, history_requests) = mpsc::channel::<HistoryRequest>(1);
    let versions = ServedVersions::new(history.clone(), parts.get());
    parts.provide(history).provide(history_requests);
    let (devices, sightings) = KnownDevices::new();
    let devices = Arc::new(devices);
    parts.provide(devices.clone()).provide(sightings);
    Ok(ServerParts { streams, cookies, resolver, versions, devices })
}

/// Provides the cluster's keys, and the sessions and certificates that derive from them.
fn provide_credentials(config: &Config, cookies: Arc<CookieRoots>, parts: &mut Parts) {
    let keys = Arc::new(NodeKeys::new(config, parts.get(), parts.get(), parts.get(), cookies));
    let logins = Arc::new(Logins::new(parts.get()));
    let certificates = Arc::new(WebCertificates::new(parts.get(), config.cluster.clone(), config.http.hosts.clone()));
    let secret_files = SecretFiles::default();
    secret_files.add(config.secret_files());
    parts.provide::<Arc<dyn ClusterKeys>>(keys.clone()).provide(keys);
    parts.provide(logins).provide(certificates).provide(secret_files);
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

fn node_config(config: &Config, gossip: SocketAddr, sealer: Arc<KeySealer>) -> anyhow::Result<NodeConfig> {
    let mut random = [0; 16];
    SysRng.try_fill_bytes(&mut random).context("the system has no random numbers")?;
    let [id, seed] = [0, 8].map(|at| u64::from_le_bytes(*random[at..].first_chunk().expect("16 bytes hold two")));
    Ok(NodeConfig {
        name: config.name.clone(),
        cluster: config.cluster.clone(),
        gossip,
        id: process_id(id),
        // The locator resolves them, and repeats that regularly.
        seeds: Vec::new(),
        joins: !config.gossip.join.is_empty(),
        settings: Settings { discover: config.gossip.discover, ..Settings::default() },
        seed,
        waiting_bytes: WAITING_BYTES,
        history_bytes: config.history.bytes,
        sealer,
    })
}
