//! Builds UPDATE messages (RFC 4271 §4.3, RFC 4760), each for one prefix.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use grapevine_configuration::service_address::Community;
use ipnet::IpNet;

use super::message::{self, SHORT_AS};

/// The flags of attributes.
const WELL_KNOWN: u8 = 0x40;
const OPTIONAL: u8 = 0x80;
const TRANSITIVE: u8 = 0xc0;

/// The type codes of attributes.
mod code {
    pub(super) const ORIGIN: u8 = 1;
    pub(super) const AS_PATH: u8 = 2;
    pub(super) const NEXT_HOP: u8 = 3;
    pub(super) const LOCAL_PREF: u8 = 5;
    pub(super) const COMMUNITIES: u8 = 8;
    pub(super) const MP_REACH: u8 = 14;
    pub(super) const MP_UNREACH: u8 = 15;
    pub(super) const AS4_PATH: u8 = 17;
    pub(super) const LARGE_COMMUNITIES: u8 = 32;
}

/// The addresses to which a router can forward the packets for this node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct NextHops {
    /// For IPv4 routes.
    pub v4: Option<Ipv4Addr>,
    /// For IPv6 routes, and for IPv4 routes by RFC 8950.
    pub v6: Option<Ipv6Addr>,
    /// Sent beside `v6`, or instead of it (RFC 2545 §3).
    pub link_local: Option<Ipv6Addr>,
    /// Whether IPv4 routes get the IPv6 next hop even if there is `v4`.
    pub prefers_v6: bool,
}

/// Why routers should avoid a route. Any such route is worse than that of a backup, also for routers that ignore
/// GRACEFUL_SHUTDOWN.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Demotion {
    /// The node answers, but is leaving or unfit.
    LastResort,
    /// The node fails its self-check.
    Unanswered,
}

/// The attributes of a route.
#[derive(Clone, Copy, Debug)]
pub(super) struct Attributes<'a> {
    pub(super) own_asn: u32,
    pub(super) is_internal: bool,
    pub(super) has_long_numbers: bool,
    pub(super) has_extended_next_hop: bool,
    pub(super) next_hops: NextHops,
    pub(super) is_backup: bool,
    pub(super) demotion: Option<Demotion>,
    pub(super) communities: &'a [Community],
}

impl Attributes<'_> {
    /// The LOCAL_PREF for iBGP, and the length of the AS path for eBGP.
    fn preference(&self) -> (u32, u8) {
        match (self.demotion, self.is_backup) {
            (None, false) => (100, 1),
            (None, true) => (50, 4),
            (Some(Demotion::LastResort), false) => (2, 5),
            (Some(Demotion::LastResort), true) => (1, 6),
            (Some(Demotion::Unanswered), _) => (0, 7),
        }
    }
}

impl NextHops {
    /// The next hop field of MP_REACH_NLRI. Without a global address, routers expect the link-local one twice.
    fn v6_field(&self) -> Option<Vec<u8>> {
        let first = self.v6.or(self.link_local)?;
        Some([Some(first), self.link_local].iter().flatten().flat_map(Ipv6Addr::octets).collect())
    }
}

/// Announces a prefix. `None` if there is no next hop for it.
pub(super) fn announce(prefix: IpNet, with: Attributes<'_>) -> Option<Vec<u8>> {
    let (hops, is_v4) = (with.next_hops, prefix.addr().is_ipv4());
    let v6_hop = hops.v6_field().filter(|_| !is_v4 || with.has_extended_next_hop);
    let v4_hop = hops.v4.filter(|_| is_v4 && !(hops.prefers_v6 && v6_hop.is_some()));
    let (local_pref, length) = with.preference();
    let path = |number: &[u8]| match with.is_internal {
        true => Vec::new(),
        false => [&[2, length][..], &number.repeat(length.into())].concat(),
    };
    let (long, short) = (with.own_asn.to_be_bytes(), u16::try_from(with.own_asn).unwrap_or(SHORT_AS).to_be_bytes());
    let mut attributes = attribute(WELL_KNOWN, code::ORIGIN, &[0]);
    attributes.extend(attribute(WELL_KNOWN, code::AS_PATH, &path(if with.has_long_numbers { &long } else { &short })));
    if let Some(hop) = v4_hop {
        attributes.extend(attribute(WELL_KNOWN, code::NEXT_HOP, &hop.octets()));
    }
    if with.is_internal {
        attributes.extend(attribute(WELL_KNOWN, code::LOCAL_PREF, &local_pref.to_be_bytes()));
    }
    let leaving = with.demotion.map(|_| Community::GRACEFUL_SHUTDOWN);
    let (mut small, mut large) = (Vec::new(), Vec::new());
    for community in with.communities.iter().copied().chain(leaving) {
        match community {
            Community::Small(number) => small.extend(number.to_be_bytes()),
            Community::Large(numbers) => large.extend(numbers.into_iter().flat_map(u32::to_be_bytes)),
        }
    }
    if !small.is_empty() {
        attributes.extend(attribute(TRANSITIVE, code::COMMUNITIES, &small));
    }
    if v4_hop.is_none() {
        let hop = v6_hop?;
        let reach = [&[0, if is_v4 { 1 } else { 2 }, 1, hop.len() as u8][..], &hop, &[0], &nlri(prefix)].concat();
        attributes.extend(attribute(OPTIONAL, code::MP_REACH, &reach));
    }
    if !with.has_long_numbers && with.own_asn > u16::MAX.into() && !with.is_internal {
        attributes.extend(attribute(TRANSITIVE, code::AS4_PATH, &path(&long)));
    }
    if !large.is_empty() {
        attributes.extend(attribute(TRANSITIVE, code::LARGE_COMMUNITIES, &large));
    }
    Some(update(&[], &attributes, &v4_hop.map_or_default(|_| nlri(prefix))))
}

pub(super) fn withdraw(prefix: IpNet) -> Vec<u8> {
    match prefix {
        IpNet::V4(_) => update(&nlri(prefix), &[], &[]),
        IpNet::V6(_) => {
            update(&[], &attribute(OPTIONAL, code::MP_UNREACH, &[&[0, 2, 1], &nlri(prefix)[..]].concat()), &[])
        }
    }
}

fn update(withdrawn: &[u8], attributes: &[u8], announced: &[u8]) -> Vec<u8> {
    let length = |part: &[u8]| (part.len() as u16).to_be_bytes();
    message::update(&[&length(withdrawn)[..], withdrawn, &length(attributes), attributes, announced].concat())
}

/// The length of a prefix, and its significant bytes.
fn nlri(prefix: IpNet) -> Vec<u8> {
    let bytes = match prefix.network() {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    };
    [&[prefix.prefix_len()], &bytes[..usize::from(prefix.prefix_len()).div_ceil(8)]].concat()
}

fn attribute(flags: u8, kind: u8, value: &[u8]) -> Vec<u8> {
    const HAS_LONG_LENGTH: u8 = 0x10;
    match u8::try_from(value.len()) {
        Ok(length) => [&[flags, kind, length][..], value].concat(),
        Err(_) => [&[flags | HAS_LONG_LENGTH, kind][..], &(value.len() as u16).to_be_bytes(), value].concat(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINK_LOCAL: Ipv6Addr = Ipv6Addr::new(0xfe80, 0, 0, 0, 0, 0, 0, 2);
    const EXTERNAL: Attributes<'_> = Attributes {
        own_asn: 65010,
        is_internal: false,
        has_long_numbers: true,
        has_extended_next_hop: false,
        next_hops: NextHops { v4: Some(Ipv4Addr::new(10, 0, 0, 1)), v6: None, link_local: None, prefers_v6: false },
        is_backup: false,
        demotion: None,
        communities: &[],
    };

    fn has(prefix: &str, with: Attributes<'_>, part: &[u8]) -> bool {
        let bytes = announce(prefix.parse().expect("a prefix"), with).expect("it has a next hop");
        assert_eq!(usize::from(u16::from_be_bytes([bytes[16], bytes[17]])), bytes.len());
        bytes.windows(part.len()).any(|window| window == part)
    }

    #[test]
    fn announcements_have_the_bytes_that_routers_expect() {
        let attributes = [0, 0, 0, 20, 0x40, 1, 1, 0, 0x40, 2, 6, 2, 1, 0, 0, 0xfd, 0xf2, 0x40, 3, 4, 10, 0, 0, 1];
        assert!(has("192.0.2.53/32", EXTERNAL, &[&[0, 48, 2], &attributes[..], &[32, 192, 0, 2, 53]].concat()));
        assert!(has("192.0.2.0/24", EXTERNAL, &[&[0, 47, 2], &attributes[..], &[24, 192, 0, 2]].concat()));
        let internal = Attributes {
            is_internal: true,
            next_hops: NextHops { v6: Some(Ipv6Addr::LOCALHOST), ..NextHops::default() },
            demotion: Some(Demotion::Unanswered),
            communities: &[Community::Large([1, 2, 3])],
            ..EXTERNAL
        };
        for part in [
            &[0x40, 2, 0][..],
            &[0x40, 5, 4, 0, 0, 0, 0],
            &[0xc0, 8, 4, 0xff, 0xff, 0, 0],
            &[0x80, 14, 28, 0, 2, 1, 16],
            &[0, 48, 0x20, 1, 0x0d, 0xb8, 0, 0, 0xc0, 32, 12, 0, 0, 0, 1],
        ] {
            assert!(has("2001:db8::/48", internal, part), "{part:?}");
        }
    }

    #[test]
    fn ipv4_gets_an_ipv6_next_hop_only_if_the_router_accepts_it() {
        let unnumbered =
            Attributes { next_hops: NextHops { link_local: Some(LINK_LOCAL), ..NextHops::default() }, ..EXTERNAL };
        assert_eq!(announce("192.0.2.0/24".parse().expect("a prefix"), unnumbered), None);
        let reach = [&[0, 1, 1, 32][..], &LINK_LOCAL.octets(), &LINK_LOCAL.octets(), &[0, 24, 192, 0, 2]].concat();
        assert!(has("192.0.2.0/24", Attributes { has_extended_next_hop: true, ..unnumbered }, &reach));
    }

    #[test]
    fn each_demotion_makes_a_route_worse_than_any_better_backup() {
        let (last, dead) = (Some(Demotion::LastResort), Some(Demotion::Unanswered));
        let ranks = [(None, false), (None, true), (last, false), (last, true), (dead, false)];
        let ranks = ranks.map(|(demotion, is_backup)| Attributes { demotion, is_backup, ..EXTERNAL }.preference());
        assert!(ranks.array_windows().all(|[a, b]| a.0 > b.0 && a.1 < b.1), "{ranks:?}");
    }
}
