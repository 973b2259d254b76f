//! Reads the settings of the resolver.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use grapevine_dns::net::{Dns64, allowed_networks};
use grapevine_dns::text::into_text;
use grapevine_io::named_file::read_soon;
use grapevine_io::netlink::links;
use grapevine_io::resolver::{
    Anchors, ResolverSettings, RootZone, UPSTREAM_SOCKETS, UpstreamAddress, UpstreamOrder, ValidationMode,
};
use ipnet::IpNet;

use super::error::RootFileError;
use super::file::MAX_BYTES;
use super::layers::Layers;
use super::load::{DnsConfig, loopback};
use super::route;
use super::selectors::{Dns64Exception, Domain, RecordNetwork};
use super::settings::*;
use super::value::{NamedUpstream, Number, Size};

/// The cache keeps no answer for longer than a day.
const MAX_TTL: u32 = 86_400;

/// The settings that decide which clients may use the resolver.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct ResolverAccess {
    allow: Vec<IpNet>,
    pub(super) allows_local: bool,
    deny: Vec<IpNet>,
}

impl ResolverAccess {
    pub(super) fn read(layers: &mut Layers<'_>, dns: &DnsConfig) -> ResolverAccess {
        ResolverAccess {
            allow: layers.list(RESOLVER_ALLOW, this_machine(&[&dns.listen[..], &dns.anycast].concat())),
            allows_local: layers.one(RESOLVER_ALLOW_LOCAL, false),
            deny: layers.list(RESOLVER_DENY, Vec::new()),
        }
    }

    /// The permitted networks, with the current ones of the interfaces.
    pub(super) fn networks(&self) -> Vec<IpNet> {
        let links = self.allows_local.then(links).into_iter().flatten().flatten();
        let local = links.flat_map(|link| link.networks).map(|network| network.trunc());
        let local = local.filter(|network| !self.deny.iter().any(|denied| denied.contains(network)));
        allowed_networks(&Vec::from_iter(self.allow.iter().copied().chain(BTreeSet::from_iter(local))), &self.deny)
    }
}

pub(super) fn read_resolver(
    layers: &mut Layers<'_>,
    dns: &DnsConfig,
    named: &UpstreamLists,
    allow: Vec<IpNet>,
    data: &Path,
) -> (Option<ResolverSettings>, Option<PathBuf>) {
    let order = layers.one(RESOLVER_ORDER, UpstreamOrder::default());
    let (routes, problems) = route::by_domain(&layers.list(RESOLVER_ROUTES, Vec::new()));
    problems.into_iter().for_each(|problem| layers.blame(RESOLVER_ROUTES, problem));

    let validation = layers.one(RESOLVER_VALIDATE, ValidationMode::Unset);
    // Full recursion implies DNSSEC validation.
    let validate = validation != ValidationMode::Off || named.main.contains(&NamedUpstream::root());
    let trust_anchor: Option<PathBuf> = layers.maybe(RESOLVER_TRUST_ANCHOR);
    let anchors = validate.then(|| trust_anchor.as_deref().map_or_else(|| Ok(Anchors::root()), read_anchors));
    let anchors =
        anchors.and_then(|read| read.map_err(|problem| layers.blame(RESOLVER_TRUST_ANCHOR, problem.to_string())).ok());
    let [upstreams, fallback, bootstrap, single_label] = named.resolved(&dns.addresses());
    let settings = ResolverSettings {
        is_without_system: upstreams.is_empty() && fallback.is_empty() && !named.main.is_empty(),
        upstreams,
        fallback,
        bootstrap,
        own: dns.addresses(),
        single_label,
        order,
        routes,
        allow,
        min_ttl: layers.one(RESOLVER_MIN_TTL, Number::<0, MAX_TTL>(0)).0,
        max_ttl: layers.one(RESOLVER_MAX_TTL, Number::<0, MAX_TTL>(MAX_TTL)).0,
        cache_bytes: layers.one(RESOLVER_CACHE, Size(64 << 20)).0,
        no_ipv6: layers.one(RESOLVER_NO_IPV6, false),
        dns64: read_dns64(layers),
        no_rebinding: layers.one(RESOLVER_NO_REBINDING, false),
        private_domains: layers.list(RESOLVER_PRIVATE_DOMAINS, Vec::new()).into_iter().map(|Domain(it)| it).collect(),
        private_networks: layers
            .list(RESOLVER_PRIVATE_NETWORKS, Vec::new())
            .into_iter()
            .map(|RecordNetwork(it)| it)
            .collect(),
        domain_needed: layers.one(RESOLVER_DOMAIN_NEEDED, false),
        anchors,
        validation,
        site: String::new(),
        node: String::new(),
        root: RootZone {
            servers: read_root_servers(layers),
            // A file of the user's is kept up to date by the user.
            key_directory: trust_anchor.is_none().then(|| std::path::absolute(data.join("root-keys")).ok()).flatten(),
        },
        encrypted: dns.tls.as_ref().and_then(|tls| tls.service(dns.shared().iter().map(SocketAddr::ip).collect())),
        upstream_sockets: UPSTREAM_SOCKETS,
    };
    // A node can start before the machine has a network, and then the system has no resolver yet.
    let settings = ([&named.main, &named.fallback, &named.single_label].iter().any(|list| !list.is_empty())
        || !settings.routes.is_empty())
    .then_some(settings);
    (settings, trust_anchor.filter(|_| validate))
}

/// The upstreams as the settings name them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct UpstreamLists {
    main: Vec<NamedUpstream>,
    fallback: Vec<NamedUpstream>,
    bootstrap: Vec<NamedUpstream>,
    single_label: Vec<NamedUpstream>,
}

impl UpstreamLists {
    pub(super) fn read(layers: &mut Layers<'_>) -> UpstreamLists {
        let [main, fallback, bootstrap, single_label] =
            [RESOLVER_UPSTREAMS, RESOLVER_FALLBACK, RESOLVER_BOOTSTRAP, RESOLVER_SINGLE_LABEL]
                .map(|it| layers.list(it, Vec::new()));
        if bootstrap.iter().any(|it| matches!(it, NamedUpstream::One(UpstreamAddress { host: Some(_), .. }))) {
            layers.blame(RESOLVER_BOOTSTRAP, "a bootstrap resolver needs an address, not a host name".to_owned());
        }
        UpstreamLists { main, fallback, bootstrap, single_label }
    }

    /// Reads the system's resolvers again. Returns whether the upstreams have changed.
    pub(super) fn refresh(&self, settings: &mut ResolverSettings, own: &[SocketAddr]) -> bool {
        let ResolverSettings { upstreams, fallback, bootstrap, single_label, .. } = settings;
        let mut has_changed = false;
        for (old, new) in [upstreams, fallback, bootstrap, single_label].into_iter().zip(self.resolved(own)) {
            has_changed |= *old != new;
            *old = new;
        }
        settings.is_without_system =
            settings.upstreams.is_empty() && settings.fallback.is_empty() && !self.main.is_empty();
        has_changed
    }

    /// The lists with the system's resolvers. Those in `own` are this node itself, and are left out.
    fn resolved(&self, own: &[SocketAddr]) -> [Vec<UpstreamAddress>; 4] {
        [&self.main, &self.fallback, &self.bootstrap, &self.single_label]
            .map(|list| list.iter().flat_map(|upstream| upstream.resolvers(own)).collect())
    }
}

/// The name servers of a private root zone.
fn read_root_servers(layers: &mut Layers<'_>) -> Vec<IpAddr> {
    let Some(file) = layers.maybe::<PathBuf>(RESOLVER_ROOT_HINTS) else { return Vec::new() };
    let servers = read_text(&file).and_then(|text| match root_servers(&text) {
        servers if servers.is_empty() => Err(RootFileError::NoAddress(file.clone())),
        servers => Ok(servers),
    });
    servers.map_err(|problem| layers.blame(RESOLVER_ROOT_HINTS, problem.to_string())).unwrap_or_default()
}

/// The addresses in a file such as IANA's `named.root`.
fn root_servers(text: &str) -> Vec<IpAddr> {
    let words = text.lines().map(|line| line.split(';').next().unwrap_or_default().split_whitespace());
    words.filter_map(|mut words| words.next_back()?.parse().ok()).collect()
}

/// The keys to validate with, from a file.
pub(super) fn read_anchors(file: &Path) -> Result<Anchors, RootFileError> {
    Anchors::parse(&read_text(file)?).ok_or_else(|| RootFileError::NoKey(file.to_owned()))
}

fn read_text(file: &Path) -> Result<String, RootFileError> {
    read_soon(file, MAX_BYTES).map(into_text).map_err(|error| RootFileError::Unreadable(file.to_owned(), error))
}

/// The addresses of clients on this machine. A client that asks one of the machine's own addresses has that address too.
fn this_machine(own: &[SocketAddr]) -> Vec<IpNet> {
    let mut networks = loopback();
    let others = own.iter().map(|address| address.ip()).filter(|ip| !ip.is_loopback() && !ip.is_unspecified());
    networks.extend(others.map(IpNet::from));
    networks
}

fn read_dns64(layers: &mut Layers<'_>) -> Option<Arc<Dns64>> {
    let (prefix, exceptions) = (layers.maybe(RESOLVER_DNS64), layers.list(RESOLVER_DNS64_EXCLUDE, Vec::new()));
    let mut dns64 = Dns64::new(prefix?);
    for exception in exceptions {
        match exception {
            Dns64Exception::Network(network) => dns64.excluded_networks.push(network),
            Dns64Exception::Domain(name) => dns64.excluded_domains.push(name),
        }
    }
    Some(Arc::new(dns64))
}
