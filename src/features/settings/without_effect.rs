//! Checks of a valid value against the state of the cluster.

use crate::blocking::GroupMember;
use crate::cluster_state::ClusterSnapshot;
use crate::local::signed_device_domain;
use crate::net::{network, reverse_zones, unmapped};
use crate::observation::OwnName;
use crate::settings::strings;
use crate::transaction::Effect;
use crate::zone::{Name, ZoneSet};

/// The most warnings about one change.
const MAX_WARNINGS: usize = 10;

/// The settings that the status checks. Other features report `devices.domain` and `queries.ignore-clients`.
pub(super) const CHECKED_KEYS: [&str; 5] =
    ["resolver.dns64", "resolver.policies", "resolver.private-domains", "resolver.private-networks", "resolver.routes"];

/// The warnings about the parts of a value in TOML that have no effect, from its end, where new elements are. `zones` are the
/// served ones.
pub(super) fn without_effect(key: &str, value: Option<&str>, zones: &ClusterSnapshot) -> Vec<String> {
    let routes = Vec::from_iter(strings(value.filter(|_| key == "resolver.routes")));
    let hidden = routes.iter().rev().filter_map(|route| hidden_route(route, zones));
    hidden.chain(unmatched(key, value, zones)).take(MAX_WARNINGS).collect()
}

/// The warning for the first element that matches nothing.
fn unmatched(key: &str, value: Option<&str>, zones: &ClusterSnapshot) -> Option<String> {
    let blocking = zones.state().blocking();
    let setting = |other: &str| zones.state().decisions().settings().usable_value(other, |_| true);
    let value_of = |other: &str| if other == key { value.map(str::to_owned) } else { setting(other) };
    if matches!(key, "resolver.dns64" | "resolver.no-ipv6")
        && value_of("resolver.no-ipv6").as_deref() == Some("true")
        && value_of("resolver.dns64").is_some_and(|it| it.contains('/'))
    {
        return Some(
            "resolver.dns64 has no effect: resolver.no-ipv6 removes all AAAA records; unset one of them".to_owned(),
        );
    }
    let (is_void, why): (&dyn Fn(&str) -> bool, _) = match key {
        "devices.domain" => return signed_device_domain(zones, &value?.trim_matches('"').parse().ok()?),
        "queries.ignore-clients" => (
            &|text| {
                GroupMember::read(text)
                    .is_some_and(|it| matches!(it, GroupMember::Device(name) if blocking.device(&name).is_none()))
            },
            "no device has that name; `grapevine device set` names one",
        ),
        "resolver.private-domains" | "resolver.policies" | "resolver.routes" => (
            &|text| {
                text.split('=').next().is_some_and(|name| name.contains(['*', ',', '|', '^']) || name.contains("\\032"))
            },
            "it is read as one literal name; write each domain as a value of its own, without wildcards",
        ),
        "resolver.private-networks" => (
            &|text| network(text).is_some_and(|it| it.prefix_len() > 96 && unmapped(it) != it),
            "it matches no A record; write the IPv4 network, which covers the mapped addresses too",
        ),
        "resolver.dns64" => (
            &|text| network(text).is_some_and(|it| it.addr().is_multicast() || unmapped(it) != it),
            "clients send no packets to a translator at such addresses; use 64:ff9b::/96 or the translator's own prefix",
        ),
        _ => return None,
    };
    let single = value.filter(|text| text.starts_with('"')).map(|text| text.trim_matches('"').to_owned());
    let void = strings(value).chain(single).find(|text| is_void(text))?;
    Some(format!("{} in {key} has no effect: {why}", void.split('=').next().unwrap_or_default()))
}

/// The warnings about the routes that new zones hide.
pub(super) fn newly_hidden_routes(Effect { zones, edits, .. }: &Effect<'_>) -> Vec<String> {
    let created = ZoneSet::new(edits.iter().filter(|edit| edit.is_created).map(|edit| edit.zone.clone()));
    let settings = (!created.is_empty()).then(|| zones.state().decisions().settings());
    let routes = settings.and_then(|it| it.usable_value("resolver.routes", |_| true));
    strings(routes.as_deref()).filter_map(|route| hidden_route(&route, &created)).take(MAX_WARNINGS).collect()
}

/// The warning for a route whose domain or network is in zones of the cluster.
fn hidden_route(route: &str, zones: &ZoneSet) -> Option<String> {
    let part = route.split('=').next()?.trim();
    let (part, domains) = match network(part) {
        Some(network) => (network.to_string(), reverse_zones(unmapped(network))),
        None => part.parse().map(|domain: Name| (domain.to_string(), vec![domain])).ok()?,
    };
    let origins: Vec<&Name> = domains.iter().map(|domain| hiding_zone(domain, zones)).collect::<Option<_>>()?;
    let origin = origins.first()?;
    Some(format!(
        "the route for {part} has no effect: the zone {origin} answers for it; remove the route, or delegate the domain"
    ))
}

/// The zone that answers for a domain, unless it may delegate a subdomain. A route would apply to that.
fn hiding_zone<'z>(domain: &Name, zones: &'z ZoneSet) -> Option<&'z Name> {
    match OwnName::find(zones, None, domain) {
        OwnName::Found(zone, entry) if !(zone.has_cuts() && entry.has_children()) => Some(zone.origin()),
        OwnName::Missing(zone) => Some(zone.origin()),
        _ => None,
    }
}
