//! The settings of the resolver.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::net::{Dns64, is_private};
use grapevine_dns::zone::Name;
use hyper::http::uri::PathAndQuery;
use ipnet::IpNet;
use rustls::pki_types::ServerName;

use super::anchors::Anchors;

/// The port of DNS (RFC 1035 §4.2).
pub(super) const DNS_PORT: u16 = 53;
/// The port of DNS over TLS (RFC 7858 §3.1).
const TLS_PORT: u16 = 853;
/// The port of HTTPS.
const HTTPS_PORT: u16 = 443;

/// The word for full recursion.
const ROOT: &str = "root";

/// The longest time for which an answer is used (RFC 8767 §4 recommends to cap TTLs).
pub(super) const MAX_TTL: Duration = Duration::from_hours(24);
/// The usual number of UDP sockets for one upstream.
pub const UPSTREAM_SOCKETS: usize = 200;

/// The settings of the resolver.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ResolverSettings {
    /// The upstream resolvers.
    pub upstreams: Vec<UpstreamAddress>,
    /// Those that are queried only if none of the others responds.
    pub fallback: Vec<UpstreamAddress>,
    /// Those that resolve the host names of other upstreams. Without any, the system does.
    pub bootstrap: Vec<UpstreamAddress>,
    /// The node's own listeners. The host name of an upstream must not lead to one.
    pub own: Vec<SocketAddr>,
    /// Those for single-label names.
    pub single_label: Vec<UpstreamAddress>,
    /// The lowest TTL of records from upstreams, in seconds.
    pub min_ttl: u32,
    /// The highest one.
    pub max_ttl: u32,
    /// Whether the system should name upstreams, but names none yet.
    pub is_without_system: bool,
    /// Which of several upstreams is queried first.
    pub order: UpstreamOrder,
    /// Other upstreams for the names in some domains. No domain is in two of them.
    pub routes: Vec<Route>,
    /// The networks whose clients may use the resolver.
    pub allow: Vec<IpNet>,
    /// The size of the cache in bytes.
    pub cache_bytes: u64,
    /// Whether names have no IPv6 addresses, because the clients could not reach them.
    pub no_ipv6: bool,
    /// The network through which clients without IPv4 reach IPv4 addresses, if there is one.
    pub dns64: Option<Arc<Dns64>>,
    /// Whether names must not have private addresses.
    pub no_rebinding: bool,
    /// The addresses that count as private. Without any, all non-public ones do.
    pub private_networks: Vec<IpNet>,
    /// The domains that are exempt from rebinding protection.
    pub private_domains: Vec<Name>,
    /// Whether address queries for single-label names are never forwarded.
    pub domain_needed: bool,
    /// The keys to validate answers with. Without them no forwarder is validated.
    pub anchors: Option<Anchors>,
    /// Which forwarders are validated.
    pub validation: ValidationMode,
    /// The node's site.
    pub site: String,
    /// The node's name.
    pub node: String,
    /// The settings for full recursion.
    pub root: RootZone,
    /// The node's encrypted service, if it has one.
    pub encrypted: Option<EncryptedService>,
    /// The most UDP sockets for one upstream: each query has one of its own, with a random port.
    pub upstream_sockets: usize,
}

/// Which forwarders are validated, unless they are exempt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ValidationMode {
    /// None.
    Off,
    /// Those that have ever supplied signatures.
    Auto,
    /// The same, except in a cluster that had a private forwarder before validation became the default.
    Unset,
    /// All.
    Always,
}

/// The root zone, for the upstream `root`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RootZone {
    /// The name servers of a private root zone. Without any, the public one is used.
    pub servers: Vec<IpAddr>,
    /// Where its keys are kept up to date, unless another program does that.
    pub key_directory: Option<PathBuf>,
}

/// Which of several upstreams is queried first. Those that fail come last in any case.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum UpstreamOrder {
    /// The one with the lowest latency.
    #[default]
    Fastest,
    /// The first one in the settings. The others are only queried if it fails.
    Given,
}

/// The node's own encrypted service, for clients that look for it (RFC 9462).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EncryptedService {
    /// The name in its certificate.
    pub name: String,
    /// The addresses for DNS over HTTPS.
    pub https: Vec<SocketAddr>,
    /// The path of its URLs.
    pub https_path: &'static str,
    /// The addresses for DNS over TLS.
    pub tls: Vec<SocketAddr>,
    /// The addresses for DNS over QUIC.
    pub quic: Vec<SocketAddr>,
    /// The service addresses, at which the node has the same ports.
    pub shared: Vec<IpAddr>,
}

/// The upstream resolvers for some domains and all names below them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Route {
    /// The domains. The reverse names of a network can be in several.
    pub domains: Vec<Name>,
    /// Its upstream resolvers. Without any, the domains are excepted from a route above them.
    pub upstreams: Vec<UpstreamAddress>,
}

/// How to reach an upstream resolver: `192.0.2.53`, `192.0.2.53:5353`, `tls://192.0.2.53#dns.example.net` or
/// `https://192.0.2.53/dns-query#dns.example.net`. Without a name, the certificate must be for the address. `root` stands
/// for full recursion: this node queries the authoritative servers itself.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct UpstreamAddress {
    /// Its address, unspecified for `root` and for a host name.
    pub socket: SocketAddr,
    /// The host name that stands in place of an address, without the final dot.
    pub host: Option<String>,
    /// The protocol.
    pub protocol: UpstreamProtocol,
}

/// The protocol for an upstream resolver.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum UpstreamProtocol {
    /// Full recursion, without another resolver.
    Root,
    /// UDP, and TCP for long answers.
    Plain,
    /// DNS over TLS.
    Tls {
        /// The name in the certificate.
        name: ServerName<'static>,
    },
    /// DNS over HTTPS.
    Https {
        /// The name in the certificate.
        name: ServerName<'static>,
        /// The path of the URL.
        path: String,
    },
}

impl UpstreamAddress {
    /// Whether the upstream is in a private network. Then it can know names that only exist there.
    pub fn is_private(&self) -> bool {
        is_private(self.socket.ip())
    }

    /// Whether queries to the upstream are encrypted.
    pub fn is_encrypted(&self) -> bool {
        matches!(self.protocol, UpstreamProtocol::Tls { .. } | UpstreamProtocol::Https { .. })
    }

    /// Whether the upstream's AD bit is trusted, because the response cannot be altered in transit.
    pub(super) fn is_trusted(&self) -> bool {
        self.protocol == UpstreamProtocol::Root || self.socket.ip().is_loopback()
    }
}

impl FromStr for UpstreamAddress {
    type Err = ();

    fn from_str(text: &str) -> Result<UpstreamAddress, ()> {
        if text == ROOT {
            let socket = SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), 0);
            return Ok(UpstreamAddress { socket, host: None, protocol: UpstreamProtocol::Root });
        }
        if let Some(rest) = text.strip_prefix("tls://") {
            let (address, name) = rest.split_once('#').unwrap_or((rest, ""));
            let (socket, host) = endpoint(address, TLS_PORT)?;
            let protocol = UpstreamProtocol::Tls { name: certified(name, host.as_deref(), socket)? };
            return Ok(UpstreamAddress { socket, host, protocol });
        }
        if let Some(rest) = text.strip_prefix("https://") {
            let (url, name) = rest.split_once('#').unwrap_or((rest, ""));
            let (address, path) = url.split_once('/').unwrap_or((url, "dns-query"));
            let (socket, host) = endpoint(address, HTTPS_PORT)?;
            let path = format!("/{path}");
            path.parse::<PathAndQuery>().map_err(drop)?;
            let protocol = UpstreamProtocol::Https { name: certified(name, host.as_deref(), socket)?, path };
            return Ok(UpstreamAddress { socket, host, protocol });
        }
        let (socket, host) = endpoint(text, DNS_PORT)?;
        Ok(UpstreamAddress { socket, host, protocol: UpstreamProtocol::Plain })
    }
}

/// An address or a host name, with or without a port.
fn endpoint(text: &str, port: u16) -> Result<(SocketAddr, Option<String>), ()> {
    if let Ok(socket) = socket(text, port) {
        return Ok((socket, None));
    }
    let (host, port) = text.split_once(':').map_or((text, Ok(port)), |(host, port)| (host, port.parse()));
    // A single label is more likely a mistyped keyword.
    let is_name = matches!(ServerName::try_from(host), Ok(ServerName::DnsName(_)))
        && (host.trim_end_matches('.').contains('.') || host == "localhost");
    let port = port.ok().filter(|port| *port != 0 && is_name).ok_or(())?;
    Ok((SocketAddr::new(Ipv4Addr::UNSPECIFIED.into(), port), Some(host.trim_end_matches('.').to_ascii_lowercase())))
}

/// An address with or without a port.
fn socket(text: &str, port: u16) -> Result<SocketAddr, ()> {
    let bare = text.trim_start_matches('[').trim_end_matches(']');
    let mut socket: SocketAddr =
        text.parse().or_else(|_| bare.parse().map(|ip| SocketAddr::new(ip, port))).map_err(drop)?;
    socket.set_ip(socket.ip().to_canonical());
    let is_usable = socket.port() != 0 && !socket.ip().is_unspecified();
    is_usable.then_some(socket).ok_or(())
}

/// The name that a certificate must have.
fn certified(name: &str, host: Option<&str>, socket: SocketAddr) -> Result<ServerName<'static>, ()> {
    match host.filter(|_| name.is_empty()).unwrap_or(name) {
        "" => Ok(ServerName::IpAddress(socket.ip().into())),
        name => ServerName::try_from(name.to_owned()).map_err(drop),
    }
}

impl fmt::Display for UpstreamAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = |name: &ServerName<'_>| match name {
            ServerName::DnsName(name) if self.host.as_deref() != Some(name.as_ref()) => format!("#{}", name.as_ref()),
            _ => String::new(),
        };
        let endpoint =
            self.host.as_ref().map_or_else(|| self.socket.to_string(), |host| format!("{host}:{}", self.socket.port()));
        match &self.protocol {
            UpstreamProtocol::Root => f.write_str(ROOT),
            UpstreamProtocol::Plain => endpoint.fmt(f),
            UpstreamProtocol::Tls { name: of } => write!(f, "tls://{endpoint}{}", name(of)),
            UpstreamProtocol::Https { name: of, path } => write!(f, "https://{endpoint}{path}{}", name(of)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_upstream_is_an_address_with_or_without_a_port_or_a_certificates_name() {
        for (text, shown) in [
            ("root", "root"),
            ("192.0.2.53", "192.0.2.53:53"),
            ("192.0.2.53:5353", "192.0.2.53:5353"),
            ("2001:db8::53", "[2001:db8::53]:53"),
            ("::ffff:192.0.2.53", "192.0.2.53:53"),
            ("[2001:db8::53]:5353", "[2001:db8::53]:5353"),
            ("tls://192.0.2.53#dns.example.net", "tls://192.0.2.53:853#dns.example.net"),
            ("tls://[2001:db8::53]#dns.example.net", "tls://[2001:db8::53]:853#dns.example.net"),
            ("tls://192.0.2.53", "tls://192.0.2.53:853"),
            ("https://192.0.2.53#dns.example.net", "https://192.0.2.53:443/dns-query#dns.example.net"),
            ("https://[2001:db8::53]:8443/q?x=1", "https://[2001:db8::53]:8443/q?x=1"),
        ] {
            let upstream: UpstreamAddress = text.parse().expect(text);
            assert_eq!(upstream.to_string(), shown);
            assert_eq!(shown.parse(), Ok(upstream));
        }
        for (text, expected) in [
            ("root", false),
            ("192.168.1.1", true),
            ("127.0.0.1:5335", true),
            ("100.64.1.1", true),
            ("100.128.1.1", false),
            ("192.0.2.53", false),
            ("tls://[fd00::1]", true),
            ("2001:db8::53", false),
        ] {
            assert_eq!(text.parse::<UpstreamAddress>().expect(text).is_private(), expected, "{text}");
        }
        for text in
            ["", "192.0.2.300", "192.0.2.53:0", "0.0.0.0", "::", "tls://192.0.2.53#a b", "https://192.0.2.53/a b"]
        {
            assert_eq!(text.parse::<UpstreamAddress>(), Err(()), "{text}");
        }
    }
}
