//! Reads the configuration of AdGuard Home, schema versions 1 to 34. Older versions keep the same settings elsewhere.

use std::net::IpAddr;

use serde_json::Value;

use super::error::ImportError;
use super::imported::{BLOCKED, Imported, PRIVATE_NETWORKS, REAL_ANSWER, short_name};
use crate::features::blocking::GroupRequest;
use crate::net::{HardwareAddress, network};
use crate::zone::Name;

/// Names that AdGuard Home refuses by default. Here, `dns.version` and `dns.nsid` control their answers.
const OWN_HOSTS: [&str; 3] = ["version.bind", "id.server", "hostname.bind"];

/// Reads the file. `look_up` finds the address of an upstream.
pub(super) fn read(text: &str, look_up: &dyn Fn(&str) -> Option<IpAddr>) -> Result<Imported, ImportError> {
    let root: Value = serde_saphyr::from_str(text).map_err(|error| ImportError::NotYaml(Box::new(error)))?;
    if !root["dns"].is_object() || root["schema_version"].is_null() {
        return Err(ImportError::NotAdGuard);
    }
    // Sections that moved from `dns` to `filtering` in version 25.
    let moved = |key: &str| if root["filtering"][key].is_null() { &root["dns"][key] } else { &root["filtering"][key] };
    let mut imported = Imported::default();
    upstreams(&root["dns"], look_up, &mut imported);
    switches(&root, &moved, &mut imported);
    lists(&root["filters"], false, &mut imported);
    lists(&root["whitelist_filters"], true, &mut imported);
    texts(&root["user_rules"]).for_each(|line| rule(line, &mut imported));
    for host in texts(&root["dns"]["blocked_hosts"]).filter(|host| !OWN_HOSTS.contains(host)) {
        rule(host, &mut imported);
    }
    items(moved("rewrites")).for_each(|entry| rewrite(entry, &mut imported));
    let clients = &root["clients"];
    items(if clients.is_array() { clients } else { &clients["persistent"] }).for_each(|it| client(it, &mut imported));
    Ok(imported)
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn texts(value: &Value) -> impl Iterator<Item = &str> {
    items(value).filter_map(Value::as_str).map(str::trim).filter(|text| !text.is_empty())
}

fn is_on(value: &Value) -> bool {
    value.as_bool() == Some(true)
}

fn upstreams(dns: &Value, look_up: &dyn Fn(&str) -> Option<IpAddr>, imported: &mut Imported) {
    let (mut general, mut routes) = (Vec::new(), Vec::new());
    for line in texts(&dns["upstream_dns"]).filter(|line| !line.starts_with('#')) {
        let (domains, servers) = match line.strip_prefix("[/").and_then(|rest| rest.split_once("/]")) {
            Some((domains, servers)) => (domains.split('/').collect(), servers),
            None => (Vec::new(), line),
        };
        let found: Vec<Result<String, &str>> = servers.split_whitespace().map(|it| upstream(it, look_up)).collect();
        let problem = found.iter().find_map(|result| result.as_ref().err().copied());
        let servers: Vec<String> = found.into_iter().flatten().collect();
        if let Some(problem) = problem {
            imported.leave_out(line, problem);
        }
        match &domains[..] {
            _ if servers.is_empty() => {}
            [] => general.extend(servers),
            domains => {
                for domain in domains {
                    match domain.trim_start_matches("*.").parse::<Name>() {
                        Ok(domain) if !domain.is_root() => routes.push(format!("{domain}={}", servers.join(","))),
                        _ => imported
                            .leave_out(line, "a route is for a domain; resolver.domain-needed is for other names"),
                    }
                }
            }
        }
    }
    if let Some(file) = dns["upstream_dns_file"].as_str().filter(|file| !file.is_empty()) {
        imported.leave_out(
            file,
            "its upstreams are in a file of that machine; `grapevine settings add resolver.upstreams`",
        );
    }
    imported.add_to("resolver.upstreams", general);
    imported.add_to("resolver.routes", routes);
}

/// Converts an upstream to Grapevine's syntax, with its address.
fn upstream(text: &str, look_up: &dyn Fn(&str) -> Option<IpAddr>) -> Result<String, &'static str> {
    const UNKNOWN: &str = "its address was not found; write it as tls://ADDRESS#NAME or https://ADDRESS/PATH#NAME";
    let (scheme, rest) = text.split_once("://").unwrap_or(("udp", text));
    if !matches!(scheme, "udp" | "tcp" | "tls" | "https") {
        return Err("nodes query upstreams over UDP, TCP, DoT and DoH");
    }
    if text == "#" {
        return Err("names without a route go to resolver.upstreams");
    }
    let (host, path) = rest.split_once('/').map_or((rest, None), |(host, path)| (host, Some(path)));
    let (name, port) = match host.rsplit_once(':') {
        Some((name, port)) if !name.contains(':') || name.ends_with(']') => (name, Some(port)),
        _ => (host, None),
    };
    let bare = name.trim_start_matches('[').trim_end_matches(']');
    let (address, certified) = match bare.parse::<IpAddr>() {
        Ok(address) => (address, String::new()),
        Err(_) => (look_up(bare).ok_or(UNKNOWN)?, format!("#{bare}")),
    };
    let address = match (address, port) {
        (IpAddr::V6(ip), Some(port)) => format!("[{ip}]:{port}"),
        (IpAddr::V6(ip), None) if scheme != "udp" => format!("[{ip}]"),
        (ip, port) => port.map_or_else(|| ip.to_string(), |port| format!("{ip}:{port}")),
    };
    Ok(match scheme {
        "tls" => format!("tls://{address}{certified}"),
        "https" => format!("https://{address}/{}{certified}", path.unwrap_or("dns-query")),
        _ => address,
    })
}

/// Imports the boolean and enumerated settings.
fn switches<'v>(root: &'v Value, moved: &dyn Fn(&str) -> &'v Value, imported: &mut Imported) {
    let dns = &root["dns"];
    let (allowed, unusable): (Vec<&str>, Vec<&str>) =
        texts(&dns["allowed_clients"]).partition(|text| network(text).is_some());
    for client in unusable {
        imported.leave_out(client, "resolver.allow has addresses and networks");
    }
    let allowed = if allowed.is_empty() { &PRIVATE_NETWORKS[..] } else { &allowed };
    imported.add_to("resolver.allow", allowed.iter().map(|network| (*network).to_owned()).collect());
    if is_on(&dns["aaaa_disabled"]) {
        imported.set("resolver.no-ipv6", "true");
    }
    if is_on(&dns["enable_dnssec"]) {
        imported.set("resolver.validate", "true");
    }
    let address = |key: &str| moved(key).as_str().filter(|text| text.parse::<IpAddr>().is_ok()).map(str::to_owned);
    match moved("blocking_mode").as_str() {
        Some("null_ip") => imported.set("resolver.blocked", "0.0.0.0,::"),
        Some("custom_ip") => {
            let addresses: Vec<String> = ["blocking_ipv4", "blocking_ipv6"].into_iter().filter_map(address).collect();
            imported.set("resolver.blocked", &addresses.join(","));
        }
        Some("refused") => {
            imported.leave_out("blocking_mode: refused", "clients get NXDOMAIN, or what resolver.blocked says")
        }
        _ => {}
    }
    let services = moved("blocked_services");
    let services = if services.is_array() { services } else { &services["ids"] };
    let services: Vec<&str> = texts(services).collect();
    if !services.is_empty() {
        imported.leave_out(
            format!("blocked services {}", services.join(", ")),
            "`grapevine blocklist add` takes lists for them",
        );
    }
    let by_list = "it queries a service of AdGuard; `grapevine blocklist add` takes lists of such names";
    for (is_on, what, why) in [
        (is_on(&moved("safe_search")["enabled"]) || is_on(&dns["safesearch_enabled"]), "safe search", by_list),
        (is_on(moved("parental_enabled")), "parental control", by_list),
        (is_on(moved("safebrowsing_enabled")), "safe browsing", by_list),
        (
            texts(&dns["disallowed_clients"]).next().is_some(),
            "disallowed clients",
            "only clients in resolver.allow are answered",
        ),
        (is_on(&root["dhcp"]["enabled"]), "the DHCP server", "nodes have no DHCP server: use the router or Kea"),
        (
            is_on(&root["tls"]["enabled"]),
            "encryption for clients",
            "each node has a certificate of its own: dns.tls in its file",
        ),
        (
            items(&root["users"]).next().is_some(),
            "the users",
            "`grapevine token add` creates tokens for the console and API",
        ),
    ] {
        if is_on {
            imported.leave_out(what, why);
        }
    }
}

fn lists(filters: &Value, allow: bool, imported: &mut Imported) {
    for filter in items(filters) {
        let (title, source) = (filter["name"].as_str().unwrap_or("list"), filter["url"].as_str().unwrap_or_default());
        if !is_on(&filter["enabled"]) {
            imported.leave_out(format!("list {title}"), "it is switched off there");
        } else if !source.starts_with("http://") && !source.starts_with("https://") {
            let advice =
                "it is a file of that machine; copy it to a node, and run `grapevine blocklist add NAME /PATH` there";
            imported.leave_out(format!("list {title}"), advice);
        } else {
            imported.subscribe(title, source, allow, Vec::new());
        }
    }
}

/// Imports a custom filtering rule. It is parsed like a line of a list, but becomes a rule that users can see.
fn rule(line: &str, imported: &mut Imported) {
    if line.starts_with(['!', '#']) {
        return;
    }
    let (is_allowed, pattern) = line.strip_prefix("@@").map_or((false, line), |rest| (true, rest));
    let mut words = line.split_whitespace();
    if let Some(address) = words.next().and_then(|word| word.parse::<IpAddr>().ok()) {
        let is_blocked = address.is_unspecified() || address.is_loopback();
        // A hosts file begins with the names of the machine itself.
        let names = words.take_while(|word| !word.starts_with('#')).filter(|name| !is_blocked || name.contains('.'));
        names
            .for_each(|name| if is_blocked { imported.answer(name, BLOCKED) } else { imported.address(name, address) });
        return;
    }
    if pattern.starts_with('/') && pattern.ends_with('/') {
        return imported.decide(line, pattern, is_allowed);
    }
    let (pattern, options) = pattern.split_once('$').unwrap_or((pattern, ""));
    if !matches!(options, "" | "important") {
        return imported.leave_out(line, "a rule here has no options; a blocklist can have such rules");
    }
    let name = pattern.trim_end_matches(['^', '|']);
    match name.strip_prefix("||") {
        Some(below) => match below.strip_prefix("*.") {
            Some(parent) if !parent.contains('*') => {
                imported.decide(line, &format!("/\\.{}$/", parent.replace('.', "\\.")), is_allowed)
            }
            _ => imported.decide(line, below, is_allowed),
        },
        None if name.contains('*') => imported.decide(line, name.trim_start_matches('|'), is_allowed),
        // The name alone, and nothing below it.
        None => imported.answer(name.trim_start_matches('|'), if is_allowed { REAL_ANSWER } else { BLOCKED }),
    }
}

fn rewrite(entry: &Value, imported: &mut Imported) {
    let (name, to) = (entry["domain"].as_str().unwrap_or_default(), entry["answer"].as_str().unwrap_or_default());
    if entry["enabled"].as_bool() == Some(false) {
        imported.leave_out(format!("the answer {to} for {name}"), "it is switched off there");
    } else {
        answer(name, to, imported);
    }
}

/// Imports a DNS rewrite: an address, another name, or `A` and `AAAA` for the real addresses.
fn answer(name: &str, to: &str, imported: &mut Imported) {
    match (to, to.parse::<IpAddr>(), to.parse::<Name>()) {
        ("A" | "AAAA", ..) => {
            imported.answer(name, REAL_ANSWER);
            match name.strip_prefix("*.") {
                Some(domain) => drop(imported.forwarded.insert(domain.to_owned())),
                None => imported.excepted.extend(name.parse::<Name>()),
            }
        }
        (_, Ok(address), _) => imported.address(name, address),
        (_, _, Ok(target)) if !target.is_root() => imported.answer(name, &format!("CNAME {target}")),
        _ => imported.leave_out(format!("the answer {to:?} for {name:?}"), "a name gets an address or another name"),
    }
}

/// A client with different rules becomes its own group.
fn client(client: &Value, imported: &mut Imported) {
    let name = client["name"].as_str().unwrap_or("client");
    let is_member = |id: &&str| network(id).is_some() || id.parse::<HardwareAddress>().is_ok();
    let (addresses, others): (Vec<&str>, Vec<&str>) = texts(&client["ids"]).partition(is_member);
    for hardware in addresses.iter().filter_map(|id| id.parse::<HardwareAddress>().ok()) {
        imported.device(&hardware.to_string(), name);
    }
    let has_own = client["use_global_settings"].as_bool() == Some(false);
    let is_exempt = has_own && client["filtering_enabled"].as_bool() == Some(false);
    if texts(&client["upstreams"]).next().is_some() {
        imported.leave_out(format!("the upstreams of {name}"), "all clients have the same ones");
    }
    if !is_exempt {
        return;
    }
    for id in others {
        imported.leave_out(
            format!("{id} of {name}"),
            "a group has devices, addresses and networks: `grapevine device list` shows its address",
        );
    }
    if !addresses.is_empty() {
        let known = imported.groups.iter().map(|group| group.name.clone()).collect();
        let add = addresses.into_iter().map(str::to_owned).collect();
        let (name, exempt) = (short_name(name, "client", &known), Some(true));
        imported.groups.push(GroupRequest { name, clients: None, add, remove: Vec::new(), exempt });
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::features::settings::ChangeSetting;

    const CONFIG: &str = r#"
http: { address: 0.0.0.0:80 }
users: [{ name: admin, password: $2a$10$x }]
dns:
  bind_hosts: [0.0.0.0]
  upstream_dns:
    - '# the usual ones'
    - 192.0.2.53
    - tls://dns.example.net
    - https://dns.example.net/dns-query
    - quic://dns.example.net
    - '[/corp.example/2.0.192.in-addr.arpa/]192.0.2.7 192.0.2.8:5353'
    - '[/lan/]#'
    - tls://unknown.example
  blocked_hosts: [version.bind, id.server, hostname.bind]
  allowed_clients: []
  aaaa_disabled: true
  enable_dnssec: false
tls: { enabled: false }
filters:
  - { enabled: true, url: https://lists.example/filter_1.txt, name: AdGuard DNS filter, id: 1 }
  - { enabled: true, url: https://lists.example/filter_2.txt, name: AdGuard DNS filter, id: 2 }
  - { enabled: false, url: https://lists.example/3.txt, name: Old, id: 3 }
  - { enabled: true, url: /opt/rules.txt, name: Own, id: 4 }
whitelist_filters:
  - { enabled: true, url: https://lists.example/allow.txt, name: "Работа", id: 5 }
user_rules:
  - '! a remark'
  - '||ads.example^'
  - '@@||good.example^$important'
  - '|exact.example^'
  - plain.example
  - '/^ads[0-9]+\.example$/'
  - '0.0.0.0 hosts.example'
  - '127.0.0.1 localhost'
  - '192.0.2.9 nas.lan printer.lan'
  - '||tv.example^$client=192.0.2.5'
dhcp: { enabled: true }
clients:
  persistent:
    - { name: Work laptop, ids: [192.0.2.5, aa:bb:cc:dd:ee:ff], use_global_settings: false, filtering_enabled: false }
    - { name: Phone, ids: [192.0.2.6], use_global_settings: true }
filtering:
  blocking_mode: null_ip
  rewrites:
    - { domain: '*.dev.lan', answer: 192.0.2.10 }
    - { domain: www.dev.lan, answer: web.example }
    - { domain: real.dev.lan, answer: A }
    - { domain: www.dev.lan, answer: 192.0.2.11 }
  safe_search: { enabled: true }
schema_version: 29
"#;

    fn imported(text: &str) -> Result<Imported, ImportError> {
        read(text, &|name| (name == "dns.example.net").then(|| [192, 0, 2, 99].into()))
    }

    #[test]
    fn everything_in_a_configuration_is_taken_over_or_named() {
        let imported = imported(CONFIG).expect("it is one");
        let add = |key: &str, elements: &[&str]| ChangeSetting {
            add: elements.iter().map(|it| (*it).to_owned()).collect(),
            ..ChangeSetting::of(key)
        };
        let set =
            |key: &str, value: &str| ChangeSetting { value: Some(vec![value.to_owned()]), ..ChangeSetting::of(key) };
        let upstreams =
            ["192.0.2.53", "tls://192.0.2.99#dns.example.net", "https://192.0.2.99/dns-query#dns.example.net"];
        let routes = ["corp.example.=192.0.2.7,192.0.2.8:5353", "2.0.192.in-addr.arpa.=192.0.2.7,192.0.2.8:5353"];
        assert_eq!(
            imported.settings,
            [
                add("resolver.upstreams", &upstreams),
                add("resolver.routes", &routes),
                add("resolver.allow", &PRIVATE_NETWORKS),
                set("resolver.no-ipv6", "true"),
                set("resolver.blocked", "0.0.0.0,::"),
            ]
        );
        let lists: Vec<(&str, bool)> = imported.lists.iter().map(|list| (&list.name[..], list.allow)).collect();
        assert_eq!(lists, [("adguard-dns-filter", false), ("adguard-dns-filter-2", false), ("list", true)]);
        assert_eq!(imported.block, ["ads.example", "/^ads[0-9]+\\.example$/"]);
        assert_eq!(imported.allow, ["good.example"]);
        assert_eq!(
            (imported.groups.len(), &imported.groups[0].add[..]),
            (1, &["192.0.2.5", "aa:bb:cc:dd:ee:ff"].map(str::to_owned)[..])
        );
        let names = imported.names.iter().map(|(name, answers)| format!("{name} {}", answers.join(" ")));
        let expected = [
            "*.dev.lan. A 192.0.2.10",
            "exact.example. CNAME .",
            "hosts.example. CNAME .",
            "nas.lan. A 192.0.2.9",
            "plain.example. CNAME .",
            "printer.lan. A 192.0.2.9",
            "real.dev.lan. CNAME rpz-passthru.",
            "www.dev.lan. CNAME web.example.",
        ];
        assert_eq!(names.collect::<BTreeSet<_>>(), expected.map(str::to_owned).into());
        let left_out: Vec<&str> = imported.left_out.iter().map(|(what, _)| &what[..]).collect();
        let expected = [
            "quic://dns.example.net",
            "[/lan/]#",
            "tls://unknown.example",
            "safe search",
            "the DHCP server",
            "the users",
            "list Old",
            "list Own",
            "||tv.example^$client=192.0.2.5",
            "the answer A 192.0.2.11 for www.dev.lan",
        ];
        assert_eq!(left_out, expected);
    }

    #[test]
    fn other_files_are_refused_and_old_versions_understood() {
        for wrong in [
            "",
            "- a",
            "a: b",
            "dns: 7\nschema_version: 3",
            "\0",
            "{",
            "dns: {}\n",
            "$ORIGIN example.\n@ SOA a b 1 2 3 4 5",
        ] {
            assert!(
                imported(wrong).is_err_and(|problem| problem.to_string().starts_with("it is not an AdGuardHome.yaml")),
                "{wrong:?}"
            );
        }
        let old = "dns:\n  rewrites: [{ domain: a.lan, answer: '::1' }]\n  blocked_services: [tv]\nclients: []\nschema_version: 14\n";
        let imported = imported(old).expect("it is one");
        assert_eq!((imported.names.len(), imported.left_out.len()), (1, 1));
    }
}
