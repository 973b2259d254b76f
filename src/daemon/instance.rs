//! Assembles a node from its stored state. The daemon and the simulator each add a network and a store.

use std::net::SocketAddr;
use std::sync::Arc;

use grapevine_configuration::dnssec::Signer;
use grapevine_configuration::encryption::KeySealer;
use grapevine_control::admin::{Logins, WebCertificates};
use grapevine_control::cluster::{ClusterKeys, Parts, Process, ServedZones};
use grapevine_control::config::Config;
use grapevine_features::checks::ProbeSockets;
use grapevine_features::devices::KnownDevices;
use grapevine_features::dnssec::signed_zones;
use grapevine_features::encryption::NodeKeys;
use grapevine_features::resolver::start_validation;
use grapevine_features::settings::SharedSettings;
use grapevine_io::gossip::{OwnAddress, Secrets, SystemClock};
use grapevine_io::host::{random, send_from, wall_ms};
use grapevine_io::metrics::Metrics;
use grapevine_io::ports::{HistoryRequest, Published};
use grapevine_io::query_store::QueryStore;
use grapevine_io::resolver::{OwnerRequest, QueryOwners, ResolverSlot};
use grapevine_io::secret_files::SecretFiles;
use grapevine_io::serve::{CookieRoots, ServeConfig, ServedVersions, Servers};
use grapevine_io::store::KnownCluster;
use grapevine_membership::swim::{Settings, process_id};
use grapevine_node::node::{Node, NodeConfig, WAITING_BYTES};
use grapevine_replication::{FileBaseline, StoredState};
use tokio::runtime::Handle;
use tokio::sync::mpsc;

use crate::descriptors::{self, DescriptorShares};
use crate::dns::{self, ServerParts};
use crate::settings::{SettingsInUse, ValuesToUse};

/// The most queries about other zones that wait to be passed to their owners. This node asks the upstreams about
/// further ones itself.
const MAX_WAITING_QUESTIONS: usize = 1024;

/// The stored state, address and shared resources for a new instance.
pub(super) struct InstanceOptions {
    pub(super) saved: StoredState,
    /// The cluster that the node was in, if it has lost its store.
    pub(super) former: KnownCluster,
    /// The address at which other nodes reach it.
    pub(super) gossip: SocketAddr,
    pub(super) secrets: Arc<Secrets>,
    pub(super) metrics: Arc<Metrics>,
    /// The threads for clients on streams.
    pub(super) streams: Handle,
    /// Binds the DNS listeners. False in the simulator.
    pub(super) listens: bool,
}

/// A node whose tasks do not run yet.
pub(super) struct Instance {
    pub(super) config: Config,
    /// The cluster's settings in the store.
    pub(super) cluster_values: ValuesToUse,
    pub(super) node: LoadedNode,
    pub(super) servers: Servers,
    pub(super) server_parts: ServerParts,
    pub(super) shares: DescriptorShares,
    /// Everything that features and several tasks share.
    pub(super) parts: Parts,
}

/// The core with its stored state.
pub(super) struct LoadedNode {
    pub(super) node: Node,
    pub(super) clock: SystemClock,
    /// Whether the node is new, and looks for a cluster.
    pub(super) is_joining: bool,
    /// True if the store is uninitialised, so the zone files provide the first zones.
    pub(super) is_offer_wanted: bool,
    /// The store's baselines of zone files.
    pub(super) baselines: Vec<FileBaseline>,
}

impl Instance {
    pub(super) fn new(config: Config, options: InstanceOptions) -> anyhow::Result<Instance> {
        let InstanceOptions { mut saved, former, gossip, secrets, metrics, streams, listens } = options;
        let (is_offer_wanted, baselines) = (!saved.facts.initialised, saved.file_baselines.clone());
        let predates_validation = saved.predates_validation;
        saved.former_peers.clone_from(&former.peers);
        let (clock, sealer) = (SystemClock::start(), Arc::new(KeySealer::new(secrets.setting_roots())));
        let mut node = Node::new(node_config(&config, gossip, sealer.clone()), saved, clock.now());
        let is_joining = node.await_settings();
        // The zones are published before the sockets are open, so that a restarted node never refuses queries for its
        // own zones.
        let zones = Arc::new(Published::new(sealer.clone()));
        let signer = Arc::new(Signer::new(sealer.clone()));
        let served = signed_zones::served(&zones, signer.clone(), former.signed.clone());
        zones.publish(node.served());
        let cluster_values = ValuesToUse::all(zones.load().state().configuration().settings().values());
        let (config, refused) = config.with_cluster(&cluster_values.values)?;
        let settings = SettingsInUse::new(config.clone(), &cluster_values, &refused);
        send_from(&config.dns.listen);

        let mut parts = Parts::default();
        parts.provide(metrics.clone()).provide(secrets).provide(sealer).provide(zones).provide(signer);
        parts.provide::<Arc<dyn SharedSettings>>(settings.clone()).provide(settings);
        let server_parts = server_parts(&config, streams, &mut parts);
        start_validation(&server_parts.resolver, &parts.get::<Arc<Published>>(), predates_validation);
        provide_credentials(&config, server_parts.cookies.clone(), &mut parts);
        let queries = QueryStore::new(Some(server_parts.devices.clone()), metrics.clone());
        // After the loss of its store, the node learns from its peers whether to keep its query log.
        if config.queries.is_on() || former.peers.is_empty() {
            queries.configure(config.queries.clone());
        }
        let shares = descriptors::share_out(&config);
        parts.provide(ProbeSockets(shares.probes)).provide(ServedZones(served.clone()));
        let mut serve =
            ServeConfig { queries: Some(queries.clone()), ..dns::serve_config(&config, &shares, &server_parts) };
        serve.listeners.retain(|_| listens);
        let servers = Servers::bind(serve, served, dns::server(&config.name, &config), metrics)?;
        let addresses = if listens { servers.addresses() } else { config.dns.listen.clone() };
        parts.provide(queries).provide(servers.client_answers()).provide(process(&config, &addresses));

        let node = LoadedNode { node, clock, is_joining, is_offer_wanted, baselines };
        Ok(Instance { config, cluster_values, node, servers, server_parts, shares, parts })
    }
}

/// Creates the parts of the DNS servers, and provides the other ends of their channels.
fn server_parts(config: &Config, streams: Handle, parts: &mut Parts) -> ServerParts {
    let cookies = cookie_roots(config, &parts.get::<Arc<Secrets>>());
    let (owners, questions) = mpsc::channel::<OwnerRequest>(MAX_WAITING_QUESTIONS);
    let owners = QueryOwners::from(owners);
    let resolver = Arc::new(ResolverSlot::new(owners.clone(), parts.get()));
    parts.provide(resolver.clone()).provide(owners).provide(questions);
    let (history, history_requests) = mpsc::channel::<HistoryRequest>(1);
    let versions = ServedVersions::new(history.clone(), parts.get());
    parts.provide(history).provide(history_requests);
    let (devices, sightings) = KnownDevices::new();
    let devices = Arc::new(devices);
    parts.provide(devices.clone()).provide(sightings);
    ServerParts { streams, cookies, resolver, versions, devices }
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
    let advertised =
        if let Some((OwnAddress::Literal(address), _)) = config.gossip.advertise { Some(address) } else { None };
    let encrypted = config.dns.tls.iter().flat_map(|it| [("tls", &it.tls), ("https", &it.https), ("quic", &it.quic)]);
    Process {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        pid: std::process::id(),
        started_ms: wall_ms(),
        dns: dns.to_vec(),
        service: config.dns.anycast.clone(),
        zones_dir: config.zones.clone(),
        data_dir: config.data.clone(),
        certificate: config.dns.tls.as_ref().map(|tls| tls.certificate.clone()),
        encrypted: encrypted.map(|(protocol, addresses)| (protocol.to_owned(), addresses.clone())).collect(),
        http: config.http.listen.clone(),
        is_standalone: config.gossip.is_standalone,
        nat_address: advertised.filter(|address| std::net::UdpSocket::bind((*address, 0)).is_err()),
    }
}

/// The roots of DNS cookies. They come from the cluster's key, so that all nodes accept each other's cookies. Without a
/// key everyone could make cookies, so the root is random and each node has its own.
fn cookie_roots(config: &Config, secrets: &Secrets) -> Arc<CookieRoots> {
    let roots = if config.gossip.key_file.is_some() { secrets.cookie_roots() } else { vec![random()] };
    Arc::new(CookieRoots::new(roots).expect("a keyring is never empty"))
}

fn node_config(config: &Config, gossip: SocketAddr, sealer: Arc<KeySealer>) -> NodeConfig {
    NodeConfig {
        name: config.name.clone(),
        cluster: config.cluster.clone(),
        gossip,
        id: process_id(random()),
        // The locator resolves them, and repeats that regularly.
        seeds: Vec::new(),
        joins: !config.gossip.join.is_empty(),
        settings: Settings { discover: config.gossip.discover, ..Settings::default() },
        seed: random(),
        waiting_bytes: WAITING_BYTES,
        history_bytes: config.history.bytes,
        sealer,
    }
}
