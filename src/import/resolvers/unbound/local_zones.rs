//! Unbound's local zones and their data. The closest zone decides about a name, before any forward zone.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::net::IpAddr;

use grapevine_dns::net::reverse_zones;
use grapevine_dns::zone::Name;
use grapevine_io::resolver::is_special_use;

use super::syntax::{Clause, Statement};
use crate::resolvers::imported::{Imported, NO_DATA, at_or_above, with_wildcard};
use crate::resolvers::report::NO_CATCH_ALL;

/// The `local-zone` statements by name.
struct LocalZones<'c>(BTreeMap<Name, &'c Statement>);

impl LocalZones<'_> {
    /// The type of the closest zone.
    fn kind_at(&self, name: &Name) -> &str {
        at_or_above(name).find_map(|zone| self.0.get(&zone)).map_or("transparent", |it| it.value(1))
    }

    fn forwards(&self, name: &Name) -> bool {
        matches!(
            self.kind_at(name),
            "transparent" | "typetransparent" | "always_transparent" | "inform" | "block_a" | "noview" | "ipset"
        )
    }
}

pub(super) fn import(server: &Clause, imported: &mut Imported) {
    let (mut zones, mut opened) = (LocalZones(BTreeMap::new()), BTreeSet::new());
    for statement in server.with("local-zone") {
        imported.report.at(statement.id);
        match (imported.domain_name(statement.value(0)), statement.value(1)) {
            (None, _) => {}
            (Some(name), _) if name.is_root() => imported.report.lose(NO_CATCH_ALL),
            (Some(name), "nodefault") => {
                note_unrouted(&name, imported);
                opened.insert(name);
            }
            // Of two zones with one name, the first applies.
            (Some(name), _) => _ = zones.0.entry(name).or_insert(statement),
        }
    }
    for statement in server.statements.iter().filter(|it| matches!(it.key.as_str(), "local-data" | "local-data-ptr")) {
        imported.report.at(statement.id);
        add_record(statement, &zones, imported);
    }
    for (name, statement) in &zones.0 {
        imported.report.at(statement.id);
        add_zone(name, statement.value(1), imported);
        if name.parent().is_some_and(|parent| matches!(zones.kind_at(&parent), "static" | "always_nxdomain")) {
            imported.report.note("the names above it get NODATA instead of NXDOMAIN, as RFC 8020 requires");
        }
    }
    for name in Vec::from_iter(imported.names.keys().filter(|it| zones.kind_at(it) == "always_null").cloned()) {
        add_null(&name, imported);
    }
    hide_routes(&zones, imported);
    opened.extend(zones.0.into_keys());
    note_built_in_zones(&opened, server.is_on("unblock-lan-zones"), imported);
    imported.note_local_differences();
}

/// `NAME TTL CLASS TYPE DATA`, or `ADDRESS TTL CLASS NAME` for a PTR record. TTL and class are optional.
fn add_record(statement: &Statement, zones: &LocalZones<'_>, imported: &mut Imported) {
    let ((owner, mut data), mut ttl) = (first_word(statement.value(0).trim()), None);
    while let (word, rest) = first_word(data)
        && !rest.is_empty()
    {
        let with_units = || humantime::parse_duration(&word.to_ascii_lowercase()).ok()?.as_secs().try_into().ok();
        match word.parse().ok().or_else(with_units) {
            Some(seconds) => ttl = Some(seconds),
            None if word.eq_ignore_ascii_case("IN") => {}
            None => break,
        }
        data = rest;
    }
    let (name, data) = match (statement.key.as_str(), owner.parse::<IpAddr>(), first_word(data)) {
        ("local-data", ..) if owner.starts_with('*') => {
            return imported.report.note("Unbound does not expand wildcards; `grapevine local add` does");
        }
        ("local-data", _, (rtype, data)) => {
            (imported.domain_name(owner), format!("{} {data}", rtype.to_ascii_uppercase()))
        }
        (_, Ok(address), _) => (reverse_zones(address.into()).pop(), format!("PTR {data}")),
        _ => return imported.report.lose("its address is invalid"),
    };
    let Some(name) = name else { return };
    match zones.kind_at(&name) {
        kind if kind.starts_with("always_") && kind != "always_null" => return imported.report.without_effect(),
        "redirect" | "inform_redirect" => return imported.domain(&name, &data, ttl),
        "transparent" | "inform" | "noview" | "always_null" if !data.starts_with("PTR") => imported.report.note(
            "queries for other record types are forwarded, and get NODATA in Unbound; \
             `grapevine local domain add` keeps a domain local",
        ),
        "typetransparent" => imported.report.note(
            "A, AAAA and HTTPS records hide each other here; \
             add the missing ones with `grapevine local add`",
        ),
        _ => {}
    }
    imported.record(&name.to_string(), &data, ttl);
}

fn add_zone(name: &Name, kind: &str, imported: &mut Imported) {
    let is_null = |data: &String| matches!(data.as_str(), "A 0.0.0.0" | "AAAA ::" | "A 127.0.0.1" | "AAAA ::1");
    let has_data = imported.names.get(name).map(|all| !all.iter().all(is_null));
    match (kind, has_data) {
        ("transparent" | "typetransparent" | "always_transparent" | "inform" | "noview", _) => {
            note_unrouted(name, imported);
            imported.forwarded.insert(name.clone());
        }
        ("always_nodata", _) | ("redirect" | "inform_redirect", None) => {
            // The policy rule applies only if no local rule above it does.
            imported.forwarded.insert(name.clone());
            imported.domain(name, NO_DATA, None);
        }
        ("always_null", _) => with_wildcard(name.clone()).for_each(|owner| add_null(&owner, imported)),
        ("redirect" | "inform_redirect", Some(false)) => {}
        ("static" | "redirect" | "inform_redirect", _) => {
            imported.closed.insert(name.clone());
            imported.local_only.insert(name.clone());
            imported.origins.entry(name.clone()).or_insert(imported.report.current);
        }
        ("always_nxdomain", _) => _ = imported.closed.insert(name.clone()),
        ("refuse" | "always_refuse" | "deny" | "always_deny" | "inform_deny", _) => {
            if imported.has_names_in(name) {
                imported.local_only.insert(name.clone());
                imported.origins.entry(name.clone()).or_insert(imported.report.current);
            }
            imported.closed.insert(name.clone());
            imported
                .report
                .note("its names are blocked with the response in resolver.blocked, which can be set to refused");
        }
        _ => imported.report.lose("there is no such type of zone here; use `grapevine block` or `grapevine local`"),
    }
}

/// Gives a name the null address in each family in which it has none.
fn add_null(name: &Name, imported: &mut Imported) {
    for (rtype, null) in [("A ", "A 0.0.0.0"), ("AAAA ", "AAAA ::")] {
        if !imported.has_answer(name, rtype) {
            imported.answer(&name.to_string(), null);
        }
    }
}

/// Removes the routes that a local zone hides. They still apply in the transparent zones below it.
fn hide_routes(zones: &LocalZones<'_>, imported: &mut Imported) {
    let routes = imported.settings.routes.clone();
    for (domain, route) in routes.iter().filter(|(domain, _)| domain.parse().is_ok_and(|it| !zones.forwards(&it))) {
        imported.settings.routes.remove(domain);
        imported
            .report
            .at(route.option)
            .note("a local zone hides this forward zone in Unbound; add it to resolver.routes if you need it");
    }
    for name in zones.0.keys().filter(|name| zones.forwards(name)) {
        let closest = at_or_above(name).find_map(|domain| routes.get_key_value(&domain.to_string()));
        if let Some((_, route)) = closest.filter(|(domain, _)| !imported.settings.routes.contains_key(*domain)) {
            imported.route(name, route.upstreams.clone());
        }
    }
}

/// Reports a special-use domain that Unbound resolves, if it has no route.
fn note_unrouted(name: &Name, imported: &mut Imported) {
    if is_special_use(name) && !imported.settings.routes.contains_key(&name.to_string()) {
        imported.report.note("special-use names are forwarded only by a route in resolver.routes");
    }
}

/// Reports the routes that Unbound's built-in zones hide. They stay, because they were meant to apply.
fn note_built_in_zones(opened: &BTreeSet<Name>, has_lan_open: bool, imported: &mut Imported) {
    for (text, route) in &imported.settings.routes {
        let is_open =
            text == "local." || has_lan_open && (text.ends_with(".in-addr.arpa.") || text.ends_with(".ip6.arpa."));
        let mut domains = successors(text.parse::<Name>().ok(), Name::parent).take_while(is_special_use).peekable();
        if !is_open && domains.peek().is_some() && !domains.any(|it| opened.contains(&it)) {
            imported.report.at(route.option).note(
                "a built-in local zone hides this forward zone in Unbound; here it applies, unless you remove it from \
                 resolver.routes",
            );
        }
    }
}

fn first_word(text: &str) -> (&str, &str) {
    text.split_once(char::is_whitespace).map_or((text, ""), |(word, rest)| (word, rest.trim_start()))
}
