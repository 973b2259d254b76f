//! The settings for the communication between nodes, and the forms of their addresses.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use grapevine_io::gossip::OwnAddress;

use super::layers::Layers;
use super::settings::*;
use super::value::{Age, SettingValue};

/// The default gossip port. Consul and Serf use the same.
pub const GOSSIP_PORT: u16 = 7946;

/// The settings for the communication between nodes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GossipConfig {
    /// The address and the port where the node listens, for UDP and TCP.
    pub listen: (OwnAddress, u16),
    /// Whether the node opens no gossip port, because it has no key, seed or gossip address. Without a key, every user of
    /// the machine could join it.
    pub is_standalone: bool,
    /// Those where others reach it, if they differ.
    pub advertise: Option<(OwnAddress, u16)>,
    /// Members through which the node finds the cluster.
    pub join: Vec<Seed>,
    /// Whether the node looks for members in its LAN.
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
        let usual = (usual, Some(GOSSIP_PORT));
        let given = match discover || key_file.is_some() || !join.is_empty() {
            true => Some(layers.one(GOSSIP_LISTEN, usual.clone())),
            false => layers.maybe(GOSSIP_LISTEN),
        };
        let (address, port) = given.clone().unwrap_or(usual);
        let listen = (address, port.unwrap_or(GOSSIP_PORT));
        let advertise = layers.maybe::<OwnSocket>(GOSSIP_ADVERTISE).map(|(it, port)| (it, port.unwrap_or(listen.1)));
        let absence_timeout = layers.maybe(GOSSIP_ABSENCE_TIMEOUT).map(|Age::<1>(time)| time);
        let is_standalone = given.is_none() && advertise.is_none();
        GossipConfig { listen, is_standalone, advertise, join, discover, key_file, insecure, absence_timeout }
    }

    /// Whether gossip without a key is forbidden, because it can leave the machine.
    pub fn needs_key(&self) -> bool {
        !self.insecure && !matches!(self.listen.0, OwnAddress::Literal(ip) if ip.is_loopback())
    }
}

/// An address of this node as it is written, with the port if it has one.
type OwnSocket = (OwnAddress, Option<u16>);

impl SettingValue for OwnSocket {
    const WANTED: &str = "an address, an interface, a network or a host name, with an optional port, such as 192.0.2.1:7946, eth0 or 192.0.2.0/24";

    fn parse(text: &str) -> Option<OwnSocket> {
        if let Ok(address) = text.parse::<SocketAddr>() {
            return Some((OwnAddress::Literal(address.ip()), Some(address.port())));
        }
        if let Ok(ip) = text.trim_matches(['[', ']']).parse() {
            return Some((OwnAddress::Literal(ip), None));
        }
        let (host, port) = match text.rsplit_once(':').filter(|(_, port)| !port.contains('/')) {
            Some((host, port)) => (host, Some(port.parse().ok()?)),
            None => (text, None),
        };
        let address = match host {
            "auto" => OwnAddress::Automatic,
            _ if host.contains('/') => OwnAddress::Network(host.parse().ok()?),
            // The name of a VLAN, such as eth0.10, ends like an address.
            _ if is_name(host) && (host.starts_with(char::is_alphabetic) || !looks_like_an_address(host)) => {
                OwnAddress::Name(host.to_owned())
            }
            _ => return None,
        };
        Some((address, port))
    }

    fn show(&self) -> String {
        let address = match &self.0 {
            OwnAddress::Automatic => "auto".to_owned(),
            OwnAddress::Literal(IpAddr::V6(ip)) => format!("[{ip}]"),
            OwnAddress::Literal(ip) => ip.to_string(),
            OwnAddress::Network(network) => network.to_string(),
            OwnAddress::Name(name) => name.clone(),
        };
        self.1.map_or_else(|| address.clone(), |port| format!("{address}:{port}"))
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
        let (host, port) = match text.split_once(':') {
            Some((host, port)) => (host, port.parse().map_err(|_| ())?),
            None => (text, GOSSIP_PORT),
        };
        let is_valid = is_name(host) && !looks_like_an_address(host) && port != 0;
        is_valid.then(|| Seed { host: host.to_owned(), port }).ok_or(())
    }
}

fn is_name(host: &str) -> bool {
    (1..=253).contains(&host.len()) && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte))
}

/// `10.0.0.256` is a mistyped address and not a name: no top-level domain consists of digits.
fn looks_like_an_address(host: &str) -> bool {
    host.parse::<IpAddr>().is_err()
        && host.rsplit_terminator('.').next().is_some_and(|label| label.bytes().all(|byte| byte.is_ascii_digit()))
}

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host.contains(':') {
            true => write!(f, "[{}]:{}", self.host, self.port),
            false => write!(f, "{}:{}", self.host, self.port),
        }
    }
}
