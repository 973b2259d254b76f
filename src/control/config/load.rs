//! The configuration of the daemon, read from all sources.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use grapevine_answering::answer::BlockedReply;
use grapevine_configuration::blocking::FILTER_SOURCE;
use grapevine_configuration::devices::USUAL_LEASE_FILES;
use grapevine_configuration::policy::{POLICY_ZONE, TimeZone};
use grapevine_configuration::secondary::{DNS_PORT, NotifyMode, SecondaryAddress};
use grapevine_configuration::service_address::{BgpSettings, ServicePlan, SiteLimit};
use grapevine_dns::zone::Name;
use grapevine_io::gossip::LocatorSettings;
use grapevine_io::private_file::{self, Untrusted};
use grapevine_io::query_store::{ClientDetail, QuerySettings};
use grapevine_io::resolver::ResolverSettings;
use grapevine_io::serve::{EncryptedConfig, QueryLogSettings, RateLimit, TcpLimits};
use grapevine_io::store::Retention;
use grapevine_membership::report::DEFAULT_SITE;
use grapevine_node::node::{Wait, WaitFor};
use ipnet::IpNet;

use super::file::ConfigText;
use super::layers::{EffectiveValue, Layers};
use super::resolver::{ResolverAccess, UpstreamLists, read_anchors, read_resolver};
use super::selectors::Domain;
use super::settings::*;
use super::value::{Age, DirectoryUrl, Label, LogFilter, LogFormat, Number, QueryAge, SettingValue, Size};
use super::{ConfigErrors, GossipConfig, Overrides, RootFileError, rules, service};

/// The file beside the data directory with settings for the first start of a cluster.
pub const FIRST_SETTINGS: &str = "first-settings";
/// The key there for the first user, with the password hash.
pub const FIRST_USER: &str = "person";
/// The name of the control socket in the data directory.
const SOCKET: &str = "grapevine.sock";

/// The usual places of a configuration file: first in the current directory, then the system's.
const USUAL_FILES: [&str; 2] = ["grapevine.toml", "/etc/grapevine/grapevine.toml"];

/// A node's whole configuration, checked.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Config {
    /// The node's name, one label.
    pub name: String,
    /// The cluster's name, one label.
    pub cluster: String,
    /// The node's site, one label.
    pub site: String,
    /// The directory of the zone files.
    pub zones: PathBuf,
    /// Directories of zone files that are only read.
    pub declared: Vec<PathBuf>,
    /// Directories from which zone files may include others, besides their own.
    pub include: Vec<PathBuf>,
    /// The directory of the node's own data.
    pub data: PathBuf,
    /// The path of the control socket.
    pub control: PathBuf,
    /// The settings for DNS.
    pub dns: DnsConfig,
    /// The routers to which the node announces the service addresses.
    pub bgp: BgpSettings,
    /// The covering prefixes of the service addresses.
    pub prefixes: Vec<IpNet>,
    /// The resolver for names outside the cluster's zones, if any.
    pub resolver: Option<ResolverSettings>,
    /// The upstreams as they are named in the settings.
    pub(super) named_upstreams: UpstreamLists,
    /// The settings from which `allow_resolve` follows.
    pub(super) resolver_access: ResolverAccess,
    /// The file with the keys of the root zone, if they are not the public ones.
    pub trust_anchor: Option<PathBuf>,
    /// The policy zones for such names.
    pub policies: Vec<Name>,
    /// The time zone of the rules' schedules.
    pub time_zone: TimeZone,
    /// The URL of the directory with the rules of content filters, without a final slash.
    pub filter_source: String,
    /// The lease files that tell the devices of clients.
    pub leases: Vec<PathBuf>,
    /// The networks of forwarders that may name the clients for whom they ask.
    pub forwarders: Vec<IpNet>,
    /// The domain in which devices get names.
    pub device_domain: Option<Name>,
    /// The clients that may resolve. They get local names even without a resolver.
    pub allow_resolve: Vec<IpNet>,
    /// The reply about a name that is blocked there.
    pub blocked: BlockedReply,
    /// Which queries of clients are kept.
    pub queries: QuerySettings,
    /// The networks in which health checks may probe addresses that are not public.
    pub probe_networks: Vec<IpNet>,
    /// The members that must have a dynamic update before it is answered. `None` for this node alone.
    pub update_wait: Option<Wait>,
    /// The settings for the HTTP interface.
    pub http: HttpConfig,
    /// Whether answers are counted by type, response code and zone.
    pub counts_answers: bool,
    /// The settings for the communication with other nodes.
    pub gossip: GossipConfig,
    /// The limits of the history of zones.
    pub history: Retention,
    /// Logging.
    pub log: LogConfig,
    /// The configuration file, if there is one. The configuration is made again from its text when the settings of the
    /// cluster change.
    pub(super) text: Option<ConfigText>,
    /// The flags from the command line, which are used again then and at SIGHUP.
    pub flags: Overrides,
    pub(super) effective: Vec<EffectiveValue>,
}

/// The settings for DNS.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DnsConfig {
    /// This node's own addresses, UDP and TCP.
    pub listen: Vec<SocketAddr>,
    /// Addresses shared with other nodes.
    pub anycast: Vec<SocketAddr>,
    /// The service addresses.
    pub service: Vec<IpAddr>,
    /// Their site limits.
    pub service_sites: Vec<SiteLimit>,
    /// The file whose presence drains the node.
    pub drain_file: Option<PathBuf>,
    /// The networks that may transfer zones.
    pub allow_transfer: Vec<IpNet>,
    /// Which secondaries are notified of changed zones.
    pub notify: NotifyMode,
    /// Secondaries that are notified of every zone.
    pub also_notify: Vec<SecondaryAddress>,
    /// The longest UDP response in bytes.
    pub max_udp_payload: u16,
    /// Whether answers omit records that are not needed.
    pub minimal_responses: bool,
    /// Whether the records of an RRset are rotated between queries.
    pub rotate: bool,
    /// Whether addresses without a reverse zone have reverse names.
    pub reverse_names: bool,
    /// Whether clients that use cookies get answers over UDP only with a valid one.
    pub strict_cookies: bool,
    /// UDP threads on each address.
    pub workers: usize,
    /// Limits on connections.
    pub tcp: TcpLimits,
    /// The limit on responses over UDP, if any.
    pub rrl: Option<RateLimit>,
    /// DNS over TLS and QUIC, if enabled.
    pub tls: Option<EncryptedConfig>,
}

impl DnsConfig {
    /// The networks that may transfer private zones too. Those of the default include every user of the machine, and do not count.
    pub fn allow_private_transfer(&self) -> Vec<IpNet> {
        self.allow_transfer.iter().copied().filter(|network| !loopback().contains(network)).collect()
    }

    /// The addresses where this node answers, also those that it shares.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        [self.listen.clone(), self.shared()].concat()
    }

    /// The addresses that it shares with other nodes.
    pub fn shared(&self) -> Vec<SocketAddr> {
        let service = self.service.iter().map(|ip| SocketAddr::new(*ip, self.service_port()));
        self.anycast.iter().copied().chain(service).collect()
    }

    /// The port of the service addresses: that of DNS if the node answers there, or else its own.
    pub fn service_port(&self) -> u16 {
        let ports = || self.listen.iter().map(SocketAddr::port);
        ports().find(|port| *port == DNS_PORT).or(ports().next()).unwrap_or(DNS_PORT)
    }
}

/// The settings for the HTTP interface.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HttpConfig {
    /// Its addresses. Without any, there is only the control socket.
    pub listen: Vec<SocketAddr>,
    /// Whether the HTTP listener uses TLS.
    pub tls: bool,
    /// Names by which browsers may open the web console, besides addresses and `localhost`.
    pub hosts: Vec<String>,
    /// Whether clients without a token may read. If it is not set, they get only totals.
    pub anonymous: Option<bool>,
}

/// The settings for the log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogConfig {
    /// A filter for `tracing_subscriber::EnvFilter`: a level, or levels for each module.
    pub level: String,
    /// The format of its lines.
    pub format: LogFormat,
    /// Which queries are logged, if any.
    pub queries: Option<QueryLogSettings>,
}

impl Config {
    /// Reads the configuration from flags, file and defaults, and checks it as a whole.
    pub fn load(overrides: &Overrides) -> Result<Config, ConfigErrors> {
        Config::load_among(overrides, &USUAL_FILES.map(Path::new))
    }

    /// The path of the control socket. Other settings may be wrong: a node goes on with the earlier ones.
    pub fn control_path(overrides: &Overrides) -> Result<PathBuf, ConfigErrors> {
        let source = ConfigText::find(overrides.config.as_deref(), &USUAL_FILES.map(Path::new))?;
        let mut layers = Layers::new(overrides, source.as_ref(), None);
        let path = read_control(&mut layers).1;
        check_default(&mut layers, CONTROL, &path);
        if layers.errors.is_empty() { Ok(path) } else { Err(ConfigErrors(layers.errors)) }
    }

    /// The reason why the first usual file is ignored, if it is.
    pub fn ignored_file(overrides: &Overrides) -> Option<Untrusted> {
        let first = USUAL_FILES.map(Path::new).into_iter().find(|path| path.exists());
        private_file::check_path(first.filter(|_| overrides.config.is_none())?).err()
    }

    /// The reason why the file of this configuration would be ignored now, if it would.
    pub fn untrusted_file(&self) -> Option<Untrusted> {
        private_file::check_path(&self.text.as_ref().filter(|_| self.flags.config.is_none())?.path).err()
    }

    /// The service addresses with their site limits and covering prefixes.
    pub fn service_plan(&self) -> ServicePlan {
        let (addresses, limits) = (self.dns.service.clone(), self.dns.service_sites.clone());
        ServicePlan { addresses, limits, prefixes: self.prefixes.clone() }
    }

    /// The settings that the node needs to find its own address and the other nodes.
    pub fn locator(&self) -> LocatorSettings {
        let GossipConfig { listen, advertise, join, discover, absence_timeout, .. } = self.gossip.clone();
        let (seeds, shared) = (join.iter().map(ToString::to_string), self.dns.shared().into_iter().map(|it| it.ip()));
        LocatorSettings {
            listen,
            advertise,
            discover,
            seeds: seeds.collect(),
            members: Vec::new(),
            lan: None,
            lan_file: self.data.join("lan-interface"),
            shared: shared.collect(),
            absence_timeout,
        }
    }

    /// Reads the trust anchor's file again. After an error, the keys stay.
    pub fn read_trust_anchor(&mut self) -> Result<(), RootFileError> {
        if let (Some(resolver), Some(file)) = (&mut self.resolver, &self.trust_anchor) {
            resolver.anchors = Some(read_anchors(file)?);
        }
        Ok(())
    }

    /// Reads the resolvers of the system again, if they are upstreams. Returns whether they have changed.
    pub fn read_system_resolvers(&mut self) -> bool {
        let own = self.dns.addresses();
        self.resolver.as_mut().is_some_and(|resolver| self.named_upstreams.refresh(resolver, &own))
    }

    /// Reads the networks of the interfaces again, if they are allowed. Returns whether they have changed.
    pub fn read_local_networks(&mut self) -> bool {
        let networks = self.resolver_access.allows_local.then(|| self.resolver_access.networks());
        let Some(networks) = networks.filter(|networks| *networks != self.allow_resolve) else { return false };
        self.resolver.iter_mut().for_each(|resolver| resolver.allow.clone_from(&networks));
        self.allow_resolve = networks;
        true
    }

    /// Like [`Config::load`], with other usual places of the file.
    pub(super) fn load_among(overrides: &Overrides, usual: &[&Path]) -> Result<Config, ConfigErrors> {
        Config::read(overrides, ConfigText::find(overrides.config.as_deref(), usual)?, None, None)
    }

    /// Reads the configuration from the flags, the text of the file, and the settings of the cluster in the same form. What
    /// the file says about `without` does not count.
    pub(super) fn read(
        overrides: &Overrides,
        source: Option<ConfigText>,
        cluster: Option<&ConfigText>,
        without: Option<Setting>,
    ) -> Result<Config, ConfigErrors> {
        let mut layers = Layers::new(overrides, source.as_ref(), cluster);
        if let Some(document) = &mut layers.document {
            layers.errors.append(&mut document.errors);
            without.map(|setting| document.values.remove(setting.key));
        }
        let mut config = read(&mut layers);
        // If single values are wrong, checks between settings would only cause confusion.
        if layers.errors.is_empty() {
            rules::check(&config, &mut layers);
        }
        if layers.errors.is_empty() {
            config.effective = layers.effective;
            config.text = source;
            Ok(config)
        } else {
            layers.errors.sort();
            Err(ConfigErrors(layers.errors))
        }
    }
}

/// Reads every setting, in the order of [`SETTINGS`].
fn read(layers: &mut Layers<'_>) -> Config {
    let name = layers.one(NAME, default_name()).0;
    let cluster = layers.one(CLUSTER, Label("grapevine".to_owned())).0;
    let site = layers.one(SITE, Label(DEFAULT_SITE.to_owned())).0;
    let zones = layers.one(ZONES, PathBuf::from("zones"));
    let declared = layers.list(DECLARED, Vec::new());
    let include = layers.list(INCLUDE, Vec::new());
    let (data, control) = read_control(layers);
    let dns = read_dns(layers);
    let bgp = service::read_bgp(layers);
    let prefixes = layers.list(BGP_PREFIXES, Vec::new());
    let (named_upstreams, resolver_access) = (UpstreamLists::read(layers), ResolverAccess::read(layers, &dns));
    let allow_resolve = resolver_access.networks();
    let (resolver, trust_anchor) = read_resolver(layers, &dns, &named_upstreams, allow_resolve.clone(), &data);
    // Settings are listed in the order in which they are read here.
    Config {
        policies: layers.list(RESOLVER_POLICIES, vec![POLICY_ZONE.parse().expect("a name")]),
        blocked: layers.one(RESOLVER_BLOCKED, BlockedReply::NoName),
        time_zone: layers.one(RESOLVER_TIME_ZONE, TimeZone::default()),
        filter_source: layers.one(RESOLVER_FILTER_SOURCE, DirectoryUrl(FILTER_SOURCE.to_owned())).0,
        leases: layers.list(DEVICES_LEASES, USUAL_LEASE_FILES.map(PathBuf::from).to_vec()),
        forwarders: layers.list(DEVICES_FORWARDERS, Vec::new()),
        device_domain: read_device_domain(layers),
        queries: read_queries(layers, &data),
        probe_networks: layers.list(CHECKS_NETWORKS, Vec::new()),
        update_wait: Some(Wait {
            level: layers.one(UPDATE_WAIT, WaitFor::All),
            timeout: layers.one(UPDATE_TIMEOUT, Duration::from_secs(2)),
        })
        .filter(|wait| wait.level != WaitFor::Local),
        http: read_http(layers, &name, &dns),
        counts_answers: layers.one(METRICS_ANSWERS, false),
        gossip: GossipConfig::read(layers),
        history: read_history(layers),
        log: read_log(layers),
        name,
        cluster,
        site,
        zones,
        declared,
        include,
        data,
        control,
        dns,
        bgp,
        prefixes,
        resolver,
        named_upstreams,
        trust_anchor,
        resolver_access,
        allow_resolve,
        text: None,
        flags: layers.flags.clone(),
        effective: Vec::new(),
    }
}

/// The data directory and the control socket.
fn read_control(layers: &mut Layers<'_>) -> (PathBuf, PathBuf) {
    let data = layers.one(DATA, PathBuf::from("data"));
    let control: PathBuf = layers.one(CONTROL, data.join(SOCKET));
    check_default(layers, DATA, &data);
    // Commands take the data directory too, so users set one variable for both.
    let control = if control == data || control.is_dir() { control.join(SOCKET) } else { control };
    (data, control)
}

/// Refuses a default path that another user has planted, as in /tmp.
fn check_default(layers: &mut Layers<'_>, setting: Setting, path: &Path) {
    if !layers.is_set(setting)
        && let Err(planted) = private_file::check_owner(path)
    {
        layers.blame(setting, format!("{planted}; name the path to use it anyway, or work in another directory"));
    }
}

fn read_dns(layers: &mut Layers<'_>) -> DnsConfig {
    let cores = std::thread::available_parallelism().map_or(1, |cores| cores.get() as u32);
    DnsConfig {
        listen: layers.list(DNS_LISTEN, vec![SocketAddr::from(([127, 0, 0, 1], 5300))]),
        anycast: layers.list(DNS_ANYCAST, Vec::new()),
        service: layers.list(DNS_SERVICE, Vec::new()),
        service_sites: layers.list(DNS_SERVICE_SITES, Vec::new()),
        drain_file: layers.maybe(DNS_DRAIN_FILE),
        allow_transfer: layers.list(DNS_ALLOW_TRANSFER, loopback()),
        notify: layers.one(DNS_NOTIFY, NotifyMode::default()),
        also_notify: layers.list(DNS_ALSO_NOTIFY, Vec::new()),
        // 512 is the smallest size that clients accept (RFC 1035 §4.2.1).
        max_udp_payload: layers.one(DNS_MAX_UDP_PAYLOAD, Number::<512, 65535>(1232)).0 as u16,
        minimal_responses: layers.one(DNS_MINIMAL_RESPONSES, false),
        rotate: layers.one(DNS_ROTATE, false),
        reverse_names: layers.one(DNS_REVERSE_NAMES, false),
        strict_cookies: layers.one(DNS_STRICT_COOKIES, false),
        workers: layers.one(DNS_WORKERS, Number::<1, 1024>(cores.min(1024))).0 as usize,
        tcp: read_tcp(layers),
        rrl: read_rrl(layers),
        tls: read_tls(layers),
    }
}

fn read_device_domain(layers: &mut Layers<'_>) -> Option<Name> {
    let domain: Name = layers.maybe(DEVICES_DOMAIN)?;
    if domain.is_root() || domain.is_wildcard() {
        layers.blame(
            DEVICES_DOMAIN,
            format!("{domain} cannot have the names of devices; use a domain such as home.arpa"),
        );
    }
    Some(domain)
}

/// The loopback networks.
pub fn loopback() -> Vec<IpNet> {
    vec![IpNet::new_assert(Ipv4Addr::new(127, 0, 0, 0).into(), 8), IpAddr::from(Ipv6Addr::LOCALHOST).into()]
}

fn read_tcp(layers: &mut Layers<'_>) -> TcpLimits {
    let usual = TcpLimits::default();
    let mut count = |setting, usual: usize| layers.one(setting, Number::<1, 1_000_000>(usual as u32)).0 as usize;
    TcpLimits {
        max_connections: count(TCP_MAX_CONNECTIONS, usual.max_connections),
        max_connections_per_client: count(TCP_MAX_PER_CLIENT, usual.max_connections_per_client),
        idle_timeout: layers.one(TCP_IDLE_TIMEOUT, usual.idle_timeout),
        write_timeout: layers.one(TCP_WRITE_TIMEOUT, usual.write_timeout),
        ..usual
    }
}

fn read_rrl(layers: &mut Layers<'_>) -> Option<RateLimit> {
    // The prefixes, the slip and the window are those of BIND and NSD.
    let rate = layers.one(RRL_RATE, Number::<0, 100_000>(0)).0;
    // A reflected flood is limited to about 100 kB per second to one network. A rate of 0 means no limit.
    let usual_large = if rate == 0 && layers.is_set(RRL_RATE) { 0 } else { 100 };
    let rrl = RateLimit {
        rate,
        large_rate: layers.one(RRL_LARGE_RATE, Number::<0, 100_000>(usual_large)).0,
        slip: layers.one(RRL_SLIP, Number::<0, 100>(2)).0,
        window: layers.one(RRL_WINDOW, Duration::from_secs(15)),
        ipv4_prefix: layers.one(RRL_IPV4_PREFIX, Number::<8, 32>(24)).0 as u8,
        ipv6_prefix: layers.one(RRL_IPV6_PREFIX, Number::<16, 128>(56)).0 as u8,
        exempt: layers.list(RRL_EXEMPT, Vec::new()),
    };
    (rrl.rate > 0 || rrl.large_rate > 0).then_some(rrl)
}

fn read_tls(layers: &mut Layers<'_>) -> Option<EncryptedConfig> {
    let tls: Vec<SocketAddr> = layers.list(TLS_LISTEN, Vec::new());
    let https: Vec<SocketAddr> = layers.list(TLS_HTTPS, Vec::new());
    let quic: Vec<SocketAddr> = layers.list(TLS_QUIC, Vec::new());
    let certificate: Option<PathBuf> = layers.maybe(TLS_CERTIFICATE);
    let key: Option<PathBuf> = layers.maybe(TLS_KEY);
    let all = "DNS over TLS takes dns.tls.listen (or dns.tls.https or dns.tls.quic), dns.tls.certificate and \
        dns.tls.key together";
    let listed = [(TLS_LISTEN, &tls), (TLS_HTTPS, &https), (TLS_QUIC, &quic)];
    let served = listed.iter().find(|(_, addresses)| !addresses.is_empty()).map(|(setting, _)| *setting);
    match (served, certificate, key) {
        // The HTTP interface uses them even without a listener for DNS.
        (_, Some(certificate), Some(key)) => return Some(EncryptedConfig { tls, https, quic, certificate, key }),
        (None, None, None) => {}
        (Some(setting), ..) => layers.blame(setting, all.to_owned()),
        (None, Some(_), _) => layers.blame(TLS_CERTIFICATE, all.to_owned()),
        (None, None, Some(_)) => layers.blame(TLS_KEY, all.to_owned()),
    }
    None
}

fn read_http(layers: &mut Layers<'_>, name: &str, dns: &DnsConfig) -> HttpConfig {
    let listen = layers.list(HTTP_LISTEN, Vec::new());
    let tls = layers.one(HTTP_TLS, false);
    if tls && dns.tls.is_none() {
        layers.blame(HTTP_TLS, "it needs dns.tls.certificate and dns.tls.key".to_owned());
    }
    let hosts: Vec<Name> = layers.list(HTTP_HOSTS, Vec::new());
    let hosts = hosts.iter().map(|host| host.to_string().trim_end_matches('.').to_owned());
    let hosts = hosts.chain([name.to_owned()]).collect();
    HttpConfig { listen, tls, hosts, anonymous: layers.maybe(HTTP_ANONYMOUS) }
}

fn read_queries(layers: &mut Layers<'_>, data: &Path) -> QuerySettings {
    QuerySettings {
        keep: layers.one(QUERIES_KEEP, QueryAge(Duration::ZERO)).0,
        // About 25 million queries: some months of a house, or a day of a busy office.
        bytes: layers.one(QUERIES_SIZE, Size(256 << 20)).0,
        is_on_disk: layers.one(QUERIES_DISK, false),
        addresses: layers.one(QUERIES_ADDRESSES, ClientDetail::Whole),
        directory: data.join("queries"),
        ignored_clients: layers.list(QUERIES_IGNORE_CLIENTS, Vec::new()),
        ignored_names: layers.list(QUERIES_IGNORE_NAMES, Vec::new()),
    }
}

fn read_history(layers: &mut Layers<'_>) -> Retention {
    // Users rarely need more than a quarter of a year. The other two limits apply to many edits by scripts.
    Retention {
        keep_ms: layers.one(HISTORY_KEEP, Age::<3600>(Duration::from_hours(90 * 24))).0.as_millis() as u64,
        edits: layers.one(HISTORY_EDITS, Number::<1, 100_000_000>(10_000)).0.into(),
        bytes: layers.one(HISTORY_BYTES, Size(256 << 20)).0,
    }
}

fn read_log(layers: &mut Layers<'_>) -> LogConfig {
    let level = layers.one(LOG_LEVEL, LogFilter("info".to_owned())).0;
    let format = layers.one(LOG_FORMAT, LogFormat::Text);
    let collector = layers.maybe(LOG_DNSTAP);
    let every = layers.one(LOG_QUERIES, Number::<0, 1_000_000_000>(collector.is_some().into())).0.into();
    let below = layers.list(LOG_QUERIES_BELOW, Vec::new()).into_iter().map(|Domain(name)| name).collect();
    let from = layers.list(LOG_QUERIES_FROM, Vec::new());
    LogConfig {
        level,
        format,
        queries: Some(QueryLogSettings { every, below, from, collector }).filter(|it| it.every > 0),
    }
}

/// The machine's own name, converted to a label.
fn default_name() -> Label {
    let hostname = std::fs::read_to_string("/proc/sys/kernel/hostname")
        .or_else(|_| std::fs::read_to_string("/etc/hostname"))
        .unwrap_or_default();
    Label::parse(hostname.trim().split('.').next().unwrap_or_default()).unwrap_or(Label("grapevine".to_owned()))
}
