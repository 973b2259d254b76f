//! The transports to an upstream: over UDP and TCP, TLS, or HTTPS.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use domain::base::Message;

use super::anchors::Anchors;
use super::fault::Fault;
use super::named_upstream::NamedTransport;
use super::plain::PlainTransport;
use super::requests::{HttpsTransport, https_transport};
use super::settings::{MAX_TTL, ResolverSettings, UpstreamAddress, UpstreamOrder, UpstreamProtocol};
use super::streams::{StreamTransport, stream_transport};
use super::tls_client::upstream_config;
use super::upstream_query::{UDP_PAYLOAD, UpstreamQuery};
use crate::metrics::Metrics;
use crate::recursion::{EngineSettings, RootEngine};

/// The name of DNS over TLS in the handshake.
const DNS_ALPN: &[u8] = b"dot";

/// With a lower limit, full recursion would query the root servers for nearly every name.
const MIN_RECURSION_TTL: u32 = 60;

/// The state that the upstreams of a resolver share.
#[derive(Debug)]
pub(super) struct SharedByUpstreams {
    pub(super) factory: TransportFactory,
    /// Which one is queried first.
    pub(super) order: UpstreamOrder,

    /// Routes to the same address share its sockets and its connection.
    transports: HashMap<UpstreamAddress, UpstreamTransport>,
    pub(super) metrics: Arc<Metrics>,
}

impl SharedByUpstreams {
    pub(super) fn new(settings: &ResolverSettings, metrics: Arc<Metrics>) -> SharedByUpstreams {
        let root = RootEngine::new(EngineSettings {
            anchors: settings.anchors.clone().unwrap_or_else(Anchors::root).as_text().to_owned(),
            key_directory: settings.root.key_directory.clone(),
            root_servers: settings.root.servers.clone(),
            max_ttl: settings.max_ttl.clamp(MIN_RECURSION_TTL, MAX_TTL.as_secs() as u32),
            sources: Vec::new(),
        });
        let uses_system = settings.bootstrap.is_empty();
        let sources = [&settings.bootstrap, &settings.upstreams, &settings.fallback];
        let mut sources =
            sources.into_iter().map(|list| Vec::from_iter(list.iter().filter(|it| it.host.is_none()).cloned()));
        let bootstrap = sources.find(|list| !list.is_empty()).unwrap_or_default();
        let factory = TransportFactory {
            sockets: settings.upstream_sockets,
            root: Arc::new(root),
            uses_system,
            own: settings.own.clone().into(),
            bootstrap: bootstrap.into(),
        };
        SharedByUpstreams { factory, order: settings.order, transports: HashMap::new(), metrics }
    }

    /// The transport to the upstream at this address. Must be called on a tokio runtime.
    pub(super) fn transport(&mut self, address: &UpstreamAddress) -> UpstreamTransport {
        let new = || self.factory.transport(address);
        self.transports.entry(address.clone()).or_insert_with(new).clone()
    }
}

/// The transport to one upstream.
#[derive(Clone, Debug)]
pub(super) enum UpstreamTransport {
    Root(Arc<RootEngine>),
    Plain(Arc<PlainTransport>),
    Tls(StreamTransport),
    Https(HttpsTransport),
    Named(Arc<NamedTransport>),
}

/// Creates transports.
#[derive(Clone, Debug)]
pub(super) struct TransportFactory {
    /// The most UDP sockets for each upstream.
    sockets: usize,
    pub(super) root: Arc<RootEngine>,
    /// Whether the system's resolver is the first source for the addresses of host names.
    pub(super) uses_system: bool,
    /// See [`ResolverSettings::own`].
    pub(super) own: Arc<[SocketAddr]>,
    /// The other sources.
    pub(super) bootstrap: Arc<[UpstreamAddress]>,
}

impl TransportFactory {
    /// It connects when there is a query.
    pub(super) fn transport(&self, upstream: &UpstreamAddress) -> UpstreamTransport {
        if let Some(host) = &upstream.host {
            return UpstreamTransport::Named(NamedTransport::new(upstream, host, self.clone()).into());
        }
        match &upstream.protocol {
            UpstreamProtocol::Root => UpstreamTransport::Root(Arc::clone(&self.root)),
            UpstreamProtocol::Plain => UpstreamTransport::Plain(PlainTransport::new(upstream, self.sockets).into()),
            UpstreamProtocol::Tls { name } => {
                UpstreamTransport::Tls(stream_transport(upstream, Some((name.clone(), upstream_config(&[DNS_ALPN])))))
            }
            UpstreamProtocol::Https { name, path } => UpstreamTransport::Https(https_transport(upstream, name, path)),
        }
    }
}

impl UpstreamTransport {
    /// Sends a query and waits for the response.
    pub(super) async fn ask(&self, query: &UpstreamQuery) -> Result<Message<Bytes>, Fault> {
        match self {
            UpstreamTransport::Root(engine) => {
                let response = engine.ask(&query.message(Some(UDP_PAYLOAD))).await.map_err(Fault::Engine)?;
                Message::from_octets(response.into()).map_err(|_| Fault::Malformed)
            }
            UpstreamTransport::Named(named) => named.ask(query).await,
            UpstreamTransport::Plain(plain) => plain.ask(query).await,
            UpstreamTransport::Tls(streams) => streams.ask(query.clone()).await,
            UpstreamTransport::Https(requests) => requests.ask(query.clone()).await,
        }
    }
}
