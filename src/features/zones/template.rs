//! The first content of a new zone, for `zone add` and the web console.

use std::net::{IpAddr, SocketAddr};

use axum::Json;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::api::{ApiError, parse_origin};
use grapevine_control::cluster::Process;
use grapevine_dns::net::{network, reverse_zones};
use grapevine_dns::text::name_within;
use grapevine_dns::zone::Name;
use grapevine_node::node::NodeStatus;
use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use super::state::Ctx;

/// The timers of a new zone, as RIPE-203 recommends for small ones: refresh, retry, expire, minimum.
const TIMERS: &str = "86400 7200 3600000 3600";

/// Why a zone cannot be created with these names.
#[derive(Debug, thiserror::Error)]
pub(super) enum TemplateError {
    #[error("{} is a network; {}", .0.to_string().trim_end_matches('.'), zones_of(*.1))]
    Network(Name, IpNet),
    #[error("{0} is not a zone name; write {1}")]
    NotOrigin(Name, String),
    #[error("a name belongs here, not the address {0}; the name gets it with `grapevine record add`")]
    Address(String),
    #[error("{text} cannot be a name in the new zone: {reason}")]
    InvalidName { text: String, reason: String },
}

#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(super) struct TemplateQuery {
    /// The name of the zone, or a network for its reverse zone.
    name: String,
    /// Its name servers, separated by spaces. Default: `ns1`, with the address of this node.
    #[serde(default)]
    ns: String,
}

/// A zone that does not exist yet.
#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(super) struct ZoneTemplate {
    /// Its name.
    origin: Name,
    /// Its zone file.
    content: String,
}

pub(super) const TEMPLATE: ApiRequest<(), ZoneTemplate> = get("/v1/zone-template", "The first content of a new zone");

pub(super) async fn template(
    State(shared): Ctx,
    Query(query): Query<TemplateQuery>,
) -> Result<Json<ZoneTemplate>, ApiError> {
    let origin = match network(&query.name).map(reverse_zones_of).as_deref() {
        Some([only]) => only.clone(),
        _ => parse_origin(&query.name)?,
    };
    let (base, servers) = (origin.without_view(), Vec::from_iter(query.ns.split_whitespace().map(str::to_owned)));
    let address = address_of(&shared.process, &*shared.cluster.node_status().await).filter(|_| servers.is_empty());
    match check_origin(&base).and_then(|()| content(&base, &servers, address, "hostmaster")) {
        Ok(content) => Ok(Json(ZoneTemplate { origin, content })),
        Err(error) => Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, error.to_string())),
    }
}

/// Refuses a network, a URL or a mail address in place of a zone's name.
pub(super) fn check_origin(origin: &Name) -> Result<(), TemplateError> {
    match (network_meant(origin), name_meant(&origin.to_string())) {
        (Some(network), _) => Err(TemplateError::Network(origin.clone(), network)),
        (None, Some(name)) => Err(TemplateError::NotOrigin(origin.clone(), name.to_owned())),
        (None, None) => Ok(()),
    }
}

/// Whether clients ask for names with this label. Parts of reverse zones have a slash (RFC 2317).
pub(super) fn is_usual(label: &[u8]) -> bool {
    let is_part = label.split(|byte| *byte == b'/').all(|part| !part.is_empty() && part.iter().all(u8::is_ascii_digit));
    is_part || label.iter().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(byte))
}

/// The name in a URL or a mail address that was entered in place of it.
fn name_meant(origin: &str) -> Option<&str> {
    let text = origin.trim_end_matches('.');
    let name = name_within(text).trim_end_matches('.');
    // Classless reverse zones have a slash (RFC 2317).
    (name != text && name.contains('.') && !text.ends_with(".arpa")).then_some(name)
}

/// The network that was entered in place of its reverse zone, also without its zeros: `192.0.2`, `2001:db8:1`.
fn network_meant(origin: &Name) -> Option<IpNet> {
    let text = origin.to_string();
    let text = text.trim_end_matches('.');
    if let Some(network) = network(text) {
        return Some(network);
    }
    let (address, length) = text.split_once('/').map_or((text, None), |(address, length)| (address, Some(length)));
    let (whole, usual) = match address.contains(':') {
        true => (format!("{address}::"), 16 * address.split(':').count()),
        false => {
            let parts = address.split('.').count();
            (address.to_owned() + &".0".repeat(4_usize.saturating_sub(parts)), 8 * parts)
        }
    };
    let length = length.map_or(Some(usual as u8), |length| length.parse().ok())?;
    IpNet::new(whole.parse().ok()?, length).ok()
}

/// The reverse zones of a network. They are rarely smaller than an IPv4 /24 or an IPv6 /64.
fn reverse_zones_of(network: IpNet) -> Vec<Name> {
    let most = if network.addr().is_ipv4() { 24 } else { 64 };
    reverse_zones(IpNet::new(network.addr(), network.prefix_len().min(most)).unwrap_or(network))
}

/// The same as text.
fn zones_of(network: IpNet) -> String {
    let zones: Vec<String> =
        reverse_zones_of(network).iter().map(|zone| zone.to_string().trim_end_matches('.').to_owned()).collect();
    match &zones[..] {
        [first, .., last] => format!("its names are in {} zones, {first} to {last}", zones.len()),
        only => format!("the zone for its names is {}", only.concat()),
    }
}

/// The address at which clients reach the node: one that it shares with others, or else its own, outside any NAT.
pub(super) fn address_of(process: &Process, status: &NodeStatus) -> Option<IpAddr> {
    let Process { service, nat_address, dns, .. } = process;
    let listening = service.iter().map(SocketAddr::ip).chain(*nat_address).chain(dns.iter().map(SocketAddr::ip));
    let gossip = status.members.iter().filter(|member| member.this_node).map(|member| member.gossip.ip());
    listening.chain(gossip).find(|address| !address.is_unspecified())
}

/// The name servers.
pub(super) fn named(origin: &Name, servers: &[String]) -> Result<Vec<Name>, TemplateError> {
    let usual = ["ns1".to_owned()];
    let servers = if servers.is_empty() { &usual[..] } else { servers };
    servers.iter().map(|server| name(server, origin)).collect()
}

pub(super) fn content(
    origin: &Name,
    servers: &[String],
    address: Option<IpAddr>,
    contact: &str,
) -> Result<String, TemplateError> {
    let servers = named(origin, servers)?;
    let contact = match contact.split_once('@') {
        // Dots before the @ belong to the first label (RFC 1035 §8).
        Some((local, domain)) => name(&format!("{}.{domain}", local.replace('.', "\\.")), origin)?,
        None => name(contact, origin)?,
    };
    let mut records: String = servers.iter().map(|server| format!("@ NS {server}\n")).collect();
    if let Some(address) = address {
        records.push_str(&format!("{} {} {address}\n", servers[0], if address.is_ipv4() { "A" } else { "AAAA" }));
    }
    Ok(format!("$ORIGIN {origin}\n$TTL 3600\n@ SOA {} {contact} 1 {TIMERS}\n{records}", servers[0]))
}

/// A name that a user wrote. A single label is in the zone.
fn name(text: &str, zone: &Name) -> Result<Name, TemplateError> {
    if text.parse::<IpAddr>().is_ok() {
        return Err(TemplateError::Address(text.to_owned()));
    }
    let parent = if text.contains('.') { Name::root() } else { zone.clone() };
    Name::parse(text.as_bytes(), Some(&parent)).map_err(|error| {
        let advice = if parent.is_root() {
            String::new()
        } else {
            format!("; choose one outside of {zone} for --ns and --contact")
        };
        TemplateError::InvalidName { text: text.to_owned(), reason: format!("{error}{advice}") }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_is_told_from_a_name() {
        for text in ["https://corp.example/.", "corp.example/.", r"ann\@corp.example."] {
            assert_eq!(name_meant(text), Some("corp.example"), "{text}");
        }
        for text in [".", "example.", "corp.example.", "0/25.2.0.192.in-addr.arpa.", "_msdcs.corp.example."] {
            assert_eq!(name_meant(text), None, "{text}");
        }
    }

    #[test]
    fn a_network_is_told_from_a_name() {
        let zone = |text: &str| network_meant(&text.parse().expect("a name")).map(zones_of);
        for (text, zones) in [
            ("192.0.2", "is 2.0.192.in-addr.arpa"),
            ("192.0.2.0/24", "is 2.0.192.in-addr.arpa"),
            ("192.0.2.1", "is 2.0.192.in-addr.arpa"),
            ("192.0.2/25", "is 2.0.192.in-addr.arpa"),
            ("10", "is 10.in-addr.arpa"),
            ("172.16.0.0/12", "in 16 zones, 16.172.in-addr.arpa to 31.172.in-addr.arpa"),
            ("2001:db8::/32", "is 8.b.d.0.1.0.0.2.ip6.arpa"),
            ("2001:db8:1", "is 1.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa"),
            ("2001:db8:1/48", "is 1.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa"),
            ("2001:db8::1", "is 0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa"),
        ] {
            assert!(zone(text).is_some_and(|told| told.ends_with(zones)), "{text}: {:?}", zone(text));
        }
        for name in ["corp.example", "2.0.192.in-addr.arpa", "0/25.2.0.192.in-addr.arpa", ".", "1.example"] {
            assert_eq!(zone(name), None, "{name}");
        }
        assert!(is_usual(b"0/25") && is_usual(b"_msdcs") && !is_usual(b"http:") && !is_usual(b"example/"));
    }

    #[test]
    fn a_new_zone_has_the_intended_names() {
        let zone: Name = "corp.example".parse().expect("a name");
        let made = |servers: &[&str], contact| {
            let servers: Vec<String> = servers.iter().map(ToString::to_string).collect();
            content(&zone, &servers, None, contact).expect("they are names")
        };
        let soa = |text: String| text.lines().nth(2).expect("the SOA").to_owned();
        let usual = format!("@ SOA ns1.corp.example. hostmaster.corp.example. 1 {TIMERS}");
        assert_eq!(soa(made(&[], "hostmaster")), usual);
        assert_eq!(soa(made(&["ns1", "ns.example.net"], "hostmaster@corp.example")), usual);
        assert!(made(&["ns1", "ns.example.net"], "x").ends_with("@ NS ns1.corp.example.\n@ NS ns.example.net.\n"));
        assert!(soa(made(&[], "ann.lee@example.net")).contains(" ann\\.lee.example.net. "));
    }
}
