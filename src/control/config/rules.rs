//! The rules between settings, checked after each setting by itself.

use std::collections::BTreeSet;
use std::net::IpAddr;

use grapevine_io::gossip::OwnAddress;
use grapevine_io::named_file::open_at_once;
use grapevine_io::resolver::UpstreamAddress;

use super::Config;
use super::layers::Layers;
use super::settings::{
    BGP_PREFIXES, CONTROL, DATA, DECLARED, DNS_ANYCAST, DNS_LISTEN, DNS_SERVICE, DNS_SERVICE_SITES, GOSSIP_ADVERTISE,
    GOSSIP_DISCOVER, GOSSIP_KEY_FILE, GOSSIP_LISTEN, RESOLVER_FALLBACK, RESOLVER_ROUTES, RESOLVER_SINGLE_LABEL,
    RESOLVER_UPSTREAMS, ZONES,
};
use super::value::SettingValue;

/// The most service addresses. The nodes tell each other about all of them several times a second.
const MAX_SERVICE: usize = 32;
/// The longest path of a Unix socket: `sun_path` of unix(7) without its final zero.
const MAX_SOCKET_PATH: usize = 107;

/// Checks the rules that concern several settings, or the machine.
pub(super) fn check(config: &Config, layers: &mut Layers<'_>) {
    check_gossip(config, layers);
    check_dns(config, layers);
    check_paths(config, layers);
}

fn check_gossip(config: &Config, layers: &mut Layers<'_>) {
    let gossip = &config.gossip;
    if let Some(path) = &gossip.key_file
        && let Err(error) = open_at_once(path)
    {
        let path = path.display();
        let message =
            format!("cannot read {path}: {error}; `grapevine key generate {path}` makes a key for a new cluster");
        layers.blame(GOSSIP_KEY_FILE, message);
    }
    if gossip.key_file.is_none() && gossip.needs_key() {
        let (setting, place) = match layers.is_set(GOSSIP_LISTEN) {
            true => (GOSSIP_LISTEN, (gossip.listen.0.clone(), Some(gossip.listen.1)).show()),
            false => (GOSSIP_DISCOVER, "the LAN".to_owned()),
        };
        let message = format!(
            "gossip on {place} without a key would let anyone who reaches it edit every zone: make a key with `grapevine \
             key generate FILE`, copy it to every node and give it with --key-file FILE; or listen on loopback; or allow it \
             with --insecure"
        );
        layers.blame(setting, message);
    }
    if let Some((address, port)) = &gossip.advertise
        && (*port == 0 || matches!(address, OwnAddress::Literal(ip) if ip.is_unspecified() || ip.is_multicast()))
    {
        let message = format!(
            "{} is not an address that other nodes can reach; give one of this machine's own",
            (address.clone(), Some(*port)).show()
        );
        layers.blame(GOSSIP_ADVERTISE, message);
    }
}

fn check_dns(config: &Config, layers: &mut Layers<'_>) {
    let mut seen = BTreeSet::new();
    let plain = config.dns.listen.iter().map(|address| (DNS_LISTEN, address));
    let shared = config.dns.anycast.iter().map(|address| (DNS_ANYCAST, address));
    for (setting, address) in plain.chain(shared) {
        if address.port() != 0 && !seen.insert(address) {
            layers.blame(setting, format!("{address} is given twice; once is enough"));
        }
    }
    let is_usual = |ip: &&IpAddr| !(ip.is_unspecified() || ip.is_loopback() || ip.is_multicast());
    if let Some(address) = config.dns.service.iter().find(|ip| !is_usual(ip)) {
        layers.blame(DNS_SERVICE, format!("{address} cannot move from one machine to another"));
    }
    if config.dns.service.len() > MAX_SERVICE {
        layers.blame(DNS_SERVICE, format!("there can be {MAX_SERVICE} service addresses"));
    }
    let plan = config.service_plan();
    if let Some(problem) = plan.prefix_problem() {
        layers.blame(BGP_PREFIXES, problem);
    } else if let Some(problem) = plan.limit_problem() {
        layers.blame(DNS_SERVICE_SITES, problem);
    }
    if let Some(resolver) = &config.resolver {
        let addresses = config.dns.addresses();
        let own = |upstream: &&UpstreamAddress| {
            upstream.host.is_none() && grapevine_io::late_address::is_own(upstream.socket, &addresses)
        };
        let routed = resolver.routes.iter().flat_map(|route| &route.upstreams);
        for (setting, found) in [
            (RESOLVER_UPSTREAMS, resolver.upstreams.iter().find(own)),
            (RESOLVER_FALLBACK, resolver.fallback.iter().find(own)),
            (RESOLVER_SINGLE_LABEL, resolver.single_label.iter().find(own)),
            (RESOLVER_ROUTES, routed.into_iter().find(own)),
        ] {
            if let Some(upstream) = found {
                layers.blame(setting, format!("{upstream} is this node itself; give another resolver"));
            }
        }
    }
    if config.dns.listen.is_empty() && config.dns.anycast.is_empty() {
        layers.blame(DNS_LISTEN, "a node answers on at least one address; give one with --dns".to_owned());
    }
}

fn check_paths(config: &Config, layers: &mut Layers<'_>) {
    if config.zones == config.data {
        let message = format!("{} cannot hold both the zone files and the node's own data", config.data.display());
        layers.blame(DATA, message);
    }
    for declared in &config.declared {
        if *declared == config.zones || *declared == config.data {
            let message = format!(
                "{} is in use already: a declared directory belongs to another program, and Grapevine writes nothing \
                 there",
                declared.display()
            );
            layers.blame(DECLARED, message);
        }
        if declared.is_file() {
            layers.blame(DECLARED, format!("{} is a file; give the directory it is in", declared.display()));
        }
    }
    if config.zones.is_file() {
        layers.blame(ZONES, format!("{} is a file; give the directory it is in", config.zones.display()));
    }
    if config.control.as_os_str().len() > MAX_SOCKET_PATH {
        let message = format!(
            "{} is longer than the {MAX_SOCKET_PATH} bytes that a socket's path may have; give a shorter one, such as \
             /run/grapevine.sock",
            config.control.display()
        );
        layers.blame(CONTROL, message);
    }
}
