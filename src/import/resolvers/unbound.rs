//! Reads the configuration of Unbound.

mod local_zones;
mod options;
mod syntax;

use std::collections::BTreeMap;

use grapevine_configuration::validation_policy::is_private_use;
use grapevine_dns::net::network;
use grapevine_dns::text::shell_word;
use grapevine_dns::zone::Name;

use self::options::{OTHERS, VIEWS};
use self::syntax::{CLAUSES, Clause, Clauses, Statement};
use super::imported::Imported;
use super::includes::{ConfigFile, Includes};
use super::report::Report;
use super::settings::{LOG_FILE_AGE, endpoint, is_public_root_key};

const ONLY_ROOT_ANCHOR: &str = "only the root zone has a trust anchor; see resolver.trust-anchor and resolver.validate";

/// Whether a line occurs only in Unbound's files.
pub(super) fn is_typical(line: &str) -> bool {
    let keys = ["include", "include-toplevel", "local-zone", "local-data", "local-data-ptr", "access-control"];
    line.split_once(':').is_some_and(|(key, _)| CLAUSES.split(' ').chain(keys).any(|known| known == key))
}

/// Reads the configuration of a whole server.
pub(super) fn read(file: &ConfigFile, includes: &mut Includes) -> Imported {
    let mut imported = Imported::default();
    let clauses = Clauses::read(file, includes, &mut imported.report).all;
    let (server, is_complete) = (&clauses[0], !imported.report.has_notes());
    let (uses_tls, mut has_forwarders) = (server.is_on("tls-upstream"), false);
    let last: BTreeMap<_, _> = clauses.iter().enumerate().map(|(index, clause)| (zone_of(clause), index)).collect();
    let is_overridden = |clause: &Clause, index| {
        zone_of(clause).is_some_and(|(kind, name)| {
            last.get(&Some(("forward-zone", name.clone()))).or(last.get(&Some((kind, name)))) != Some(&index)
        })
    };
    for (index, clause) in clauses.iter().enumerate().skip(1) {
        match clause.kind.as_str() {
            "forward-zone" | "stub-zone" if is_overridden(clause, index) => {
                for statement in &clause.statements {
                    imported.report.at(statement.id).note(
                        "Unbound uses only the last clause for a name, and a forward zone before a stub zone; \
                         add these servers to resolver.upstreams or resolver.routes if you want them",
                    );
                }
            }
            "forward-zone" | "stub-zone" => has_forwarders |= forward(clause, uses_tls, &mut imported),
            "rpz" if clause.value("url").is_some() => policy_zone(clause, &mut imported),
            _ => other_clause(clause, &mut imported),
        }
    }
    let modules = Modules::of(server);
    for statement in &server.statements {
        imported.report.at(statement.id);
        if !(anchor_file(statement, &modules, includes, &mut imported) || setting(statement, &modules, &mut imported)) {
            imported.report.classify(&OTHERS, &statement.key, statement.value(0));
        }
    }
    imported.note_setting(
        "resolver.no-rebinding",
        "an answer with a private address, even an IPv4-mapped one, loses its public ones too; \
         resolver.private-domains exempts a domain",
    );
    if modules.dns64_prefix.is_some() {
        imported.note_setting(
            "resolver.no-rebinding",
            "DNS64 does not replace a private AAAA record here; add its network to resolver.dns64-exclude for that",
        );
    }
    access(server, &mut imported);
    local_zones::import(server, &mut imported);
    if !imported.names.is_empty() {
        imported.note_setting(
            "resolver.dns64",
            "DNS64 applies to local names too; resolver.dns64-exclude exempts a domain",
        );
    }
    if !has_forwarders && (uses_tls || !is_complete) {
        imported.report.begin_key("the default upstream");
        imported.report.lose(
            "a missing file or tls-upstream may require encrypted forwarders; \
             if not, run `grapevine settings add resolver.upstreams root`",
        );
    } else if !has_forwarders {
        imported.default_upstream("root");
    }
    imported
}

/// The kind of a clause, and the domain that it is for.
fn zone_of(clause: &Clause) -> Option<(&str, Name)> {
    Some((&clause.kind, clause.value("name")?.parse().ok()?))
}

/// The modules that are in effect.
struct Modules<'c> {
    validates: bool,
    dns64_prefix: Option<&'c str>,
}

impl Modules<'_> {
    fn of(server: &Clause) -> Modules<'_> {
        let modules = server.value("module-config").unwrap_or("validator iterator");
        Modules {
            validates: modules.contains("validator") && !server.is_on("val-permissive-mode"),
            dns64_prefix: modules.contains("dns64").then(|| server.value("dns64-prefix").unwrap_or("64:ff9b::/96")),
        }
    }
}

/// Imports an option that names a file with trust anchors. Returns whether it is one.
fn anchor_file(statement: &Statement, modules: &Modules<'_>, includes: &mut Includes, imported: &mut Imported) -> bool {
    if !matches!(&*statement.key, "auto-trust-anchor-file" | "trust-anchor-file" | "trusted-keys-file") {
        return false;
    }
    let path = statement.value(0);
    if path.is_empty() || !modules.validates {
        return true;
    }
    // The root's file is rarely copied with the configuration, and nodes do not need it.
    let files = includes.read(path, &|_| true, &mut Report::default());
    let lines = files.iter().flat_map(|file| file.text.lines()).filter(|line| !line.starts_with([';', '#', '/']));
    let is_key = |line: &&str| line.split_whitespace().any(|word| matches!(word, "DS" | "DNSKEY" | "257"));
    let owners = Vec::from_iter(lines.filter(is_key).filter_map(|line| line.split_whitespace().next()));
    let is_root = |owner: &&str| owner.trim_matches('"') == ".";
    imported.enable("resolver.validate", Some(owners.is_empty() || owners.iter().any(is_root)));
    if !owners.iter().all(is_root) || owners.is_empty() && !path.contains("root") {
        imported.report.lose(ONLY_ROOT_ANCHOR);
    }
    true
}

/// Imports an option of the `server` clause. Returns whether it has an equivalent.
fn setting(statement: &Statement, modules: &Modules<'_>, imported: &mut Imported) -> bool {
    let value = statement.value(0);
    match (statement.key.as_str(), value.parse::<u32>()) {
        ("private-address", _) => {
            imported.set("resolver.no-rebinding", true);
            let private = network(value).map_or(value.to_owned(), |it| it.trunc().to_string());
            imported.add_to("resolver.private-networks", [private]);
        }
        ("private-domain", _) => imported.add_to("resolver.private-domains", [value]),
        ("cache-min-ttl", Ok(seconds)) => imported.ttl_limit("resolver.min-ttl", Some(seconds)),
        ("cache-max-ttl", Ok(0)) => imported.set("resolver.max-ttl", 0),
        ("cache-max-ttl", Ok(seconds)) => imported.ttl_limit("resolver.max-ttl", Some(seconds)),
        ("ip-ratelimit", Ok(rate)) => imported.rate_limit(rate, 1, (32, 128)),
        ("cache-min-ttl" | "cache-max-ttl" | "ip-ratelimit", Err(_)) => {
            imported.report.lose("its value must be a number")
        }
        ("log-queries" | "log-replies", _) if value == "yes" => imported.query_log(LOG_FILE_AGE, true),
        ("module-config" | "dns64-prefix", _) => modules.dns64_prefix.iter().for_each(|prefix| imported.dns64(prefix)),
        ("dns64-synthall", _) => imported.add_to("resolver.dns64-exclude", (value == "yes").then_some("::/0")),
        ("trust-anchor", _) if !is_public_root_key(value) => imported.report.lose(ONLY_ROOT_ANCHOR),
        ("trust-anchor", _) => imported.enable("resolver.validate", Some(modules.validates)),
        ("domain-insecure", _) => {
            if modules.validates
                && !value.parse().is_ok_and(|name: Name| imported.is_routed(&name) || is_private_use(name.as_wire()))
            {
                imported.report.lose(
                    "only private-use domains and routes to private addresses are exempt from validation; add a route to \
                     resolver.routes, or use `grapevine nta add`",
                );
            }
        }
        // Other functions look for these.
        (
            "access-control" | "local-zone" | "local-data" | "local-data-ptr" | "tls-upstream" | "val-permissive-mode",
            _,
        ) => {}
        _ => return false,
    }
    true
}

fn access(server: &Clause, imported: &mut Imported) {
    let mut entries = BTreeMap::new();
    for statement in server.with("access-control") {
        imported.report.at(statement.id);
        let Some(network) = imported.client_network(statement.value(0)) else { continue };
        let is_allowed = matches!(statement.value(1), "allow" | "allow_snoop" | "allow_setrd");
        if !is_allowed && statement.value(1) != "refuse" {
            imported.report.note(
                "these clients get REFUSED for all names outside the cluster's zones; \
                 resolver.allow admits them, and a firewall drops them",
            );
        }
        entries.insert(network, (is_allowed, statement.id));
    }
    imported.access_list(&entries);
}

/// Imports a forward or stub zone. Returns whether it is for the root.
fn forward(clause: &Clause, needs_tls: bool, imported: &mut Imported) -> bool {
    let uses_tls = needs_tls || clause.is_on("forward-tls-upstream") || clause.is_on("stub-tls-upstream");
    let domain = clause.value("name").and_then(|name| name.parse::<Name>().ok());
    let is_root = domain.as_ref().is_some_and(Name::is_root);
    for statement in &clause.statements {
        let (key, value) = (statement.key.as_str(), statement.value(0));
        imported.report.at(statement.id);
        match (key.trim_start_matches("forward-").trim_start_matches("stub-"), &domain) {
            (_, None) => imported.report.lose("its clause has no valid name"),
            _ if is_root && clause.kind == "stub-zone" => {
                imported.report.lose("for a private root, set resolver.root-hints and the upstream `root`")
            }
            // Some blocklists have this form.
            ("addr", Some(domain)) if !is_root && matches!(value, "0.0.0.0" | "::") => {
                imported.closed.insert(domain.clone());
            }
            ("addr" | "host", Some(domain)) => {
                let (server, name) = value.split_at(value.find('#').unwrap_or(value.len()));
                if uses_tls && name.is_empty() && key.ends_with("addr") {
                    imported.report.note(
                        "nodes always verify the certificate, here for the address; \
                         write tls://ADDRESS#NAME if that fails",
                    );
                }
                let server = endpoint(server, '@');
                let upstream = imported.upstream(&if uses_tls { format!("tls://{server}{name}") } else { server });
                if is_root { imported.add_to("resolver.upstreams", upstream) } else { imported.route(domain, upstream) }
            }
            ("first", _) if needs_tls && value == "yes" => imported
                .report
                .note("full recursion is unencrypted here; to permit it, add `root` to resolver.fallback"),
            ("first", _) if is_root => imported.add_to("resolver.fallback", (value == "yes").then_some("root")),
            ("name", _)
                if !clause.statements.iter().any(|it| it.key.ends_with("-addr") || it.key.ends_with("-host")) =>
            {
                imported.report.lose("the zone has no server; the upstream `root` resolves it by full recursion");
            }
            ("name" | "tls-upstream", _) => {}
            _ => imported.report.classify(&OTHERS, key, value),
        }
    }
    is_root
}

/// Imports a policy zone with a URL as a list.
fn policy_zone(clause: &Clause, imported: &mut Imported) {
    let title = clause.value("name").unwrap_or("policy");
    let action = clause.value("rpz-action-override").unwrap_or_default();
    for statement in &clause.statements {
        imported.report.at(statement.id);
        match (statement.key.as_str(), action) {
            (_, "disabled") | ("zonefile" | "primary" | "master" | "allow-notify", _) => {
                imported.report.without_effect()
            }
            ("url", _) => imported.subscribe(title, statement.value(0), action == "passthru", Vec::new()),
            ("name", _) | ("rpz-action-override", "passthru" | "nxdomain") => {}
            (key, _) => imported.report.classify(&OTHERS, key, statement.value(0)),
        }
    }
}

fn other_clause(clause: &Clause, imported: &mut Imported) {
    let name = shell_word(clause.value("name").unwrap_or("ZONE"));
    let primary = clause.value("primary").or(clause.value("master"));
    let primary = primary.map(|it| shell_word(&endpoint(it.split('#').next().unwrap_or(it), '@')));
    let advice = match (clause.kind.as_str(), primary) {
        ("view", _) => Some(VIEWS.to_owned()),
        ("auth-zone", _) if clause.value("name") == Some(".") => {
            Some("full recursion works without a copy of the root zone".to_owned())
        }
        ("auth-zone", Some(primary)) => {
            Some(format!("`grapevine zone mirror {name} {primary}` adds it as a secondary zone"))
        }
        ("auth-zone", None) => {
            Some(format!("copy its zone file into the zone directory, as {}.zone", name.trim_end_matches('.')))
        }
        ("rpz", Some(primary)) => Some(format!(
            "run `grapevine zone mirror {name} {primary}` and `grapevine settings add resolver.policies {name}`"
        )),
        ("rpz", None) => Some(super::report::LOCAL_FILE.to_owned()),
        _ => None,
    };
    for statement in &clause.statements {
        let report = imported.report.at(statement.id);
        match &advice {
            Some(advice) if clause.kind == "auth-zone" && clause.value("name") == Some(".") => report.note(advice),
            Some(advice) => report.lose(advice),
            None => report.classify(&OTHERS, &statement.key, statement.value(0)),
        }
    }
}
