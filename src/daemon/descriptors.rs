//! File descriptors: how many the system allows, and who may use how many.
//!
//! Everything that outsiders can open has a share of its own. So it ends at its own limit, and the store, zone files and
//! other nodes always find a free descriptor.

use std::collections::HashSet;

use grapevine_control::config::Config;
use grapevine_io::admission::MAX_CLOSING;
use grapevine_io::resolver::UPSTREAM_SOCKETS;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The descriptors for the store, zone files, logs and the runtimes.
const OWN: usize = 48;
/// Connections from other nodes (320) and to them (192, and as many for datagrams over streams). They are never all needed at once.
const MEMBERS: usize = 512;
/// Connections to the control socket.
const CONTROL: usize = 512;
/// Connections to the HTTP interface.
const HTTP: usize = 512;
/// Connections of health checks: their ordinary share, and the most that they get of the descriptors that remain. That suffices for
/// 10,000 addresses whose probes all time out.
const PROBES: usize = 16;
const SPARE_PROBES: usize = 10_240;

/// The most descriptors for each purpose.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct DescriptorShares {
    /// Connections for DNS over TCP, TLS and HTTPS.
    pub(super) dns: usize,
    /// Connections to the control socket.
    pub(super) control: usize,
    /// Connections to the HTTP interface.
    pub(super) http: usize,
    /// UDP sockets for each upstream resolver.
    pub(super) upstream: usize,
    /// Connections of health checks.
    pub(super) probes: usize,
}

/// The purposes that a configuration has.
#[derive(Clone, Copy, Debug)]
struct Demand {
    /// The configured number of DNS connections.
    dns: usize,
    has_http: bool,
    /// The number of different upstream resolvers.
    upstreams: usize,
    /// The number of listening sockets.
    sockets: usize,
}

impl Demand {
    fn new(config: &Config) -> Demand {
        let dns = &config.dns;
        let encrypted = dns.tls.as_ref().map_or(0, |tls| tls.tls.len() + tls.https.len() + tls.quic.len());
        let addresses = dns.listen.len() + dns.anycast.len();
        let upstreams = config.resolver.as_ref().map_or(0, |resolver| {
            let routed = resolver.routes.iter().flat_map(|route| &route.upstreams);
            routed.chain(&resolver.upstreams).collect::<HashSet<_>>().len()
        });
        let sockets = addresses * (1 + dns.workers) + encrypted + config.http.listen.len();
        Demand { dns: dns.tcp.max_connections, has_http: !config.http.listen.is_empty(), upstreams, sockets }
    }

    /// All descriptors that clients, members and upstreams can use.
    fn shared(&self) -> usize {
        let http = if self.has_http { HTTP } else { 0 };
        self.dns + CONTROL + http + 3 * MAX_CLOSING + MEMBERS + PROBES + self.upstreams * UPSTREAM_SOCKETS
    }

    /// Shares out the allowed descriptors. If there are too few, every purpose has less in the same proportion.
    fn share_out(&self, allowed: usize) -> DescriptorShares {
        let free = allowed.saturating_sub(OWN + self.sockets).min(self.shared());
        let share = |most: usize| (most * free / self.shared()).max(1);
        DescriptorShares {
            dns: share(self.dns),
            control: share(CONTROL),
            http: share(HTTP),
            upstream: share(UPSTREAM_SOCKETS),
            probes: share(PROBES) + allowed.saturating_sub(OWN + self.sockets + free).min(SPARE_PROBES),
        }
    }
}

/// Raises the limit on open files as far as needed, and shares it out.
pub(super) fn share_out(config: &Config) -> DescriptorShares {
    let demand = Demand::new(config);
    let needed = (demand.shared() + OWN + demand.sockets + SPARE_PROBES) as u64;
    let limit = getrlimit(Resource::Nofile);
    // `None` means no limit.
    let most = limit.maximum.unwrap_or(u64::MAX);
    let mut allowed = limit.current.unwrap_or(u64::MAX);
    if allowed < needed {
        let raised = Rlimit { current: Some(needed.min(most)), ..limit };
        match setrlimit(Resource::Nofile, raised) {
            Ok(()) => allowed = needed.min(most),
            Err(error) => tracing::debug!(%error, "the limit on open files stays"),
        }
    }
    let shares = demand.share_out(allowed.min(needed) as usize);
    if shares.dns < demand.dns {
        tracing::warn!(
            "the system allows {allowed} open files, so at most {} clients connect at a time, not {}: raise the limit (ulimit \
             -Hn, LimitNOFILE=), or lower dns.tcp.max-connections",
            shares.dns,
            demand.dns
        );
    }
    shares
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_purpose_has_a_share_that_others_cannot_take() {
        let demand = Demand { dns: 1024, has_http: true, upstreams: 2, sockets: 5 };
        let probes = PROBES + SPARE_PROBES;
        let all = DescriptorShares { dns: 1024, control: CONTROL, http: HTTP, upstream: UPSTREAM_SOCKETS, probes };
        assert_eq!(demand.share_out(usize::MAX), all);
        let few = demand.share_out(1024);
        assert!(few.dns > 300 && few.control > 150 && few.upstream > 60, "{few:?}");
        assert!(few.dns + few.control + few.http + 2 * few.upstream + few.probes < 1024 - OWN, "{few:?}");
        let none = DescriptorShares { dns: 1, control: 1, http: 1, upstream: 1, probes: 1 };
        assert_eq!(demand.share_out(10), none);
    }
}
