//! Statements that have no counterpart here, each with the reason.

use std::collections::BTreeMap;
use std::fmt;

use grapevine_configuration::access::RuleError;
use grapevine_dns::zone::{Name, NameError};

use super::syntax::{Place, Statement, is_yes, value};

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
    /// A key selects a view, which on a node it does only for transfers and updates.
    KeyInView,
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
            ControlKey | AlsoNotify(_) | Denial | OutsideZone { .. } => false,
            _ => true,
        }
    }

    /// Whether the statement makes BIND read zones from a database.
    pub fn is_database(&self) -> bool {
        ["dyndb", "dlz", "database"].contains(&self.what.as_str())
    }
}

/// Statements without a counterpart that restrict clients, or give them records or a right.
const PROTECTIVE: &[&str] = &[
    "allow-new-zones",
    "allow-query-cache-on",
    "allow-recursion-on",
    "allow-update-forwarding",
    "blackhole",
    "bogus",
    "catalog-zones",
    "deny-answer-addresses",
    "deny-answer-aliases",
    "dns64",
    "dnssec-must-be-secure",
    "forwarders",
    "managed-keys",
    "max-records",
    "max-records-per-type",
    "max-types-per-name",
    "nxdomain-redirect",
    "plugin",
    "require-server-cookie",
    "tkey-gssapi-credential",
    "tkey-gssapi-keytab",
    "trust-anchors",
    "trusted-keys",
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
pub struct LeftOuts {
    /// The statements, in the order in which they were found.
    pub found: Vec<LeftOut>,
    known: BTreeMap<(String, LeftOutReason), usize>,
}

impl LeftOuts {
    /// Records a statement that is left out.
    pub fn add(&mut self, place: &Place, what: impl Into<String>, zone: Option<&Name>, reason: LeftOutReason) {
        let what = what.into();
        let at = *self.known.entry((what.clone(), reason.clone())).or_insert(self.found.len());
        if at == self.found.len() {
            self.found.push(LeftOut { place: place.clone(), what, zones: Vec::new(), reason });
        }
        self.found[at].zones.extend(zone.cloned());
    }

    /// Adds a statement, unless it is imported elsewhere or needs no counterpart.
    pub fn add_statement(&mut self, statement: &Statement, zone: Option<&Name>) {
        let name = statement.name();
        let elements = || statement.block().iter().map(Statement::name);
        let is_void = match name {
            // In a zone with its own data, they apply only to delegated subdomains. An empty list turns forwarding off there.
            "forwarders" => zone.is_none() || statement.block().is_empty(),
            "dnssec-validation" => statement.word(1).is_some_and(|word| word == "auto" || is_yes(word)),
            "allow-recursion-on" | "allow-query-cache-on" | "listen-on" | "listen-on-v6" => {
                statement.after("tls").or(statement.after("http")).is_none() && elements().eq(["any"])
            }
            "notify" => statement.word(1).is_some_and(is_yes),
            // Nodes have the keys of the root zone built in.
            "trust-anchors" | "trusted-keys" | "managed-keys" => elements().all(|owner| owner == "."),
            "server" if value(statement.block(), "bogus").is_some_and(is_yes) => {
                return self.add(&statement.place, "bogus", zone, LeftOutReason::Unsupported);
            }
            _ => HANDLED.contains(&name),
        };
        if is_void {
            return;
        }
        match setting(statement) {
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
    "allow-query-cache",
    "allow-query-on",
    "allow-recursion",
    "allow-transfer",
    "allow-update",
    "also-notify",
    "auto-dnssec",
    "controls",
    "directory",
    "dnssec-policy",
    "file",
    "forward",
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
    "rate-limit",
    "recursion",
    "remote-servers",
    "server",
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
    let is_on = |word: &str| is_yes(word) || matches!(word, "auto" | "no-auth" | "no-auth-recursive");
    let switch = || statement.word(1).map(|word| is_on(word).to_string()).into_iter().collect();
    Some(match statement.name() {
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
