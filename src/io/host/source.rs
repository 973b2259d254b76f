//! The source address of outgoing traffic.
//!
//! Other servers and firewalls know a node by the addresses in `dns.listen`, but the kernel prefers an interface's first address, or
//! a temporary one. So traffic leaves from a listening address if the responses can come back to it.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;
use grapevine_dns::net::is_public;
use socket2::Socket;

use super::simulation::simulation;
use crate::netlink::{LOOPBACK, Link, interfaces, source_towards};

/// The most servers whose choices are remembered. Adding one copies the others.
const MAX_SERVERS: usize = 256;

static LISTENERS: OnceLock<(Vec<IpAddr>, ArcSwap<Choices>)> = OnceLock::new();

/// A listening address from which a server is reached.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SourceAddress {
    /// The address.
    pub ip: IpAddr,
    /// Whether the kernel chooses it anyway.
    is_default: bool,
    /// Whether the server is in its network.
    pub is_on_link: bool,
}

/// The interfaces at the last refresh, and the choices since then.
#[derive(Clone)]
struct Choices {
    links: Arc<[Link]>,
    by_server: HashMap<IpAddr, Option<SourceAddress>>,
}

impl Choices {
    fn read() -> Arc<Choices> {
        Arc::new(Choices { links: interfaces().unwrap_or_default().into(), by_server: HashMap::new() })
    }
}

/// Sets the listening addresses of this process, once. In a family with a wildcard, the kernel chooses.
pub fn send_from(listen: &[SocketAddr]) {
    let has_wildcard = |ip: &IpAddr| listen.iter().any(|it| it.ip().is_unspecified() && it.is_ipv4() == ip.is_ipv4());
    let own = Vec::from_iter(listen.iter().map(SocketAddr::ip).filter(|ip| !ip.is_loopback() && !has_wildcard(ip)));
    if !own.is_empty() && simulation().is_none() {
        LISTENERS.get_or_init(|| (own, ArcSwap::new(Choices::read())));
    }
}

/// The function that follows changes of addresses and routes, if any traffic depends on them. It blocks.
pub fn source_refresh() -> Option<impl Fn() + Copy + Send> {
    LISTENERS.get().map(|(_, published)| move || published.store(Choices::read()))
}

/// The listening address for traffic to a server, if one fits. It takes no lock.
pub fn source_for(server: IpAddr) -> Option<SourceAddress> {
    let (own, published) = LISTENERS.get()?;
    let choices = published.load();
    if let Some(known) = choices.by_server.get(&server) {
        return *known;
    }
    let default = source_towards(SocketAddr::new(server, 53)).ok();
    let chosen = default.and_then(|default| choose(own, &choices.links, default, server));
    if choices.by_server.len() < MAX_SERVERS {
        let mut next = Choices::clone(&choices);
        next.by_server.insert(server, chosen);
        // After a concurrent change, the next query chooses again.
        published.compare_and_swap(&choices, Arc::new(next));
    }
    chosen
}

/// The address that a socket to this server has to be bound to. `None` if the kernel's choice is right.
pub fn bound_source(server: IpAddr) -> Option<IpAddr> {
    source_for(server).filter(|source| !source.is_default).map(|source| source.ip)
}

/// The address from which a server sees this node, unless NAT changes it.
pub fn seen_by(server: SocketAddr) -> Option<IpAddr> {
    bound_source(server.ip()).or_else(|| source_towards(server).ok()).filter(|_| simulation().is_none())
}

/// Binds a new socket to its source address. If the machine has just lost that, the kernel chooses another.
pub(super) fn bind_source(socket: &Socket, server: IpAddr) {
    if let Some(ip) = bound_source(server) {
        let _ = socket.bind(&SocketAddr::new(ip, 0).into());
    }
}

/// The kernel's `default`, or the first own address that can replace it. One on another interface, or in another private network, may have
/// no return path.
fn choose(own: &[IpAddr], links: &[Link], default: IpAddr, server: IpAddr) -> Option<SourceAddress> {
    let (link, network) =
        links.iter().find_map(|link| Some((link, link.networks.iter().find(|it| it.addr() == default)?)))?;
    if link.index == LOOPBACK || server == default {
        return None;
    }
    let usable = own.iter().filter(|ip| ip.is_ipv4() == default.is_ipv4() && !link.transient.contains(ip));
    let assigned = usable.filter_map(|ip| link.networks.iter().find(|it| it.addr() == *ip));
    let fitting = assigned.filter(|it| {
        // An address without a network is routed to this machine.
        let is_routed = is_public(it.addr()) || it.prefix_len() == it.max_prefix_len();
        it.contains(&server) || network.contains(&it.addr()) || is_routed && is_public(it.addr()) == is_public(default)
    });
    let source = |it: &ipnet::IpNet| SourceAddress {
        ip: it.addr(),
        is_default: it.addr() == default,
        is_on_link: it.contains(&server),
    };
    fitting.map(source).min_by_key(|source| (!source.is_on_link, !source.is_default))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listening_address_is_the_source_if_responses_can_return_to_it() {
        let ip = |text: &str| text.parse::<IpAddr>().expect("an address");
        let link = |index, networks: &str| Link {
            index,
            networks: networks.split(' ').map(|it| it.parse().expect("a network")).collect(),
            ..Link::default()
        };
        let links = [
            link(2, "10.0.0.1/24 10.0.0.11/24 10.5.0.1/24 10.9.9.9/32 2a00::1/64 2a00::53/128 fd00::53/64"),
            link(3, "10.8.0.1/32"),
        ];
        for (own, default, server, expected) in [
            ("10.0.0.11", "10.0.0.1", "10.0.0.2", Some("10.0.0.11")),
            ("10.8.0.1 10.0.0.11", "10.0.0.1", "192.0.2.1", Some("10.0.0.11")),
            ("10.9.9.9", "10.0.0.1", "192.0.2.1", Some("10.9.9.9")),
            ("10.9.9.9 10.0.0.1", "10.0.0.1", "10.0.0.2", Some("10.0.0.1")),
            ("10.0.0.11 10.0.0.1", "10.0.0.1", "192.0.2.1", Some("10.0.0.1")),
            ("fd00::53 2a00::53", "2a00::1", "2a01::1", Some("2a00::53")),
            ("10.8.0.1 10.5.0.1 10.0.0.99", "10.0.0.1", "192.0.2.1", None),
            ("10.0.0.11 fd00::53", "2a00::1", "2a01::1", None),
        ] {
            let chosen = choose(&Vec::from_iter(own.split(' ').map(ip)), &links, ip(default), ip(server));
            assert_eq!(chosen.map(|it| it.ip), expected.map(ip), "{own} to {server}");
        }
    }
}
