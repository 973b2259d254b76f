//! Names that have no meaning outside this machine or network (RFC 6761, RFC 6303). Upstreams are not queried about them:
//! they do not know them, and should not see them.

use std::net::{Ipv4Addr, Ipv6Addr};
use std::sync::LazyLock;

use domain::base::iana::{Class, Rcode, Rtype};
use domain::base::message_builder::AnswerBuilder;
use domain::base::{Message, Name, Ttl, UnknownRecordData};
use domain::rdata::{A, Aaaa, Ptr};
use grapevine_answering::answer::denial_soa;
use grapevine_dns::net::{reverse_name, reverse_zones};
use grapevine_dns::zone::{Name as ZoneName, wire_parent};
use hashbrown::HashSet;

use super::message_records::answer_to;

/// The domains without any data.
const EMPTY: &str = "invalid test onion local home.arpa resolver.arpa";
/// The networks whose reverse zones have none (RFC 6303 §4, RFC 7793).
const EMPTY_NETWORKS: &str = "0.0.0.0/8 127.0.0.0/8 169.254.0.0/16 192.0.2.0/24 198.51.100.0/24 203.0.113.0/24 \
    255.255.255.255/32 10.0.0.0/8 172.16.0.0/12 192.168.0.0/16 100.64.0.0/10 \
    ::/128 ::1/128 fd00::/8 fe80::/10 2001:db8::/32";

/// The domain of names that machines find by multicast (RFC 6762 §22.1), in wire form.
pub(super) const MULTICAST: &[u8] = b"\x05local\0";
/// The domain about this resolver. All its names exist, without data (RFC 9462 §6.4).
const RESOLVER: &[u8] = b"\x08resolver\x04arpa\0";

/// How long local answers are valid (RFC 6303 §3).
pub(super) const TTL: Ttl = Ttl::from_secs(10_800);

/// The domains in wire form.
static DOMAINS: LazyLock<HashSet<Vec<u8>>> = LazyLock::new(|| {
    let domains = EMPTY.split_whitespace().map(|text| text.parse::<ZoneName>().expect("a name"));
    let networks = EMPTY_NETWORKS.split_whitespace().map(|text| text.parse().expect("a network"));
    domains.chain(networks.flat_map(reverse_zones)).map(|name| name.as_wire().to_vec()).collect()
});
const LOCALHOST: &[u8] = b"\x09localhost\0";
static LOOPBACK: LazyLock<[ZoneName; 2]> =
    LazyLock::new(|| [Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()].map(reverse_name));

/// Whether one of the domains has this name, in wire form and lower case.
pub(super) fn is_domain(name: &[u8]) -> bool {
    name == LOCALHOST || DOMAINS.contains(name)
}

/// Whether nodes answer a name themselves unless it has a route.
pub fn is_special_use(name: &ZoneName) -> bool {
    std::iter::successors(Some(name.as_wire()), |name| wire_parent(name)).any(is_domain)
}

pub(super) fn is_single_label(name: &[u8]) -> bool {
    name.first().is_some_and(|length| *length > 0 && usize::from(*length) + 2 == name.len())
}

/// Whether a query is about a host with a single-label name, and not about a top-level domain.
pub(super) fn is_host_query(name: &[u8], rtype: u16) -> bool {
    let is_about_zone = matches!(Rtype::from_int(rtype), Rtype::NS | Rtype::SOA | Rtype::DS | Rtype::DNSKEY);
    is_single_label(name) && !is_domain(name) && !is_about_zone
}

/// The answer about a local name. `None` for all others. `name` is in wire form and lower case.
pub(super) fn answer(name: &[u8], rtype: u16) -> Option<Message<Vec<u8>>> {
    let apex = std::iter::successors(Some(name), |name| wire_parent(name)).find(|domain| is_domain(domain))?;
    let owner = Name::from_octets(name.to_vec()).ok()?;
    let rtype = Rtype::from_int(rtype);
    let mut answer = answer_to((&owner, rtype))?;
    let is_localhost = apex == LOCALHOST;
    let is_loopback = LOOPBACK.iter().any(|loopback| loopback.as_wire() == name);
    match rtype {
        Rtype::A if is_localhost => answer.push((&owner, Class::IN, TTL, A::new(Ipv4Addr::LOCALHOST))).ok()?,
        Rtype::AAAA if is_localhost => answer.push((&owner, Class::IN, TTL, Aaaa::new(Ipv6Addr::LOCALHOST))).ok()?,
        Rtype::PTR if is_loopback => answer.push((&owner, TTL, Ptr::new(Name::from_octets(LOCALHOST).ok()?))).ok()?,
        _ => {
            let exists = is_localhost || is_loopback || name == apex || apex == RESOLVER;
            return deny(answer, apex, if exists { Rcode::NOERROR } else { Rcode::NXDOMAIN }, TTL);
        }
    }
    Message::from_octets(answer.finish()).ok()
}

/// Denies a name or its data, with the SOA record by which clients remember that (RFC 2308 §3).
pub(super) fn deny(
    mut answer: AnswerBuilder<Vec<u8>>,
    apex: &[u8],
    rcode: Rcode,
    ttl: Ttl,
) -> Option<Message<Vec<u8>>> {
    answer.header_mut().set_rcode(rcode);
    let mut authority = answer.authority();
    let soa = UnknownRecordData::from_octets(Rtype::SOA, denial_soa(apex, ttl.as_secs())).ok()?;
    authority.push((Name::from_octets(apex).ok()?, Class::IN, ttl, soa)).ok()?;
    Message::from_octets(authority.finish()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ask(name: &str, rtype: Rtype) -> Option<(Rcode, usize)> {
        let name: ZoneName = name.parse().expect("a name");
        let answer = answer(name.as_wire(), rtype.to_int())?;
        Some((answer.header().rcode(), answer.header_counts().ancount().into()))
    }

    #[test]
    fn local_names_are_answered_here_and_no_others() {
        for (name, rtype) in [
            ("localhost.", Rtype::A),
            ("app.localhost.", Rtype::AAAA),
            ("1.0.0.127.in-addr.arpa.", Rtype::PTR),
            ("1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.ip6.arpa.", Rtype::PTR),
        ] {
            assert_eq!(ask(name, rtype), Some((Rcode::NOERROR, 1)), "{name}");
        }
        assert_eq!(ask("localhost.", Rtype::MX), Some((Rcode::NOERROR, 0)));
        for (name, rtype) in [("_dns.resolver.arpa.", Rtype::SVCB), ("x.resolver.arpa.", Rtype::A)] {
            assert_eq!(ask(name, rtype), Some((Rcode::NOERROR, 0)), "{name}");
        }
        assert_eq!(ask("printer.local.", Rtype::A), Some((Rcode::NXDOMAIN, 0)));
        for name in
            ["7.0.0.10.in-addr.arpa.", "1.1.31.172.in-addr.arpa.", "1.1.64.100.in-addr.arpa.", "x.onion.", "a.test."]
        {
            assert_eq!(ask(name, Rtype::PTR), Some((Rcode::NXDOMAIN, 0)), "{name}");
        }
        for name in
            ["8.8.8.8.in-addr.arpa.", "1.1.32.172.in-addr.arpa.", "1.1.63.100.in-addr.arpa.", "www.example.com.", "."]
        {
            assert_eq!(ask(name, Rtype::PTR), None, "{name}");
        }
    }
}
