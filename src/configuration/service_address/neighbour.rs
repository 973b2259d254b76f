//! A BGP neighbour, as the setting `bgp.neighbours` describes it.

use std::fmt::{self, Display};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use super::community::Community;

/// With more communities, an UPDATE could become too long.
const MAX_COMMUNITIES: usize = 64;
/// The longest name of an interface (`IFNAMSIZ` without the final zero).
const MAX_INTERFACE: usize = 15;
/// The hold times in seconds (RFC 4271 §4.2).
const HOLD_TIMES: RangeInclusive<u16> = 3..=u16::MAX;
/// The BFD intervals in milliseconds. The sockets are polled every 10 ms.
const BFD_INTERVALS: RangeInclusive<u32> = 50..=60_000;
/// With a multiplier of 1, one lost packet would end the session.
const BFD_MULTIPLIERS: RangeInclusive<u8> = 2..=u8::MAX;

const OPTIONS: &str = "password @FILE, multihop, gtsm, source, next-hop, hold-time, bfd, bfd-interval, bfd-multiplier, backup, \
    no-probe and community";

/// The section `bgp` of the settings.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct BgpSettings {
    /// The node's AS number. 0 if it has no neighbours.
    pub asn: u32,
    /// Its BGP identifier, if the operator has chosen one.
    pub router_id: Option<Ipv4Addr>,
    /// The routers.
    pub neighbours: Vec<Neighbour>,
}

/// A router to which a node announces the service addresses.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Neighbour {
    /// Where it is.
    pub router: RouterAddress,
    /// Its AS number.
    pub asn: u32,
    /// The file with the TCP-MD5 password (RFC 2385).
    pub password: Option<PathBuf>,
    /// Whether the session is multihop.
    pub is_distant: bool,
    /// Whether GTSM is on (RFC 5082).
    pub is_direct_only: bool,
    /// This node's address in the session. By default the kernel chooses it.
    pub source: Option<IpAddr>,
    /// The next hops of the routes, at most one for each family. By default the machine's own addresses.
    pub next_hops: Vec<IpAddr>,
    /// The hold time in seconds. By default the shortest one that the router accepts.
    pub hold_s: Option<u16>,
    /// The timers of BFD, if it is on.
    pub bfd: Option<BfdTimers>,
    /// Whether routers prefer other nodes as long as there are any.
    pub is_backup: bool,
    /// Whether withdrawals are verified with probes through this router.
    pub is_probed: bool,
    /// The communities of the routes.
    pub communities: Vec<Community>,
}

/// The address of a router.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RouterAddress {
    /// An address without an interface.
    Plain(IpAddr),
    /// A link-local address on an interface.
    LinkLocal(Ipv6Addr, String),
    /// Unnumbered: the one router on an interface.
    Interface(String),
}

/// Why a text is not a BGP neighbour.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum NeighbourError {
    /// The interface name is invalid.
    #[error("{0:?} is not the name of an interface")]
    Interface(String),
    /// The first word is neither an address nor `interface`.
    #[error("it begins with the router's address or `interface NAME`, not \"{0}\"")]
    NoRouter(String),
    /// The address is unspecified or multicast.
    #[error("{0} is the address of no router")]
    NotUnicast(IpAddr),
    /// An address that is not link-local has an interface.
    #[error("{0} is not link-local; write it without an interface")]
    NotLinkLocal(IpAddr),
    /// The AS number of this router is missing or invalid.
    #[error("write \"{0} as NUMBER\", with the router's AS number")]
    NoAsNumber(RouterAddress),
    /// The value of this option is not a unicast address.
    #[error("{0} takes an address of this machine")]
    LocalAddress(String),
    /// The hold time is out of range.
    #[error("hold-time takes 3 to 65535 seconds, such as 30s")]
    HoldTime,
    /// The BFD interval is out of range.
    #[error("bfd-interval takes 50ms to 60s")]
    BfdInterval,
    /// The BFD multiplier is out of range.
    #[error("bfd-multiplier takes 2 to 255")]
    BfdMultiplier,
    /// The password is not given as a file.
    #[error("write the password into a file, and `password @FILE`")]
    InlinePassword,
    /// There are too many communities.
    #[error("there are more than {MAX_COMMUNITIES} communities")]
    TooManyCommunities,
    /// A community is malformed.
    #[error("a community is such as 65000:1, 65000:1:2 or no-export")]
    Community,
    /// The option is unknown.
    #[error("there is no \"{0}\"; the options are {OPTIONS}")]
    UnknownOption(String),
    /// Two options exclude each other.
    #[error("{0}")]
    Contradiction(&'static str),
}

impl RouterAddress {
    /// The interface, if the address names one.
    pub fn interface(&self) -> Option<&str> {
        match self {
            RouterAddress::Plain(_) => None,
            RouterAddress::LinkLocal(_, interface) | RouterAddress::Interface(interface) => Some(interface),
        }
    }

    /// The address, unless it has to be discovered.
    pub fn ip(&self) -> Option<IpAddr> {
        match self {
            RouterAddress::Plain(ip) => Some(*ip),
            RouterAddress::LinkLocal(ip, _) => Some((*ip).into()),
            RouterAddress::Interface(_) => None,
        }
    }

    fn parse<'t>(words: &mut impl Iterator<Item = &'t str>) -> Result<RouterAddress, NeighbourError> {
        let interface = |name: &str| {
            let is_valid = (1..=MAX_INTERFACE).contains(&name.len()) && name.bytes().all(|it| it.is_ascii_graphic());
            is_valid.then(|| name.to_owned()).ok_or_else(|| NeighbourError::Interface(name.to_owned()))
        };
        let first = words.next().unwrap_or_default();
        if first == "interface" {
            return interface(words.next().unwrap_or_default()).map(RouterAddress::Interface);
        }
        let (address, zone) = first.split_once('%').map_or((first, None), |(address, zone)| (address, Some(zone)));
        match (address.parse::<IpAddr>(), zone) {
            (Err(_), _) => Err(NeighbourError::NoRouter(first.to_owned())),
            (Ok(ip), _) if ip.is_unspecified() || ip.is_multicast() => Err(NeighbourError::NotUnicast(ip)),
            (Ok(ip), None) => Ok(RouterAddress::Plain(ip)),
            (Ok(IpAddr::V6(ip)), Some(zone)) if ip.is_unicast_link_local() => {
                Ok(RouterAddress::LinkLocal(ip, interface(zone)?))
            }
            (Ok(ip), Some(_)) => Err(NeighbourError::NotLinkLocal(ip)),
        }
    }
}

impl Neighbour {
    /// Whether a session can continue when its settings change to these.
    pub fn has_same_session(&self, other: &Neighbour) -> bool {
        (self.asn, &self.password, self.is_distant, self.is_direct_only, self.source, self.hold_s)
            == (other.asn, &other.password, other.is_distant, other.is_direct_only, other.source, other.hold_s)
    }

    fn set<'t>(&mut self, option: &str, value: impl FnOnce() -> &'t str) -> Result<(), NeighbourError> {
        let address = |text: &str| {
            let address = text.parse::<IpAddr>().ok().filter(|ip| !ip.is_unspecified() && !ip.is_multicast());
            address.ok_or_else(|| NeighbourError::LocalAddress(option.to_owned()))
        };
        match option {
            "multihop" => self.is_distant = true,
            "gtsm" => self.is_direct_only = true,
            "backup" => self.is_backup = true,
            "no-probe" => self.is_probed = false,
            "source" => self.source = Some(address(value())?),
            "next-hop" => self.next_hops.push(address(value())?),
            "hold-time" => {
                let seconds = time_in(value(), Duration::from_secs(1)).filter(|it| HOLD_TIMES.contains(it));
                self.hold_s = Some(seconds.ok_or(NeighbourError::HoldTime)?);
            }
            "bfd" => self.bfd = Some(self.bfd.unwrap_or_default()),
            "bfd-interval" => {
                let millis = time_in(value(), Duration::from_millis(1)).filter(|it| BFD_INTERVALS.contains(it));
                self.bfd.get_or_insert_default().interval_ms = millis.ok_or(NeighbourError::BfdInterval)?;
            }
            "bfd-multiplier" => {
                let count = value().parse().ok().filter(|it| BFD_MULTIPLIERS.contains(it));
                self.bfd.get_or_insert_default().multiplier = count.ok_or(NeighbourError::BfdMultiplier)?;
            }
            "password" => {
                let file = value().strip_prefix('@').filter(|file| !file.is_empty());
                self.password = Some(file.ok_or(NeighbourError::InlinePassword)?.into());
            }
            "community" if self.communities.len() == MAX_COMMUNITIES => {
                return Err(NeighbourError::TooManyCommunities);
            }
            "community" => {
                let community = Community::parse(value());
                self.communities.push(community.ok_or(NeighbourError::Community)?);
            }
            _ => return Err(NeighbourError::UnknownOption(option.to_owned())),
        }
        Ok(())
    }

    fn contradiction(&self) -> Option<&'static str> {
        let is_v4 = self.router.ip().is_some_and(|ip| ip.is_ipv4());
        let hops_v4 = self.next_hops.iter().filter(|hop| hop.is_ipv4()).count();
        if self.is_distant && self.is_direct_only {
            Some("multihop and gtsm exclude each other: one is for distant routers")
        } else if self.is_distant && self.router.interface().is_some() {
            Some("a link-local or unnumbered session cannot be multihop")
        } else if self.source.is_some_and(|source| source.is_ipv4() != is_v4) {
            Some("the source address must be of the same family as the router's")
        } else {
            (hops_v4.max(self.next_hops.len() - hops_v4) > 1).then_some("give one next-hop for each address family")
        }
    }
}

/// A whole number of units: a plain number, or a time such as `30s`.
fn time_in<T: TryFrom<u128>>(text: &str, unit: Duration) -> Option<T> {
    let with_unit = || {
        let nanos = humantime::parse_duration(text).ok()?.as_nanos();
        nanos.is_multiple_of(unit.as_nanos()).then(|| nanos / unit.as_nanos())
    };
    text.parse().ok().or_else(with_unit)?.try_into().ok()
}

impl FromStr for Neighbour {
    type Err = NeighbourError;

    fn from_str(text: &str) -> Result<Neighbour, NeighbourError> {
        let mut words = text.split_whitespace();
        let router = RouterAddress::parse(&mut words)?;
        let asn = match (words.next(), words.next().map(str::parse::<u32>)) {
            (Some("as"), Some(Ok(asn))) if !matches!(asn, 0 | u32::MAX) => asn,
            _ => return Err(NeighbourError::NoAsNumber(router)),
        };
        let mut neighbour = Neighbour {
            router,
            asn,
            password: None,
            is_distant: false,
            is_direct_only: false,
            source: None,
            next_hops: Vec::new(),
            hold_s: None,
            bfd: None,
            is_backup: false,
            is_probed: true,
            communities: Vec::new(),
        };
        while let Some(word) = words.next() {
            neighbour.set(word, || words.next().unwrap_or_default())?;
        }
        neighbour.contradiction().map_or(Ok(neighbour), |reason| Err(NeighbourError::Contradiction(reason)))
    }
}

impl Display for RouterAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RouterAddress::Plain(ip) => ip.fmt(f),
            RouterAddress::LinkLocal(ip, interface) => write!(f, "{ip}%{interface}"),
            RouterAddress::Interface(interface) => write!(f, "interface {interface}"),
        }
    }
}

impl Display for Neighbour {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} as {}", self.router, self.asn)?;
        self.password.iter().try_for_each(|file| write!(f, " password @{}", file.display()))?;
        let switches = [
            ("multihop", self.is_distant),
            ("gtsm", self.is_direct_only),
            ("bfd", self.bfd.is_some()),
            ("backup", self.is_backup),
            ("no-probe", !self.is_probed),
        ];
        switches.iter().filter(|(_, is_set)| *is_set).try_for_each(|(word, _)| write!(f, " {word}"))?;
        self.source.iter().try_for_each(|source| write!(f, " source {source}"))?;
        self.next_hops.iter().try_for_each(|hop| write!(f, " next-hop {hop}"))?;
        self.hold_s.iter().try_for_each(|seconds| write!(f, " hold-time {seconds}s"))?;
        if let Some(BfdTimers { interval_ms, multiplier }) = self.bfd.filter(|timers| *timers != BfdTimers::default()) {
            write!(f, " bfd-interval {interval_ms}ms bfd-multiplier {multiplier}")?;
        }
        self.communities.iter().try_for_each(|community| write!(f, " community {community}"))
    }
}

/// The BFD timers of this node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BfdTimers {
    /// The time between packets, in both directions.
    pub interval_ms: u32,
    /// The router declares the session down after this many intervals without a packet.
    pub multiplier: u8,
}

impl Default for BfdTimers {
    fn default() -> BfdTimers {
        BfdTimers { interval_ms: 200, multiplier: 3 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neighbours_are_written_as_they_are_read() {
        for text in [
            "198.51.100.1 as 65000",
            "fe80::1%eth0 as 65000 bfd no-probe hold-time 30s bfd-interval 50ms bfd-multiplier 5",
            "interface eth0.7 as 65000 source fe80::2 next-hop 192.0.2.1 next-hop 2001:db8::1",
            "2001:db8::1 as 4200000000 password @bgp.key gtsm bfd",
            "198.51.100.1 as 65000 multihop backup community 65000:1 community no-export community 65000:1:4200000000",
        ] {
            assert_eq!(text.parse::<Neighbour>().map(|it| it.to_string()), Ok(text.to_owned()));
        }
    }

    #[test]
    fn what_is_wrong_is_named() {
        for (text, reason) in [
            ("", "router's address"),
            ("router.example as 65000", "router's address"),
            ("0.0.0.0 as 65000", "no router"),
            ("198.51.100.1", "as NUMBER"),
            ("198.51.100.1 as 0", "as NUMBER"),
            ("198.51.100.1 as 4294967295", "as NUMBER"),
            ("198.51.100.1 as 65000 password secret", "into a file"),
            ("198.51.100.1 as 65000 community 70000:1", "a community is"),
            ("198.51.100.1 as 65000 bdf", "there is no \"bdf\""),
            ("198.51.100.1 as 65000 multihop gtsm", "exclude each other"),
            ("interface eth0 as 65000 multihop", "cannot be multihop"),
            ("interface", "not the name of an interface"),
            ("2001:db8::1%eth0 as 65000", "not link-local"),
            ("198.51.100.1 as 65000 source 2001:db8::1", "same family"),
            ("198.51.100.1 as 65000 source", "takes an address"),
            ("198.51.100.1 as 65000 next-hop 192.0.2.1 next-hop 192.0.2.2", "one next-hop"),
            ("198.51.100.1 as 65000 hold-time 2", "3 to 65535"),
            ("198.51.100.1 as 65000 hold-time 3500ms", "3 to 65535"),
            ("198.51.100.1 as 65000 bfd-interval 1ms", "50ms to 60s"),
            ("198.51.100.1 as 65000 bfd-multiplier 1", "2 to 255"),
        ] {
            let error = text.parse::<Neighbour>().expect_err(text).to_string();
            assert!(error.contains(reason), "{text}: {error}");
        }
    }
}
