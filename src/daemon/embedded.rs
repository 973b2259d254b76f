//! A node within another program, which provides its network and its store. The simulator runs its clusters with it.

use std::net::SocketAddr;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt, StreamExt};
use grapevine_control::admin::DirectApi;
use grapevine_control::config::{Config, Overrides};
use grapevine_failover::address_holder::AddressPermission;
use grapevine_features::blocking::lists::inherited_files::InheritedFiles;
use grapevine_features::encryption::load_keys;
use grapevine_features::service_address::GossipPort;
use grapevine_io::gossip::{LocatorSettings, Network, Secrets};
use grapevine_io::metrics::Metrics;
use grapevine_io::serve::LiveSettings;
use grapevine_io::store::KnownCluster;
use grapevine_node::node::Effect;
use grapevine_replication::StoredState;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;

use crate::instance::{Instance, InstanceOptions};
use crate::start::{NodePorts, Running, await_first_zones};
use crate::supervisor::{Signal, Supervisor};

/// A running node with all features and jobs, and without sockets.
pub struct EmbeddedNode {
    /// Its channels to the store, and the one for messages that arrive.
    pub ports: NodePorts,
    /// The effects that send something to other nodes.
    pub sent: mpsc::UnboundedReceiver<Effect>,
    /// Its seeds and other settings of gossip.
    pub locator: watch::Receiver<LocatorSettings>,
    /// Its HTTP API.
    pub api: DirectApi,
    /// Its DNS server, once the daemon would begin to answer queries.
    pub dns: oneshot::Receiver<LiveSettings>,
    /// Supervises its tasks, and ends like the daemon.
    pub supervisor: BoxFuture<'static, anyhow::Result<()>>,
}

/// Starts a node at a gossip address on the current runtime. `stop` has the effect of SIGTERM.
pub fn embed(
    overrides: Overrides,
    (saved, former): (StoredState, KnownCluster),
    gossip: SocketAddr,
    stop: CancellationToken,
) -> anyhow::Result<EmbeddedNode> {
    let (config, metrics, streams) = (Config::load(&overrides)?, Arc::new(Metrics::default()), Handle::current());
    let secrets = Arc::new(Secrets::new(&config.cluster, &load_keys(&config)?));
    let options = InstanceOptions { saved, former, gossip, secrets, metrics: metrics.clone(), streams, listens: false };
    let mut instance = Instance::new(config, options)?;
    instance.parts.provide(InheritedFiles(Default::default())).provide(GossipPort(gossip.port()));
    let ((network, sent), connections) = (mpsc::unbounded_channel(), instance.shares.control);
    let Running { tasks, registry, mut reload, offered, ports, .. } =
        instance.start(Network::Simulated(network, metrics), None, AddressPermission::Missing);

    let (http, locator) = (&reload.started.http, reload.locator.subscribe());
    let api = DirectApi::new(registry.clone(), http.hosts.clone(), http.anonymous, connections);
    let ((serving, dns), servers, stop_serving) =
        (oneshot::channel(), reload.servers.clone(), CancellationToken::new());
    let server = stop_serving.clone().run_until_cancelled_owned(async move {
        await_first_zones(&registry, offered).await;
        let _ = serving.send(servers);
        std::future::pending::<()>().await;
    });
    let supervisor = Supervisor::new(tasks, server.map(|_| Ok("the DNS server")), stop_serving, &Handle::current());
    let signals = stop.cancelled_owned().into_stream().map(|()| Signal::Stop).boxed();
    let supervisor = async move { supervisor.run(signals, &mut reload).await }.boxed();
    Ok(EmbeddedNode { ports, sent, locator, api, dns, supervisor })
}
