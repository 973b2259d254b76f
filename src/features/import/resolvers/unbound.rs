//! Reads the configuration of Unbound.

use std::collections::BTreeMap;

use super::error::ImportError;
use super::imported::{Imported, Include, LookUp, server};
use crate::net::network;
use crate::zone::Name;

/// The parts of a configuration.
const CLAUSES: &str = "server forward-zone stub-zone auth-zone view rpz remote-control python dynlib dnscrypt cachedb redis ipset \
    dnstap";
/// Options about the machine and the process, and those that nodes set automatically. A prefix matches all options that
/// begin with it.
const OF_MACHINE: &str = "verbosity interface port num-threads outgoing- incoming- ip- so- msg- rrset- edns-buffer-size \
    edns-tcp-keepalive max- stream-wait-size jostle-timeout delay-close udp- tcp- unknown-server-time-limit cache- infra- \
    do-ip4 do-ip6 do-udp do-tcp do-daemonize do-not-query- use- username directory chroot logfile log- pidfile statistics- \
    extended-statistics shm- hide- identity version nsid http- quic- target-fetch-policy harden- caps- qname-minimisation \
    aggressive-nsec unwanted-reply-threshold prefetch serve- minimal-responses disable-dnssec-lame-check root-key-sentinel \
    trust- auto-trust-anchor-file val- key-cache- neg-cache-size add-holddown del-holddown keep-missing permit-small-holddown \
    rrset-roundrobin fast- low-rtt deny-any ratelimit wait-limit discard-timeout num-queries-per-thread tls- ssl- \
    root-hints unblock-lan-zones insecure-lan-zones ede ede-serve-expired module-config zonemd- pad- dnscrypt \
    answer-cookie cookie- iter- sock-queue-timeout access-control-view interface-";

/// One clause with its lines.
#[derive(Default)]
struct Clause {
    kind: String,
    lines: Vec<(String, String)>,
}

impl Clause {
    fn all<'c>(&'c self, key: &'c str) -> impl Iterator<Item = &'c str> {
        self.lines.iter().filter(move |(known, _)| known == key).map(|(_, value)| &value[..])
    }

    /// The last line wins.
    fn one(&self, key: &str) -> Option<&str> {
        self.lines.iter().rfind(|(known, _)| known == key).map(|(_, value)| &value[..])
    }

    fn is_on(&self, key: &str) -> bool {
        self.one(key) == Some("yes")
    }
}

/// Reads the configuration of a whole server.
pub(super) fn read(text: &str, look_up: LookUp<'_>, include: Include<'_>) -> Result<Imported, ImportError> {
    let mut imported = Imported::default();
    let mut clauses = Vec::<Clause>::new();
    collect(text, include, 0, &mut clauses, &mut imported);
    if !clauses.iter().any(|clause| clause.kind == "server") {
        return Err(ImportError::NotUnbound);
    }
    let mut has_general = false;
    for clause in &clauses {
        match &clause.kind[..] {
            "server" => server_clause(clause, &mut imported),
            "forward-zone" | "stub-zone" => has_general |= forward(clause, look_up, &mut imported),
            "rpz" => policy(clause, &mut imported),
            "auth-zone" => {
                let name = clause.one("name").unwrap_or("?");
                let primary = clause.one("primary").or(clause.one("master"));
                let advice = match (primary, clause.one("zonefile")) {
                    (Some(primary), _) => format!("`grapevine zone mirror {name} {primary}` follows it"),
                    (None, Some(file)) => format!("`grapevine apply {file}` imports it"),
                    _ => "`grapevine zone mirror` adds secondary zones".to_owned(),
                };
                imported.leave_out(format!("the zone {name}"), advice);
            }
            "view" => {
                let what = format!("the view {}", clause.one("name").unwrap_or("?"));
                imported.leave_out(what, "recreate it with `grapevine view add` and `grapevine local add --view`");
            }
            kind => imported.leave_out(kind, "nodes have settings of their own for this, or need none"),
        }
    }
    if !has_general {
        imported.add_to("resolver.upstreams", vec!["root".to_owned()]);
    }
    Ok(imported)
}

/// Reads the clauses, also those in other files. Some files only have lines for the clause that includes them.
fn collect(text: &str, include: Include<'_>, depth: usize, clauses: &mut Vec<Clause>, imported: &mut Imported) {
    for line in text.lines() {
        let Some((key, value)) = option(line) else { continue };
        if matches!(&key[..], "include" | "include-toplevel") {
            match include(&value) {
                Ok(texts) if depth < 8 => {
                    texts.iter().for_each(|text| collect(text, include, depth + 1, clauses, imported));
                }
                Ok(_) => imported.leave_out(line.trim(), "files are nested too deeply"),
                Err(error) => imported.leave_out(line.trim(), error.to_string()),
            }
        } else if value.is_empty() && CLAUSES.split_whitespace().any(|known| known == key) {
            clauses.push(Clause { kind: key, lines: Vec::new() });
        } else if let Some(clause) = clauses.last_mut() {
            clause.lines.push((key, value));
        }
    }
}

/// `KEY: VALUE`, where the value can be quoted and followed by a comment.
fn option(line: &str) -> Option<(String, String)> {
    let (key, rest) =
        line.trim().split_once(':').filter(|(key, _)| !key.starts_with('#') && !key.contains(char::is_whitespace))?;
    let (mut value, mut quote) = (String::new(), None);
    for letter in rest.trim().chars() {
        match quote {
            Some(mark) if mark == letter => quote = None,
            None if letter == '#' && (value.is_empty() || value.ends_with(char::is_whitespace)) => break,
            // A text within a record keeps its marks.
            None if matches!(letter, '"' | '\'') && value.trim().is_empty() => quote = Some(letter),
            _ => value.push(letter),
        }
    }
    Some((key.to_owned(), value.trim().to_owned()))
}

fn server_clause(clause: &Clause, imported: &mut Imported) {
    let (mut allowed, mut of_machine) = (Vec::new(), Vec::new());
    let mut types = BTreeMap::new();
    for (key, value) in &clause.lines {
        let line = format!("{key}: {value}");
        let (first, rest) = value.split_once(char::is_whitespace).unwrap_or((value, ""));
        match &key[..] {
            "access-control" => match (network(first), rest.trim()) {
                (Some(network), "allow" | "allow_snoop" | "allow_setrd" | "allow_cookie") => {
                    allowed.push(network.trunc().to_string())
                }
                (Some(_), _) => imported.leave_out(line, "only clients in resolver.allow are answered"),
                (None, _) => imported.leave_out(line, "it has no network"),
            },
            "local-zone" => {
                drop(types.insert(first.trim_matches('.').to_owned(), rest.trim().trim_matches('"').to_owned()))
            }
            "local-data" | "local-data-ptr" => {}
            "private-address" => imported.set("resolver.no-rebinding", "true"),
            "private-domain" => imported.add_to("resolver.private-domains", vec![first.to_owned()]),
            "dns64-prefix" if clause.one("module-config").is_some_and(|modules| modules.contains("dns64")) => {
                imported.set("resolver.dns64", value);
            }
            "domain-insecure" => imported.leave_out(line, "names with a route in resolver.routes are not validated"),
            "send-client-subnet" | "client-subnet-zone" | "client-subnet-always-forward" => {
                imported.leave_out(line, "nodes send no client data to upstreams");
            }
            _ if OF_MACHINE
                .split_whitespace()
                .any(|known| key == known || known.ends_with('-') && key.starts_with(known)) =>
            {
                of_machine.push(&key[..]);
            }
            _ => imported.leave_out(line, "there is no such setting here"),
        }
    }
    local_data(clause, &types, imported);
    local_zones(&types, imported);
    let loopback = ["127.0.0.0/8", "::1/128"].map(str::to_owned);
    imported.add_to("resolver.allow", loopback.into_iter().chain(allowed).collect());
    let validates = clause
        .lines
        .iter()
        .any(|(key, _)| matches!(&key[..], "auto-trust-anchor-file" | "trust-anchor-file" | "trust-anchor"));
    if validates && clause.one("module-config").is_none_or(|modules| modules.contains("validator")) {
        imported.set("resolver.validate", "true");
    }
    imported.leave_to_nodes(of_machine);
}

/// Imports the `local-data` records.
fn local_data(clause: &Clause, types: &BTreeMap<String, String>, imported: &mut Imported) {
    for record in clause.all("local-data") {
        let mut words = record.split_whitespace().peekable();
        let name = words.next().unwrap_or_default().trim_end_matches('.');
        while words.peek().is_some_and(|word| word.parse::<u32>().is_ok() || word.eq_ignore_ascii_case("IN")) {
            words.next();
        }
        let data: Vec<&str> = words.collect();
        let [rtype, rest @ ..] = &data[..] else {
            imported.leave_out(format!("local-data: {record}"), "it is an incomplete record");
            continue;
        };
        let data = format!("{} {}", rtype.to_uppercase(), rest.join(" "));
        imported.answer(name, &data);
        if types.get(name).is_some_and(|kind| kind == "redirect") {
            imported.answer(&format!("*.{name}"), &data);
        }
    }
    for record in clause.all("local-data-ptr") {
        let words: Vec<&str> = record.split_whitespace().collect();
        let address = words.first().and_then(|word| word.parse().ok());
        match (address, words.last().and_then(|word| word.parse::<Name>().ok())) {
            (Some(address), Some(name)) if words.len() > 1 => {
                let reverse = crate::net::reverse_zones(std::net::IpAddr::into(address));
                reverse.iter().for_each(|reverse| imported.answer(&reverse.to_string(), &format!("PTR {name}")));
            }
            _ => imported.leave_out(format!("local-data-ptr: {record}"), "it has no address and name"),
        }
    }
}

/// Imports the `local-zone` types, which decide the answer for names without records.
fn local_zones(types: &BTreeMap<String, String>, imported: &mut Imported) {
    for (domain, kind) in types {
        match &kind[..] {
            "transparent" | "typetransparent" | "inform" => drop(imported.forwarded.insert(domain.clone())),
            "nodefault" | "redirect" | "inform_redirect" => {}
            "static" | "always_nxdomain" | "refuse" | "always_refuse" | "deny" | "always_deny" | "inform_deny"
            | "block_a" => {
                if imported.names.contains_key(&domain.parse().unwrap_or_else(|_| Name::root()))
                    && kind.starts_with("always")
                {
                    imported.names.retain(|name, _| name.to_string().trim_end_matches('.') != domain);
                }
                imported.closed.insert(domain.clone());
                imported.local_only.extend((kind == "static").then(|| domain.clone()));
            }
            "always_null" => ["A 0.0.0.0", "AAAA ::"].iter().for_each(|data| imported.domain(domain, data)),
            "always_nodata" => imported.domain(domain, "CNAME *."),
            "always_transparent" => {
                imported.domain(domain, super::imported::REAL_ANSWER);
                imported.forwarded.insert(domain.clone());
            }
            _ => imported.leave_out(format!("local-zone: {domain} {kind}"), "there is no such kind of answer here"),
        }
    }
}

/// Imports the forwarders of a domain. Returns whether they are the default ones.
fn forward(clause: &Clause, look_up: LookUp<'_>, imported: &mut Imported) -> bool {
    let is_encrypted = clause.is_on("forward-tls-upstream")
        || clause.is_on("forward-ssl-upstream")
        || clause.is_on("stub-tls-upstream");
    let mut servers = Vec::new();
    for key in ["forward-addr", "stub-addr"] {
        for address in clause.all(key) {
            let (address, name) = address.split_once('#').unwrap_or((address, ""));
            let usual =
                if is_encrypted && !address.contains('@') { format!("{address}@853") } else { address.to_owned() };
            match server(&usual, '@') {
                Some(server) if is_encrypted && name.is_empty() => servers.push(format!("tls://{server}")),
                Some(server) if is_encrypted => servers.push(format!("tls://{server}#{name}")),
                Some(server) => servers.push(server),
                None => imported.leave_out(format!("{key}: {address}"), "it is not an address"),
            }
        }
    }
    for host in ["forward-host", "stub-host"].iter().flat_map(|key| clause.all(key)) {
        match look_up(host.split(['@', '#']).next().unwrap_or_default()) {
            Some(address) => servers.push(address.to_string()),
            None => imported.leave_out(host, "its address was not found"),
        }
    }
    let domain = clause.one("name").unwrap_or(".").trim_end_matches('.').to_owned();
    if servers.is_empty() {
        imported.leave_out(format!("the forwarding of {domain:?}"), "it has no server");
        return false;
    }
    match &domain[..] {
        "" => imported.add_to("resolver.upstreams", servers),
        domain => imported.add_to("resolver.routes", vec![format!("{domain}.={}", servers.join(","))]),
    }
    domain.is_empty()
}

/// A policy zone.
fn policy(clause: &Clause, imported: &mut Imported) {
    let name = clause.one("name").unwrap_or("policy").to_owned();
    match clause.one("url") {
        Some(url) if url.starts_with("http") => imported.subscribe(&name, url, false, Vec::new()),
        _ => {
            let advice =
                "`grapevine blocklist add NAME FILE` takes its file, and `grapevine zone mirror` follows its primary";
            imported.leave_out(format!("the policy zone {name}"), advice);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::features::import::resolvers::imported::{BLOCKED, IncludeError};

    const CONFIG: &str = r#"
server:
    verbosity: 1
    interface: 0.0.0.0
    access-control: 192.0.2.0/24 allow
    access-control: 0.0.0.0/0 refuse # the others
    private-address: 10.0.0.0/8
    private-domain: "plex.direct"
    auto-trust-anchor-file: "/var/lib/unbound/root.key"
    module-config: "dns64 validator iterator"
    dns64-prefix: 64:ff9b::/96
    local-zone: "lan." static
    local-data: "nas.lan. 300 IN A 192.0.2.9"
    local-data: 'text.lan TXT "a b"'
    local-data-ptr: "192.0.2.9 nas.lan"
    local-zone: "ads.example" always_nxdomain
    local-zone: "null.example" always_null
    local-zone: "dev.example" redirect
    local-data: "dev.example A 192.0.2.10"
    strange: 7
include: "/etc/unbound/more.conf"
forward-zone:
    name: "."
    forward-tls-upstream: yes
    forward-addr: 192.0.2.53@853#dns.example.net
    forward-addr: 2001:db8::53
stub-zone:
    name: "corp.example"
    stub-addr: 192.0.2.7@5353
rpz:
    name: "rpz.example"
    url: "https://lists.example/rpz"
remote-control:
    control-enable: yes
"#;

    #[test]
    fn each_part_of_unbound_is_taken_over_or_named() {
        let mut include = |file: &str| Err(IncludeError::NotInBackup(file.to_owned()));
        let mut imported = read(CONFIG, &|_| None, &mut include).expect("it is one");
        imported.settle();
        let setting = |key: &str| {
            let found = imported.settings.iter().find(|setting| setting.key == key);
            found.map(|setting| setting.value.as_ref().unwrap_or(&setting.add).join(" "))
        };
        for (key, expected) in [
            ("resolver.upstreams", "tls://192.0.2.53:853#dns.example.net tls://[2001:db8::53]:853"),
            ("resolver.routes", "corp.example.=192.0.2.7:5353"),
            ("resolver.allow", "127.0.0.0/8 ::1/128 192.0.2.0/24"),
            ("resolver.private-domains", "plex.direct"),
            ("resolver.no-rebinding", "true"),
            ("resolver.validate", "true"),
            ("resolver.dns64", "64:ff9b::/96"),
        ] {
            assert_eq!(setting(key).as_deref(), Some(expected), "{key}");
        }
        let answers =
            |name: &str| imported.names.get(&name.parse::<Name>().expect("a name")).map(|data| data.join("; "));
        for (name, expected) in [
            ("nas.lan", "A 192.0.2.9"),
            ("text.lan", "TXT \"a b\""),
            ("*.lan", BLOCKED),
            ("9.2.0.192.in-addr.arpa", "PTR nas.lan."),
            ("*.ads.example", BLOCKED),
            ("null.example", "A 0.0.0.0; AAAA ::"),
            ("*.dev.example", "A 192.0.2.10"),
        ] {
            assert_eq!(answers(name).as_deref(), Some(expected), "{name}");
        }
        assert_eq!(imported.lists.len(), 1);
        let left_out: Vec<&str> = imported.left_out.iter().map(|(what, _)| &what[..]).collect();
        for expected in ["access-control: 0.0.0.0/0 refuse", "strange: 7", "remote-control"] {
            assert!(left_out.contains(&expected), "{expected}: {left_out:?}");
        }
        assert!(
            ["", "hello", "a: b", "forward-zone:\n name: ."]
                .iter()
                .all(|text| read(text, &|_| None, &mut include).is_err())
        );
        let alone = read("server:\n", &|_| None, &mut include).expect("it is one");
        assert_eq!(
            alone.settings.last().map(|setting| &setting.add[..]),
            Some(&["root".to_owned()][..]),
            "it asks the root"
        );
    }
}
