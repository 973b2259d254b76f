//! Checks of a valid value against the state of the cluster.

use crate::blocking::{Blocking, GroupMember};
use crate::net::{network, unmapped};
use crate::settings::strings;

/// The warning for the elements of a value in TOML that match nothing.
pub(super) fn without_effect(key: &str, value: Option<&str>, blocking: &Blocking) -> Option<String> {
    let (is_void, why): (&dyn Fn(&str) -> bool, _) = match key {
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
