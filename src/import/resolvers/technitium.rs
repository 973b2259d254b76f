//! Reads the settings of Technitium DNS Server, as its API returns them, and the domain lists that its console exports.

use std::collections::BTreeMap;
use std::iter::successors;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use ipnet::IpNet;
use serde_json::Value;

use super::error::ImportError;
use super::imported::Imported;
use super::includes::ConfigFile;
use super::option_tree::OptionTree;
use super::report::{NO_ECS, OWN_LISTENERS, OWN_TLS, OptionTable, UDP_FIRST};
use super::rules::{Pattern, Rank, Scope};
use super::settings::{LOG_FILE_AGE, PRIVATE_NETWORKS};

const OTHERS: OptionTable = OptionTable {
    without_effect: "version uptimestamp cluster* dnsServer* ipv6Mode preferIPv6 enableUdpSocketPool \
         socketPoolExcludedPorts udp* default* useSoaSerialDateScheme minSoa* dnsApps* eDnsClientSubnet* qpm* \
         clientTimeout tcp* quic* listenBacklog maxConcurrentResolutionsPerCore webService* dnsOver* dnsTls* \
         dnsReverseProxyNetworkACL reverseProxyNetworkACL randomizeName qnameMinimization nsRevalidation resolver* \
         saveCache serveStale* cacheMaximumEntries cachePrefetch* cacheNegativeRecordTtl cacheFailureRecordTtl \
         temporaryDisableBlockingTill blockListUpdateIntervalHours blockListNextUpdatedOn proxy* \
         concurrentForwarding forwarderRetries forwarderTimeout forwarderConcurrency forwarderProtocol enableLogging loggingType ignoreResolverLogs useLocalTime logFolder \
         enableInMemoryStats maxStatFileDays recursionNetworkACL recursionDeniedNetworks recursionAllowedNetworks",
    losses: "proxy.type enableDnsOver* qpmLimitErrors tsigKeys",
    reported: &[
        ("dnsServerLocalEndPoints", OWN_LISTENERS),
        ("proxy.type", "nodes query upstreams directly, without the proxy; use a DoT or DoH upstream for privacy"),
        ("eDnsClientSubnet", NO_ECS),
        ("qpmLimitErrors=0", "errors have no rate limit of their own; set dns.rrl.rate"),
        ("serveStale=yes", "nodes serve stale answers if no upstream responds; `grapevine cache flush` removes them"),
        ("enableEDnsClientSubnetSourceAddress", "add the forwarders that identify their clients to devices.forwarders"),
        ("clusterInitialized", "`grapevine invite` adds further machines"),
        ("enableDnsOver*", OWN_TLS),
        ("tsigKeys", "secrets are not copied; see `grapevine tsig add --help`"),
        ("notifyAllowedNetworks", "`grapevine access add NETWORK notify all` permits that"),
        ("allowTxtBlockingReport", "the extended DNS error and `grapevine explain` show why a name is blocked"),
        ("blockingAnswerTtl=10", "blocked answers always have a TTL of 10 seconds, so that changes apply quickly"),
    ],
};

/// Reads the response of `/api/settings/get`.
pub(super) fn read(text: &str) -> Result<Imported, ImportError> {
    let mut root: Value = serde_json::from_str(text).map_err(ImportError::NotJson)?;
    if root["status"] == "error" || root["status"] == "invalid-token" {
        return Err(ImportError::TechnitiumRefused(
            root["errorMessage"].as_str().unwrap_or("the token is not valid").to_owned(),
        ));
    }
    let settings = if root["response"].is_object() { root["response"].take() } else { root };
    if settings["dnsServerDomain"].is_null() {
        return Err(ImportError::NotTechnitium);
    }
    let (mut tree, mut imported) = (OptionTree::new(settings, ""), Imported::default());
    for import in [forwarders, access, limits, blocking] {
        import(&mut tree, &mut imported);
    }
    tree.finish(&OTHERS, &mut imported.report);
    imported.report.begin_key("zones, apps, allowed and blocked names");
    imported.report.lose(
        "the settings do not have them; export zones and names in Technitium's console, and import these files too",
    );
    Ok(imported)
}

fn forwarders(tree: &mut OptionTree, imported: &mut Imported) {
    let validates = tree.switch("dnssecValidation", &mut imported.report);
    imported.enable("resolver.validate", validates);
    let scheme = match tree.text("forwarderProtocol", &mut imported.report).as_deref() {
        None | Some("Udp") => "",
        Some("Tcp") => {
            imported.report.note(UDP_FIRST);
            ""
        }
        Some("Https" | "HttpsJson") => "https://",
        Some("Tls") => "tls://",
        Some(other) => {
            imported.report.note(format!("nodes use DoT instead of {other}; check `grapevine upstream list`"));
            "tls://"
        }
    };
    let forwarders = tree.texts("forwarders", &mut imported.report);
    for forwarder in &forwarders {
        let upstream = imported.upstream(&upstream(forwarder, scheme));
        imported.add_to("resolver.upstreams", upstream);
    }
    imported.note_special_use();
    if forwarders.is_empty() {
        imported.default_upstream("root");
    }
}

/// `192.0.2.53:853`, `dns.example.net (192.0.2.53:853)`, `dns.example.net:853 (192.0.2.53)` or `https://dns.example.net/dns-query`.
fn upstream(text: &str, scheme: &str) -> String {
    let (named, address) = text.trim_end_matches(')').split_once(" (").unwrap_or((text, ""));
    let (scheme, named) = named.split_once("://").map_or((scheme, named), |(_, rest)| ("https://", rest));
    if address.is_empty() {
        return format!("{scheme}{named}");
    }
    let (host, path) = named.split_at(named.find('/').unwrap_or(named.len()));
    let (name, port) = host.split_once(':').unwrap_or((host, ""));
    let with_port = address.trim_matches(['[', ']']).parse::<IpAddr>().ok().zip(port.parse::<u16>().ok());
    let address = with_port.map_or(address.to_owned(), |it| SocketAddr::from(it).to_string());
    if scheme.is_empty() { address } else { format!("{scheme}{address}{path}#{name}") }
}

fn access(tree: &mut OptionTree, imported: &mut Imported) {
    let transfers = tree.texts("zoneTransferAllowedNetworks", &mut imported.report);
    imported.add_to("dns.allow-transfer", transfers);
    match tree.text("recursion", &mut imported.report).as_deref() {
        Some("Allow") => imported.allow_everybody(),
        None | Some("AllowOnlyForPrivateNetworks") => {
            imported.add_to("resolver.allow", PRIVATE_NETWORKS.into_iter().chain(["100.64.0.0/10", "169.254.0.0/16"]))
        }
        Some("UseSpecifiedNetworkACL" | "UseSpecifiedNetworks") => {
            let mut entries = BTreeMap::new();
            for path in ["recursionDeniedNetworks", "recursionAllowedNetworks", "recursionNetworkACL"] {
                for text in tree.texts(path, &mut imported.report) {
                    // The first match decides, so an entry within an earlier one has no effect.
                    let Some(network) = imported.client_network(text.trim_start_matches('!')) else { continue };
                    if !successors(Some(network), IpNet::supernet).any(|it| entries.contains_key(&it)) {
                        let is_allowed = !text.starts_with('!') && !path.contains("Denied");
                        entries.insert(network, (is_allowed, imported.report.current));
                    }
                }
            }
            imported.access_list(&entries);
        }
        Some(_) => imported
            .report
            .lose("the clients in resolver.allow can still use recursion; by default, that is the node's machine"),
    }
}

fn limits(tree: &mut OptionTree, imported: &mut Imported) {
    for (path, key) in [("cacheMinimumRecordTtl", "resolver.min-ttl"), ("cacheMaximumRecordTtl", "resolver.max-ttl")] {
        let seconds = tree.number(path, &mut imported.report);
        imported.ttl_limit(key, seconds);
    }
    let days = tree.number("maxLogFileDays", &mut imported.report).filter(|days| *days > 0);
    if tree.switch("logQueries", &mut imported.report) == Some(true) {
        imported.query_log(days.map_or(LOG_FILE_AGE, |days| Duration::from_hours(24) * days), true);
    }
    let [ipv4, ipv6, count] = ["IPv4PrefixLength", "IPv6PrefixLength", "Requests"]
        .map(|key| tree.number(&format!("qpmLimit{key}"), &mut imported.report));
    // Of several limits, that for the longest prefix is imported.
    let limit =
        |it: &Value| Some((u32::try_from(it["prefix"].as_u64()?).ok()?, u32::try_from(it["udpLimit"].as_u64()?).ok()?));
    let [of_ipv6, of_ipv4] = ["qpmPrefixLimitsIPv6", "qpmPrefixLimitsIPv4"].map(|path| {
        let limits = tree.items(path, &mut imported.report);
        if limits.iter().any(|it| it["udpLimit"] == 0 && it["tcpLimit"].as_u64().is_some_and(|count| count > 0)) {
            imported.report.lose("queries over TCP have no rate limit here; the settings in dns.tcp limit connections");
        }
        limits.iter().filter_map(limit).filter(|it| it.1 > 0).max()
    });
    let (ipv4, count) = of_ipv4.unwrap_or((ipv4.unwrap_or(24), count.or(of_ipv6.map(|it| it.1)).unwrap_or(0)));
    imported.rate_limit(count, 60, (ipv4, of_ipv6.map_or(ipv6.unwrap_or(56), |it| it.0)));
    let exempt = tree.texts("qpmLimitBypassList", &mut imported.report);
    imported.add_to("dns.rrl.exempt", exempt);
}

fn blocking(tree: &mut OptionTree, imported: &mut Imported) {
    let is_off = tree.switch("enableBlocking", &mut imported.report) == Some(false);
    for url in tree.texts("blockListUrls", &mut imported.report).iter().filter(|url| !url.starts_with('#')) {
        if is_off {
            imported.report.note_part(url, "blocking is off there; `grapevine blocklist add NAME URL` adds the list");
            continue;
        }
        let title = url.split('?').next().unwrap_or(url).trim_end_matches('/').rsplit('/').next().unwrap_or_default();
        let is_allowlist = url.starts_with('!');
        imported.subscribe(title.trim_end_matches(".txt"), url.trim_start_matches('!'), is_allowlist, Vec::new());
        imported.report.lose(
            "a plain name in a list does not cover its subdomains here; use the list's wildcard or Adblock edition",
        );
    }
    let mut addresses = tree.texts("customBlockingAddresses", &mut imported.report);
    addresses.sort_by_key(|address| address.contains(':'));
    if addresses.array_windows().any(|[a, b]| a.contains(':') == b.contains(':')) {
        imported.report.note("resolver.blocked gets the first address of each family");
    }
    addresses.dedup_by_key(|address| address.contains(':'));
    match tree.text("blockingType", &mut imported.report).as_deref() {
        None => {}
        Some("AnyAddress") => imported.set("resolver.blocked", "0.0.0.0,::"),
        Some("CustomAddress") => imported.set("resolver.blocked", addresses.join(",")),
        Some(other) => imported.set("resolver.blocked", other.to_ascii_lowercase()),
    }
    let bypass = tree.texts("blockingBypassList", &mut imported.report);
    imported.group("unfiltered", bypass, true);
}

/// Reads an exported list of names, one per line.
pub(super) fn names(file: &ConfigFile, is_allowed: bool) -> Imported {
    let mut imported = Imported::default();
    imported.report.begin_key(&file.name);
    imported.report.note(
        "a blocked name below an allowed domain is blocked here, but not in Technitium; `grapevine unblock` removes it",
    );
    for (number, line) in
        (1..).zip(file.text.lines().map(str::trim)).filter(|(_, it)| !it.is_empty() && !it.starts_with('#'))
    {
        imported.report.begin("names", Some(format!("{}:{number}", file.name)), line);
        if let Some(name) = imported.domain_name(line.trim_start_matches("*.")) {
            imported.rule(Scope::All, Pattern::Domain(name), if is_allowed { Rank::Allow } else { Rank::Block });
        }
    }
    imported
}
