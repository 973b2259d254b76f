//! The configuration of the DNS servers, and when they begin to serve.

use std::sync::Arc;

use grapevine_answering::answer::{Policies, Resolves, Server};
use grapevine_configuration::local::LocalSettings;
use grapevine_control::cluster::{Cluster, Parts};
use grapevine_control::config::Config;
use grapevine_features::devices::KnownDevices;
use grapevine_features::secondary::NotifiedZones;
use grapevine_io::ports::StatusHandle;
use grapevine_io::resolver::{ResolverSettings, ResolverSlot};
use grapevine_io::serve::{
    CookieRoots, LaterListeners, Listener, LiveSettings, ServeConfig, ServedVersions, TcpLimits, Updates,
};
use tokio::runtime::Handle;
use tokio::sync::mpsc;

use crate::descriptors::DescriptorShares;

/// The most NOTIFY messages of primaries that wait.
const MAX_NOTIFIED: usize = 1024;

/// The parts of the DNS servers that outlast a change of the settings.
pub(super) struct ServerParts {
    /// The threads for clients on streams.
    pub(super) streams: Handle,
    pub(super) cookies: Arc<CookieRoots>,
    pub(super) resolver: Arc<ResolverSlot>,
    pub(super) versions: ServedVersions,
    pub(super) devices: Arc<KnownDevices>,
}

/// The configuration of a node's servers.
pub(super) fn serve_config(config: &Config, shares: &DescriptorShares, parts: &ServerParts) -> ServeConfig {
    let ServerParts { streams, cookies, resolver, versions, devices } = parts;
    let dns = &config.dns;
    // The resolver works for clients, so it runs on their threads.
    let _entered = streams.enter();
    let (upstream_sockets, site, node) = (shares.upstream, config.site.clone(), config.name.clone());
    let settings =
        config.resolver.clone().map(|settings| ResolverSettings { upstream_sockets, site, node, ..settings });
    ServeConfig {
        listeners: dns.listen.iter().map(|&address| Listener { address, shared: false }).collect(),
        udp_workers: dns.workers,
        tcp: TcpLimits { max_connections: shares.dns, ..dns.tcp.clone() },
        allow_transfer: dns.allow_transfer.clone(),
        allow_private_transfer: dns.allow_private_transfer(),
        versions: Some(versions.clone()),
        resolver: resolver.configure(settings.as_ref()),
        devices: Some(devices.clone()),
        encrypted: dns.tls.clone(),
        cookies: Some(cookies.clone()),
        rate_limit: dns.rrl.clone(),
        counts_answers: config.counts_answers,
        query_log: config.log.queries.clone(),
        queries: None,
    }
}

/// Lets the servers accept dynamic updates and NOTIFY messages.
pub(super) fn accept_updates(config: &Config, servers: &LiveSettings, parts: &mut Parts) -> Arc<Updates> {
    let (Cluster { zones, commands, .. }, (notify, notified)) = (parts.get(), mpsc::channel(MAX_NOTIFIED));
    let updates = Arc::new(Updates::new(zones, commands, config.update_wait, notify, (parts.get(), parts.get())));
    servers.take_updates(updates.clone());
    parts.provide(NotifiedZones(notified));
    updates
}

/// The server's description in answers.
pub(super) fn server(name: &str, config: &Config) -> Arc<Server> {
    let routed = config.resolver.iter().flat_map(|resolver| &resolver.routes).flat_map(|route| &route.domains);
    let routes = Arc::new(routed.map(|domain| domain.as_wire().into()).collect());
    Arc::new(Server {
        nsid: name.to_owned(),
        version: concat!("grapevine ", env!("CARGO_PKG_VERSION")).to_owned(),
        max_udp_payload: config.dns.max_udp_payload,
        idle_timeout: config.dns.tcp.idle_timeout,
        strict_cookies: config.dns.strict_cookies,
        minimal_responses: config.dns.minimal_responses,
        rotate: config.dns.rotate,
        resolves: match &config.resolver {
            None => Resolves::Nothing,
            Some(resolver) if resolver.upstreams.is_empty() && resolver.fallback.is_empty() => Resolves::SomeDomains,
            Some(_) => Resolves::Everything,
        },
        policies: Policies::new(config.policies.clone()).in_time_zone(config.time_zone.clone()),
        blocked: config.blocked,
        wants_reverse_names: config.dns.reverse_names,
        reverse_names: None,
        dns64: config.resolver.as_ref().and_then(|resolver| resolver.dns64.clone()),
        no_rebinding: config.resolver.as_ref().is_some_and(|resolver| resolver.no_rebinding),
        forwarders: config.forwarders.clone(),
        local: LocalSettings { allow: config.allow_resolve.as_slice().into(), routes, devices: None },
        seeds: config.gossip.join.iter().filter_map(|seed| seed.host.parse().ok()).collect(),
    })
}

/// Opens the addresses in `dns.anycast` when the node can serve them.
pub(super) async fn serve_anycast(
    config: Config,
    status_handle: StatusHandle,
    listeners: mpsc::Sender<LaterListeners>,
) {
    if !config.dns.anycast.is_empty() {
        status_handle.wait_for(|status| status.readiness.state.may_share_addresses()).await;
        let shared = config.dns.anycast.iter().map(|&address| Listener { address, shared: true }).collect();
        LaterListeners::open(&listeners, shared, true).await;
    }
}
