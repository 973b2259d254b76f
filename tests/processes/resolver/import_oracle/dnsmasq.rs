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

/// Options that fewer configurations get, because some hide the effect of most other lines.
const RARE_SWITCHES: [&str; 18] = [
    "filter-A",
    "filter-rr=TXT",
    "filter-rr=AAAA,MX",
    "filterwin2k",
    "no-negcache",
    "neg-ttl=20",
    "max-cache-ttl=250",
    "localmx",
    "selfmx",
    "mx-target=mail.example",
    "domain=lan,10.0.0.0/24,local",
    "domain=b.lan,10.0.0.2,10.0.0.9",
    "synth-domain=b.example,10.0.0.0/24,ip-",
    "localise-queries",
    "local-service",
    "add-subnet=24,56",
    "address=/#/198.19.0.1",
    "no-round-robin",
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
         addn-hosts={directory}/more-hosts\nconf-file={directory}/included"
        ),
    );
    config.add("more-hosts", "127.0.0.1 localhost");
    config.add("included", "# This file is read twice.");
    config.add("parts/a.conf", &format!("conf-file={directory}/included"));
    for switch in config.some(&SWITCHES, 5).into_iter().chain(config.some(&RARE_SWITCHES, 25)) {
        config.add("main.conf", switch);
    }
    for _ in 0..=config.below(10) {
        let (file, comment) = (
            config.pick(&["main.conf", "main.conf", "included", "parts/a.conf", "parts/b.conf.bak", "parts/c.conf~"]),
            config.pick(&["", "", " # note"]),
        );
        let line = if config.below(4) == 0 { rare_rule(config) } else { rule(config) };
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

/// Other spellings of the same options, and the less common record types.
fn rare_rule(config: &mut Config) -> String {
    let ([domain, other], address) = ([(); 2].map(|()| config.pick(&NAMES)), config.pick(&ADDRESSES));
    let (upper, port) = (domain.to_ascii_uppercase(), config.port(domain));
    match config.below(15) {
        0 => format!("server=/{}{domain}/127.0.0.1#{port}", config.pick(&[".", "*.", "*"])),
        1 => format!("server = /{upper}./127.0.0.1#{port}@127.0.0.1"),
        2 => format!("local=/{domain}/127.0.0.1#{port}"),
        3 => format!("local=/{upper}/{other}./"),
        4 => format!("address=/{upper}./{address}"),
        5 => format!("address=/*{domain}/{address}"),
        6 if !config.has("host-record=") => format!("host-record={upper},printer,10.0.0.2,fd00::1"),
        7 if !config.has("cname=") => format!("cname=alias.{domain},printer.lan,{other}\ncname=alias.x,alias.{domain}"),
        8 => format!("caa-record={domain},0,issue,ca.example"),
        9 => format!("naptr-record={domain},10,20,s,SIP+D2U,,sip.example"),
        10 => format!("dns-rr={domain},65,00:01:00"),
        11 => format!("{}={domain}", config.pick(&["txt-record", "mx-host"])),
        12 => format!("rev-server=fd00::/16,127.0.0.1#{}", config.port("arpa")),
        13 if !config.has("dhcp-host") => format!("dhcp-host=00:00:5e:00:53:01,printer,10.0.0.{}", 1 + config.below(2)),
        _ => {
            config.add("more-hosts", &format!("{address}\t{upper}. {other} # printer"));
            String::new()
        }
    }
}
