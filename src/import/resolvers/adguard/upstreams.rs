//! AdGuard Home's upstreams, in the syntax of its dnsproxy.

use std::net::Ipv6Addr;

use crate::resolvers::imported::Imported;
use crate::resolvers::includes::Includes;
use crate::resolvers::option_tree::OptionTree;
use crate::resolvers::report::UDP_FIRST;
use crate::resolvers::settings::DEFAULT_UPSTREAMS;

const DEFAULT: &str = "https://dns10.quad9.net:443/dns-query";
/// The networks whose reverse names go to `local_ptr_upstreams`, unless `private_networks` has others.
const PRIVATE_NETWORKS: [&str; 4] = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fd00::/8"];

pub(super) fn import(tree: &mut OptionTree, includes: &mut Includes, imported: &mut Imported) {
    let mut lines = tree.texts("dns.upstream_dns", &mut imported.report);
    if let Some(path) = tree.text("dns.upstream_dns_file", &mut imported.report) {
        let files = includes.read(&path, &|_| false, &mut imported.report);
        lines = files.iter().flat_map(|file| file.text.lines()).map(|line| line.trim().to_owned()).collect();
        if files.is_empty() {
            imported.report.lose_part(path, "it overrides dns.upstream_dns, so no upstream is imported without it");
        }
    } else if lines.is_empty() {
        imported.default_upstream(DEFAULT);
    }
    read_lines("dns.upstream_dns", &lines, imported, |imported, it| imported.add_to("resolver.upstreams", it));
    imported.note_special_use();
    for (path, key) in [("dns.fallback_dns", "resolver.fallback"), ("dns.bootstrap_dns", "resolver.bootstrap")] {
        let (routed, lines): (Vec<_>, Vec<_>) =
            tree.texts(path, &mut imported.report).into_iter().partition(|it| it.starts_with("[/"));
        routed.iter().for_each(|line| {
            imported.report.note_part(line, "a route has no fallback; add the server to it in resolver.routes")
        });
        read_lines(path, &lines, imported, |imported, it| imported.add_to(key, it));
    }
    let mut networks = tree.texts("dns.private_networks", &mut imported.report);
    if networks.is_empty() {
        networks.extend(PRIVATE_NETWORKS.map(str::to_owned));
    }
    let networks = Vec::from_iter(networks.iter().filter_map(|it| imported.client_network(it)));
    let lines = tree.texts("dns.local_ptr_upstreams", &mut imported.report);
    match tree.switch("dns.use_private_ptr_resolvers", &mut imported.report) {
        Some(false) => {}
        Some(true) if lines.is_empty() => imported
            .report
            .note("name the router for private reverse names: `grapevine settings add resolver.routes NETWORK=ROUTER`"),
        _ => read_lines("dns.local_ptr_upstreams", &lines, imported, |imported, it| {
            networks.iter().for_each(|network| imported.route(network, it.clone()))
        }),
    }
}

/// Imports the lines `[/DOMAIN/DOMAIN/]UPSTREAM UPSTREAM` as routes, and passes the upstreams of the others on.
fn read_lines(path: &str, lines: &[String], imported: &mut Imported, general: impl Fn(&mut Imported, Vec<String>)) {
    for line in lines.iter().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        imported.report.begin(path, None, line);
        let (domains, servers) = line.strip_prefix("[/").and_then(|rest| rest.split_once("/]")).unzip();
        let servers = match servers.unwrap_or(line).trim() {
            "#" => vec![DEFAULT_UPSTREAMS.to_owned()],
            servers => servers
                .split_whitespace()
                .take_while(|it| !it.starts_with('#'))
                .filter_map(|it| upstream(it, imported))
                .collect(),
        };
        let Some(domains) = domains else {
            general(imported, servers);
            continue;
        };
        for domain in domains.split('/') {
            if domain.starts_with("*.") {
                imported
                    .report
                    .note("a route also applies to the domain itself; `grapevine local add` can override that name");
            }
            if domain.is_empty() {
                imported.add_to("resolver.single-label", servers.iter().filter(|it| *it != DEFAULT_UPSTREAMS));
            } else if let Some(domain) = imported.domain_name(domain.trim_start_matches("*.")) {
                imported.route(&domain, servers.clone());
            }
        }
    }
}

/// An encrypted upstream stays encrypted, or is left out.
fn upstream(text: &str, imported: &mut Imported) -> Option<String> {
    let (scheme, rest) = text.split_once("://").unwrap_or(("udp", text));
    let (scheme, note) = match scheme {
        "udp" => ("", None),
        "tcp" => ("", Some(UDP_FIRST)),
        "tls" => ("tls://", None),
        "https" => ("https://", None),
        "h3" => ("https://", Some("nodes use DoH over HTTP/2, not HTTP/3; check `grapevine upstream list`")),
        "quic" => ("tls://", Some("nodes use DoT instead of DoQ; check `grapevine upstream list`")),
        _ => {
            imported
                .report
                .lose("DNSCrypt and DNS stamps are not supported; add the provider's tls:// or https:// address");
            return None;
        }
    };
    note.into_iter().for_each(|note| imported.report.note(note));
    // These were the ports of the drafts of DoQ.
    let rest = if text.starts_with("quic") { rest.trim_end_matches(":784").trim_end_matches(":8853") } else { rest };
    let rest = if scheme == "https://" { rest } else { rest.trim_end_matches('/') };
    let host = if rest.parse::<Ipv6Addr>().is_ok() { &format!("[{rest}]") } else { rest };
    imported.upstream(&format!("{scheme}{host}"))
}
