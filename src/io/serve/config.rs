//! The configuration of a server: addresses, limits and certificates.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use ipnet::IpNet;

use super::served_versions::ServedVersions;
use super::{CookieRoots, QueryLogSettings, RateLimit};
use crate::ports::DeviceLookup;
use crate::query_store::QueryStore;
use crate::resolver::Resolver;

/// The input of [`super::Servers::bind`]. `Default` listens on nothing.
#[derive(Clone, Debug, Default)]
pub struct ServeConfig {
    /// The addresses for DNS over UDP and TCP.
    pub listeners: Vec<Listener>,
    /// UDP threads for each listener. More threads than cores only cost time for switching between them.
    pub udp_workers: usize,
    /// The limits on TCP clients.
    pub tcp: TcpLimits,
    /// The networks that may transfer zones.
    pub allow_transfer: Vec<IpNet>,
    /// Those of them that may transfer private zones too.
    pub allow_private_transfer: Vec<IpNet>,
    /// The older versions of zones. Without them every transfer is of a whole zone.
    pub versions: Option<ServedVersions>,
    /// The resolver for names outside the node's zones, if any.
    pub resolver: Option<Arc<Resolver>>,
    /// Finds out which device a client is. Without it, clients are told by their addresses.
    pub devices: Option<Arc<dyn DeviceLookup>>,
    /// The encrypted transports, if any.
    pub encrypted: Option<EncryptedConfig>,
    /// The roots of the secrets for DNS cookies. Without them there are no cookies.
    pub cookies: Option<Arc<CookieRoots>>,
    /// The limit on responses over UDP, if any.
    pub rate_limit: Option<RateLimit>,
    /// Whether answers are counted by type, response code and zone, and their time is measured.
    pub counts_answers: bool,
    /// Which queries are logged, if any.
    pub query_log: Option<QueryLogSettings>,
    /// Keeps the queries. It must be there from the start.
    pub queries: Option<Arc<QueryStore>>,
}

/// One address, served over UDP and TCP on the same port.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Listener {
    /// Address and port. For port 0 the system chooses one that is free for both protocols.
    pub address: SocketAddr,
    /// Whether other processes of this machine serve the same address, each for a part of the clients. If an address is
    /// not shared, a second owner is an error.
    pub shared: bool,
}

/// The limits on all TCP and TLS clients together. A higher limit costs memory and file descriptors, a lower one
/// rejects more clients. When there are too many connections, a new one replaces the one that has waited longest for a
/// query.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TcpLimits {
    /// The most connections at once over all listeners.
    pub max_connections: usize,
    /// The most connections at once from one client: an IPv4 address or an IPv6 /64.
    pub max_connections_per_client: usize,
    /// How long a connection may last without a complete query (RFC 7766 §6.2.3).
    pub idle_timeout: Duration,
    /// How long a client may take to read the data of one write, about 64 KiB.
    pub write_timeout: Duration,
    /// The most zone transfers at once over all listeners.
    pub max_transfers: usize,
}

/// DNS over TLS (RFC 7858), HTTPS (RFC 8484) and QUIC (RFC 9250).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EncryptedConfig {
    /// Addresses for DNS over TLS. The usual TCP port is 853.
    pub tls: Vec<SocketAddr>,
    /// Addresses for DNS over HTTPS. The usual TCP port is 443.
    pub https: Vec<SocketAddr>,
    /// Addresses for DNS over QUIC. The usual UDP port is 853.
    pub quic: Vec<SocketAddr>,
    /// The certificate chain in PEM, the server's own certificate first.
    pub certificate: PathBuf,
    /// The private key in PEM: PKCS#8, PKCS#1 or SEC1.
    pub key: PathBuf,
}

impl Default for TcpLimits {
    fn default() -> TcpLimits {
        TcpLimits {
            max_connections: 1024,
            max_connections_per_client: 256,
            idle_timeout: Duration::from_secs(10),
            write_timeout: Duration::from_secs(10),
            max_transfers: 16,
        }
    }
}
