//! The types of settings: how each is read and written, and the description of valid values.

use std::fmt::Display;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

use grapevine_answering::answer::BlockedReply;
use grapevine_configuration::policy::TimeZone;
use grapevine_configuration::secondary::{NotifyMode, SecondaryAddress};
use grapevine_dns::net::{Nat64Prefix, network, unmapped};
use grapevine_dns::zone::Name;
use grapevine_io::query_store::ClientDetail;
use grapevine_io::resolver::{UpstreamAddress, UpstreamOrder, ValidationMode};
use grapevine_io::serve::CollectorAddress;
use grapevine_node::node::WaitFor;
use ipnet::IpNet;
use tracing_subscriber::EnvFilter;

use super::{Seed, system_resolvers};

/// The TOML type of a value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ValueKind {
    Text,
    Number,
    Switch,
}

impl ValueKind {
    pub(super) fn name(self) -> &'static str {
        match self {
            ValueKind::Text => "a string",
            ValueKind::Number => "an integer",
            ValueKind::Switch => "true or false",
        }
    }
}

/// A value of one setting.
pub(super) trait SettingValue: Sized + Clone {
    /// Its type in the file.
    const KIND: ValueKind = ValueKind::Text;
    /// A description of valid values, to follow "is not".
    const WANTED: &str;

    /// The same with the bounds of a type that has them as parameters.
    fn wanted() -> String {
        Self::WANTED.to_owned()
    }

    /// Whether a value of this type in the file can be valid.
    fn accepts(kind: ValueKind) -> bool {
        kind == Self::KIND
    }

    /// The type in which this value is written.
    fn kind(&self) -> ValueKind {
        Self::KIND
    }

    /// Reads the value. `None` if it is invalid.
    fn parse(text: &str) -> Option<Self>;

    /// A suggested replacement for this invalid value, which may be in another program's syntax.
    fn advice(_text: &str) -> Option<String> {
        None
    }

    /// Writes it in the form that [`SettingValue::parse`] reads.
    fn show(&self) -> String;

    /// The same value from a file in this directory. Only paths depend on it.
    fn within(self, _directory: &Path) -> Self {
        self
    }
}

/// A value whose text `FromStr` reads and `Display` writes.
trait TextValue: FromStr + Display + Clone {
    /// See [`SettingValue::KIND`].
    const KIND: ValueKind = ValueKind::Text;
    /// See [`SettingValue::WANTED`].
    const WANTED: &str;
}

impl<T: TextValue> SettingValue for T {
    const KIND: ValueKind = <T as TextValue>::KIND;
    const WANTED: &str = <T as TextValue>::WANTED;

    fn parse(text: &str) -> Option<T> {
        text.parse().ok()
    }

    fn show(&self) -> String {
        self.to_string()
    }
}

impl TextValue for SocketAddr {
    const WANTED: &str = "an address with a port, such as 192.0.2.1:53 or [2001:db8::1]:53";
}

impl TextValue for IpAddr {
    const WANTED: &str = "an address without a port, such as 192.0.2.53 or 2001:db8::53";
}

impl TextValue for Seed {
    const WANTED: &str = "a member's name or address, with its gossip port if that is not 7946, such as ns1.example.net or 192.0.2.1:7946";
}

impl TextValue for TimeZone {
    const WANTED: &str = "a time zone, such as Europe/Berlin or America/New_York";
}

impl TextValue for Nat64Prefix {
    const WANTED: &str =
        "the network of a translator, such as 64:ff9b::/96, with a prefix of 32, 40, 48, 56, 64 or 96 bits";
}

impl TextValue for Name {
    const WANTED: &str = "a domain name, such as corp.example";
}

impl TextValue for CollectorAddress {
    const WANTED: &str =
        "the path of a socket, such as /run/dnstap.sock, or an address with a port, such as 192.0.2.1:6000";
}

impl TextValue for SecondaryAddress {
    const WANTED: &str = "a secondary's address, with its port if that is not 53, such as 192.0.2.7 or [2001:db8::7]:5353, and with the \
            name of its TSIG key if it needs one, such as 192.0.2.7#xfr";
}

/// Settings that are one of several words.
macro_rules! words {
    ($($type:ident: $wanted:literal { $($word:literal => $value:ident),+ })+) => {$(
        impl SettingValue for $type {
            const WANTED: &str = $wanted;

            fn parse(text: &str) -> Option<$type> {
                match text {
                    $($word => Some($type::$value),)+
                    _ => None,
                }
            }

            fn show(&self) -> String {
                match self { $($type::$value => $word,)+ }.to_owned()
            }
        }
    )+};
}

words! {
    WaitFor: "all, quorum or local" { "all" => All, "quorum" => Quorum, "local" => Local }
    UpstreamOrder: "fastest or given" { "fastest" => Fastest, "given" => Given }
    ClientDetail: "whole, networks or none" { "whole" => Whole, "networks" => Networks, "none" => None }
    NotifyMode: "yes, explicit or no" { "yes" => Yes, "explicit" => Explicit, "no" => No }
    LogFormat: "text or json" { "text" => Text, "json" => Json }
}

impl SettingValue for ValidationMode {
    const WANTED: &str = "auto, true or false";

    fn accepts(kind: ValueKind) -> bool {
        kind != ValueKind::Number
    }

    fn kind(&self) -> ValueKind {
        if matches!(self, ValidationMode::Off | ValidationMode::Always) { ValueKind::Switch } else { ValueKind::Text }
    }

    fn parse(text: &str) -> Option<ValidationMode> {
        [ValidationMode::Auto, ValidationMode::Always, ValidationMode::Off].into_iter().find(|it| it.show() == text)
    }

    fn show(&self) -> String {
        match self {
            ValidationMode::Auto | ValidationMode::Unset => "auto",
            ValidationMode::Always => "true",
            ValidationMode::Off => "false",
        }
        .to_owned()
    }
}

/// The name of a node or a cluster: one label, so that it can be part of a domain name, a file name and a log line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Label(pub String);

impl SettingValue for Label {
    const WANTED: &str = "a label: 1 to 63 letters, digits, hyphens and underscores, such as ns1";

    fn parse(text: &str) -> Option<Label> {
        let fits = (1..=63).contains(&text.len())
            && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
            && !text.starts_with('-')
            && !text.ends_with('-');
        fits.then(|| Label(text.to_owned()))
    }

    fn show(&self) -> String {
        self.0.clone()
    }
}

impl SettingValue for PathBuf {
    const WANTED: &str = "a path";

    fn parse(text: &str) -> Option<PathBuf> {
        (!text.is_empty()).then(|| PathBuf::from(text))
    }

    fn show(&self) -> String {
        self.to_string_lossy().into_owned()
    }

    fn within(self, directory: &Path) -> PathBuf {
        directory.join(self)
    }
}

impl SettingValue for IpNet {
    const WANTED: &str = "a network or an address, such as 192.0.2.0/24 or 2001:db8::1";

    fn parse(text: &str) -> Option<IpNet> {
        let network = network(text)?;
        // 192.0.2.1/24 can mean two things, so it is an error.
        (network == network.trunc()).then(|| unmapped(network))
    }

    fn advice(text: &str) -> Option<String> {
        if text.contains([',', ';']) {
            return Some("each network is a value of its own".to_owned());
        }
        // Some programs write the netmask.
        let with_mask = || {
            let (address, mask) = text.split_once(['/', ' '])?;
            IpNet::with_netmask(address.parse().ok()?, mask.trim().parse().ok()?).ok()
        };
        network(text).or_else(with_mask).map(|network| format!("for the whole network write {}", network.trunc()))
    }

    fn show(&self) -> String {
        self.to_string()
    }
}

/// An HTTP URL to which file names can be appended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct DirectoryUrl(pub(super) String);

impl SettingValue for DirectoryUrl {
    const WANTED: &str = "the URL of a directory without parameters, such as https://lists.example.net/assets";

    fn parse(text: &str) -> Option<DirectoryUrl> {
        let url = grapevine_configuration::blocking::checked_source(text).ok()?;
        (url.starts_with("http") && !url.contains(['?', '#']))
            .then(|| DirectoryUrl(url.trim_end_matches('/').to_owned()))
    }

    fn show(&self) -> String {
        self.0.clone()
    }
}

impl TextValue for bool {
    const KIND: ValueKind = ValueKind::Switch;
    const WANTED: &str = "true or false";
}

/// One or several upstream resolvers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum NamedUpstream {
    /// Those in `/etc/resolv.conf`.
    System,
    /// This one.
    One(UpstreamAddress),
}

impl NamedUpstream {
    /// The one that stands for full recursion.
    pub(super) fn root() -> NamedUpstream {
        NamedUpstream::One("root".parse().expect("it is such a word"))
    }

    /// The resolvers that it stands for. Those in `own` are this node itself, and are left out of the system's.
    pub(super) fn resolvers(&self, own: &[SocketAddr]) -> Vec<UpstreamAddress> {
        match self {
            NamedUpstream::One(upstream) => vec![upstream.clone()],
            NamedUpstream::System => system_resolvers::read(own),
        }
    }
}

impl SettingValue for NamedUpstream {
    const WANTED: &str = "a resolver's address or host name, such as 192.0.2.53, [2001:db8::53]:5353, \
         tls://192.0.2.53#dns.example.net or https://192.0.2.53/dns-query#dns.example.net, or system, or root";

    fn parse(text: &str) -> Option<NamedUpstream> {
        if text == "system" { Some(NamedUpstream::System) } else { text.parse().ok().map(NamedUpstream::One) }
    }

    fn advice(text: &str) -> Option<String> {
        upstream_advice(text)
    }

    fn show(&self) -> String {
        match self {
            NamedUpstream::System => "system".to_owned(),
            NamedUpstream::One(upstream) => upstream.to_string(),
        }
    }
}

/// A suggested replacement for an upstream in another program's syntax.
pub(super) fn upstream_advice(text: &str) -> Option<String> {
    if text.contains(',') {
        return Some("each resolver is a value of its own".to_owned());
    }
    // As in dnsmasq, Unbound and BIND.
    let parts = ["#", "@", " port "].into_iter().find_map(|mark| text.split_once(mark));
    if let Some((address, port)) = parts
        && let (Ok(address), Ok(port)) = (address.parse::<IpAddr>(), port.trim().parse::<u16>())
    {
        return Some(format!("write {}", SocketAddr::new(address, port)));
    }
    let (scheme, rest) = text.split_once("://").or_else(|| text.split_once(':')).unwrap_or(("", text));
    let end = rest.find(['/', ':', '#', '@']).unwrap_or(rest.len());
    let (host, path) = rest.split_at(end);
    let is_name =
        host.contains('.') && !host.contains('*') && host.parse::<IpAddr>().is_err() && host.parse::<Name>().is_ok();
    let form = match scheme {
        "tls" | "tcp-tls" | "dot" => format!("tls://{host}"),
        "https" | "doh" => format!("https://{host}{path}"),
        "" if host.contains(char::is_alphabetic) => format!("{host}:PORT"),
        _ => return None,
    };
    is_name.then(|| format!("write {form}"))
}

impl SettingValue for BlockedReply {
    const WANTED: &str = "nxdomain, nodata, refused, or an address such as 0.0.0.0 or 192.0.2.1,2001:db8::1";

    fn parse(text: &str) -> Option<BlockedReply> {
        match text {
            "nxdomain" => return Some(BlockedReply::NoName),
            "nodata" => return Some(BlockedReply::NoData),
            "refused" => return Some(BlockedReply::Refused),
            _ => {}
        }
        let (mut v4, mut v6) = (None, None);
        for address in text.split(',') {
            let is_first = match address.trim().parse().ok()? {
                IpAddr::V4(address) => v4.replace(address).is_none(),
                IpAddr::V6(address) => v6.replace(address).is_none(),
            };
            is_first.then_some(())?;
        }
        // The unspecified IPv4 address prevents connections, so IPv6 gets its equivalent.
        let v6 = v6.or(v4.filter(Ipv4Addr::is_unspecified).map(|_| Ipv6Addr::UNSPECIFIED));
        Some(BlockedReply::Addresses { v4, v6 })
    }

    fn show(&self) -> String {
        match self {
            BlockedReply::NoName => "nxdomain".to_owned(),
            BlockedReply::NoData => "nodata".to_owned(),
            BlockedReply::Refused => "refused".to_owned(),
            BlockedReply::Addresses { v4, v6 } => {
                let both = [v4.map(IpAddr::from), v6.map(IpAddr::from)];
                both.into_iter().flatten().map(|address| address.to_string()).collect::<Vec<_>>().join(",")
            }
        }
    }
}

/// A number within bounds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Number<const LEAST: u32, const MOST: u32>(pub u32);

impl<const LEAST: u32, const MOST: u32> SettingValue for Number<LEAST, MOST> {
    const KIND: ValueKind = ValueKind::Number;
    const WANTED: &str = "a number";

    fn wanted() -> String {
        format!("{} from {LEAST} to {MOST}", Self::WANTED)
    }

    fn parse(text: &str) -> Option<Self> {
        text.parse().ok().filter(|number| (LEAST..=MOST).contains(number)).map(Number)
    }

    fn show(&self) -> String {
        self.0.to_string()
    }
}

impl SettingValue for Duration {
    const WANTED: &str = "a time from 100ms to 1h, such as 10s";

    fn parse(text: &str) -> Option<Duration> {
        let time = humantime::parse_duration(text).ok()?;
        (Duration::from_millis(100)..=Duration::from_hours(1)).contains(&time).then_some(time)
    }

    fn show(&self) -> String {
        humantime::format_duration(*self).to_string()
    }
}

/// How long something is kept.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Age<const LEAST_S: u64>(pub Duration);

impl<const LEAST_S: u64> SettingValue for Age<LEAST_S> {
    const WANTED: &str = "a time";

    fn wanted() -> String {
        let least = humantime::format_duration(Duration::from_secs(LEAST_S));
        format!("{} from {least} to 100years, such as 90d", Self::WANTED)
    }

    fn parse(text: &str) -> Option<Self> {
        let time = humantime::parse_duration(text).ok()?;
        (Duration::from_secs(LEAST_S)..=Duration::from_hours(24 * 366 * 100)).contains(&time).then_some(Age(time))
    }

    fn show(&self) -> String {
        // Days are clearer than the months and years of humantime.
        match (self.0.as_secs() / 86_400, self.0.as_secs() % 86_400, self.0.subsec_nanos()) {
            (days @ 1.., 0, 0) => format!("{days}d"),
            _ => humantime::format_duration(self.0).to_string(),
        }
    }
}

/// How long queries are kept, or zero if none are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct QueryAge(pub Duration);

impl SettingValue for QueryAge {
    const WANTED: &str = "a time from 1h to 100years, such as 90d, or off";

    fn parse(text: &str) -> Option<QueryAge> {
        let is_off = matches!(text, "off" | "0" | "0s" | "none");
        if is_off { Some(QueryAge(Duration::ZERO)) } else { Age::<3600>::parse(text).map(|age| QueryAge(age.0)) }
    }

    fn show(&self) -> String {
        if self.0.is_zero() { "off".to_owned() } else { Age::<3600>(self.0).show() }
    }
}

/// How long queries are kept with this value of the setting. `None` if it is no valid one.
pub fn query_age(text: &str) -> Option<Duration> {
    QueryAge::parse(text).map(|age| age.0)
}

/// A number of bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Size(pub u64);

const SIZE_UNITS: [(&str, u32); 4] = [("KiB", 10), ("MiB", 20), ("GiB", 30), ("TiB", 40)];

impl SettingValue for Size {
    const WANTED: &str = "a size from 1MiB to 1024TiB, such as 256MiB";

    fn parse(text: &str) -> Option<Size> {
        let (digits, shift) = SIZE_UNITS.iter().find_map(|(unit, shift)| Some((text.strip_suffix(unit)?, *shift)))?;
        let number: u64 = digits.trim().parse().ok()?;
        let bytes = number.checked_mul(1 << shift)?;
        (1 << 20..=1 << 50).contains(&bytes).then_some(Size(bytes))
    }

    fn show(&self) -> String {
        let (unit, shift) = SIZE_UNITS
            .iter()
            .rev()
            .find(|(_, shift)| self.0.is_multiple_of(1 << shift))
            .expect("sizes are parsed in units of KiB or larger");
        format!("{}{unit}", self.0 >> shift)
    }
}

/// The content of the log: a level, or a filter by module.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct LogFilter(pub String);

impl SettingValue for LogFilter {
    const WANTED: &str =
        "error, warn, info, debug or trace, or a filter by module such as info,grapevine::gossip=debug";

    fn parse(text: &str) -> Option<LogFilter> {
        // The filter treats any other word as the name of a module, and then logs nothing.
        let level = |word: &str| matches!(word, "error" | "warn" | "info" | "debug" | "trace" | "off");
        let words = text.split(',').all(|part| level(part) || part.contains('='));
        (words && EnvFilter::try_new(text).is_ok()).then(|| LogFilter(text.to_owned()))
    }

    fn show(&self) -> String {
        self.0.clone()
    }
}

/// The format of log lines.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LogFormat {
    /// Human-readable text.
    Text,
    /// One JSON object per line.
    Json,
}
