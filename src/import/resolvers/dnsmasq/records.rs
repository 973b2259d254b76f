//! dnsmasq's local records: hosts files, static DHCP hosts, and the options for single records.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::ops::RangeInclusive;

use grapevine_dns::net::{HardwareAddress, network};
use grapevine_dns::zone::Name;

use super::syntax::{Line, Lines};
use crate::resolvers::imported::Imported;
use crate::resolvers::includes::Includes;
use crate::resolvers::report::{NAMES_EXIST, NO_DHCP};

/// The names that the hosts files of common systems have for the machine itself.
const USUAL_HOSTS: &str = "localhost localhost.localdomain localhost4 localhost4.localdomain4 localhost6 \
    localhost6.localdomain6 local broadcasthost 0.0.0.0 ip6-localhost ip6-loopback ip6-localnet ip6-mcastprefix \
    ip6-allnodes ip6-allrouters ip6-allhosts";

/// The options that change how records are read, wherever they stand.
pub(super) struct Records {
    /// The domains of single-label names. The first one with the address applies.
    domains: Vec<(Option<RangeInclusive<IpAddr>>, String)>,
    expands_hosts: bool,
    mx_target: String,
    pub(super) ttl: Option<u32>,
}

impl Records {
    pub(super) fn new(lines: &Lines) -> Records {
        let domain = |line: &Line| {
            let range = network(line.part(1)).map(|it| it.network()..=line.part(2).parse().unwrap_or(it.broadcast()));
            (line.part(0) != "#" && (range.is_some() || line.parts.len() == 1))
                .then(|| (range, line.part(0).to_owned()))
        };
        let mut domains = Vec::from_iter(lines.with("domain").rev().filter_map(domain));
        domains.sort_by_key(|(range, _)| range.is_none());
        let last = |key| lines.with(key).next_back().map_or("", |line| line.part(0));
        Records {
            domains,
            expands_hosts: lines.has("expand-hosts"),
            mx_target: last("mx-target").to_owned(),
            ttl: last("local-ttl").parse().ok(),
        }
    }

    /// Reads a line. Returns whether it has records.
    pub(super) fn read(&self, line: &Line, imported: &mut Imported) -> bool {
        let or = |index, default| Some(line.part(index)).filter(|part| !part.is_empty()).unwrap_or(default);
        let (mut name, quote) = (escaped(line.part(0)), |index| quoted(line.part(index)));
        let data = match line.key.as_str() {
            "host-record" | "cname" => {
                self.hosts_or_aliases(line, imported);
                return true;
            }
            "ptr-record" => format!("PTR {}", escaped(line.part(1))),
            "mx-host" if or(1, &self.mx_target).is_empty() => {
                imported.report.lose("its target is the old machine's host name; add it with `grapevine local add`");
                return true;
            }
            "mx-host" => format!("MX {} {}", or(2, "1"), or(1, &self.mx_target)),
            "srv-host" => {
                name.extend(
                    self.domain_of(None).filter(|_| name.matches('.').count() == 1).map(|domain| format!(".{domain}")),
                );
                format!("SRV {} {} {} {}", or(3, "0"), or(4, "0"), or(2, "1"), or(1, "."))
            }
            "txt-record" => format!("TXT {}", Vec::from_iter((1..line.parts.len().max(2)).map(quote)).join(" ")),
            "caa-record" => format!("CAA {} {} {}", line.part(1), line.part(2), quote(3)),
            "naptr-record" => {
                format!("NAPTR {} {} {} {} {} {}", line.part(1), line.part(2), quote(3), quote(4), quote(5), or(6, "."))
            }
            "dns-rr" => {
                let hex = line.part(2).replace([':', ' '], "");
                format!(r"TYPE{} \# {} {hex}", line.part(1), hex.len() / 2)
            }
            _ => return false,
        };
        imported.record(&name, &data, self.ttl);
        true
    }

    /// `NAME,NAME,IPV4,IPV6,TTL` or `ALIAS,ALIAS,TARGET,TTL`.
    fn hosts_or_aliases(&self, line: &Line, imported: &mut Imported) {
        if line.parts.iter().any(|part| part.starts_with("*.")) {
            imported
                .report
                .note("the wildcard applies here, but only in an auth-zone there; see `grapevine local list`");
        }
        let ttl = line.parts.iter().find_map(|part| part.parse().ok()).or(self.ttl);
        let addresses = Vec::from_iter(line.parts.iter().flat_map(|part| part.parse::<IpAddr>()));
        let is_name =
            |part: &&String| !part.is_empty() && part.parse::<IpAddr>().is_err() && part.parse::<u32>().is_err();
        match (line.key.as_str(), &Vec::from_iter(line.parts.iter().filter(is_name).cloned())[..]) {
            ("cname", [aliases @ .., target]) if !aliases.is_empty() => {
                aliases.iter().for_each(|alias| imported.record(alias, &format!("CNAME {target}"), ttl))
            }
            ("host-record", names @ [_, ..]) if !addresses.is_empty() => {
                addresses.iter().for_each(|address| imported.machine(*address, names, ttl))
            }
            _ => imported.report.lose("the record is incomplete; add it with `grapevine local add`"),
        }
    }

    /// Imports a hosts file, without the names that every machine has for itself.
    pub(super) fn hosts(&self, text: &str, imported: &mut Imported) {
        let is_usual = |name: &str| USUAL_HOSTS.split_whitespace().any(|usual| usual == name);
        for line in text.lines() {
            let mut words = line.split('#').next().unwrap_or_default().split_whitespace();
            let (first, names) = (words.next(), Vec::from_iter(words.filter(|name| !is_usual(name))));
            match first.map(str::parse::<IpAddr>) {
                None => {}
                Some(Err(_)) => imported.report.lose_part(line, "a line of a hosts file begins with an address"),
                Some(Ok(_)) if first == Some("127.0.1.1") => imported.report.lose_part(
                    line,
                    "it is the old machine's own name; add its real address with `grapevine local add`",
                ),
                Some(Ok(address)) => {
                    let domain = self.domain_of(Some(address)).filter(|_| self.expands_hosts);
                    let names = Vec::from_iter(names.into_iter().flat_map(|name| expanded(name, domain)));
                    imported.machine(address, &names, self.ttl);
                }
            }
        }
    }

    /// Imports the `dhcp-host` options and files. It runs last, because all other records take precedence.
    pub(super) fn dhcp_hosts(&self, lines: &Lines, includes: &mut Includes, imported: &mut Imported) {
        let taken = BTreeSet::from_iter(imported.names.keys().cloned());
        let mut in_files = Lines::default();
        for line in lines.with("dhcp-hostsfile").chain(lines.with("dhcp-hostsdir")) {
            for file in includes.read(line.part(0), &|_| true, imported.report.at(line.id)) {
                file.text.lines().for_each(|line| in_files.push(&format!("dhcp-host= {line}"), &imported.report));
            }
        }
        for line in lines.with("dhcp-host").chain(&in_files.all) {
            imported.report.at(line.id);
            self.dhcp_host(line, &taken, imported);
        }
    }

    /// A device with a fixed address or name. dnsmasq resolves its name while it has a lease.
    fn dhcp_host(&self, line: &Line, taken: &BTreeSet<Name>, imported: &mut Imported) {
        let is_time = |part: &str| part.trim_suffix(['s', 'm', 'h', 'd', 'w']).parse::<u32>().is_ok();
        let is_name = |part: &&String| {
            !matches!(part.as_str(), "" | "infinite" | "ignore")
                && !part.contains([':', '*', '['])
                && part.parse::<IpAddr>().is_err()
                && part.parse::<HardwareAddress>().is_err()
                && !is_time(part)
        };
        let Some(name) = line.parts.iter().find(is_name) else { return imported.report.note(NO_DHCP) };
        for hardware in line.parts.iter().flat_map(|part| part.parse::<HardwareAddress>()) {
            imported.device(&hardware, name);
        }
        // `[::56]` is only the host part of an address.
        for address in
            line.parts.iter().filter(|it| !it.starts_with("[::")).flat_map(|it| it.trim_matches(['[', ']']).parse())
        {
            let mut names = expanded(name, self.domain_of(Some(address)));
            names.retain(|name| !name.parse().is_ok_and(|name| taken.contains(&name)));
            imported.machine(address, &names, self.ttl);
        }
        imported
            .report
            .note("the name is imported, and answered even without a lease; keep the reservation in your DHCP server");
    }

    fn domain_of(&self, address: Option<IpAddr>) -> Option<&str> {
        let applies = |range: &RangeInclusive<IpAddr>| address.is_some_and(|address| range.contains(&address));
        self.domains.iter().find(|(range, _)| range.as_ref().is_none_or(applies)).map(|(_, domain)| domain.as_str())
    }
}

/// Reports the queries for local names that dnsmasq answers differently.
pub(super) fn note_differences(imported: &mut Imported) {
    for (name, answers) in &imported.names {
        let (has, is_closed) =
            (|start: &str| answers.iter().any(|data| data.starts_with(start)), imported.is_closed(name));
        let report = imported.report.at(imported.origins[name]);
        // dnsmasq forgets these types when it checks whether a name exists.
        if is_closed && !["A ", "AAAA ", "CNAME ", "TXT ", "MX ", "SRV ", "PTR ", "NAPTR "].into_iter().any(has) {
            report.note(NAMES_EXIST);
        }
        if answers.iter().all(|data| matches!(data.as_str(), "A 0.0.0.0" | "AAAA ::")) && !is_closed {
            report.note("the name is blocked for all record types; dnsmasq forwards the others");
        } else if ["A ", "AAAA ", "HTTPS "].map(has).array_windows().any(|[a, b]| a != b) && !is_closed {
            report.note(
                "A, AAAA and HTTPS records hide each other here; dnsmasq may forward the other address family \
                 and HTTPS queries. Add missing records as local names",
            );
        }
    }
    imported.note_local_differences();
}

fn expanded(name: &str, domain: Option<&str>) -> Vec<String> {
    match domain {
        Some(domain) if !name.contains('.') => vec![format!("{name}.{domain}"), name.to_owned()],
        _ => vec![name.to_owned()],
    }
}

/// A name as in a zone file. The instance names of DNS-SD have spaces and punctuation (RFC 6763 §4.1.1).
fn escaped(name: &str) -> String {
    let escape = |it: char| if " ;()\"".contains(it) { format!("\\{:03}", u32::from(it)) } else { it.to_string() };
    name.chars().map(escape).collect()
}

/// A text as character-strings of a zone file.
fn quoted(text: &str) -> String {
    let strings =
        text.as_bytes().chunks(255).map(|bytes| String::from_iter(bytes.iter().map(|byte| format!("\\{byte:03}"))));
    format!("\"{}\"", Vec::from_iter(strings).join("\" \""))
}
