//! The settings for the communication between nodes, and the forms of their addresses.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use super::layers::Layers;
use super::settings::*;
use super::value::{Age, SettingValue};
use crate::gossip::OwnAddress;

/// The default gossip port. Consul and Serf use the same.
pub const GOSSIP_PORT: u16 = 7946;

/// The settings for the communication between nodes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GossipConfig {
    /// The address and the port where the node listens, for UDP and TCP.
    pub listen: (OwnAddress, u16),
    /// Those where others reach it, if they differ.
    pub advertise: Option<(OwnAddress, u16)>,
    /// Members through which the node finds the cluster.
    pub join: Vec<Seed>,
    /// Whether it looks for members in its LAN.
    pub discover: bool,
    /// The file with the cluster's keys.
    pub key_file: Option<PathBuf>,
    /// Whether gossip without a key may leave the machine.
    pub insecure: bool,
    /// The time after which a member that stays away is no longer missed.
    pub absence_timeout: Option<Duration>,
}

impl GossipConfig {
    pub(super) fn read(layers: &mut Layers<'_>) -> GossipConfig {
        let (join, discover): (Vec<Seed>, _) =
            (layers.list(GOSSIP_JOIN, Vec::new()), layers.one(GOSSIP_DISCOVER, false));
        let (key_file, insecure) = (layers.maybe(GOSSIP_KEY_FILE), layers.one(GOSSIP_INSECURE, false));
        let is_local =
            |seed: &Seed| seed.host == "localhost" || seed.host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
        let is_automatic = discover || (key_file.is_some() || insecure) && !join.iter().all(is_local);
        let usual = if is_automatic { OwnAddress::Automatic } else { OwnAddress::Literal(Ipv4Addr::LOCALHOST.into()) };
        let (listen, advertise) = (layers.one(GOSSIP_LISTEN, (usual, GOSSIP_PORT)), layers.maybe(GOSSIP_ADVERTISE));
        let absence_timeout = layers.maybe(GOSSIP_ABSENCE_TIMEOUT).map(|Age::<1>(time)| time);
        GossipConfig { listen, advertise, join, discover, key_file, insecure, absence_timeout }
    }
}

impl SettingValue for (OwnAddress, u16) {
    fn wanted() -> String {
        "an address, an interface, a network or a host name, with a port if that is not 7946, such as 192.0.2.1:7946, eth0 or \
         192.0.2.0/24"
            .to_owned()
    }

    fn parse(text: &str) -> Option<(OwnAddress, u16)> {
        if let Ok(address) = text.parse::<SocketAddr>() {
            return Some((OwnAddress::Literal(address.ip()), address.port()));
        }
        if let Some((address, rest)) = text.split_once('/') {
            let (length, port) = rest.split_once(':').map_or((rest, Ok(GOSSIP_PORT)), |(it, port)| (it, port.parse()));
            return Some((OwnAddress::Network(format!("{address}/{length}").parse().ok()?), port.ok()?));
        }
        // The name of a VLAN, such as eth0.10, ends like an address.
        let is_name = text.starts_with(char::is_alphabetic) && text.parse::<IpAddr>().is_err();
        let Seed { host, port } = if is_name { Seed::named(text)? } else { text.parse().ok()? };
        let named = if host == "auto" { OwnAddress::Automatic } else { OwnAddress::Name(host.clone()) };
        Some((host.parse().map_or(named, OwnAddress::Literal), port))
    }

    fn show(&self) -> String {
        match self {
            (OwnAddress::Automatic, port) => format!("auto:{port}"),
            (OwnAddress::Literal(ip), port) => SocketAddr::new(*ip, *port).to_string(),
            (OwnAddress::Network(network), port) => format!("{network}:{port}"),
            (OwnAddress::Name(name), port) => format!("{name}:{port}"),
        }
    }
}

/// The address of a member. A name is resolved for each attempt, because its addresses can change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Seed {
    /// A host name or an address without brackets.
    pub host: String,
    /// The gossip port.
    pub port: u16,
}

impl FromStr for Seed {
    type Err = ();

    fn from_str(text: &str) -> Result<Seed, ()> {
        if let Ok(address) = text.parse::<SocketAddr>() {
            return Ok(Seed { host: address.ip().to_string(), port: address.port() });
        }
        let bare = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
        if bare.parse::<Ipv6Addr>().is_ok() {
            return Ok(Seed { host: bare.to_owned(), port: GOSSIP_PORT });
        }
        Seed::named(text).filter(|seed| !looks_like_an_address(&seed.host)).ok_or(())
    }
}

impl Seed {
    /// Reads a name or an IPv4 address with an optional port.
    fn named(text: &str) -> Option<Seed> {
        let (host, port) = match text.split_once(':') {
            Some((host, port)) => (host, port.parse().ok()?),
            None => (text, GOSSIP_PORT),
        };
        let valid = !host.is_empty()
            && host.len() <= 253
            && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte));
        (valid && port != 0).then(|| Seed { host: host.to_owned(), port })
    }
}

/// `10.0.0.256` is a mistyped address and not a name: no top-level domain consists of digits.
fn looks_like_an_address(host: &str) -> bool {
    host.parse::<IpAddr>().is_err()
        && host.rsplit('.').next().is_some_and(|label| label.bytes().all(|byte| byte.is_ascii_digit()))
}

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host.contains(':') {
            true => write!(f, "[{}]:{}", self.host, self.port),
            false => write!(f, "{}:{}", self.host, self.port),
        }
    }
}
