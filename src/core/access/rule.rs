//! Access rules, one line each: `acme update corp.example _acme-challenge.* TXT`.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use ipnet::IpNet;

use super::limits::RecordLimits;
use crate::net::network;
use crate::zone::Name;

/// A client, by its key and its address.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Requester {
    /// The key that it has signed with, in lower case.
    pub key: Option<Name>,
    /// Its address.
    pub address: IpAddr,
}

impl fmt::Display for Requester {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.key {
            Some(key) => write!(f, "{key}"),
            None => write!(f, "{}", self.address),
        }
    }
}

/// The action that a client requests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClientAction {
    /// Change records.
    Update,
    /// Transfer the zone.
    Transfer,
    /// Send a NOTIFY for the zone.
    Notify,
}

/// One access rule. Rules only allow; the default is to deny.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AccessRule {
    client: RuleClient,
    action: ClientAction,
    /// `None` for all zones.
    zone: Option<Name>,
    /// The records that an update may change.
    records: RecordLimits,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum RuleClient {
    Key(Name),
    Network(IpNet),
}

/// Why a rule cannot be parsed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, thiserror::Error)]
#[error(
    "{0}; a rule is CLIENT ACTION ZONE [NAMES [TYPES]], such as `acme update corp.example _acme-challenge.* TXT` or \
     `192.0.2.0/24 transfer all`"
)]
pub struct RuleError(pub(super) String);

impl RuleError {
    /// The reason, without the syntax of rules.
    pub(crate) fn reason(&self) -> &str {
        &self.0
    }
}

impl FromStr for AccessRule {
    type Err = RuleError;

    fn from_str(text: &str) -> Result<AccessRule, RuleError> {
        let mut words = text.split_ascii_whitespace();
        let name = |text: &str| text.parse::<Name>().map_err(|error| RuleError(format!("{text}: {error}")));
        let mut next = |what: &str| words.next().ok_or_else(|| RuleError(format!("there is no {what}")));
        let client = next("client")?;
        let client = match network(client) {
            Some(network) => RuleClient::Network(network),
            None => RuleClient::Key(name(client)?),
        };
        let action = match next("action")? {
            "update" => ClientAction::Update,
            "transfer" => ClientAction::Transfer,
            "notify" => ClientAction::Notify,
            other => return Err(RuleError(format!("{other} is not update, transfer or notify"))),
        };
        let zone = match next("zone")? {
            "all" => None,
            zone => Some(name(zone)?),
        };
        let records = RecordLimits::of_rule(words.next(), words.next())?;
        if let Some(extra) = words.next() {
            return Err(RuleError(format!("{extra} is too much")));
        }
        if action != ClientAction::Update && records != RecordLimits::ALL {
            return Err(RuleError("only updates have names and types".to_owned()));
        }
        Ok(AccessRule { client, action, zone, records })
    }
}

impl fmt::Display for ClientAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ClientAction::Update => "update",
            ClientAction::Transfer => "transfer",
            ClientAction::Notify => "notify",
        })
    }
}

impl fmt::Display for AccessRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.client {
            RuleClient::Key(name) => write!(f, "{name}")?,
            RuleClient::Network(network) => write!(f, "{network}")?,
        }
        write!(f, " {} ", self.action)?;
        match &self.zone {
            None => f.write_str("all")?,
            Some(zone) => write!(f, "{zone}")?,
        }
        write!(f, "{}", self.records)
    }
}

impl AccessRule {
    /// The key that a client needs. `None` if the rule is for a network.
    pub fn key(&self) -> Option<&Name> {
        match &self.client {
            RuleClient::Key(name) => Some(name),
            RuleClient::Network(_) => None,
        }
    }

    /// The only zone that the rule is about, if it is not about all.
    pub fn zone(&self) -> Option<&Name> {
        self.zone.as_ref()
    }

    /// This rule for all zones. `None` if it names records, which belong to one zone.
    pub fn for_all_zones(&self) -> Option<AccessRule> {
        (self.records == RecordLimits::ALL).then(|| AccessRule { zone: None, ..self.clone() })
    }

    /// Whether the rule allows this action in a zone, for at least some names.
    pub(super) fn covers(&self, requester: &Requester, action: ClientAction, zone: &Name) -> bool {
        let is_client = match &self.client {
            RuleClient::Key(name) => requester.key.as_ref() == Some(name),
            RuleClient::Network(network) => network.contains(&requester.address),
        };
        is_client && self.action == action && self.zone.as_ref().is_none_or(|only| only == zone)
    }

    /// The records that the rule allows a client to change.
    pub(super) fn records(&self) -> &RecordLimits {
        &self.records
    }
}
