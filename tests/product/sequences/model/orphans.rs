//! The configuration that has no effect, because what it refers to is missing or something else takes precedence.

use std::collections::BTreeSet;

use crate::sequences::facts::{Fact, Facts};

/// The facts without effect, each with the kind of its problem.
pub(crate) fn orphans(facts: &Facts) -> BTreeSet<(&'static str, Fact)> {
    facts.0.iter().filter_map(|fact| Some((problem(facts, fact)?, fact.clone()))).collect()
}

fn problem(facts: &Facts, Fact { table, scope, key, value }: &Fact) -> Option<&'static str> {
    let is_unknown_device = |name: &str| name.starts_with("dev") && !facts.has("device", name);
    let has_zone = |name: &str| facts.table("zone").any(|zone| name.ends_with(&zone.scope));
    let (name, (base, view)) = (key.split(' ').next()?, scope.split_once('@').unwrap_or((scope, "")));
    let is_local = || facts.table("local").any(|it| it.key == format!("{key}. A"));
    Some(match (*table, scope.as_str()) {
        ("member", _) if is_unknown_device(value) => "unknown device",
        ("device-rule", _) if is_unknown_device(scope) => "unknown device",
        ("rule", group) if !group.is_empty() && !facts.has("group", group) => "rule of a missing group",
        ("rule", _) if value == "block" && is_local() => "block of a local name",
        ("local" | "domain", view) if !view.is_empty() && !facts.has("view", view) => "missing view",
        ("local", _) if has_zone(name) => "local name in a zone",
        ("record", _) if !view.is_empty() && !facts.has("view", view.trim_end_matches('.')) => "missing view",
        ("record", _) if !view.is_empty() && !facts.has("zone", base) && !facts.has("zone", scope) => "missing base",
        ("zone", _) if facts.has("secondary", scope) => "primary zone with a primary",
        ("fetched", "member.example.") if facts.has("zone", "feed.example.") => "member of an adopted catalog",
        ("setting", "devices.domain") if facts.has("signed", value) => "device names in a signed zone",
        ("setting", "resolver.dns64") if facts.has("setting", "resolver.no-ipv6") => "DNS64 without IPv6",
        ("setting", "resolver.routes") if has_zone(value.split('=').next()?) => "route for an own zone",
        _ => return None,
    })
}
