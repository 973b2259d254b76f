//! The discovery of encrypted resolvers (RFC 9462): a client that knows only the address of a node queries it for
//! `_dns.resolver.arpa`, and then changes to DNS over HTTPS, QUIC or TLS.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use domain::base::iana::{Class, Rtype};
use domain::base::{Message, Name, Ttl};
use domain::rdata::svcb::{SvcParams, Svcb};
use domain::rdata::{A, Aaaa};

use super::message_records::answer_to;
use super::settings::EncryptedService;
use crate::netlink::{gateways, links};

/// The name that clients query for (RFC 9462 §4), in wire form.
const NAME: &[u8] = b"\x04_dns\x08resolver\x04arpa\0";
/// The most addresses in each family, so that the response fits into a datagram.
const MAX_ADDRESSES: usize = 6;
/// How long clients remember the answer. A node that stops to offer a protocol is noticed after this time.
const TTL: Ttl = Ttl::from_secs(300);

/// Whether a query is about the encrypted service.
pub(super) fn is_asked(name: &[u8], rtype: u16) -> bool {
    rtype == Rtype::SVCB.to_int() && name.eq_ignore_ascii_case(NAME)
}

impl EncryptedService {
    /// Whether clients on other machines reach all its listeners at an address of this machine.
    pub(super) fn listens_at(&self, ip: IpAddr) -> bool {
        let covers = |it: &SocketAddr| it.ip() == ip || it.ip().is_unspecified() && it.is_ipv4() == ip.is_ipv4();
        let is_local = ip.is_loopback() || matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local());
        !is_local && [&self.https, &self.quic, &self.tls].iter().all(|all| all.is_empty() || all.iter().any(covers))
    }
}

/// The answer about the encrypted service. `None` for all other queries. At a service address, it
/// names only that address, so that clients follow a failover.
pub(super) fn answer(
    service: &EncryptedService,
    name: &[u8],
    rtype: u16,
    at: Option<IpAddr>,
) -> Option<Message<Vec<u8>>> {
    if !is_asked(name, rtype) {
        return None;
    }
    let owner = Name::from_octets(NAME.to_vec()).ok()?;
    let target: Name<Vec<u8>> = format!("{}.", service.name.trim_end_matches('.')).parse().ok()?;
    let mut answer = answer_to((&owner, Rtype::SVCB))?;
    let path = format!("{}{{?dns}}", service.https_path);
    let protocols =
        [(&service.https, "h2", Some(path.as_str())), (&service.quic, "doq", None), (&service.tls, "dot", None)];
    for (priority, (addresses, protocol, path)) in (1..).zip(protocols) {
        for port in BTreeSet::from_iter(addresses.iter().map(SocketAddr::port)) {
            let (v4, v6) = reachable(addresses.iter().filter(|address| address.port() == port), at);
            let params: SvcParams<Vec<u8>> = SvcParams::from_values(|params| {
                // No value is too long, which is the other possible error.
                let _ = params.alpn(&[protocol.as_bytes()]);
                params.port(port)?;
                if !v4.is_empty() {
                    let _ = params.ipv4hint(&v4);
                }
                if !v6.is_empty() {
                    let _ = params.ipv6hint(&v6);
                }
                if let Some(path) = path {
                    let _ = params.dohpath(path);
                }
                Ok(())
            })
            .ok()?;
            let service = Svcb::new(priority, target.clone(), params).ok()?;
            answer.push((&owner, Class::IN, TTL, service)).ok()?;
        }
    }
    // They save the client a query, and the target may have no public records (RFC 9462 §4).
    let ((v4, v6), mut additional) =
        (reachable(protocols.iter().flat_map(|protocol| protocol.0), at), answer.additional());
    v4.into_iter().try_for_each(|ip| additional.push((&target, TTL, A::new(ip)))).ok()?;
    v6.into_iter().try_for_each(|ip| additional.push((&target, TTL, Aaaa::new(ip)))).ok()?;
    Message::from_octets(additional.finish()).ok()
}

/// The addresses of listeners. A wildcard stands for those of the interfaces. Loopback counts only without others.
fn reachable<'a>(
    listeners: impl Iterator<Item = &'a SocketAddr>,
    at: Option<IpAddr>,
) -> (Vec<Ipv4Addr>, Vec<Ipv6Addr>) {
    match at {
        Some(IpAddr::V4(ip)) => return (vec![ip], Vec::new()),
        Some(IpAddr::V6(ip)) => return (Vec::new(), vec![ip]),
        None => {}
    }
    let mut links = links().unwrap_or_default();
    // Clients keep the hints for longer than a temporary address may last.
    links.iter_mut().for_each(|link| link.networks.retain(|it| !link.transient.contains(&it.addr())));
    let networks = Vec::from_iter(links.into_iter().flat_map(|link| link.networks));
    let mut all = BTreeSet::new();
    for ip in listeners.map(SocketAddr::ip) {
        if ip.is_unspecified() {
            let own = networks.iter().map(|it| it.addr());
            all.extend(
                own.chain([Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()])
                    .filter(|own| own.is_ipv4() == ip.is_ipv4()),
            );
        } else {
            all.insert(ip);
        }
    }
    all.retain(|ip| !matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local()));
    let (is_local, mut v4, mut v6) = (all.iter().all(IpAddr::is_loopback), Vec::new(), Vec::new());
    // A host can have many container bridges, mostly in 172.16.0.0/12. Clients are most likely in the network of its router.
    let (mut all, routers) = (Vec::from_iter(all), gateways().unwrap_or_default());
    all.sort_by_key(|ip| matches!(ip, IpAddr::V4(ip) if ip.is_private() && ip.octets()[0] == 172));
    all.sort_by_key(|ip| !networks.iter().any(|it| it.addr() == *ip && routers.iter().any(|ip| it.contains(ip))));
    for ip in all.into_iter().filter(|ip| ip.is_loopback() == is_local) {
        match ip {
            IpAddr::V4(ip) => v4.extend((v4.len() < MAX_ADDRESSES).then_some(ip)),
            IpAddr::V6(ip) => v6.extend((v6.len() < MAX_ADDRESSES).then_some(ip)),
        }
    }
    (v4, v6)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_learn_each_protocol_with_its_port() {
        let service = EncryptedService {
            name: "dns.example.net".to_owned(),
            https: vec!["192.0.2.1:443".parse().expect("an address"), "[2001:db8::1]:443".parse().expect("an address")],
            https_path: "/dns-query",
            tls: vec!["192.0.2.1:853".parse().expect("an address")],
            quic: Vec::new(),
            shared: Vec::new(),
        };
        let message = answer(&service, NAME, Rtype::SVCB.to_int(), None).expect("an answer");
        let records = message.answer().expect("a section").limit_to::<Svcb<_, _>>();
        let shown: Vec<String> = records.map(|record| record.expect("a record").data().to_string()).collect();
        assert_eq!(
            shown,
            [
                "1 dns.example.net. alpn=h2 port=443 ipv4hint=192.0.2.1 ipv6hint=2001:db8::1 dohpath=/dns-query{?dns}",
                "3 dns.example.net. alpn=dot port=853 ipv4hint=192.0.2.1"
            ]
        );
        assert!(answer(&service, NAME, Rtype::A.to_int(), None).is_none());
    }
}
