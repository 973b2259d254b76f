//! Reads the configuration of dnsmasq. Pi-hole uses the same syntax.

use std::net::IpAddr;

use super::imported::{Imported, Include, IncludeError, PRIVATE_NETWORKS, server};
use crate::net::{HardwareAddress, network};
use crate::text::plural;
use crate::zone::Name;

/// The maximum include depth.
const MAX_DEPTH: usize = 8;

/// Options about the machine and the process of dnsmasq, and those that nodes set automatically.
const OF_MACHINE: &str = "port user group interface except-interface listen-address bind-interfaces bind-dynamic pid-file \
    keep-in-foreground no-daemon log-queries log-facility log-debug log-async log-dhcp quiet-dhcp quiet-dhcp6 quiet-ra quiet-tftp \
    cache-size local-ttl neg-ttl max-ttl max-cache-ttl min-cache-ttl auth-ttl dns-forward-max edns-packet-max min-port max-port \
    query-port no-negcache no-poll clear-on-reload no-ident all-servers localise-queries fast-dns-retry use-stale-cache \
    no-round-robin local-service bogus-priv proxy-dnssec trust-anchor dnssec-no-timecheck dnssec-timestamp dnssec-check-unsigned \
    selfmx localmx filterwin2k resolv-file no-resolv hostsdir conf-script enable-dbus enable-ubus read-ethers leasefile-ro \
    dhcp-leasefile dhcp-script script-on-renewal expand-hosts no-hosts domain strip-mac strip-subnet no-0x20-encode \
    port-limit max-tcp-connections";

/// The options that change how other lines are read, and the counts so far.
#[derive(Default)]
struct Reader {
    /// The domain of single-label names.
    domain: Option<String>,
    expands_hosts: bool,
    has_general: bool,
    has_no_system: bool,
    dhcp: Vec<String>,
    depth: usize,
}

/// Reads the configuration of a whole server.
pub(super) fn read(text: &str, include: Include<'_>) -> Option<Imported> {
    let known = |line: &str| {
        let key = line.split('=').next().unwrap_or_default().trim();
        let others = "server local address rev-server host-record cname ptr-record mx-host srv-host txt-record caa-record \
            dhcp-range dhcp-host dhcp-option conf-file conf-dir addn-hosts domain-needed dnssec filter-AAAA stop-dns-rebind \
            rebind-domain-ok rebind-localhost-ok strict-order add-mac add-subnet servers-file";
        OF_MACHINE.split_whitespace().chain(others.split_whitespace()).any(|known| known == key)
    };
    let lines = || text.lines().map(without_remark).filter(|line| !line.is_empty());
    if !lines().any(known) || lines().filter(|line| !known(line)).count() > lines().count() / 2 {
        return None;
    }
    let mut imported = Imported::default();
    let mut reader = Reader::default();
    reader.lines(text, include, &mut imported);
    match (reader.has_general, reader.has_no_system) {
        (true, _) => {}
        (false, false) => imported.add_to("resolver.upstreams", vec!["system".to_owned()]),
        (false, true) => imported.leave_out(
            "no-resolv without a server",
            "nodes without an upstream answer only local names; `grapevine settings add resolver.upstreams root` needs no other server",
        ),
    }
    // dnsmasq answers the networks of its machine.
    imported.add_to("resolver.allow", PRIVATE_NETWORKS.map(str::to_owned).to_vec());
    Some(imported)
}

/// Adds lines to an import in progress.
pub(super) fn add(text: &str, domain: Option<&str>, imported: &mut Imported) {
    let mut include = |file: &str| Err(IncludeError::NotInBackup(file.to_owned()));
    let mut reader = Reader { domain: domain.map(str::to_owned), ..Reader::default() };
    reader.lines(text, &mut include, imported);
}

fn without_remark(line: &str) -> &str {
    let is_remark =
        |(at, letter): (usize, char)| letter == '#' && (at == 0 || line[..at].ends_with(char::is_whitespace));
    let end = line.char_indices().find(|place| is_remark(*place)).map_or(line.len(), |(at, _)| at);
    line[..end].trim()
}

impl Reader {
    fn lines(&mut self, text: &str, include: Include<'_>, imported: &mut Imported) {
        let options = || {
            let lines = text.lines().map(without_remark).filter(|line| !line.is_empty());
            lines.map(|line| line.split_once('=').map_or((line, ""), |(key, value)| (key.trim(), value.trim())))
        };
        // The order of lines does not matter.
        for (key, value) in options() {
            match key {
                "domain" => self.domain = value.split(',').next().filter(|domain| *domain != "#").map(str::to_owned),
                "expand-hosts" => self.expands_hosts = true,
                "no-resolv" | "resolv-file" => self.has_no_system = true,
                _ => {}
            }
        }
        let (mut of_machine, before) = (Vec::new(), self.dhcp.len());
        for (key, value) in options() {
            if OF_MACHINE.split_whitespace().any(|known| known == key) {
                of_machine.push(key);
            } else {
                self.option(key, value, include, imported);
            }
        }
        imported.leave_to_nodes(of_machine);
        if self.dhcp.len() > before {
            let what = format!("the DHCP server ({})", plural(self.dhcp.len() - before, "line"));
            imported.leave_out(
                what,
                "nodes have no DHCP server: keep dnsmasq for that, with port=0, or use the router or Kea",
            );
        }
    }

    fn option(&mut self, key: &str, value: &str, include: Include<'_>, imported: &mut Imported) {
        let line = if value.is_empty() { key.to_owned() } else { format!("{key}={value}") };
        let parts: Vec<&str> = value.split(',').map(str::trim).collect();
        match key {
            "server" | "local" => self.server(&line, value, imported),
            "address" => address(&line, value, imported),
            "rev-server" => {
                match (parts.first().and_then(|it| network(it)), parts.get(1).and_then(|it| upstream(it))) {
                    (Some(network), Some(server)) => {
                        imported.add_to("resolver.routes", vec![format!("{}={server}", network.trunc())]);
                    }
                    _ => imported.leave_out(line, "it has no network and server"),
                }
            }
            "host-record" => self.host_record(&line, &parts, imported),
            "cname" => {
                let parts: Vec<&str> = parts.into_iter().filter(|part| part.parse::<u32>().is_err()).collect();
                match parts.split_last() {
                    Some((target, aliases)) if !aliases.is_empty() => match target.parse::<Name>() {
                        Ok(target) => {
                            aliases.iter().for_each(|alias| imported.answer(alias, &format!("CNAME {target}")))
                        }
                        Err(_) => imported.leave_out(line, "its target is not a name"),
                    },
                    _ => imported.leave_out(line, "it has no target"),
                }
            }
            "ptr-record" | "mx-host" | "srv-host" | "txt-record" | "caa-record" => match record(key, &parts) {
                Some((name, data)) => imported.answer(name, &data),
                None => imported.leave_out(line, "it is an incomplete record"),
            },
            "dhcp-host" => self.dhcp_host(&line, &parts, imported),
            "domain-needed" => imported.set("resolver.domain-needed", "true"),
            "dnssec" => imported.set("resolver.validate", "true"),
            "filter-AAAA" => imported.set("resolver.no-ipv6", "true"),
            "strict-order" => imported.set("resolver.order", "given"),
            "stop-dns-rebind" => imported.set("resolver.no-rebinding", "true"),
            "rebind-domain-ok" => {
                let domains = value.split('/').filter(|domain| !domain.is_empty()).map(str::to_owned).collect();
                imported.add_to("resolver.private-domains", domains);
            }
            "conf-file" | "conf-dir" | "addn-hosts" | "servers-file" if self.depth < MAX_DEPTH => {
                match include(&line) {
                    Ok(texts) if key == "addn-hosts" => {
                        let domain = self.domain.clone().filter(|_| self.expands_hosts);
                        texts.iter().for_each(|text| imported.hosts(text, domain.as_deref()));
                    }
                    Ok(texts) => {
                        self.depth += 1;
                        texts.iter().for_each(|text| self.lines(text, include, imported));
                        self.depth -= 1;
                    }
                    Err(error) => imported.leave_out(line, error.to_string()),
                }
            }
            "add-mac" | "add-subnet" | "add-cpe-id" | "umbrella" => {
                imported.leave_out(line, "nodes send no client data to upstreams");
            }
            "ipset" | "nftset" | "connmark-allowlist" | "connmark-allowlist-enable" => {
                imported.leave_out(line, "nodes change no firewall");
            }
            key if key.starts_with("dhcp")
                || key.starts_with("tftp")
                || key.starts_with("pxe")
                || key == "enable-ra"
                || key == "ra-param"
                || key == "enable-tftp" =>
            {
                self.dhcp.push(line);
            }
            key if key.starts_with("auth-") => {
                imported.leave_out(line, "nodes answer everybody about the cluster's zones: `grapevine zone add`");
            }
            _ => imported.leave_out(line, "there is no such setting here"),
        }
    }

    /// `ADDRESS#PORT`, `/DOMAIN/DOMAIN/ADDRESS`, or `/DOMAIN/` for local-only names.
    fn server(&mut self, line: &str, value: &str, imported: &mut Imported) {
        let Some(rest) = value.strip_prefix('/') else {
            match upstream(value) {
                Some(server) => {
                    self.has_general = true;
                    imported.add_to("resolver.upstreams", vec![server]);
                }
                None => imported.leave_out(line, "an upstream has an address"),
            }
            return;
        };
        let (domains, server) = rest.rsplit_once('/').unwrap_or((rest, ""));
        let domains: Vec<&str> =
            domains.split('/').map(|domain| domain.trim_start_matches("*.").trim_matches('.')).collect();
        if domains.contains(&"") {
            return match server {
                "" => imported.set("resolver.domain-needed", "true"),
                _ => imported.leave_out(line, "single-label names have no upstream of their own"),
            };
        }
        match (server, upstream(server)) {
            ("", _) => {
                imported.closed.extend(domains.iter().copied().map(str::to_owned));
                imported.local_only.extend(domains.iter().copied().map(str::to_owned));
            }
            ("#", _) => {
                imported.forwarded.extend(domains.iter().copied().map(str::to_owned));
                imported.leave_out(
                    line,
                    "it overrides local rules only; below a routed domain, give it a route of its own",
                );
            }
            (_, Some(server)) => {
                imported
                    .add_to("resolver.routes", domains.iter().map(|domain| format!("{domain}.={server}")).collect());
            }
            (_, None) => imported.leave_out(line, "an upstream has an address"),
        }
    }

    /// `NAME,NAME,IPV4,IPV6,TTL`
    fn host_record(&self, line: &str, parts: &[&str], imported: &mut Imported) {
        let addresses: Vec<IpAddr> = parts.iter().filter_map(|part| part.parse().ok()).collect();
        let is_name =
            |part: &&&str| part.parse::<IpAddr>().is_err() && part.parse::<u32>().is_err() && !part.is_empty();
        let names: Vec<&str> = parts.iter().filter(is_name).copied().collect();
        if addresses.is_empty() || names.is_empty() {
            return imported.leave_out(line, "it has no name and address");
        }
        addresses.into_iter().for_each(|address| imported.machine(address, &names));
    }

    /// A device with a fixed address or name. dnsmasq also resolves its name.
    fn dhcp_host(&mut self, line: &str, parts: &[&str], imported: &mut Imported) {
        let hardware: Vec<String> =
            parts.iter().filter_map(|part| part.parse::<HardwareAddress>().ok()).map(|it| it.to_string()).collect();
        let bare = |part: &&str| part.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>().ok();
        let addresses: Vec<IpAddr> = parts.iter().filter_map(bare).collect();
        let is_time =
            |part: &str| part == "infinite" || part.trim_end_matches(['s', 'm', 'h', 'd', 'w']).parse::<u32>().is_ok();
        let is_name = |part: &&&str| {
            !part.is_empty()
                && !part.contains([':', '*', '['])
                && part.parse::<IpAddr>().is_err()
                && !is_time(part)
                && **part != "ignore"
        };
        if let Some(name) = parts.iter().find(is_name) {
            hardware.iter().for_each(|hardware| imported.device(hardware, name));
            let whole = self.domain.as_ref().filter(|_| !name.contains('.')).map(|domain| format!("{name}.{domain}"));
            let names: Vec<&str> = whole.as_deref().into_iter().chain([*name]).collect();
            addresses.into_iter().for_each(|address| imported.machine(address, &names));
        }
        self.dhcp.push(line.to_owned());
    }
}

/// `/DOMAIN/DOMAIN/ADDRESS`; without an address, the names do not exist, and `#` means 0.0.0.0.
fn address(line: &str, value: &str, imported: &mut Imported) {
    let (domains, to) = value.strip_prefix('/').and_then(|rest| rest.rsplit_once('/')).unwrap_or_default();
    if domains.is_empty() || domains == "#" {
        return imported.leave_out(line, "it is for all names; `grapevine block` takes domains");
    }
    for domain in domains.split('/').map(|domain| domain.trim_start_matches("*.").trim_matches('.')) {
        match (to, to.parse::<IpAddr>()) {
            ("", _) => drop(imported.closed.insert(domain.to_owned())),
            ("#", _) => ["A 0.0.0.0", "AAAA ::"].iter().for_each(|data| imported.domain(domain, data)),
            (_, Ok(IpAddr::V4(ip))) => imported.domain(domain, &format!("A {ip}")),
            (_, Ok(IpAddr::V6(ip))) => imported.domain(domain, &format!("AAAA {ip}")),
            _ => imported.leave_out(line, "it has no address"),
        }
    }
}

/// A record of another type: its name, and its type with the data.
fn record<'p>(key: &str, parts: &[&'p str]) -> Option<(&'p str, String)> {
    let (name, rest) = parts.split_first()?;
    let number = |at: usize, usual: u16| rest.get(at).map_or(Some(usual), |part| part.parse::<u16>().ok());
    let target = |at: usize| rest.get(at).and_then(|part| part.parse::<Name>().ok());
    let data = match key {
        "ptr-record" => format!("PTR {}", target(0)?),
        "mx-host" => format!("MX {} {}", number(1, 1)?, target(0)?),
        "srv-host" => format!("SRV {} {} {} {}", number(2, 0)?, number(3, 0)?, number(1, 1)?, target(0)?),
        "caa-record" => format!("CAA {} {} {}", rest.first()?, rest.get(1)?, quoted(rest.get(2)?)),
        _ => format!("TXT {}", rest.iter().map(|part| quoted(part)).collect::<Vec<_>>().join(" ")),
    };
    (!rest.is_empty()).then_some((name, data))
}

/// Quotes a string for a zone file.
fn quoted(text: &str) -> String {
    format!("\"{}\"", text.trim_matches('"').replace('\\', "\\\\").replace('"', "\\\""))
}

/// `ADDRESS#PORT@INTERFACE`
fn upstream(text: &str) -> Option<String> {
    server(text.split('@').next().unwrap_or_default(), '#')
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONFIG: &str = "\
# a remark
port=53
domain-needed
bogus-priv
no-resolv
server=192.0.2.53
server=2001:db8::53#5353@eth0
server=/corp.example/10.in-addr.arpa/192.0.2.7
local=/lan/
rev-server=192.168.7.0/24,192.168.7.1
address=/ads.example/
address=/null.example/#
address=/dev.lan/192.0.2.10 # behind it
host-record=nas.lan,nas,192.0.2.9,2001:db8::9
cname=files.lan,nas.lan
mx-host=lan,nas.lan,10
txt-record=lan,\"v=spf1 -all\"
srv-host=_sip._tcp.lan,nas.lan,5060
dhcp-range=192.0.2.100,192.0.2.200,12h
dhcp-host=00:00:5e:00:53:01,192.0.2.31,kitchen,infinite
domain=home.example
addn-hosts=/etc/more
conf-file=/etc/missing
ipset=/x/y
strange=1
";

    #[test]
    fn each_line_of_dnsmasq_is_taken_over_or_named() {
        let mut include = |line: &str| match line {
            "addn-hosts=/etc/more" => Ok(vec!["127.0.0.1 localhost\n192.0.2.40 tv tv.lan\n".to_owned()]),
            other => Err(IncludeError::NotInBackup(other.to_owned())),
        };
        let mut imported = read(CONFIG, &mut include).expect("it is one");
        imported.settle();
        let settings: Vec<String> = imported
            .settings
            .iter()
            .map(|it| format!("{} {}", it.key, it.value.as_ref().unwrap_or(&it.add).join(" ")))
            .collect();
        assert_eq!(
            settings[..3],
            [
                "resolver.domain-needed true",
                "resolver.upstreams 192.0.2.53 [2001:db8::53]:5353",
                "resolver.routes corp.example.=192.0.2.7 10.in-addr.arpa.=192.0.2.7 192.168.7.0/24=192.168.7.1",
            ]
        );
        let answers =
            |name: &str| imported.names.get(&name.parse::<Name>().expect("a name")).map(|data| data.join("; "));
        for (name, expected) in [
            ("lan", Some("MX 10 nas.lan.; TXT \"v=spf1 -all\"")),
            ("*.lan", Some("CNAME .")),
            ("x.ads.example", None),
            ("*.ads.example", Some("CNAME .")),
            ("null.example", Some("A 0.0.0.0; AAAA ::")),
            ("dev.lan", Some("A 192.0.2.10")),
            ("nas", Some("A 192.0.2.9; AAAA 2001:db8::9")),
            ("9.2.0.192.in-addr.arpa", Some("PTR nas.lan.")),
            ("_sip._tcp.lan", Some("SRV 0 0 5060 nas.lan.")),
            ("kitchen.home.example", Some("A 192.0.2.31")),
            ("tv.lan", Some("A 192.0.2.40")),
            ("localhost", None),
        ] {
            assert_eq!(answers(name).as_deref(), expected, "{name}");
        }
        assert_eq!((&imported.devices[0].device[..], &imported.devices[0].name[..]), ("00:00:5e:00:53:01", "kitchen"));
        let left_out: Vec<&str> =
            imported.left_out.iter().map(|(what, _)| what.split(' ').next().unwrap_or_default()).collect();
        for expected in ["conf-file=/etc/missing", "ipset=/x/y", "strange=1", "the"] {
            assert!(left_out.contains(&expected), "{expected}: {left_out:?}");
        }
        assert!(["", "hello", "a=b\nc=d", "zone \"x\" { }"].iter().all(|text| read(text, &mut include).is_none()));
    }

    #[test]
    fn an_alias_for_another_local_name_has_its_addresses() {
        let mut imported = Imported::default();
        add(
            "cname=files.lan,nas.lan\nhost-record=nas.lan,192.0.2.9\ncname=a.lan,b.lan\ncname=b.lan,a.lan\n",
            None,
            &mut imported,
        );
        let changes = format!("{:?}", imported.changes(None));
        assert!(changes.contains("files.lan.imported. A 192.0.2.9"), "{changes}");
    }
}
