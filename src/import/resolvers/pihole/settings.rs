//! Pi-hole's settings. Those for its embedded dnsmasq become the lines that FTL's `dnsmasq_config.c` writes.

use std::time::Duration;

use crate::resolvers::dnsmasq::Lines;
use crate::resolvers::imported::Imported;
use crate::resolvers::option_tree::OptionTree;
use crate::resolvers::report::{BLOCKING_OFF, NO_DHCP, OWN_LISTENERS, OptionTable, Report, STALE_ANSWERS};
use crate::resolvers::rules::{Pattern, Rank, Scope};

const DEFAULT_LOG_DAYS: u32 = 91;

/// The names in capitals are those of version 5.
pub(super) const OTHERS: OptionTable = OptionTable {
    without_effect: "dhcp.* ntp.* resolver.* database.* webserver.* files.* misc.* debug.* dns.interface \
         dns.blockESNI dns.showDNSSEC dns.analyzeOnlyAandAAAA dns.replyWhenBusy dns.cache.* dns.blocking.edns \
         dns.reply.* dns.specialDomains.designatedResolver DHCP_* WEB* API_* DEBUG_* INSTALL_* LIGHTTPD_* \
         TEMPERATURE* IPV4_ADDRESS IPV6_ADDRESS CACHE_SIZE ADMIN_EMAIL GRAVITY* DB* MAXNETAGE MAXLOGAGE \
         PARSE_ARP_CACHE RESOLVE_* NAMES_FROM_NETDB REFRESH_HOSTNAMES LOGFILE PIDFILE MACVENDORDB NICE DELAY_STARTUP \
         ADDR2LINE CHECK_* BLOCK_ESNI SHOW_DNSSEC ANALYZE_ONLY_A_AND_AAAA REPLY_* LOCAL_IPV* SOCKET* FTLPORT \
         AAAA_QUERY_ANALYSIS CONDITIONAL_FORWARDING_*",
    losses: "CONDITIONAL_FORWARDING",
    reported: &[
        ("dns.port=53", OWN_LISTENERS),
        ("dhcp.active", NO_DHCP),
        ("dns.blocking.active=yes", BLOCKING_OFF),
        ("dns.blockTTL=10", "blocked answers always have a TTL of 10 seconds"),
        ("dns.CNAMEdeepInspect=yes", "CNAME targets are always checked; `grapevine allow` exempts a name"),
        ("dns.EDNS0ECS", "only the forwarders in devices.forwarders can identify their clients"),
        (
            "dns.piholePTR=NONE dns.reply.host.force*",
            "nodes have no name pi.hole; give them names with `grapevine local add`",
        ),
        ("dns.localise", "clients get all addresses of a name; `grapevine view add` gives each network its own"),
        ("dns.cache.optimizer=-1", STALE_ANSWERS),
        (
            "webserver.api.excludeClients webserver.api.excludeDomains",
            "it only hides entries there; queries.ignore-clients and queries.ignore-names omit them",
        ),
        ("CONDITIONAL_FORWARDING", "add the router with `grapevine settings add resolver.routes DOMAIN=ROUTER`"),
    ],
};

/// The lines for dnsmasq.
pub(super) fn lines(tree: &mut OptionTree, report: &mut Report) -> Lines {
    let mut lines = Lines::default();
    for (path, key) in [
        ("dns.upstreams", "server"),
        ("dns.hostRecord", "host-record"),
        ("dns.cnameRecords", "cname"),
        ("dhcp.hosts", "dhcp-host"),
    ] {
        for value in tree.texts(path, report) {
            report.begin(path, None, &format!("{path} {value}"));
            lines.push(&format!("{key}={value}"), report);
        }
    }
    let switches = [
        ("dns.domainNeeded", "domain-needed"),
        ("dns.expandHosts", "expand-hosts"),
        ("dns.dnssec", "dnssec"),
        ("dns.bogusPriv", "bogus-priv"),
    ];
    let [needs_domain, ..] = switches.map(|(path, line)| {
        let is_on = tree.switch(path, report).unwrap_or(line == "bogus-priv");
        lines.push(if is_on { line } else { "" }, report);
        is_on
    });
    match tree.text("dns.listeningMode", report).map(|mode| mode.to_ascii_uppercase()).as_deref() {
        None | Some("LOCAL") => lines.push("local-service", report),
        Some("ALL" | "NONE") => {}
        Some(_) => {
            lines.push(&format!("interface={}", tree.peek("dns.interface").as_str().unwrap_or_default()), report)
        }
    }
    tree.rename("dns.domain", "dns.domain.name");
    let is_local = tree.switch("dns.domain.local", report).unwrap_or(needs_domain);
    if let Some(domain) = tree.text("dns.domain.name", report) {
        lines.push(&format!("domain={domain}"), report);
        if is_local {
            lines.push(&format!("local=/{domain}/"), report);
        }
    }
    conditional_forwarding(tree, needs_domain, &mut lines, report);
    lines
}

/// `ENABLED,NETWORK,SERVER,DOMAIN`. Single-label names go to the same server.
fn conditional_forwarding(tree: &mut OptionTree, needs_domain: bool, lines: &mut Lines, report: &mut Report) {
    let single = ["active", "cidr", "target", "domain"]
        .map(|key| tree.text(&format!("dns.revServer.{key}"), report).unwrap_or_default());
    for entry in tree.texts("dns.revServers", report).into_iter().chain([single.join(",")]) {
        let mut parts = entry.split(',').map(str::trim);
        let ["true" | "1", network, server, domain] = [(); 4].map(|()| parts.next().unwrap_or_default()) else {
            continue;
        };
        report.begin("dns.revServers", None, &format!("conditional forwarding {entry}"));
        if server.is_empty() {
            report.note("it has no server; add one to resolver.routes");
            continue;
        }
        lines.push(&format!("rev-server={network},{server}"), report);
        if !domain.is_empty() {
            lines.push(&format!("server=/{domain}/{server}"), report);
        }
        if !needs_domain {
            lines.push(&format!("server=//{server}"), report);
        }
    }
}

/// Imports the settings of FTL itself.
pub(super) fn import(tree: &mut OptionTree, imported: &mut Imported) {
    blocking(tree, imported);
    imported.report.begin_key("pi.hole and internal");
    imported.report.note("Pi-hole 6 keeps these domains local; `grapevine local domain add` does that here");
    let [count, seconds] =
        ["dns.rateLimit.count", "dns.rateLimit.interval"].map(|path| tree.number(path, &mut imported.report));
    imported.rate_limit(count.unwrap_or(0), seconds.unwrap_or(60), (32, 128));
    if tree.switch("dns.ignoreLocalhost", &mut imported.report) == Some(true) {
        imported.add_to("queries.ignore-clients", ["127.0.0.1", "::1"]);
    }
    let (is_on, logging) = (tree.switch("dns.queryLogging", &mut imported.report), imported.report.current);
    let days = tree.number("database.maxDBdays", &mut imported.report);
    match (tree.number("misc.privacylevel", &mut imported.report), is_on, days) {
        (Some(1..), ..) => {
            imported.query_log(Duration::ZERO, false);
            imported
                .report
                .note("the query log cannot hide names, so it stays off; see queries.keep and queries.addresses");
        }
        (_, Some(false), _) => {
            imported.query_log(Duration::ZERO, false);
            imported.report.at(logging).note("there, it stops only pihole.log; set queries.keep to get a query log");
        }
        (_, None, None) => {}
        // Without a database, FTL keeps a day in memory.
        _ => imported.query_log(Duration::from_hours(24) * days.unwrap_or(DEFAULT_LOG_DAYS).max(1), days != Some(0)),
    }
}

fn blocking(tree: &mut OptionTree, imported: &mut Imported) {
    let [ipv4, ipv6] = [4, 6].map(|family| {
        let is_forced = tree.switch(&format!("dns.reply.blocking.force{family}"), &mut imported.report) != Some(false);
        tree.text(&format!("dns.reply.blocking.IPv{family}"), &mut imported.report).filter(|_| is_forced)
    });
    let mode = tree.text("dns.blocking.mode", &mut imported.report).unwrap_or_else(|| {
        imported.report.begin_key("the default blocking mode");
        "NULL".to_owned()
    });
    match (mode.to_ascii_uppercase().replace('-', "_").as_str(), ipv4, ipv6) {
        ("NULL", ..) => imported.set("resolver.blocked", "0.0.0.0,::"),
        ("NODATA", ..) => imported.set("resolver.blocked", "nodata"),
        ("NX" | "NXDOMAIN", ..) => imported.set("resolver.blocked", "nxdomain"),
        ("IP", Some(ipv4), Some(ipv6)) => imported.set("resolver.blocked", format!("{ipv4},{ipv6}")),
        ("IP" | "IP_NODATA_AAAA", Some(ipv4), _) => imported.set("resolver.blocked", ipv4),
        _ => imported.report.note_part(
            format!("blocking mode {mode}"),
            "the address is unknown; run `grapevine settings set resolver.blocked ADDRESS`",
        ),
    }
    for (key, names) in [
        ("mozillaCanary", "use-application-dns.net"),
        ("iCloudPrivateRelay", "mask.icloud.com mask-h2.icloud.com mask-canary.icloud.com"),
    ] {
        let rank = match tree.switch(&format!("dns.specialDomains.{key}"), &mut imported.report) {
            Some(false) => Rank::Allow,
            // Nodes deny these names by themselves only while they block something.
            Some(true) if imported.lists.is_empty() => Rank::Block,
            _ => continue,
        };
        names.split(' ').flat_map(str::parse).for_each(|name| imported.rule(Scope::All, Pattern::Exact(name), rank));
    }
}
