//! Generates configurations from the options in unbound.conf(5).

use std::net::SocketAddr;
use std::path::Path;

use super::config::{ADDRESSES, Config, NAMES};
use crate::support::stock::StockProgram;

const SWITCHES: [&str; 13] = [
    "cache-min-ttl: 900",
    "cache-max-ttl: 200",
    "private-address: 10.0.0.0/8",
    "private-address: 127.0.0.0/8",
    "prefetch: yes verbosity: 1",
    "module-config: \"dns64 iterator\"",
    "dns64-prefix: 2001:db8:64::/96",
    "access-control: 127.0.0.8/29 refuse",
    "access-control: 127.0.0.9 allow",
    "access-control: 0.0.0.0/0 refuse",
    "log-queries: yes",
    "minimal-responses:\n  no",
    "hide-version: yes",
];
/// Options that fewer configurations get, because some hide the effect of most other lines.
const RARE_SWITCHES: [&str; 14] = [
    "dns64-synthall: yes",
    "dns64-ignore-aaaa: a.example",
    "unblock-lan-zones: yes",
    "insecure-lan-zones: yes",
    "private-address: 2001:2::/48",
    "private-address: ::ffff:0:0/96",
    "access-control: 127.0.0.10 refuse_non_local",
    "access-control: 127.0.0.0/8 allow_snoop",
    "domain-insecure: lan",
    "serve-expired: yes",
    "cache-max-negative-ttl: 5",
    "qname-minimisation: no",
    "local-zone: \"test.\" nodefault",
    "local-zone: \"home.arpa.\" transparent",
];
const ZONE_TYPES: [&str; 13] = [
    "noview",
    "static",
    "static",
    "transparent",
    "typetransparent",
    "inform",
    "refuse",
    "always_refuse",
    "always_nxdomain",
    "always_nodata",
    "always_null",
    "always_transparent",
    "redirect",
];

/// Starts Unbound with `main.conf`. The options for this machine are in a file that is not imported.
pub(crate) fn start(directory: &Path, at: SocketAddr) -> StockProgram {
    let options = format!(
        "server:\ninterface: {}@{}\ndirectory: {directory:?}\nusername: \"\"\nchroot: \"\"\n\
         pidfile: \"\"\nuse-syslog: no\n\
        do-not-query-localhost: no\nmodule-config: iterator\nremote-control:\n\
        control-enable: no\ninclude-toplevel: main.conf\n",
        at.ip(),
        at.port()
    );
    std::fs::write(directory.join("machine"), options).expect("the directory is ours");
    StockProgram::start("unbound", directory, &["-d", "-c", "machine"], &[])
}

pub(super) fn generate(config: &mut Config) {
    let (port, pattern) = (config.port("."), config.directory.join("parts/*.conf"));
    config.add("main.conf", &format!("include-toplevel: {pattern:?}"));
    config.add("parts/root.conf", &format!("forward-zone:\n  name: \".\"\n  forward-addr: 127.0.0.1@{port}"));
    for switch in config.some(&SWITCHES, 5).into_iter().chain(config.some(&RARE_SWITCHES, 15)) {
        config.add("main.conf", &format!("server:\n  {switch}"));
    }
    // Unbound refuses data below the apex of a redirect zone. So only one subtree can have such zones, and it has no other data.
    let redirected = config.pick(&["a.lan", "b.example", "example", "none"]);
    for _ in 0..=config.below(10) {
        let file = config.pick(&["main.conf", "main.conf", "parts/a.conf", "parts/b.conf.bak"]);
        let lines = if config.below(4) == 0 { rare_clause(config, redirected) } else { clause(config, redirected) };
        config.add(file, &lines);
    }
}

fn clause(config: &mut Config, redirected: &str) -> String {
    let (domain, address, dot, ttl) =
        (config.pick(&NAMES), config.pick(&ADDRESSES), config.pick(&["", "."]), config.pick(&["", "IN ", "500 IN "]));
    let (may_have_data, kind) = (!domain.ends_with(&format!(".{redirected}")), config.pick(&ZONE_TYPES));
    let has_zone = config.has(&format!("local-zone: \"{domain}\""));
    let statement = match config.below(15) {
        0..=2 => {
            // A second clause for the name has other servers.
            let key = if config.has(&format!("name: {domain}")) { "arpa" } else { domain };
            let [first, second] = [(); 2].map(|()| config.port(key));
            return format!(
                "forward-zone:\n  name: {domain}{dot}\n  forward-addr: 127.0.0.1@{first} # note\n  \
                 forward-addr: 127.0.0.1@{second}"
            );
        }
        3 if !config.has("nodefault") => format!(
            "local-zone: 10.in-addr.arpa. nodefault\nforward-zone: name: 10.in-addr.arpa. forward-addr: 127.0.0.1@{}",
            config.port("arpa")
        ),
        4..=7 if !has_zone && domain == redirected => format!(
            "local-zone: \"{domain}\" redirect\n  local-data: \"{domain} A {}\"",
            config.pick(&["10.0.0.2", "0.0.0.0"])
        ),
        4..=7 if !has_zone && kind != "redirect" => format!("local-zone: \"{domain}\" {kind}"),
        8..=10 if may_have_data => {
            format!("local-data: \"{domain}{dot} {ttl}{} {address}\"", if address.contains(':') { "AAAA" } else { "A" })
        }
        11 if may_have_data => {
            format!("local-data: '{domain}{dot} {ttl}{}'", config.pick(&["TXT \"a  b # c\"", "MX 10 mail.example"]))
        }
        12 if !domain.ends_with(redirected) && !config.has("CNAME") => {
            format!("local-data: \"alias.{domain} CNAME {}{dot}\"", config.pick(&NAMES))
        }
        13 => format!("local-data-ptr: \"{address} {domain}\""),
        _ => format!("private-domain: {domain}"),
    };
    format!("server:\n  {statement}")
}

/// Other spellings of the same options, less common record types, and the zones that Unbound has by default.
fn rare_clause(config: &mut Config, redirected: &str) -> String {
    let (domain, special) = (config.pick(&NAMES), config.pick(&["home.arpa", "test", "10.in-addr.arpa"]));
    let may_have_data = !domain.ends_with(redirected);
    let statement = match config.below(8) {
        0 if !config.has(&format!("name: {special}")) => {
            return format!("forward-zone:\n  name: {special}\n  forward-addr: 127.0.0.1@{}", config.port("arpa"));
        }
        1 if may_have_data => format!("local-data: \"{}. 1h in a 10.0.0.2\"", domain.to_ascii_uppercase()),
        2 if may_have_data => {
            let data = ["CAA 0 issue \"ca.example\"", "HTTPS 1 .", "NS ns.example", "SOA a. b. 1 2 3 4 5"];
            format!("local-data: '{domain} {}'", config.pick(&data))
        }
        3 if may_have_data => format!("local-data: \"*.{domain} A 10.0.0.2\""),
        4 => "local-data: \"_s._tcp.lan SRV 1 2 389 a.lan\"".to_owned(),
        5 => format!("local-data: \"www.{} A 10.0.0.2\"", config.pick(&["home.arpa", "test"])),
        6 => format!("local-data-ptr: \"{} 500 {domain}.\"", config.pick(&ADDRESSES)),
        _ => format!("private-domain: \"{domain}.\""),
    };
    format!("server: {statement}")
}
