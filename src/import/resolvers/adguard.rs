//! Reads the configuration of AdGuard Home, schema versions 2 to 34.

mod clients;
mod content_filters;
mod filter_rules;
mod options;
mod rewrites;
mod upstreams;
mod yaml;

use std::collections::BTreeMap;
use std::time::Duration;

use super::error::ImportError;
use super::imported::Imported;
use super::includes::Includes;
use super::option_tree::{OptionTree, boolean};
use super::rules::{Rank, Scope};

/// Names that AdGuard Home refuses by default. They matter only in the class CHAOS.
const OWN_HOSTS: [&str; 3] = ["version.bind", "id.server", "hostname.bind"];
const DEFAULT_LOG_AGE: Duration = Duration::from_hours(90 * 24);

pub(super) fn read(text: &str, includes: &mut Includes) -> Result<Imported, ImportError> {
    let root = yaml::read(text).map_err(|error| ImportError::NotYaml(Box::new(error)))?;
    if !root["dns"].is_object() && root["schema_version"].is_null() {
        return Err(ImportError::NotAdGuard);
    }
    let (mut tree, mut imported) = (OptionTree::new(root, ""), Imported::default());
    options::migrate(&mut tree);
    upstreams::import(&mut tree, includes, &mut imported);
    for import in [access, answers, query_log, rewrites::import, filtering] {
        import(&mut tree, &mut imported);
    }
    if imported.names.keys().any(|name| !name.is_wildcard()) {
        imported.report.begin_key("reverse lookups");
        imported.report.note("local addresses also get PTR records; `grapevine local add` can set others");
    }
    if imported.names.values().flatten().any(|data| data.starts_with("A")) {
        imported.report.begin_key("other record types of rewritten names");
        imported.report.note(
            "types such as MX and TXT are forwarded here, and empty there; `grapevine local domain add NAME` stops that",
        );
    }
    imported.note_weaker_blocks(&[]);
    if imported.lists.iter().any(|(list, _)| !list.allow) && !imported.rules.is_empty() {
        imported.report.begin_key("own rules and lists");
        imported.report.note(
            "your own rules and hosts come before all lists here, even before their exceptions and $important rules; \
             `grapevine explain NAME` shows the rule that decides",
        );
    }
    tree.finish(&options::OTHERS, &mut imported.report);
    Ok(imported)
}

fn access(tree: &mut OptionTree, imported: &mut Imported) {
    let allowed = tree.texts("dns.allowed_clients", &mut imported.report);
    let option = imported.report.current;
    let entries =
        BTreeMap::from_iter(allowed.iter().filter_map(|it| Some((imported.client_network(it)?, (true, option)))));
    imported.access_list(&entries);
    if allowed.is_empty() {
        imported.report.begin_key("no limit on clients");
        imported.allow_everybody();
    }
    // AdGuard Home ignores this list if there are allowed clients.
    for client in tree.texts("dns.disallowed_clients", &mut imported.report).iter().filter(|_| allowed.is_empty()) {
        let network = imported.client_network(client);
        imported.add_to("resolver.deny", network);
    }
    let [ipv4, ipv6, rate] = ["_subnet_len_ipv4", "_subnet_len_ipv6", ""]
        .map(|key| tree.number(&format!("dns.ratelimit{key}"), &mut imported.report));
    // Versions without the prefix lengths limit each address.
    imported.rate_limit(rate.unwrap_or(0), 1, (ipv4.unwrap_or(32), ipv6.unwrap_or(128)));
    let exempt = tree.texts("dns.ratelimit_whitelist", &mut imported.report);
    imported.add_to("dns.rrl.exempt", exempt);
}

fn answers(tree: &mut OptionTree, imported: &mut Imported) {
    let has_no_ipv6 = tree.switch("dns.aaaa_disabled", &mut imported.report);
    imported.enable("resolver.no-ipv6", has_no_ipv6);
    if has_no_ipv6 == Some(true) {
        imported.report.note(
            "blocked and local names keep their AAAA records here, such as `::`; see resolver.blocked and `grapevine local list`",
        );
    }
    for (path, key) in [("dns.cache_ttl_min", "resolver.min-ttl"), ("dns.cache_ttl_max", "resolver.max-ttl")] {
        let seconds = tree.number(path, &mut imported.report);
        imported.ttl_limit(key, seconds);
    }
    let prefixes = tree.texts("dns.dns64_prefixes", &mut imported.report);
    if tree.switch("dns.use_dns64", &mut imported.report) == Some(true) {
        imported.dns64(prefixes.first().map_or("64:ff9b::/96", String::as_str));
        imported.add_to("resolver.dns64-exclude", prefixes.iter().skip(1));
    }
    if *tree.peek("dns.upstream_mode") == "fastest_addr" {
        tree.rename("dns.upstream_mode", "dns.fastest_addr");
    }
    let addresses =
        ["filtering.blocking_ipv4", "filtering.blocking_ipv6"].map(|path| tree.text(path, &mut imported.report));
    match tree.text("filtering.blocking_mode", &mut imported.report).as_deref() {
        None => {}
        Some("default" | "null_ip") => imported.set("resolver.blocked", "0.0.0.0,::"),
        Some("custom_ip") => {
            imported.set("resolver.blocked", Vec::from_iter(addresses.into_iter().flatten()).join(","))
        }
        Some(other) => imported.set("resolver.blocked", other),
    }
}

fn query_log(tree: &mut OptionTree, imported: &mut Imported) {
    let is_on_disk = tree.switch("querylog.file_enabled", &mut imported.report) != Some(false);
    // Before schema 12, it is a number of days.
    let age = tree
        .text("querylog.interval", &mut imported.report)
        .map(|text| humantime::parse_duration(&text).or_else(|_| humantime::parse_duration(&format!("{text}d"))));
    let age =
        age.and_then(|age| age.map_err(|_| imported.report.note("its value is not a time; set queries.keep")).ok());
    match (tree.switch("querylog.enabled", &mut imported.report), age) {
        (None, None) => {}
        (Some(false), _) => imported.query_log(Duration::ZERO, false),
        _ => imported.query_log(age.unwrap_or(DEFAULT_LOG_AGE), is_on_disk),
    }
    if tree.switch("dns.anonymize_client_ip", &mut imported.report) == Some(true) {
        imported.set("queries.addresses", "networks");
    }
    for section in ["querylog", "statistics"] {
        let is_on = tree.switch(&format!("{section}.ignored_enabled"), &mut imported.report) != Some(false);
        for text in tree.texts(&format!("{section}.ignored"), &mut imported.report).iter().filter(|_| is_on) {
            let is_root = matches!(text.as_str(), "." | "|.^");
            let subject = if is_root {
                Some("/^$/".to_owned())
            } else if text.starts_with("@@") {
                imported.report.lose_part(text, "queries.ignore-names has no exceptions; list narrower domains in it");
                None
            } else {
                filter_rules::pattern(text, true, imported).map(|it| it.subject())
            };
            imported.add_to("queries.ignore-names", subject);
        }
    }
}

fn filtering(tree: &mut OptionTree, imported: &mut Imported) {
    let common = content_filters::Filters::read(tree, "filtering.", imported);
    common.add(None, imported);
    let clients = clients::import(tree, &common, imported);
    let rules = tree.texts("user_rules", &mut imported.report);
    filter_rules::import(&rules, &clients, imported);
    for (path, allow) in [("filters", false), ("whitelist_filters", true)] {
        for filter in tree.items(path, &mut imported.report) {
            let (title, source) =
                (filter["name"].as_str().unwrap_or("list"), filter["url"].as_str().unwrap_or_default());
            imported.report.begin(path, None, source);
            if boolean(&filter["enabled"]) != Some(true) {
                imported.report.note("the list is disabled there; `grapevine blocklist add NAME URL` adds it");
                continue;
            }
            imported.subscribe(title, source, allow, Vec::new());
            if allow && !imported.rules.is_empty() {
                imported
                    .report
                    .note("your own block rules come before allowlists here; `grapevine allow` makes exceptions");
            }
        }
    }
    for host in &tree.texts("dns.blocked_hosts", &mut imported.report) {
        imported.report.begin("dns.blocked_hosts", None, host);
        if OWN_HOSTS.contains(&host.as_str()) {
            imported.report.note("nodes report their own name and version in CHAOS queries");
            continue;
        }
        let Some(pattern) = filter_rules::pattern(host, true, imported) else { continue };
        imported.rule(Scope::All, pattern, Rank::ImportantBlock);
        imported
            .report
            .note("it becomes a block rule, so queries are answered and logged; queries.ignore-names hides them");
    }
}
