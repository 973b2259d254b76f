//! Statements that have no counterpart here, each with the reason.

use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;

use super::syntax::{Place, Statement, value};
use crate::access::RuleError;
use crate::zone::{Name, NameError};

/// The most zones that one line names.
const MAX_NAMED: usize = 3;

/// A statement that was not taken over.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeftOut {
    /// Its first position.
    pub place: Place,
    /// The statement.
    pub what: String,
    /// The zones that it stands in. None if it is for the whole server.
    pub zones: Vec<Name>,
    /// Why it is left out.
    pub reason: LeftOutReason,
}

/// Why a statement is not imported.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum LeftOutReason {
    /// The statement is not imported, and no setting corresponds to it.
    Unsupported,
    /// A setting corresponds to it.
    Setting {
        /// The key of the setting.
        key: &'static str,
        /// Its values, if they could be converted.
        values: Vec<String>,
    },
    /// The key is only for `rndc`.
    ControlKey,
    /// The primaries of a zone have different TSIG keys.
    SeveralKeys,
    /// The name of a zone is invalid.
    InvalidName(NameError),
    /// A zone notifies these servers, which can only be set for all zones.
    AlsoNotify(Vec<String>),
    /// The class of a zone is not IN.
    OtherClass,
    /// Only this other view has the zones.
    OtherView(String),
    /// A view differs from the base in a secondary zone.
    SecondaryInView,
    /// A view lacks a zone of the base.
    InheritedZone,
    /// The clients of an access rule can be in several views.
    RuleInView,
    /// No client of an access rule is known to reach the rule's view.
    OutsideView,
    /// Views share a dynamic zone that the base does not have.
    SharedZone,
    /// An included file cannot be read, for this reason.
    MissingInclude(String),
    /// It results in an invalid access rule.
    InvalidRule(RuleError),
    /// No access rule can express an element of an address match list.
    Clients {
        /// The action that the list allows.
        action: &'static str,
        /// The zone.
        origin: Name,
    },
    /// It is `update-policy local`, whose key is a session key.
    LocalPolicy,
    /// It is a grant after a denial.
    AfterDenial,
    /// The rule for a grant allows more: NS and SOA records, or any number of records.
    WiderGrant,
    /// It is not a grant.
    Denial,
    /// The key of a grant has a wildcard.
    KeyWildcard,
    /// The name of a grant is not in its zone.
    OutsideZone {
        /// The name.
        name: Name,
        /// The zone.
        origin: Name,
    },
    /// A grant has this unsupported rule type.
    RuleType(String),
}

impl LeftOut {
    /// Whether clients lose records or a right without it, or gain one.
    pub fn is_loss(&self) -> bool {
        use LeftOutReason::*;
        match &self.reason {
            Unsupported => PROTECTIVE.contains(&self.what.as_str()) || self.is_database(),
            Setting { key, .. } => *key == POLICIES,
            ControlKey | AlsoNotify(_) | OtherClass | OtherView(_) | Denial | OutsideZone { .. } => false,
            SeveralKeys | InvalidName(_) | SecondaryInView | InheritedZone | RuleInView | OutsideView | SharedZone => {
                true
            }
            MissingInclude(_)
            | InvalidRule(_)
            | Clients { .. }
            | LocalPolicy
            | AfterDenial
            | WiderGrant
            | KeyWildcard => true,
            RuleType(_) => true,
        }
    }

    /// Whether the statement makes BIND read zones from a database.
    pub fn is_database(&self) -> bool {
        ["dyndb", "dlz", "database"].contains(&self.what.as_str())
    }
}

/// Statements without a counterpart that restrict clients, or give them records or a right.
const PROTECTIVE: &[&str] = &[
    "allow-update-forwarding",
    "blackhole",
    "catalog-zones",
    "deny-answer-addresses",
    "deny-answer-aliases",
    "max-records",
    "tkey-gssapi-credential",
    "tkey-gssapi-keytab",
];
const POLICIES: &str = "resolver.policies";

impl fmt::Display for LeftOut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.place, self.what)?;
        match &self.zones[..] {
            [] => {}
            [zone] => write!(f, " of {zone}")?,
            zones => {
                let named: Vec<String> = zones.iter().take(MAX_NAMED).map(ToString::to_string).collect();
                let more = if zones.len() > MAX_NAMED { ", …" } else { "" };
                write!(f, " of {} zones ({}{more})", zones.len(), named.join(", "))?;
            }
        }
        Ok(())
    }
}

/// Collects them. The same statement in many zones becomes one line.
#[derive(Debug, Default)]
pub(super) struct LeftOuts {
    pub(super) found: Vec<LeftOut>,
    known: BTreeMap<(String, LeftOutReason), usize>,
}

impl LeftOuts {
    pub(super) fn add(&mut self, place: &Place, what: impl Into<String>, zone: Option<&Name>, reason: LeftOutReason) {
        let what = what.into();
        let at = *self.known.entry((what.clone(), reason.clone())).or_insert(self.found.len());
        if at == self.found.len() {
            self.found.push(LeftOut { place: place.clone(), what, zones: Vec::new(), reason });
        }
        self.found[at].zones.extend(zone.cloned());
    }

    /// Adds a statement, unless it is imported elsewhere or needs no counterpart.
    pub(super) fn add_statement(&mut self, statement: &Statement, zone: Option<&Name>) {
        let name = statement.name();
        // In a zone with its own data, they apply only to delegated subdomains. An empty list turns forwarding off there.
        let is_void = zone.is_some() && matches!(name, "forward" | "forwarders") && statement.block().is_empty();
        let is_default =
            name == "dnssec-validation" && matches!(statement.word(1), Some("auto" | "yes" | "true" | "1"));
        if HANDLED.contains(&name) || is_void || is_default {
            return;
        }
        match setting(statement).filter(|_| zone.is_none() || name != "forwarders") {
            Some((key, values)) => self.add(&statement.place, name, zone, LeftOutReason::Setting { key, values }),
            None if is_off(statement) => {}
            None => self.add(&statement.place, name, zone, LeftOutReason::Unsupported),
        }
    }
}

/// Whether a statement turns a function off, or applies it to no client.
fn is_off(statement: &Statement) -> bool {
    match statement.has_block() {
        true => matches!(statement.block(), [only] if only.name() == "none"),
        false => matches!(statement.word(1), Some("no" | "false" | "none" | "off" | "0")),
    }
}

/// Statements that are taken over elsewhere, or that say how the process of BIND runs.
const HANDLED: &[&str] = &[
    "acl",
    "allow-notify",
    "allow-query",
    "allow-query-on",
    "allow-transfer",
    "allow-update",
    "also-notify",
    "auto-dnssec",
    "controls",
    "directory",
    "dnssec-policy",
    "file",
    "in-view",
    "inline-signing",
    "journal",
    "key",
    "key-directory",
    "logging",
    "managed-keys-directory",
    "masterfile-format",
    "masters",
    "options",
    "pid-file",
    "primaries",
    "remote-servers",
    "session-keyfile",
    "statistics-channels",
    "statistics-file",
    "type",
    "update-policy",
    "view",
    "zone",
];

/// The setting of the cluster that does what a statement does, and its values as far as they are the same.
fn setting(statement: &Statement) -> Option<(&'static str, Vec<String>)> {
    let addresses = || -> Vec<String> {
        let address = |server: &Statement| {
            let address = server.name().parse::<IpAddr>().ok()?;
            let port = server.after("port").and_then(|port| port.parse().ok());
            Some(port.map_or_else(|| address.to_string(), |port| SocketAddr::new(address, port).to_string()))
        };
        statement.block().iter().map(address).collect::<Option<_>>().unwrap_or_default()
    };
    let networks = || -> Vec<String> {
        let network = |element: &Statement| element.name().parse::<IpNet>().is_ok().then(|| element.name().to_owned());
        statement.block().iter().map(network).collect::<Option<_>>().unwrap_or_default()
    };
    let is_on = |word: &str| matches!(word, "yes" | "true" | "1" | "auto" | "no-auth" | "no-auth-recursive");
    let switch = || statement.word(1).map(|word| is_on(word).to_string()).into_iter().collect();
    Some(match statement.name() {
        "forwarders" => ("resolver.upstreams", addresses()),
        "allow-recursion" | "allow-query-cache" => ("resolver.allow", networks()),
        "dnssec-validation" => ("resolver.validate", switch()),
        "minimal-responses" => ("dns.minimal-responses", switch()),
        "notify" => {
            let mode = match statement.word(1) {
                Some("explicit") => "explicit",
                Some("no" | "false" | "0") => "no",
                _ => "yes",
            };
            ("dns.notify", vec![mode.to_owned()])
        }
        "rate-limit" => {
            let rate = value(statement.block(), "responses-per-second");
            ("dns.rrl.rate", rate.map(str::to_owned).into_iter().collect())
        }
        "response-policy" => {
            let zones = statement.block().iter().filter_map(|zone| zone.word(1));
            (POLICIES, zones.map(str::to_owned).collect())
        }
        "edns-udp-size" | "max-udp-size" => {
            ("dns.max-udp-payload", statement.word(1).map(str::to_owned).into_iter().collect())
        }
        _ => return None,
    })
}
