//! AdGuard Home's custom filtering rules, as its library urlfilter reads them.

use std::collections::BTreeSet;
use std::net::IpAddr;

use grapevine_dns::net::network;
use grapevine_dns::zone::Name;

use super::clients::Client;
use crate::resolvers::imported::{Imported, NO_DATA, address_data, wildcards_above};
use crate::resolvers::report::{NO_ADDRESS_FILTER, OptionId};
use crate::resolvers::rules::{Pattern, Rank, Scope};

pub(super) fn import(lines: &[String], clients: &[Client], imported: &mut Imported) {
    let is_disabling = |line: &&String| line.contains("$badfilter") || line.contains(",badfilter");
    let target = |it: &String| it.replace("$badfilter,", "$").replace("$badfilter", "").replace(",badfilter", "");
    let disabled = BTreeSet::from_iter(lines.iter().filter(is_disabling).map(target));
    let mut hosts = Vec::new();
    let rewritten = BTreeSet::from_iter(imported.names.keys().cloned());
    for line in lines.iter().filter(|line| !line.starts_with(['!', '#']) && !disabled.contains(*line)) {
        imported.report.begin("user_rules", None, line);
        let mut words = line.split_whitespace().take_while(|word| !word.starts_with('#'));
        match words.next().map(|first| (first, first.parse::<IpAddr>())) {
            _ if is_disabling(&line) => {
                imported.report.note("it disables only your own rules; override a list with `grapevine allow`")
            }
            Some((_, Ok(address))) if words.clone().next().is_some() => {
                for word in words.filter(|it| *it != "localhost") {
                    let name = imported.domain_name(word).filter(|name| !is_rewritten(name, &rewritten));
                    hosts.extend(name.map(|name| (name, address, imported.report.current)));
                }
            }
            Some((first, _)) if words.next().is_none() => rule(first, clients, &rewritten, imported),
            _ => rule(line, clients, &rewritten, imported),
        }
    }
    add_hosts(&hosts, imported);
    if clients.iter().any(|client| client.is_exempt) {
        for (_, option) in imported.origins.iter().filter(|(name, _)| !rewritten.contains(name)) {
            imported.report.at(*option).note("it becomes a local name, which unfiltered clients get too");
        }
    }
}

/// Whether a DNS rewrite has a name. Those come before all rules.
fn is_rewritten(name: &Name, rewritten: &BTreeSet<Name>) -> bool {
    rewritten.contains(name) || wildcards_above(name).any(|it| rewritten.contains(&it))
}

/// Adds the lines in the format of a hosts file. All other rules come before them.
fn add_hosts(hosts: &[(Name, IpAddr, OptionId)], imported: &mut Imported) {
    for ((name, address, option), scope) in hosts.iter().zip(imported.scopes_of(hosts.iter().map(|it| &it.0))) {
        let report = imported.report.at(*option);
        match scope {
            _ if address.is_unspecified() => imported.rule(Scope::All, Pattern::Exact(name.clone()), Rank::Block),
            Some(Scope::All) => report.note("another rule overrides it there; `grapevine local add` adds it"),
            Some(_) => {
                report.lose("it becomes a local name, which comes before the rules of single clients");
                imported.answer(&name.to_string(), &address_data(*address));
            }
            None => imported.answer(&name.to_string(), &address_data(*address)),
        }
    }
}

fn rule(line: &str, clients: &[Client], rewritten: &BTreeSet<Name>, imported: &mut Imported) {
    let (is_exception, rest) = line.strip_prefix("@@").map_or((false, line), |rest| (true, rest));
    let is_expression = rest.starts_with('/') && rest.ends_with('/');
    let (text, modifiers) = rest.rsplit_once('$').filter(|_| !is_expression).unwrap_or((rest, ""));
    let fits_list = !["client=", "ctag=", "dnstype="].into_iter().any(|it| modifiers.contains(it));
    let (mut is_important, mut limit, mut answer) = (false, None, None);
    for modifier in split(modifiers, ',') {
        match modifier.split_once('=').unwrap_or((modifier, "")) {
            ("important", _) => is_important = true,
            (kind @ ("client" | "ctag"), values) if limit.is_none() => limit = Some((kind, values)),
            ("dnsrewrite", value) if !is_exception => answer = Some(value),
            ("denyallow" | "dnsrewrite", _) if fits_list => {
                return imported.report.lose(
                    "only a list can have this modifier; put the rule into a file, and run `grapevine \
                     blocklist add NAME /PATH`",
                );
            }
            _ if answer.is_some() => {
                return imported.report.lose("the rewrite has a comma or another modifier; use `grapevine local add`");
            }
            (name, _) => {
                return imported.report.lose(format!(
                    "rules have no modifier ${name} here; `grapevine block` and `allow` apply to all record types"
                ));
            }
        }
    }
    if text.len() < 3 && limit.is_none() {
        return imported
            .report
            .note("AdGuard Home ignores so short a pattern, and so does the import; use `grapevine block`");
    }
    let blocks_all = text.trim_matches(['|', '^']) == "*" && limit.is_some() && !is_exception && answer.is_none();
    let all = blocks_all.then(|| Pattern::Domain(Name::root()));
    let Some(pattern) = all.or_else(|| pattern(text, text == line, imported)) else { return };
    let scopes = limit.map_or(vec![Scope::All], |(kind, values)| devices(kind, values, clients, imported));
    let rank = match (answer.map(rewrite_data), is_exception, is_important) {
        (Some(Some(_)), ..) if text.trim_matches(['|', '^']).parse().is_ok_and(|it| is_rewritten(&it, rewritten)) => {
            return imported.report.note("a DNS rewrite overrides it there; `grapevine local add` adds it");
        }
        (Some(Some(data)), ..) => return rewrite(text, &pattern, &data, scopes == [Scope::All], imported),
        (Some(None), ..) => {
            imported
                .report
                .note("it becomes a block rule, with the response in resolver.blocked; local names come before it");
            Rank::ImportantBlock
        }
        (None, false, false) => Rank::Block,
        (None, true, false) => Rank::Allow,
        (None, false, true) => Rank::ImportantBlock,
        (None, true, true) => Rank::ImportantAllow,
    };
    for scope in scopes {
        let is_hit = |it: &&Client| it.is_exempt && scope.network().is_some_and(|network| it.overlaps(network));
        for Client { name, .. } in clients.iter().filter(is_hit).filter(|_| !is_exception) {
            imported
                .report
                .note(format!("it also blocks the unfiltered client {name}; see `grapevine allow --device`"));
        }
        imported.rule(scope, pattern.clone(), rank);
    }
}

/// The names that a pattern matches. A bare name is exact; any other pattern matches each part of a name unless it is anchored.
pub(super) fn pattern(text: &str, is_whole_rule: bool, imported: &mut Imported) -> Option<Pattern> {
    if let Some(expression) = text.strip_prefix('/').and_then(|rest| rest.strip_suffix('/')) {
        return imported.expression(expression);
    }
    let anchors = [("||", r"(^|\.)"), ("|", "^"), ("://", "^"), ("", "")];
    let (start, rest) = anchors.into_iter().find_map(|(mark, start)| Some((start, text.strip_prefix(mark)?)))?;
    let body = rest.trim_end_matches(['^', '|']).to_ascii_lowercase();
    let end = if body.len() < rest.len() { "$" } else { "" };
    if body.parse::<IpAddr>().is_ok() {
        imported.report.lose(NO_ADDRESS_FILTER);
        return None;
    }
    if !body.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.*".contains(&byte)) {
        imported.report.note("it is about a URL or a page element; `grapevine block` takes domains");
        return None;
    }
    let is_plain = !body.contains('*') && !body.ends_with(['.', '-']) && !body.starts_with('-');
    let name = body.parse::<Name>().ok().filter(|it| is_plain && !it.is_root());
    match (start, end, name) {
        ("", "", Some(name)) if is_whole_rule => Some(Pattern::Exact(name)),
        ("^", "$", Some(name)) => Some(Pattern::Exact(name)),
        (r"(^|\.)", "$", Some(name)) => Some(Pattern::Domain(name)),
        _ => imported.expression(&format!("{start}{}{end}", body.replace('.', r"\.").replace('*', ".*"))),
    }
}

/// The clients of `$client` or `$ctag`.
fn devices(kind: &str, values: &str, clients: &[Client], imported: &mut Imported) -> Vec<Scope> {
    let mut ids = BTreeSet::new();
    for value in split(values, '|') {
        if value.starts_with('~') {
            imported
                .report
                .lose("a rule cannot exclude clients; add it for all, and the opposite rule with --device for these");
            return Vec::new();
        }
        let value = value.trim_matches(['"', '\'']).replace('\\', "");
        let is_meant =
            |client: &&Client| if kind == "ctag" { client.tags.contains(&value) } else { client.name == value };
        let mut found = Vec::from_iter(
            clients.iter().filter(is_meant).filter(|it| !it.is_exempt).flat_map(|client| client.ids.clone()),
        );
        for network in found.iter().filter(|id| id.contains('/')).filter_map(|id| network(id)) {
            for Client { name, .. } in clients.iter().filter(|it| !is_meant(it) && it.overlaps(network)) {
                imported.report.lose(format!("here it also applies to {name}; add the opposite rule with --device"));
            }
        }
        found.extend(network(&value).map(|_| value.clone()));
        if found.is_empty() {
            imported.report.lose(
                "no filtered client with an address matches; \
                 add the rule with `grapevine block --device` or `allow --device`",
            );
        }
        ids.extend(found);
    }
    ids.into_iter().map(Scope::Device).collect()
}

/// The record of a `$dnsrewrite`. `None` for an error code or a null address.
fn rewrite_data(value: &str) -> Option<String> {
    let data = match value.splitn(3, ';').collect::<Vec<_>>()[..] {
        ["" | "NOERROR"] | ["NOERROR", "", ""] => NO_DATA.to_owned(),
        ["NOERROR", "TXT", text] => format!("TXT \"{}\"", text.replace('"', "\\\"")),
        ["NOERROR", rtype, data] => format!("{} {data}", rtype.to_ascii_uppercase()),
        [short] if !short.bytes().all(|byte| byte.is_ascii_uppercase()) => {
            short.parse().map_or_else(|_| format!("CNAME {short}"), address_data)
        }
        _ => return None,
    };
    Some(data).filter(|data| data != "A 0.0.0.0" && data != "AAAA ::")
}

fn rewrite(text: &str, pattern: &Pattern, data: &str, is_for_all: bool, imported: &mut Imported) {
    let bare = text.trim_matches(['|', '^']);
    match pattern {
        _ if !is_for_all => imported
            .report
            .lose("a rewrite for some clients needs a view: `grapevine view add`, then `grapevine local add --view`"),
        Pattern::Exact(name) => imported.answer(&name.to_string(), data),
        Pattern::Domain(name) => imported.domain(name, data, None),
        Pattern::Expression(..) if bare.trim_start_matches("*.").contains(['*', '/']) || !bare.contains('.') => {
            imported.report.lose("a local name is a name or *.DOMAIN; add those with `grapevine local add`")
        }
        Pattern::Expression(..) if bare.starts_with("*.") => imported.answer(bare, data),
        Pattern::Expression(..) => {
            imported.domain_name(bare).into_iter().for_each(|name| imported.domain(&name, data, None));
            imported.report.lose("here it applies to the domain and its subdomains, not to other names with that text");
        }
    }
}

/// Splits at the separators that have no backslash before them.
fn split(text: &str, separator: char) -> impl Iterator<Item = &str> {
    let mut previous = ' ';
    text.split(move |letter| std::mem::replace(&mut previous, letter) != '\\' && letter == separator)
        .filter(|it| !it.is_empty())
}
