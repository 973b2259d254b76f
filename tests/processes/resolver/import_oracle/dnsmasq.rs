//! Generates configurations from the options in dnsmasq(8).

use std::net::SocketAddr;
use std::path::Path;

use super::config::{ADDRESSES, Config, NAMES};
use crate::support::stock::StockProgram;

const SWITCHES: [&str; 17] = [
    "domain-needed",
    "bogus-priv",
    "expand-hosts",
    "domain=lan",
    "domain=a.example,10.0.1.0/24",
    "strict-order",
    "all-servers",
    "stop-dns-rebind",
    "rebind-localhost-ok",
    "filter-AAAA",
    "local-ttl=120",
    "min-cache-ttl=900",
    "max-ttl=200",
    "cache-size=1000",
    "log-queries",
    "bogus-nxdomain=10.9.9.9",
    "alias=10.9.9.9,10.8.8.8",
];

pub(super) fn start(directory: &Path, at: SocketAddr) -> StockProgram {
    let flags =
        format!("-k -C main.conf -p {} -a {} -z -u root -g root --pid-file= --log-facility=-", at.port(), at.ip());
    StockProgram::start("dnsmasq", directory, &Vec::from_iter(flags.split(' ')), &[])
}

pub(super) fn generate(config: &mut Config) {
    let (port, filter, directory) =
        (config.port("."), config.pick(&[",*.conf", ",.bak", ""]), config.directory.display().to_string());
    config.add(
        "main.conf",
        &format!(
            "no-resolv\nno-hosts\nserver=127.0.0.1#{port}\nconf-dir={directory}/parts{filter}\n\
         addn-hosts={directory}/more-hosts"
        ),
    );
    config.add("more-hosts", "127.0.0.1 localhost");
    for switch in SWITCHES {
        if config.below(5) == 0 {
            config.add("main.conf", switch);
        }
    }
    for _ in 0..=config.below(10) {
        let (file, comment) = (
            config.pick(&["main.conf", "main.conf", "parts/a.conf", "parts/b.conf.bak", "parts/c.conf~"]),
            config.pick(&["", "", " # note"]),
        );
        let line = rule(config);
        config.add(file, &format!("{line}{comment}"));
    }
}

fn rule(config: &mut Config) -> String {
    let ([domain, other], address) = ([(); 2].map(|()| config.pick(&NAMES)), config.pick(&ADDRESSES));
    let (prefix, ttl) = (config.pick(&["", "", "", ".", "*."]), config.pick(&["", ",500"]));
    match config.below(21) {
        0..=2 => format!("server=/{domain}/127.0.0.1#{}", config.port(domain)),
        3 => format!("server=/{domain}/#"),
        4 | 5 => format!("{}=/{domain}/", config.pick(&["local", "server"])),
        6 | 7 => format!("address=/{prefix}{domain}/{address}"),
        8 => format!("address=/{domain}/{other}/{}", config.pick(&["", "#", "0.0.0.0", "127.0.0.1"])),
        9 => format!("address=/{prefix}{domain}/"),
        10 if !config.has(&format!("host-record={domain},")) => format!("host-record={domain},{address}{ttl}"),
        11 if !config.has("cname=") => format!("cname=alias.{domain},{other}{ttl}"),
        12 => format!("txt-record={domain},{}", config.pick(&["plain", "\"a,b # c\",two", r#""say \"hi\"""#])),
        13 => format!("mx-host={domain},mail.example{}", config.pick(&["", ",20"])),
        14 => format!("srv-host=_s._tcp.lan,{other}{}", config.pick(&["", ",389", ",389,1,2"])),
        15 => format!(
            "rev-server={},127.0.0.1#{}",
            config.pick(&["10.0.0.0/24", "10.0.0.0/8", "10.0.0.0/23"]),
            config.port("arpa")
        ),
        16 => format!("server=//127.0.0.1#{}", config.port("single")),
        17 => format!("rebind-domain-ok=/{domain}/"),
        18 if !config.has("ptr-record") => format!("ptr-record=7.0.0.10.in-addr.arpa,{domain}"),
        _ => {
            let (address, names) = (
                config.pick(&[address, address, "0.0.0.0", "127.0.0.1"]),
                config.pick(&[domain, "printer", "a", "printer b.lan"]),
            );
            config.add("more-hosts", &format!("{address} {names}"));
            String::new()
        }
    }
}
