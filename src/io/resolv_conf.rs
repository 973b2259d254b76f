//! Reads `/etc/resolv.conf` (resolv.conf(5)). Like the C library, it skips what it does not understand.

use std::net::{IpAddr, SocketAddr, SocketAddrV6};

/// The file. Other programs replace it when the machine changes to another network.
const FILE: &str = "/etc/resolv.conf";
/// The port of DNS. The file cannot name another one.
const DNS_PORT: u16 = 53;

/// The configuration of the system's resolver.
#[derive(Debug, Default)]
pub struct SystemResolver {
    /// Its servers, each once.
    pub servers: Vec<SocketAddr>,
    /// The search domains.
    pub search: Vec<String>,
    /// The options, such as `timeout:1`.
    pub options: Vec<String>,
}

impl SystemResolver {
    /// Reads the file. One that cannot be read counts as empty.
    pub fn read() -> SystemResolver {
        let index = |interface: &str| {
            let path = format!("/sys/class/net/{interface}/ifindex");
            interface.parse().ok().or_else(|| std::fs::read_to_string(path).ok()?.trim().parse().ok())
        };
        SystemResolver::parse(&String::from_utf8_lossy(&std::fs::read(FILE).unwrap_or_default()), index)
    }

    /// `index` returns the number of an interface.
    fn parse(text: &str, index: impl Fn(&str) -> Option<u32>) -> SystemResolver {
        let mut found = SystemResolver::default();
        for line in text.lines() {
            let mut words = line.split(['#', ';']).next().unwrap_or_default().split_whitespace();
            match words.next().unwrap_or_default().to_ascii_lowercase().as_str() {
                "nameserver" => {
                    let server = words.next().and_then(|word| server(word, &index));
                    found.servers.extend(server.filter(|server| !found.servers.contains(server)));
                }
                "domain" | "search" => found.search = words.map(str::to_owned).collect(),
                "options" => found.options.extend(words.map(str::to_owned)),
                _ => {}
            }
        }
        found
    }
}

fn server(word: &str, index: impl Fn(&str) -> Option<u32>) -> Option<SocketAddr> {
    let (address, interface) = word.split_once('%').map_or((word, None), |(address, name)| (address, index(name)));
    match address.parse().ok().filter(|ip: &IpAddr| !ip.is_unspecified())? {
        IpAddr::V6(ip) => Some(SocketAddrV6::new(ip, DNS_PORT, 0, interface.unwrap_or(0)).into()),
        ip => Some(SocketAddr::new(ip, DNS_PORT)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_form_of_the_file_is_read() {
        let text = "# nameserver 192.0.2.66\r\n; nameserver 192.0.2.67\r\ndomain old.example\r\n\
            nameserver\t192.0.2.1 \r\n  NameServer 192.0.2.2 # the second\nnameserver 192.0.2.1\nnameserver\nnameserver x\n\
            nameservers 192.0.2.68\nnameserver fe80::1%eth0\nnameserver 2001:db8::1\noptions edns0\nsearch a.example b ; c";
        let found = SystemResolver::parse(text, |name| (name == "eth0").then_some(3));
        let servers = Vec::from_iter(found.servers.iter().map(ToString::to_string));
        assert_eq!(servers, ["192.0.2.1:53", "192.0.2.2:53", "[fe80::1%3]:53", "[2001:db8::1]:53"]);
        assert_eq!([found.search.join(" "), found.options.join(" ")], ["a.example b", "edns0"]);
        assert_eq!(SystemResolver::parse("search corp.example\n", |_| None).servers, []);
    }
}
