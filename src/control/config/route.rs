//! Routes: other resolvers for a domain, or for the reverse names of a network.

use std::collections::BTreeMap;

use grapevine_dns::net::{network, reverse_zones, unmapped};
use grapevine_dns::zone::Name;
use grapevine_io::resolver::{Route, UpstreamAddress};
use ipnet::IpNet;

use super::value::{SettingValue, upstream_advice};

/// The word for the default upstreams, which excepts a domain from a route above it.
const DEFAULT: &str = "default";

/// The resolvers for a part of the names.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct NamedRoute {
    part: RoutePart,
    upstreams: Vec<UpstreamAddress>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum RoutePart {
    /// The domain and its subdomains.
    Domain(Name),
    /// The reverse names of these addresses.
    Network(IpNet),
}

impl SettingValue for NamedRoute {
    const WANTED: &str =
        "a domain or a network with its resolvers, such as corp.internal=192.0.2.1,192.0.2.2 or 10.0.0.0/8=192.0.2.1";

    fn parse(text: &str) -> Option<NamedRoute> {
        let (part, upstreams) = text.split_once('=')?;
        let part = part.trim();
        let part = match network(part) {
            Some(network) => RoutePart::Network(unmapped(network)),
            None => RoutePart::Domain(part.parse().ok()?),
        };
        if upstreams.trim() == DEFAULT {
            return Some(NamedRoute { part, upstreams: Vec::new() });
        }
        let upstreams = upstreams.split(',').map(|upstream| upstream.trim().parse().ok()).collect::<Option<_>>()?;
        Some(NamedRoute { part, upstreams })
    }

    fn advice(text: &str) -> Option<String> {
        let Some((part, upstreams)) = text.split_once('=') else {
            // As in dnsmasq.
            let (domain, upstreams) = text.strip_prefix('/')?.split_once('/')?;
            return NamedRoute::advice(&format!("{domain}={upstreams}"))
                .or(Some(format!("write {domain}={upstreams}")));
        };
        if let Some(domain) = part.trim().strip_prefix('.') {
            return Some(format!("write {domain}={upstreams} for the domain and its subdomains"));
        }
        if matches!(upstreams.trim(), "" | "#") {
            return Some(format!("to except {part} from another route, write {part}={DEFAULT}"));
        }
        upstreams
            .split(',')
            .find(|upstream| upstream.trim().parse::<UpstreamAddress>().is_err())
            .and_then(upstream_advice)
    }

    fn show(&self) -> String {
        let upstreams: Vec<String> = self.upstreams.iter().map(ToString::to_string).collect();
        let upstreams = if upstreams.is_empty() { DEFAULT.to_owned() } else { upstreams.join(",") };
        match &self.part {
            RoutePart::Domain(domain) => format!("{domain}={upstreams}"),
            RoutePart::Network(network) => format!("{network}={upstreams}"),
        }
    }
}

/// The routes by domain, and the reasons why some can never be used. Of several networks the smallest counts.
pub(super) fn by_domain(named: &[NamedRoute]) -> (Vec<Route>, Vec<String>) {
    let (mut found, mut problems) = (BTreeMap::<Name, (u8, usize)>::new(), Vec::new());
    for (index, route) in named.iter().enumerate() {
        problems.extend(route.never_matches());
        let (prefix, domains) = route.domains();
        for domain in domains {
            match found.get(&domain).map(|(other, first)| (*other, &named[*first])) {
                Some((other, first)) if other == prefix && first.upstreams != route.upstreams => {
                    let both =
                        NamedRoute { upstreams: [&first.upstreams[..], &route.upstreams].concat(), ..route.clone() };
                    problems.push(format!(
                        "{} and {} contradict each other: write {} if both may be asked, or leave one out",
                        first.show(),
                        route.show(),
                        both.show()
                    ));
                    break;
                }
                Some((other, _)) if other >= prefix => {}
                _ => drop(found.insert(domain, (prefix, index))),
            }
        }
    }
    let mut routes: Vec<Route> =
        named.iter().map(|route| Route { domains: Vec::new(), upstreams: route.upstreams.clone() }).collect();
    for (domain, (_, index)) in found {
        routes[index].domains.push(domain);
    }
    routes.retain(|route| !route.domains.is_empty());
    (routes, problems)
}

impl NamedRoute {
    fn never_matches(&self) -> Option<String> {
        let instead = |part| NamedRoute { part, ..self.clone() }.show();
        match &self.part {
            RoutePart::Network(network) if *network != network.trunc() => {
                let right = instead(RoutePart::Network(network.trunc()));
                Some(format!("{network} is an address inside a network: write {right} for the network"))
            }
            RoutePart::Network(_) => None,
            RoutePart::Domain(domain) => {
                let text = domain.to_string();
                if let Some(parent) = text.strip_prefix("*.").and_then(|parent| parent.parse().ok()) {
                    let right = instead(RoutePart::Domain(parent));
                    return Some(format!("{text} is one name: write {right} for the domain and its subdomains"));
                }
                let last = text.trim_end_matches('.').rsplit('.').next().unwrap_or_default();
                let is_number = !last.is_empty() && last.bytes().all(|byte| byte.is_ascii_digit());
                is_number.then(|| {
                    format!(
                        "no name ends in {last}: for the reverse names of a network write its prefix, such as \
                         192.168.0.0/16=192.0.2.1"
                    )
                })
            }
        }
    }

    /// The domains that it is for, and how closely they fit: a prefix that ends within a label has several domains.
    fn domains(&self) -> (u8, Vec<Name>) {
        match &self.part {
            RoutePart::Domain(domain) => (u8::MAX, vec![domain.clone()]),
            RoutePart::Network(network) => match &reverse_zones(*network)[..] {
                [whole] => (u8::MAX, vec![whole.clone()]),
                parts => (network.prefix_len(), parts.to_vec()),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn routes(texts: &[&str]) -> (Vec<String>, Vec<String>) {
        let named: Vec<NamedRoute> = texts.iter().map(|text| NamedRoute::parse(text).expect(text)).collect();
        let (routes, problems) = by_domain(&named);
        let shown = |route: &Route| {
            let upstream = route.upstreams[0].socket.ip();
            route.domains.iter().map(|domain| format!("{domain} {upstream}")).collect::<Vec<_>>()
        };
        (routes.iter().flat_map(shown).collect(), problems)
    }

    #[test]
    fn a_network_stands_for_its_reverse_names() {
        for (text, domains) in [
            ("192.168.0.0/16=192.0.2.7", &["168.192.in-addr.arpa."][..]),
            ("192.0.2.1=192.0.2.7", &["1.2.0.192.in-addr.arpa."]),
            ("192.168.4.0/23=192.0.2.7", &["4.168.192.in-addr.arpa.", "5.168.192.in-addr.arpa."]),
            ("2001:db8::/32=192.0.2.7", &["8.b.d.0.1.0.0.2.ip6.arpa."]),
            (
                "2001:db8:0:e000::/51=192.0.2.7",
                &["e.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa.", "f.0.0.0.0.8.b.d.0.1.0.0.2.ip6.arpa."],
            ),
            ("corp.internal=192.0.2.7", &["corp.internal."]),
        ] {
            let expected: Vec<String> = domains.iter().map(|domain| format!("{domain} 192.0.2.7")).collect();
            assert_eq!(routes(&[text]), (expected, Vec::new()), "{text}");
        }
    }

    #[test]
    fn the_smallest_network_counts() {
        let (found, problems) = routes(&["172.16.0.0/12=192.0.2.1", "172.17.0.0/16=192.0.2.2"]);
        assert_eq!((found.len(), problems.len()), (16, 0));
        assert!(found.contains(&"17.172.in-addr.arpa. 192.0.2.2".to_owned()), "{found:?}");
        assert!(found.contains(&"18.172.in-addr.arpa. 192.0.2.1".to_owned()), "{found:?}");
    }

    #[test]
    fn a_route_without_effect_is_named_with_the_right_form() {
        for (texts, part) in [
            (&["10.1.0.0/8=192.0.2.1"][..], "write 10.0.0.0/8=192.0.2.1:53"),
            (&["*.corp.internal=192.0.2.1"], "write corp.internal.=192.0.2.1:53"),
            (&["192.168=192.0.2.1"], "no name ends in 168"),
            (&["a.internal=192.0.2.1", "A.internal=192.0.2.2"], "=192.0.2.1:53,192.0.2.2:53"),
            (&["10.0.0.0/8=192.0.2.1", "10.in-addr.arpa=192.0.2.2"], "contradict each other"),
        ] {
            let (_, problems) = routes(texts);
            assert!(problems.len() == 1 && problems[0].contains(part), "{problems:?}");
        }
        assert_eq!(routes(&["a.internal=192.0.2.1", "a.internal=192.0.2.1"]).1, Vec::<String>::new());
        assert_eq!(NamedRoute::parse("corp.internal="), None);
    }
}
