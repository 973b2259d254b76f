//! Reads the configuration of dnsmasq. Pi-hole's settings are translated into the same lines.

mod domains;
mod options;
mod records;
mod syntax;

use std::net::IpAddr;

use self::domains::Domains;
use self::records::Records;
use self::syntax::Line;
pub(super) use self::syntax::Lines;
use super::imported::Imported;
use super::includes::{ConfigFile, Includes};
use super::report::OptionId;
use super::settings::{LOG_FILE_AGE, endpoint, is_public_root_key};

/// The addresses that `stop-dns-rebind` rejects (`private_net` in dnsmasq's rfc1035.c).
const REBIND_NETWORKS: &str = "10.0.0.0/8 172.16.0.0/12 192.168.0.0/16 169.254.0.0/16 192.0.2.0/24 198.51.100.0/24 \
    203.0.113.0/24 255.255.255.255/32 fe80::/10 fec0::/10 fd00::/8 2001:db8::/32";
const REBIND_LOOPBACK: &str = "127.0.0.0/8 0.0.0.0/8 ::/127";
/// dnsmasq limits `min-cache-ttl` to an hour.
const MAX_MIN_TTL: u32 = 3600;
const ABSENT_HOSTS: &str = "dnsmasq also answers from this file; copy it beside the main file, or add no-hosts";

/// Reads the configuration of a whole server. `None` if it has no option of dnsmasq.
pub(super) fn read(file: &ConfigFile, includes: &mut Includes) -> Option<Imported> {
    let (mut imported, mut lines) = (Imported::default(), Lines::default());
    lines.add_file(file, includes, &mut imported.report);
    if file.name == "dnsmasq.conf" {
        lines.add_debian_directory(includes, &mut imported.report);
    }
    let mut hosts = Vec::new();
    let path = includes.sibling("hosts").filter(|_| !lines.has("no-hosts"));
    let count = imported.report.len();
    if !lines.has("no-hosts") {
        let id = imported.report.begin_key("/etc/hosts");
        match path {
            Some(path) => {
                hosts.extend(includes.read(&path, &|_| true, &mut imported.report).into_iter().map(|it| (it.text, id)))
            }
            // On most machines the file has only their own names. This option shows that it has those of the network.
            None if lines.has("expand-hosts") => imported.report.lose(ABSENT_HOSTS),
            None => imported.report.note(ABSENT_HOSTS),
        }
    }
    import(&lines, &hosts, includes, &mut imported);
    // The stock file has only comments.
    if imported.report.unknown == count && !(count == 0 && file.text.contains("dnsmasq")) {
        return None;
    }
    system_resolvers(&lines, &mut imported);
    access(&lines, &mut imported);
    Some(imported)
}

/// Imports lines, and hosts files that no line names.
pub(super) fn import(lines: &Lines, hosts: &[(String, OptionId)], includes: &mut Includes, imported: &mut Imported) {
    let (mut domains, records) = (Domains::default(), Records::new(lines));
    for line in &lines.all {
        imported.report.at(line.id);
        if !(domains.read(line, imported) || records.read(line, imported) || setting(line, lines, imported)) {
            imported.report.classify(&options::OTHERS, &line.key, line.part(0));
        }
    }
    // dnsmasq reads these files after all other lines.
    for (text, id) in hosts {
        imported.report.at(*id);
        records.hosts(text, imported);
    }
    for line in lines.all.iter().filter(|line| matches!(&*line.key, "addn-hosts" | "hostsdir")) {
        for file in includes.read(line.part(0), &|_| true, imported.report.at(line.id)) {
            records.hosts(&file.text, imported);
        }
    }
    records.dhcp_hosts(lines, includes, imported);
    for line in lines.with("resolv-file").filter(|_| !lines.has("no-resolv")) {
        for file in includes.read(line.part(0), &|_| true, imported.report.at(line.id)) {
            for server in
                file.text.lines().filter_map(|line| line.trim().strip_prefix("nameserver")?.split_whitespace().next())
            {
                let upstream = imported.upstream(&endpoint(server, '#'));
                imported.add_to("resolver.upstreams", upstream);
            }
        }
    }
    domains.finish(records.ttl, imported);
    records::note_differences(imported);
    imported.note_special_use();
    if lines.has("domain-needed") {
        for (_, option) in imported.settings.lists.remove("resolver.single-label").unwrap_or_default() {
            imported
                .report
                .at(option)
                .note("domain-needed disables this server for addresses; set resolver.single-label to use it");
        }
    }
    if imported.names.values().flatten().any(|data| data.starts_with("AAAA")) {
        imported.note_setting(
            "resolver.no-ipv6",
            "local AAAA records are still answered; `grapevine local remove` removes them",
        );
    }
    imported.note_setting(
        "resolver.no-ipv6",
        "AAAA queries get NODATA even for names that do not exist; clients need no change",
    );
    if !lines.has("bogus-priv") {
        imported.report.begin_key("no bogus-priv");
        imported.report.note(
            "reverse names of private addresses are forwarded only by a route: add NETWORK=ROUTER to the \
             setting resolver.routes",
        );
    }
}

/// Imports an option that is a setting here. Returns whether it is one.
fn setting(line: &Line, lines: &Lines, imported: &mut Imported) -> bool {
    match (line.key.as_str(), line.part(0).parse::<u32>()) {
        ("domain-needed", _) => {
            imported.set("resolver.domain-needed", true);
            imported.report.note("single-label names get NODATA instead of NXDOMAIN, unless a route has them");
        }
        ("port", Ok(0)) => imported.report.note("DNS is off there, and on here; `grapevine undo` reverts the import"),
        ("dnssec", _) => imported.set("resolver.validate", true),
        ("filter-AAAA", _) => imported.set("resolver.no-ipv6", true),
        ("filter-rr", _) if line.parts.iter().any(|it| it.eq_ignore_ascii_case("AAAA")) => {
            imported.set("resolver.no-ipv6", true);
            return line.parts.len() == 1;
        }
        ("strict-order", _) => imported.set("resolver.order", "given"),
        ("log-queries", _) => imported.query_log(LOG_FILE_AGE, true),
        ("min-cache-ttl", Ok(seconds)) => imported.ttl_limit("resolver.min-ttl", Some(seconds.min(MAX_MIN_TTL))),
        ("max-ttl" | "max-cache-ttl", Ok(_)) => {
            let last = |key| lines.with(key).next_back()?.part(0).parse::<u32>().ok().filter(|seconds| *seconds > 0);
            // In the cache, the minimum wins.
            let cached = last("max-cache-ttl").map(|it| it.max(last("min-cache-ttl").unwrap_or(0).min(MAX_MIN_TTL)));
            imported.ttl_limit("resolver.max-ttl", cached.into_iter().chain(last("max-ttl")).min());
        }
        ("min-cache-ttl" | "max-ttl" | "max-cache-ttl" | "local-ttl", Err(_)) => {
            imported.report.note("its value must be a number of seconds")
        }
        ("stop-dns-rebind", _) => {
            imported.set("resolver.no-rebinding", true);
            let loopback = if lines.has("rebind-localhost-ok") { "" } else { REBIND_LOOPBACK };
            imported.add_to(
                "resolver.private-networks",
                REBIND_NETWORKS.split_whitespace().chain(loopback.split_whitespace()),
            );
        }
        ("rebind-domain-ok", _) => {
            if line.part(0).is_empty() || line.part(0).contains("//") {
                imported.report.note("single-label names are exempt only with a route; set resolver.single-label");
            }
            for domain in line.part(0).split('/').filter(|domain| !domain.is_empty()) {
                let domain = imported.domain_name(domain.trim_start_matches('.'));
                imported.add_to("resolver.private-domains", domain);
            }
        }
        ("trust-anchor", _) if is_public_root_key(&line.parts.join(" ")) => imported.report.without_effect(),
        ("trust-anchor", _) => {
            imported.report.lose("only the root zone has a trust anchor; resolver.trust-anchor names a file with it")
        }
        // Other functions look for these.
        (key, _) => {
            let others = "addn-hosts hostsdir dhcp-host dhcp-hostsfile dhcp-hostsdir no-hosts expand-hosts local-ttl mx-target \
                 resolv-file no-resolv bogus-priv rebind-localhost-ok local-service interface except-interface \
                 listen-address";
            return others.split_whitespace().any(|other| other == key);
        }
    }
    true
}

fn system_resolvers(lines: &Lines, imported: &mut Imported) {
    let has_upstreams = imported.settings.lists.get("resolver.upstreams").is_some_and(|list| !list.is_empty());
    match (lines.with("no-resolv").chain(lines.with("resolv-file")).next(), has_upstreams) {
        (None, false) => imported.default_upstream("system"),
        (None, true) => {
            imported.report.begin_key("/etc/resolv.conf");
            imported
                .report
                .note("dnsmasq also uses its servers; `grapevine settings add resolver.upstreams system` does that");
        }
        (Some(line), false) => imported
            .report
            .at(line.id)
            .note("there is no upstream; `grapevine settings add resolver.upstreams root` enables full recursion"),
        (Some(_), true) => {}
    }
}

/// dnsmasq limits its clients by interface. Any such option disables `local-service`.
pub(super) fn access(lines: &Lines, imported: &mut Imported) {
    let limits =
        Vec::from_iter(["interface", "listen-address", "except-interface"].into_iter().flat_map(|key| lines.with(key)));
    let is_loopback = |part: &String| part == "lo" || part.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    let mut listeners = limits.iter().filter(|line| line.key != "except-interface").peekable();
    match (limits.first(), lines.with("local-service").next()) {
        (None, None) => {
            imported.report.begin_key("no limit on clients");
            imported.allow_everybody();
        }
        (None, Some(line)) => {
            imported.settings.access_limit = Some(imported.report.at(line.id).current);
            imported.enable("resolver.allow-local", Some(line.part(0) != "host"));
        }
        (Some(line), _) if listeners.peek().is_some() && listeners.all(|line| line.parts.iter().all(is_loopback)) => {
            imported.settings.access_limit = Some(line.id)
        }
        (Some(_), _) => {
            for line in &limits {
                imported.report.at(line.id).lose(
                    "nodes limit clients by address, not by interface: they answer private networks and those of all \
                their interfaces. Check dns.listen, and exclude a WAN or guest network with resolver.deny",
                );
                imported.allow_private();
            }
        }
    }
}
