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
const ZONE_TYPES: [&str; 12] = [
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
    for switch in SWITCHES {
        if config.below(5) == 0 {
            config.add("main.conf", &format!("server:\n  {switch}"));
        }
    }
    // Unbound refuses data below the apex of a redirect zone. So only one subtree can have such zones, and it has no other data.
    let redirected = config.pick(&["a.lan", "b.example", "example", "none"]);
    for _ in 0..=config.below(10) {
        let (file, lines) =
            (config.pick(&["main.conf", "main.conf", "parts/a.conf", "parts/b.conf.bak"]), clause(config, redirected));
        config.add(file, &lines);
    }
}

fn clause(config: &mut Config, redirected: &str) -> String {
    let (domain, address, dot, ttl) =
        (config.pick(&NAMES), config.pick(&ADDRESSES), config.pick(&["", "."]), config.pick(&["", "IN ", "500 IN "]));
    let (may_have_data, kind) = (!domain.ends_with(&format!(".{redirected}")), config.pick(&ZONE_TYPES));
    let has_zone = config.has(&format!("local-zone: \"{domain}\""));
    let statement = match config.below(15) {
        0..=2 if !config.has(&format!("name: {domain}")) => {
            let [first, second] = [(); 2].map(|()| config.port(domain));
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
