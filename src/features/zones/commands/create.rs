//! `grapevine zone add`: creates a zone on every node.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use ipnet::IpNet;

use crate::cli::{
    CommandFailure, ControlArgs, Exit, JsonArgs, ZoneArg, ask, exit_of, outcome, person, print, print_json, unsettled,
    warn,
};
use crate::cluster::{Process, STATUS, Status, ZONES};
use crate::features::zones::declare::{DECLARE_ZONE, DeclareRequest};
use crate::net::{network, reverse_zones};
use crate::node::WaitFor;
use crate::text::name_within;
use crate::zone::Name;

/// How long to wait until all members have the zone.
const WAIT: Duration = Duration::from_secs(5);

/// The timers of a new zone, as RIPE-203 recommends for small ones: refresh, retry, expire, minimum.
const TIMERS: &str = "86400 7200 3600000 3600";

/// Creates a zone with its name servers on every node
///
/// Records are added with `grapevine record add`, or in the zone's file. To create a zone from a whole file, save the file
/// into the zone directory of any node, or use `grapevine apply`.
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneCreateArgs {
    #[command(flatten)]
    origin: ZoneArg,
    /// A name server of the zone; a single label is relative to the zone [default: ns1]
    #[arg(long = "ns", value_name = "NAME")]
    servers: Vec<String>,
    /// The contact mailbox in the SOA record [default: hostmaster in the zone]
    #[arg(long, value_name = "ADDRESS")]
    contact: Option<String>,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &ZoneCreateArgs) -> Result<Exit, CommandFailure> {
    let (client, zone, origin) = (args.control.client()?, &*args.origin, &args.origin.without_view());
    if let Some(zones) = network_meant(origin).map(zones_of) {
        let message = format!("{} is a network; {zones}", origin.to_string().trim_end_matches('.'));
        return Err(CommandFailure::say(Exit::Usage, message));
    }
    if let Some(name) = name_meant(&origin.to_string()) {
        return Err(CommandFailure::say(Exit::Usage, format!("{origin} is not a zone name; write {name}")));
    }
    if let Some(known) = ask(client.send(ZONES))?.iter().map(|it| &it.origin).find(|it| [origin, zone].contains(it)) {
        let message = match zone.view().filter(|_| known == origin) {
            Some(view) => format!(
                "zone {origin} exists for all clients; `grapevine record add {origin} --view {view}` overrides records"
            ),
            None => format!("zone {zone} exists already; `grapevine zone show {zone}` prints it"),
        };
        return Err(CommandFailure::say(Exit::Refused, message));
    }
    // A name server in the zone needs an address. Without any given, it is the node that creates the zone.
    let address = if args.servers.is_empty() { address_of(&ask(client.send(STATUS))?) } else { None };
    let request = DeclareRequest {
        content: content(origin, &args.servers, address, args.contact.as_deref().unwrap_or("hostmaster"))?,
        only_create: true,
        who: person(),
        // The next command may go to another node.
        wait: WaitFor::All,
        timeout: Some(format!("{}s", WAIT.as_secs())),
        ..DeclareRequest::default()
    };
    let created = ask(client.send(DECLARE_ZONE.with(&request).of(zone).longer_by(WAIT)))?;
    if args.json.json {
        print_json(&created)?;
        return Ok(exit_of(&created));
    }
    created.warnings.iter().for_each(warn);
    if exit_of(&created) != Exit::Ok {
        return Err(CommandFailure::say(exit_of(&created), unsettled(&created, WAIT)));
    }
    print(&format!("{}\n", outcome(&created)))?;
    let servers = named(origin, &args.servers)?;
    for server in servers.iter().filter(|server| server.is_at_or_below(origin)) {
        match address {
            Some(address) => print(&format!(
                "its name server is {server} at {address}; for another address: `grapevine record set {zone} \
                 {server} {} ADDRESS`\n",
                if address.is_ipv4() { "A" } else { "AAAA" }
            ))?,
            None => print(&format!(
                "its name server has no address yet: `grapevine record add {zone} {server} A ADDRESS`\n"
            ))?,
        }
    }
    if let Some(label) = origin.labels().find(|label| label.is_ascii() && !is_usual(label)) {
        let label = String::from_utf8_lossy(label);
        warn(format!("{label:?} is not a usual part of a domain name; to undo this: `grapevine zone remove '{zone}'`"));
    }
    Ok(Exit::Ok)
}

/// Whether clients ask for names with this label. Parts of reverse zones have a slash (RFC 2317).
fn is_usual(label: &[u8]) -> bool {
    let is_part = label.split(|byte| *byte == b'/').all(|part| !part.is_empty() && part.iter().all(u8::is_ascii_digit));
    is_part || label.iter().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(byte))
}

/// The name in a URL or a mail address that somebody wrote instead of it.
fn name_meant(origin: &str) -> Option<&str> {
    let text = origin.trim_end_matches('.');
    let name = name_within(text).trim_end_matches('.');
    // Classless reverse zones have a slash (RFC 2317).
    (name != text && name.contains('.') && !text.ends_with(".arpa")).then_some(name)
}

/// The network that somebody wrote instead of its zone, also without its zeros: `192.0.2`, `2001:db8:1`.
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

/// The zones for the names of a network, in words. They are rarely smaller than an IPv4 /24 or an IPv6 /64.
fn zones_of(network: IpNet) -> String {
    let most = if network.addr().is_ipv4() { 24 } else { 64 };
    let network = IpNet::new(network.addr(), network.prefix_len().min(most)).unwrap_or(network);
    let zones: Vec<String> =
        reverse_zones(network).iter().map(|zone| zone.to_string().trim_end_matches('.').to_owned()).collect();
    match &zones[..] {
        [first, .., last] => format!("its names are in {} zones, {first} to {last}", zones.len()),
        only => format!("the zone for its names is {}", only.concat()),
    }
}

/// The address at which clients reach the node: one that it shares with others, or else its own, outside any NAT.
fn address_of(status: &Status) -> Option<IpAddr> {
    let Process { service, nat_address, dns, .. } = &status.process;
    let listening = service.iter().map(SocketAddr::ip).chain(*nat_address).chain(dns.iter().map(SocketAddr::ip));
    let gossip = status.node_status.members.iter().filter(|member| member.this_node).map(|member| member.gossip.ip());
    listening.chain(gossip).find(|address| !address.is_unspecified())
}

/// The name servers.
fn named(origin: &Name, servers: &[String]) -> Result<Vec<Name>, CommandFailure> {
    let usual = ["ns1".to_owned()];
    let servers = if servers.is_empty() { &usual[..] } else { servers };
    servers.iter().map(|server| name(server, origin)).collect()
}

fn content(
    origin: &Name,
    servers: &[String],
    address: Option<IpAddr>,
    contact: &str,
) -> Result<String, CommandFailure> {
    let servers = named(origin, servers)?;
    let contact = match contact.split_once('@') {
        // Dots before the @ belong to the first label (RFC 1035 §8).
        Some((person, domain)) => name(&format!("{}.{domain}", person.replace('.', "\\.")), origin)?,
        None => name(contact, origin)?,
    };
    let mut records: String = servers.iter().map(|server| format!("@ NS {server}\n")).collect();
    if let Some(address) = address {
        records.push_str(&format!("{} {} {address}\n", servers[0], if address.is_ipv4() { "A" } else { "AAAA" }));
    }
    Ok(format!("$ORIGIN {origin}\n$TTL 3600\n@ SOA {} {contact} 1 {TIMERS}\n{records}", servers[0]))
}

/// A name that a person wrote. A single label is in the zone.
fn name(text: &str, zone: &Name) -> Result<Name, CommandFailure> {
    if text.parse::<IpAddr>().is_ok() {
        let message =
            format!("a name belongs here, not the address {text}; the name gets it with `grapevine record add`");
        return Err(CommandFailure::say(Exit::Usage, message));
    }
    let parent = if text.contains('.') { Name::root() } else { zone.clone() };
    Name::parse(text.as_bytes(), Some(&parent)).map_err(|error| {
        let advice = if parent.is_root() {
            String::new()
        } else {
            format!("; choose one outside of {zone} for --ns and --contact")
        };
        CommandFailure::say(Exit::Usage, format!("{text} cannot be a name in the new zone: {error}{advice}"))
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
    fn a_new_zone_has_the_names_that_a_person_means() {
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
