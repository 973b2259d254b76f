//! Checks of a valid value against the state of the cluster.

use std::collections::{BTreeSet, HashSet};
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::policy::GroupMember;
use grapevine_configuration::secondary::SecondaryAddress;
use grapevine_configuration::settings::{ClusterSetting, strings};
use grapevine_dns::net::{network, unmapped};
use grapevine_io::resolver::{ResolverSettings, silent_upstreams};

use super::hidden_routes::hidden_routes;
use super::state::SettingsFeature;
use crate::local::signed_device_domain;

/// The settings that the status checks. Other features report `devices.domain` and `queries.ignore-clients`.
pub(super) const CHECKED_KEYS: [&str; 5] =
    ["resolver.dns64", "resolver.policies", "resolver.private-domains", "resolver.private-networks", "resolver.routes"];

/// How long new upstreams may take to respond.
const TRIAL_TIME: Duration = Duration::from_secs(2);

impl SettingsFeature {
    /// The parts of a value in TOML that can have no effect, except for elements that the value `before` has too.
    pub(super) fn without_effect(&self, key: &str, value: Option<&str>, before: Option<&str>) -> Vec<String> {
        let routes = |value: Option<&str>| BTreeSet::from_iter(strings(value.filter(|_| key == "resolver.routes")));
        let mut warnings = hidden_routes(&routes(value) - &routes(before), &self.cluster.zones.load(), |_| true);
        warnings.extend(unmatched(key, value, before, &self.served.0.load()));
        warnings
    }

    /// The reason against replacing the cluster's upstreams, if none of the new ones responds to this node.
    pub(super) async fn silent_upstreams(&self, change: &ClusterSetting) -> Option<String> {
        // Upstreams that replace none can wait for the network.
        let kept = BTreeSet::from_iter(strings(change.value.as_deref()));
        let is_switch =
            change.key == "resolver.upstreams" && strings(change.before.as_deref()).any(|it| !kept.contains(&it));
        let new = self.settings.resolver_with(change.value.as_deref().filter(|_| is_switch)?)?;
        let (fallback, single_label, routes) = Default::default();
        let new = ResolverSettings { fallback, single_label, routes, ..new };
        let silent = silent_upstreams(&new, TRIAL_TIME).await;
        let is_useless = !silent.is_empty() && silent.len() == HashSet::<_>::from_iter(&new.upstreams).len();
        is_useless.then(|| format!("none of the new upstreams responds ({})", silent.join("; ")))
    }

    /// The warning about a device or a TSIG key in a value that does not exist yet.
    pub(super) fn awaited(&self, ClusterSetting { key, value, .. }: &ClusterSetting) -> Option<String> {
        let (zones, mut elements) = (self.served.0.load(), strings(value.as_deref()));
        let (blocking, configuration) = (zones.state().blocking(), zones.state().configuration());
        let (element, why) = match key.as_str() {
            "queries.ignore-clients" => (
                elements.find(|text| GroupMember::read(text).is_some_and(|it| blocking.is_unknown_device(&it)))?,
                "no device has that name; `grapevine device set` names one",
            ),
            "dns.also-notify" => {
                let key_of = |text: &String| text.parse::<SecondaryAddress>().ok()?.key;
                (
                    elements.find(|text| key_of(text).is_some_and(|name| configuration.key(&name).is_none()))?,
                    "there is no such TSIG key; `grapevine tsig add` adds one",
                )
            }
            _ => return None,
        };
        Some(format!("{element} in {key} has no effect yet: {why}"))
    }
}

/// The message about the first new element that matches nothing. `zones` are the served ones.
fn unmatched(key: &str, value: Option<&str>, before: Option<&str>, zones: &ClusterSnapshot) -> Option<String> {
    let setting = |other: &str| zones.state().configuration().settings().usable_value(other, |_| true);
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
    let known = BTreeSet::from_iter(strings(before));
    let void = strings(value).chain(single).find(|text| !known.contains(text) && is_void(text))?;
    Some(format!("{} in {key} has no effect: {why}", void.split('=').next().unwrap_or_default()))
}
