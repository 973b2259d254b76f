//! The probe of a health check, and its text form: `tcp:PORT`, or `http` or `https` with `:[PORT][/PATH]`, then options.

use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

/// The interval of a probe without that option.
const DEFAULT_INTERVAL: Duration = Duration::from_secs(5);
/// The permitted intervals.
const INTERVALS: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_hours(24);
/// The status codes of a working server without that option.
const DEFAULT_STATUSES: RangeInclusive<u16> = 200..=299;
/// The most bytes in a path. Web servers accept about 8 KB for the whole request line.
const MAX_PATH: usize = 2048;
/// The most bytes in a host name (RFC 1035 §2.3.4).
const MAX_HOST: usize = 253;

/// How to find out whether an address works.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Probe {
    /// The protocol.
    pub protocol: ProbeProtocol,
    /// The TCP port.
    pub port: u16,
    /// The path and the query of the request. Empty for TCP.
    pub path: String,
    /// The name for the Host header and SNI, in place of the checked name.
    pub host: Option<String>,
    /// The status codes of a working server.
    pub statuses: Vec<RangeInclusive<u16>>,
    /// The checks of the server's certificate.
    pub verify: CertificateCheck,
    /// The time between two probes by one member.
    pub interval: Duration,
}

/// The protocol of a probe.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum ProbeProtocol {
    /// Opens a connection.
    Tcp,
    /// Sends a GET request.
    Http,
    /// Sends it over TLS.
    Https,
}

/// The checks of a server's certificate.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum CertificateCheck {
    /// Any certificate is accepted.
    None,
    /// It must be within its validity period. Nodes often do not know the CA of an internal server.
    #[default]
    Expiry,
    /// It must also match the host name, and chain to a CA that the system trusts.
    Full,
}

/// Why a text is not the data of a CHECK record.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CheckSyntaxError {
    /// The first word names no probe.
    #[error("{0:?} is not a probe; write tcp:PORT, http:/PATH or https:/PATH, or with a port https:8443/PATH")]
    Probe(String),
    /// The probe is a URL with a host.
    #[error(
        "a probe has no host part, because it goes to each address of the name; write {0}:/PATH, and host=NAME if needed"
    )]
    Url(&'static str),
    /// The port is missing or invalid.
    #[error("the probe needs a port from 1 to 65535, as in tcp:443 or http:8080/healthz")]
    Port,
    /// The path is invalid.
    #[error(
        "a path begins with / and has at most {MAX_PATH} ASCII characters; percent-encode spaces and ; ( ) \" \\ # < > `"
    )]
    Path,
    /// An option is unknown.
    #[error("{0:?} is not an option of a check; there are backup=, interval=, status=, host= and verify=")]
    Option(String),
    /// An option occurs twice.
    #[error("the option {0}= occurs twice")]
    Repeated(String),
    /// An option does not apply to the protocol.
    #[error("{option}= does not apply to {protocol} probes")]
    Inapplicable {
        /// The option.
        option: String,
        /// The protocol.
        protocol: &'static str,
    },
    /// The value of an option is invalid.
    #[error("{option}= needs {expected}")]
    Value {
        /// The option.
        option: &'static str,
        /// The valid values.
        expected: &'static str,
    },
    /// `maintenance=` stands beside other words.
    #[error("maintenance=ADDRESS is a CHECK record of its own, beside the one with the probe")]
    Maintenance,
}

impl ProbeProtocol {
    /// Its name in a record.
    pub fn name(self) -> &'static str {
        match self {
            ProbeProtocol::Tcp => "tcp",
            ProbeProtocol::Http => "http",
            ProbeProtocol::Https => "https",
        }
    }

    /// The port of a probe that states none.
    pub fn default_port(self) -> Option<u16> {
        match self {
            ProbeProtocol::Tcp => None,
            ProbeProtocol::Http => Some(80),
            ProbeProtocol::Https => Some(443),
        }
    }
}

impl Probe {
    /// Parses the first word of a check, and its options as names and values.
    pub(super) fn parse(word: &str, options: &[(String, &str)]) -> Result<Probe, CheckSyntaxError> {
        let (scheme, rest) = word.split_once(':').unwrap_or((word, ""));
        let protocols = [ProbeProtocol::Tcp, ProbeProtocol::Http, ProbeProtocol::Https];
        let protocol = protocols.into_iter().find(|protocol| scheme.eq_ignore_ascii_case(protocol.name()));
        let protocol = protocol.ok_or_else(|| CheckSyntaxError::Probe(word.chars().take(40).collect()))?;
        if rest.starts_with("//") {
            return Err(CheckSyntaxError::Url(protocol.name()));
        }
        let (port, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let port = if port.is_empty() { protocol.default_port() } else { port.parse().ok().filter(|port| *port > 0) };
        let is_plain = |byte: u8| byte.is_ascii_graphic() && !b";()\"\\#<>`".contains(&byte);
        let path = match (protocol, path) {
            (ProbeProtocol::Tcp, "") => "",
            (ProbeProtocol::Tcp, _) => return Err(CheckSyntaxError::Port),
            (_, "") => "/",
            (_, path) if path.len() <= MAX_PATH && path.bytes().all(is_plain) => path,
            _ => return Err(CheckSyntaxError::Path),
        };
        let mut probe = Probe {
            protocol,
            port: port.ok_or(CheckSyntaxError::Port)?,
            path: path.to_owned(),
            host: None,
            statuses: vec![DEFAULT_STATUSES],
            verify: CertificateCheck::default(),
            interval: DEFAULT_INTERVAL,
        };
        for (index, (option, value)) in options.iter().enumerate() {
            if options[..index].iter().any(|(earlier, _)| earlier == option) {
                return Err(CheckSyntaxError::Repeated(option.clone()));
            }
            probe.set(option, value)?;
        }
        Ok(probe)
    }

    fn set(&mut self, option: &str, value: &str) -> Result<(), CheckSyntaxError> {
        let invalid = |option, expected| CheckSyntaxError::Value { option, expected };
        match (option, self.protocol) {
            ("interval", _) => {
                let seconds = value.parse().ok().map(Duration::from_secs);
                let interval = seconds.or_else(|| humantime::parse_duration(value).ok());
                let interval = interval.filter(|it| INTERVALS.contains(it) && it.subsec_nanos() == 0);
                self.interval = interval.ok_or(invalid("interval", "whole seconds from 1s to 24h"))?;
            }
            ("status", ProbeProtocol::Http | ProbeProtocol::Https) => {
                let statuses = value.split(',').map(status_range).collect::<Option<_>>();
                self.statuses = statuses.ok_or(invalid("status", "codes from 200 to 599, as in 200,300-399"))?;
            }
            ("host", ProbeProtocol::Http | ProbeProtocol::Https) => {
                let host = value.trim_suffix('.').to_ascii_lowercase();
                self.host = Some(Some(host).filter(|host| is_host_name(host)).ok_or(invalid("host", "a host name"))?);
            }
            ("verify", ProbeProtocol::Https) => {
                self.verify = match value.to_ascii_lowercase().as_str() {
                    "none" => CertificateCheck::None,
                    "expiry" => CertificateCheck::Expiry,
                    "full" => CertificateCheck::Full,
                    _ => return Err(invalid("verify", "full, expiry or none")),
                };
            }
            ("status" | "host" | "verify", protocol) => {
                return Err(CheckSyntaxError::Inapplicable { option: option.to_owned(), protocol: protocol.name() });
            }
            _ => return Err(CheckSyntaxError::Option(option.chars().take(40).collect())),
        }
        Ok(())
    }

    /// Whether a server with this status code works.
    pub fn accepts(&self, status: u16) -> bool {
        self.statuses.iter().any(|range| range.contains(&status))
    }

    /// Identifies the request and its accepted responses, without the interval. It is stored, so it must never change.
    pub fn fingerprint(&self) -> u64 {
        let text = Probe { interval: DEFAULT_INTERVAL, ..self.clone() }.to_string();
        u64::from_be_bytes(*blake3::hash(text.as_bytes()).as_bytes().first_chunk().expect("32 bytes have 8"))
    }
}

/// The canonical text, which omits default values.
impl fmt::Display for Probe {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:", self.protocol.name())?;
        if Some(self.port) != self.protocol.default_port() || self.path.starts_with("//") {
            write!(f, "{}", self.port)?;
        }
        f.write_str(&self.path)?;
        if let Some(host) = &self.host {
            write!(f, " host={host}")?;
        }
        if self.statuses != [DEFAULT_STATUSES] {
            let text = |range: &RangeInclusive<u16>| match (range.start(), range.end()) {
                (first, last) if first == last => first.to_string(),
                (first, last) => format!("{first}-{last}"),
            };
            write!(f, " status={}", self.statuses.iter().map(text).collect::<Vec<_>>().join(","))?;
        }
        match self.verify {
            CertificateCheck::None => f.write_str(" verify=none")?,
            CertificateCheck::Expiry => {}
            CertificateCheck::Full => f.write_str(" verify=full")?,
        }
        if self.interval != DEFAULT_INTERVAL {
            write!(f, " interval={}s", self.interval.as_secs())?;
        }
        Ok(())
    }
}

fn status_range(text: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let (first, last) = (first.parse().ok()?, last.parse().ok()?);
    (200 <= first && first <= last && last <= 599).then_some(first..=last)
}

/// Whether a text can stand in a Host header as it is.
fn is_host_name(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
    text.len() <= MAX_HOST
        && text.split('.').all(|label| (1..=63).contains(&label.len()) && label.bytes().all(is_plain))
}
