//! The cluster settings that an import wants, and the conversions that several products share.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use grapevine_dns::net::{Nat64Prefix, network, reverse_zones, unmapped};
use grapevine_dns::text::shell_word;
use grapevine_dns::zone::Name;
use grapevine_io::resolver::UpstreamAddress;
use ipnet::IpNet;

use super::imported::{Imported, at_or_above};
use super::report::OptionId;

pub(super) const PRIVATE_NETWORKS: [&str; 7] =
    ["127.0.0.0/8", "::1/128", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7", "fe80::/10"];
const DAY_S: u32 = 86_400;
/// The retention for a program that writes its queries to a log file.
pub(super) const LOG_FILE_AGE: Duration = Duration::from_hours(7 * 24);
/// The upstream of a route that ends a route above it.
pub(super) const DEFAULT_UPSTREAMS: &str = "default";

/// The wanted settings, each with the option that it comes from.
#[derive(Debug, Default)]
pub(super) struct WantedSettings {
    pub(super) values: BTreeMap<&'static str, (String, OptionId)>,
    pub(super) lists: BTreeMap<&'static str, Vec<(String, OptionId)>>,
    /// By [`route_key`].
    pub(super) routes: BTreeMap<String, WantedRoute>,
    /// The old program's default upstream. It applies only if the cluster has none either.
    pub(super) default_upstream: Option<(&'static str, OptionId)>,
    /// The option that limits the resolver to certain clients.
    pub(super) access_limit: Option<OptionId>,
    /// The options that stand for all private networks. Any denied network comes before them.
    pub(super) broad_access: BTreeSet<OptionId>,
}

#[derive(Clone, Debug)]
pub(super) struct WantedRoute {
    /// The domain or network.
    pub(super) part: String,
    pub(super) upstreams: Vec<String>,
    pub(super) option: OptionId,
}

/// Equal for a network and its reverse zone.
pub(super) fn route_key(part: &str) -> String {
    match network(part).map(reverse_zones).as_deref() {
        Some([zone]) => zone.to_string(),
        _ => part.to_owned(),
    }
}

impl Imported {
    pub(super) fn set(&mut self, key: &'static str, value: impl ToString) {
        self.settings.values.insert(key, (value.to_string(), self.report.current));
    }

    /// Reports a difference at the option that a setting comes from, if the import has that setting.
    pub(super) fn note_setting(&mut self, key: &str, reason: &str) {
        if let Some((_, option)) = self.settings.values.get(key) {
            self.report.at(*option).note(reason);
        }
    }

    /// Whether a name or a domain above it has a route.
    pub(super) fn is_routed(&self, name: &Name) -> bool {
        at_or_above(name).any(|domain| self.settings.routes.contains_key(&domain.to_string()))
    }

    /// Turns a setting on if the option is on.
    pub(super) fn enable(&mut self, key: &'static str, option: Option<bool>) {
        if option == Some(true) {
            self.set(key, true);
        }
    }

    pub(super) fn add_to(&mut self, key: &'static str, elements: impl IntoIterator<Item = impl ToString>) {
        let list = self.settings.lists.entry(key).or_default();
        list.extend(elements.into_iter().map(|it| (it.to_string(), self.report.current)));
    }

    /// Checks an upstream in Grapevine's syntax, and returns its canonical form.
    pub(super) fn upstream(&mut self, text: &str) -> Option<String> {
        let Ok(upstream) = text.parse::<UpstreamAddress>() else {
            self.report.lose_part(
                text,
                "an upstream needs an address or a full host name; add it with `grapevine settings add`",
            );
            return None;
        };
        if upstream.socket.ip().is_loopback() {
            self.report
                .note("an upstream on loopback must run on every node; otherwise use its address in the network");
        }
        Some(upstream.to_string())
    }

    /// For a program that forwards special-use names. Only an upstream in the user's network can know them.
    pub(super) fn note_special_use(&mut self) {
        let upstreams = self.settings.lists.get("resolver.upstreams").into_iter().flatten();
        let mut private = upstreams.filter(|(it, _)| it.parse().is_ok_and(|it: UpstreamAddress| it.is_private()));
        if let Some((upstream, option)) = private.next() {
            self.report.at(*option).note(format!(
                "special-use domains such as home.arpa and test are forwarded only by a route; if this upstream has \
                 such names, run `grapevine settings add resolver.routes {}`",
                shell_word(&format!("home.arpa={upstream}"))
            ));
        }
    }

    /// Adds upstreams to the route of a domain or network.
    pub(super) fn route(&mut self, part: &impl ToString, upstreams: impl IntoIterator<Item = String>) {
        let (part, option) = (part.to_string(), self.report.current);
        for upstream in upstreams {
            let route = self.settings.routes.entry(route_key(&part)).or_insert_with(|| WantedRoute {
                part: part.clone(),
                upstreams: Vec::new(),
                option,
            });
            if upstream == DEFAULT_UPSTREAMS {
                route.upstreams.clear();
            }
            if !route.upstreams.iter().any(|known| *known == upstream || known == DEFAULT_UPSTREAMS) {
                route.upstreams.push(upstream);
            }
        }
    }

    pub(super) fn default_upstream(&mut self, upstream: &'static str) {
        self.settings.default_upstream = Some((upstream, self.report.begin_key("the default upstream")));
    }

    /// Parses a network of clients, or reports it.
    pub(super) fn client_network(&mut self, text: &str) -> Option<IpNet> {
        let found = network(text.trim_matches(['[', ']'])).map(|network| unmapped(network).trunc());
        if found.is_none() {
            self.report.lose_part(
                text,
                "only addresses and networks work here; `grapevine device list` shows those of devices",
            );
        }
        found
    }

    /// Allows the private networks and those of the nodes' interfaces.
    pub(super) fn allow_private(&mut self) {
        self.add_to("resolver.allow", PRIVATE_NETWORKS);
        self.settings.broad_access.insert(self.report.current);
        self.set("resolver.allow-local", true);
    }

    /// For a server that answered all clients. Its listeners or a firewall protected it, and those of the nodes differ.
    pub(super) fn allow_everybody(&mut self) {
        self.allow_private();
        self.report.note(
            "the old server answered any client that reached it; nodes answer private networks and those of their \
            interfaces. Add others to the setting resolver.allow",
        );
    }

    /// Imports an access list in which the longest prefix decides. Other clients are refused, except on loopback.
    pub(super) fn access_list(&mut self, entries: &BTreeMap<IpNet, (bool, OptionId)>) {
        self.settings.access_limit = entries.values().map(|(_, option)| *option).min();
        for (network, (is_allowed, option)) in entries {
            self.report.at(*option);
            match (is_allowed, network.prefix_len()) {
                (true, 0) => {
                    self.allow_everybody();
                    self.settings.access_limit = None;
                }
                (true, _) => self.add_to("resolver.allow", [network]),
                (false, 0) if !entries.iter().any(|(it, (is_allowed, _))| *is_allowed && it.prefix_len() == 0) => {}
                (false, _) => self.add_to("resolver.deny", [network]),
            }
        }
    }

    /// Enables DNS64.
    pub(super) fn dns64(&mut self, prefix: &str) {
        self.set("resolver.dns64", prefix);
        if prefix.parse().is_ok_and(|prefix: Nat64Prefix| prefix.embed(Ipv4Addr::new(10, 0, 0, 1)).is_none()) {
            self.report.note(
                "private IPv4 addresses are not translated into the well-known prefix (RFC 6052 §3.1); \
                 set resolver.dns64 to a prefix of your own for them",
            );
        }
    }

    /// Sets `resolver.min-ttl` or `resolver.max-ttl`. Zero means no limit.
    pub(super) fn ttl_limit(&mut self, key: &'static str, seconds: Option<u32>) {
        let Some(seconds) = seconds.filter(|seconds| *seconds > 0) else { return };
        if seconds > DAY_S {
            self.report.note("nodes cache answers for at most a day");
        }
        self.set(key, seconds.min(DAY_S));
    }

    /// Sets the retention of the query log. Zero turns it off.
    pub(super) fn query_log(&mut self, age: Duration, is_on_disk: bool) {
        let keep = match age.as_secs().div_ceil(3600) {
            0 => "off".to_owned(),
            hours @ 1..24 => format!("{hours}h"),
            hours => format!("{}d", hours.div_ceil(24)),
        };
        self.set("queries.keep", keep);
        self.enable("queries.disk", Some(is_on_disk && !age.is_zero()));
    }

    /// Limits each network of these prefix lengths to `count` queries in `seconds`.
    pub(super) fn rate_limit(&mut self, count: u32, seconds: u32, (ipv4, ipv6): (u32, u32)) {
        /// A limit for a longer time permits bursts, such as that of a web page. So one second gets the share of this many.
        const BURST_S: u32 = 6;
        if count == 0 || seconds == 0 {
            return;
        }
        let rate = count.saturating_mul(BURST_S.min(seconds)).div_ceil(seconds).min(100_000);
        self.set("dns.rrl.rate", rate);
        self.set("dns.rrl.window", "1s");
        self.set("dns.rrl.ipv4-prefix", ipv4);
        self.set("dns.rrl.ipv6-prefix", ipv6);
        self.report.note(format!(
            "the rate limit becomes {rate} UDP responses per second, also for the cluster's zones; TCP and clients \
            with DNS cookies are exempt. See dns.rrl.rate"
        ));
    }

    /// Parses a domain, or reports it. It can have letters outside ASCII.
    pub(super) fn domain_name(&mut self, text: &str) -> Option<Name> {
        let ascii = if text.is_ascii() { Some(text.to_owned()) } else { idna::domain_to_ascii(text).ok() };
        let is_plain = |text: &String| text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_./".contains(&byte));
        let name = ascii.filter(is_plain).and_then(|text| text.parse().ok());
        if name.is_none() {
            self.report.lose(format!("{text:?} is not a domain name; correct it and repeat the import"));
        }
        name
    }
}

/// Converts `HOST` with an optional port after `mark` to Grapevine's syntax. dnsmasq has `#`, and Unbound `@`.
pub(super) fn endpoint(text: &str, mark: char) -> String {
    let (host, port) = text.split_once(mark).map_or((text, String::new()), |(host, port)| (host, format!(":{port}")));
    if matches!(host.parse(), Ok(IpAddr::V6(_))) { format!("[{host}]{port}") } else { format!("{host}{port}") }
}

/// Whether a DS record is that of a key of the public root zone, which nodes have built in.
pub(super) fn is_public_root_key(record: &str) -> bool {
    record.starts_with(". ") && record.split_whitespace().any(|tag| matches!(tag, "19036" | "20326" | "38696"))
}
