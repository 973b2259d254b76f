//! Addresses that come and go while the node runs: its own, and those of the system's resolvers.

use std::net::{IpAddr, SocketAddr};

use grapevine_control::config::Config;
use grapevine_io::gossip::OwnAddress;
use grapevine_io::late_address;

/// The addresses of the node's sockets. An interface can come up after the node.
#[derive(Debug, Default)]
pub(super) struct OwnAddresses {
    all: Vec<IpAddr>,
    missing: Vec<IpAddr>,
}

impl OwnAddresses {
    pub(super) fn new(config: &Config) -> OwnAddresses {
        let encrypted = config.dns.tls.iter().flat_map(|tls| [&tls.tls, &tls.https, &tls.quic]).flatten();
        let sockets = config.dns.listen.iter().chain(encrypted).chain(&config.http.listen);
        let mut all: Vec<IpAddr> = sockets.map(SocketAddr::ip).collect();
        if let OwnAddress::Literal(ip) = config.gossip.listen.0 {
            all.push(ip);
        }
        all.sort_unstable();
        all.dedup();
        OwnAddresses { all, missing: Vec::new() }
    }

    /// Logs which addresses have come or gone.
    pub(super) fn look(&mut self) {
        let missing: Vec<IpAddr> = self.all.iter().copied().filter(|ip| !late_address::is_here(*ip)).collect();
        for address in missing.iter().filter(|ip| !self.missing.contains(ip)) {
            tracing::warn!(%address, "no interface of this machine has the address; the node answers there once one has it");
        }
        for address in self.missing.iter().filter(|ip| !missing.contains(ip)) {
            tracing::info!(%address, "the address is there, and the node answers");
        }
        self.missing = missing;
    }
}

/// Logs the resolvers of the system if they are upstreams.
pub(super) fn tell_system_resolvers(config: &Config) {
    let Some(resolver) = &config.resolver else { return };
    if resolver.is_without_system {
        tracing::warn!("/etc/resolv.conf names no resolver except this node; other names resolve once it names one");
    } else {
        let resolvers: Vec<String> = resolver.upstreams.iter().map(ToString::to_string).collect();
        tracing::info!(upstreams = resolvers.join(", "), "/etc/resolv.conf has changed");
    }
}
