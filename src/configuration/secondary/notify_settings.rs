//! The NOTIFY settings, and the addresses that count as secondaries.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;

use grapevine_dns::zone::Name;
use ipnet::IpNet;

/// The default port.
pub const DNS_PORT: u16 = 53;

/// Which secondaries are notified when a zone changes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum NotifyMode {
    /// The name servers of the zone and the addresses in the configuration.
    #[default]
    Yes,
    /// Only the addresses in the configuration.
    Explicit,
    /// None.
    No,
}

impl fmt::Display for NotifyMode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            NotifyMode::Yes => "yes",
            NotifyMode::Explicit => "explicit",
            NotifyMode::No => "no",
        })
    }
}

/// A secondary: `192.0.2.7`, `192.0.2.7:5353`, or `192.0.2.7#KEY` if it accepts only signed messages.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SecondaryAddress {
    /// Its address.
    pub address: SocketAddr,
    /// The name of the TSIG key for messages to it.
    pub key: Option<Name>,
}

impl FromStr for SecondaryAddress {
    type Err = ();

    fn from_str(text: &str) -> Result<SecondaryAddress, ()> {
        let (text, key) = match text.split_once('#') {
            Some((address, key)) => (address, Some(key.parse().map_err(|_| ())?)),
            None => (text, None),
        };
        let with_usual_port = |_| text.parse().map(|ip| SocketAddr::new(ip, DNS_PORT));
        let address: SocketAddr = text.parse().or_else(with_usual_port).map_err(|_| ())?;
        let is_usable = address.port() != 0 && !address.ip().is_unspecified() && !address.ip().is_multicast();
        is_usable.then_some(SecondaryAddress { address, key }).ok_or(())
    }
}

impl fmt::Display for SecondaryAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.address.fmt(f)?;
        self.key.as_ref().map_or(Ok(()), |key| write!(f, "#{key}"))
    }
}

/// The settings for secondaries.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SecondarySettings {
    /// Which secondaries are notified.
    pub notify: NotifyMode,
    /// The secondaries that are notified of every zone, and of the private ones that they may transfer.
    pub also_notify: Vec<SecondaryAddress>,
    /// The networks that may transfer all zones, also the private ones.
    pub allow_transfer: Vec<IpNet>,
    /// The addresses on which this node answers. Secondaries accept messages only from their primaries, so it sends them
    /// from these.
    pub own: Vec<SocketAddr>,
    /// The addresses that it shares with other nodes.
    pub shared: Vec<SocketAddr>,
}

impl SecondarySettings {
    /// The keys for messages to a secondary, which can have one for each view. `None` stands for unsigned messages.
    pub fn keys_for(&self, secondary: SocketAddr) -> Vec<Option<Name>> {
        let keys =
            Vec::from_iter(self.also_notify.iter().filter(|it| it.address == secondary).map(|it| it.key.clone()));
        if keys.is_empty() { vec![None] } else { keys }
    }

    /// The address from which a secondary is notified. `None` if this node does not reach it: a node that answers only
    /// on loopback has no secondaries elsewhere.
    pub fn source_for(&self, secondary: IpAddr) -> Option<IpAddr> {
        let own = self.own.iter().map(SocketAddr::ip).filter(|own| own.is_ipv4() == secondary.is_ipv4());
        let reaching = own.filter(|own| secondary.is_loopback() || !own.is_loopback());
        reaching.min_by_key(|own| own.is_loopback() != secondary.is_loopback())
    }

    /// Whether this node reaches other machines.
    pub fn is_reachable(&self) -> bool {
        self.own.iter().any(|own| !own.ip().is_loopback())
    }

    /// Whether a name server's address is a node of this cluster. `members` are the other nodes.
    pub fn is_own(&self, server: IpAddr, mut members: impl Iterator<Item = IpAddr>) -> bool {
        let mut own = self.own.iter().chain(&self.shared).map(SocketAddr::ip);
        server.is_unspecified() || own.any(|own| own == server) || members.any(|member| member == server)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ip(text: &str) -> IpAddr {
        text.parse().expect("an address")
    }

    #[test]
    fn a_secondary_is_notified_from_the_address_that_it_knows() {
        let own = |texts: &[&str]| SecondarySettings {
            own: texts.iter().map(|text| SocketAddr::new(ip(text), 53)).collect(),
            ..SecondarySettings::default()
        };
        let both = own(&["127.0.0.1", "192.0.2.1", "::1"]);
        assert_eq!(both.source_for(ip("192.0.2.7")), Some(ip("192.0.2.1")));
        assert_eq!(both.source_for(ip("127.0.0.7")), Some(ip("127.0.0.1")));
        assert_eq!(both.source_for(ip("2001:db8::7")), None);
        assert_eq!(own(&["127.0.0.1"]).source_for(ip("192.0.2.7")), None);
        assert_eq!(own(&["0.0.0.0"]).source_for(ip("192.0.2.7")), Some(ip("0.0.0.0")));
        assert!(both.is_reachable() && !own(&["127.0.0.1"]).is_reachable());
    }

    #[test]
    fn an_address_of_a_secondary_may_have_a_port() {
        for (text, shown) in [
            ("192.0.2.7", "192.0.2.7:53"),
            ("192.0.2.7:5353", "192.0.2.7:5353"),
            ("2001:db8::7", "[2001:db8::7]:53"),
            ("[2001:db8::7]:5353", "[2001:db8::7]:5353"),
            ("192.0.2.7#xfr", "192.0.2.7:53#xfr."),
        ] {
            assert_eq!(text.parse().map(|address: SecondaryAddress| address.to_string()), Ok(shown.to_owned()));
        }
        for text in ["0.0.0.0", "192.0.2.7:0", "ns.example", "224.0.0.1"] {
            assert!(text.parse::<SecondaryAddress>().is_err(), "{text}");
        }
    }
}
