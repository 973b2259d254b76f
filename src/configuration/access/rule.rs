//! Access rules, one line each: `acme update corp.example _acme-challenge.* TXT`.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use grapevine_dns::net::{network, unmapped};
use grapevine_dns::zone::{Name, ViewName};
use ipnet::IpNet;
use serde::{Deserialize, Serialize};

use super::limits::{RecordLimits, mistaken_zone};
use crate::tables::{Field, Kind, Role};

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
    /// Query the zone, if it is private.
    Query,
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
    /// The view that the client transfers or updates. `None` for the base.
    view: Option<ViewName>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum RuleClient {
    Key(Name),
    /// `NETWORK#KEY`: a client needs both.
    KeyInNetwork(Name, IpNet),
    Network(IpNet),
    /// The clients that may use the resolver.
    Resolver,
}

/// The client of a query rule that stands for those of the resolver. A key with this name has a final dot.
const RESOLVER: &str = "resolver";

/// Why a rule cannot be parsed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, thiserror::Error)]
#[error(
    "{0}; a rule is CLIENT ACTION ZONE [NAMES [TYPES]] [view=VIEW], such as `acme update corp.example _acme-challenge.* TXT` or \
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
        let view = words.clone().next_back().and_then(|last| last.strip_prefix("view="));
        let view = view.map(str::parse::<ViewName>).transpose().map_err(|error| RuleError(error.to_string()))?;
        if view.is_some() {
            words.next_back();
        }
        let name = |text: &str| text.parse::<Name>().map_err(|error| RuleError(format!("{text}: {error}")));
        let mut next = |what: &str| words.next().ok_or_else(|| RuleError(format!("there is no {what}")));
        let client = next("client")?;
        let action = match next("action")? {
            "update" => ClientAction::Update,
            "transfer" => ClientAction::Transfer,
            "notify" => ClientAction::Notify,
            "query" => ClientAction::Query,
            other => return Err(RuleError(format!("{other} is not query, update, transfer or notify"))),
        };
        let client = match network(client) {
            Some(network) => RuleClient::Network(network),
            None if action == ClientAction::Query && client == RESOLVER => RuleClient::Resolver,
            None if let Some((from, key)) = client.split_once('#')
                && let Some(from) = network(from) =>
            {
                RuleClient::KeyInNetwork(name(key)?, from)
            }
            None => RuleClient::Key(name(client)?),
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
        if zone.as_ref().is_some_and(Name::has_view) && view.is_some() {
            return Err(RuleError("the view is given twice".to_owned()));
        }
        let (view, zone) = (view.or_else(|| zone.as_ref()?.view()), zone.as_ref().map(Name::without_view));
        if action == ClientAction::Notify && view.is_some() {
            return Err(RuleError(
                "notify rules are for secondary zones, which have no views; outgoing NOTIFY follows the transfer rule"
                    .to_owned(),
            ));
        }
        if action == ClientAction::Query && view.is_some() {
            return Err(RuleError(
                "query rules apply in all views, and the client's address selects the view".to_owned(),
            ));
        }
        Ok(AccessRule { client, action, zone, records, view })
    }
}

impl fmt::Display for ClientAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ClientAction::Update => "update",
            ClientAction::Transfer => "transfer",
            ClientAction::Notify => "notify",
            ClientAction::Query => "query",
        })
    }
}

impl fmt::Display for AccessRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.client {
            RuleClient::Key(name) => write!(f, "{name}")?,
            RuleClient::KeyInNetwork(name, network) => write!(f, "{network}#{name}")?,
            RuleClient::Network(network) => write!(f, "{network}")?,
            RuleClient::Resolver => f.write_str(RESOLVER)?,
        }
        write!(f, " {} ", self.action)?;
        match &self.zone {
            None => f.write_str("all")?,
            Some(zone) => write!(f, "{zone}")?,
        }
        write!(f, "{}", self.records)?;
        self.view.iter().try_for_each(|view| write!(f, " view={view}"))
    }
}

impl AccessRule {
    /// The key that a client needs. `None` if the rule is for addresses.
    pub fn key(&self) -> Option<&Name> {
        match &self.client {
            RuleClient::Key(name) | RuleClient::KeyInNetwork(name, _) => Some(name),
            RuleClient::Network(_) | RuleClient::Resolver => None,
        }
    }

    /// The only zone that the rule is about, if it is not about all.
    pub fn zone(&self) -> Option<&Name> {
        self.zone.as_ref()
    }

    /// Why the rule's names match nothing. A rule for all zones is compared with the existing ones.
    pub fn warning(&self, existing: &[&Name]) -> Option<String> {
        if self.key().is_none() && self.records.is_own() {
            return Some("self never matches: it is the name of the key, and this rule has no key".to_owned());
        }
        if let (Some(key), Some(zone)) = (self.key(), &self.zone)
            && self.records.is_own()
            && !key.is_at_or_below(zone)
        {
            return Some(format!(
                "self never matches: it is the name of the key, and {key} is outside the zone {zone}"
            ));
        }
        if let Some(warning) = self.zone.as_ref().and_then(mistaken_zone) {
            return Some(warning);
        }
        self.records.warning(&self.zone.as_ref().map_or_else(|| existing.to_vec(), |zone| vec![zone]))
    }

    /// The view that the rule selects. `None` for the base.
    pub fn view(&self) -> Option<&ViewName> {
        self.view.as_ref()
    }

    /// Of a client's rules, the highest one selects the view: a key, then the narrowest network, then a single zone, then the base.
    pub(super) fn precedence(&self) -> (bool, Option<u8>, bool, bool) {
        let narrowness = self.network().map(|network| unmapped(network).prefix_len());
        (self.key().is_some(), narrowness, self.zone.is_some(), self.view.is_none())
    }

    /// The network of the clients. `None` if the rule is for a key at any address.
    pub fn network(&self) -> Option<IpNet> {
        if let RuleClient::Network(network) | RuleClient::KeyInNetwork(_, network) = self.client {
            Some(network)
        } else {
            None
        }
    }

    /// The action that the rule allows.
    pub fn action(&self) -> ClientAction {
        self.action
    }

    /// This rule for a view, and optionally for another network. `None` if its action has no views.
    pub fn for_view(&self, network: Option<IpNet>, view: Option<&ViewName>) -> Option<AccessRule> {
        let client = network.map_or_else(|| self.client.clone(), RuleClient::Network);
        (view.is_none() || matches!(self.action, ClientAction::Update | ClientAction::Transfer)).then(|| AccessRule {
            client,
            view: view.cloned(),
            ..self.clone()
        })
    }

    /// This rule for the holders of a key, in a network or at any address.
    pub fn for_key(&self, key: &Name, network: Option<IpNet>) -> AccessRule {
        let client =
            network.map_or_else(|| RuleClient::Key(key.clone()), |it| RuleClient::KeyInNetwork(key.clone(), it));
        AccessRule { client, ..self.clone() }
    }

    /// Whether the rule allows this action in a zone, for at least some names.
    pub(super) fn covers(&self, requester: &Requester, action: ClientAction, zone: &Name) -> bool {
        self.is_for(requester.key.as_ref(), requester.address, &|| false)
            && self.action == action
            && self.zone.as_ref().is_none_or(|only| only == zone)
    }

    /// Whether the rule is for a client with this key and address.
    pub(super) fn is_for(&self, key: Option<&Name>, address: IpAddr, may_resolve: &dyn Fn() -> bool) -> bool {
        match &self.client {
            RuleClient::Key(name) => key == Some(name),
            RuleClient::KeyInNetwork(name, network) => key == Some(name) && unmapped(*network).contains(&address),
            RuleClient::Network(network) => unmapped(*network).contains(&address),
            RuleClient::Resolver => may_resolve(),
        }
    }

    /// The records that the rule allows a client to change.
    pub(super) fn records(&self) -> &RecordLimits {
        &self.records
    }
}

/// An access rule.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Rule {
    /// Its canonical text. A rule in the syntax of a later release is listed, and permits nothing.
    pub text: String,
}

impl From<&AccessRule> for Rule {
    fn from(rule: &AccessRule) -> Rule {
        Rule { text: rule.to_string() }
    }
}

impl Kind for Rule {
    const TABLE: &str = "rule";
    const NOUN: &str = "rule";
    const ROLE: Role = Role::Credential;
    const FIELDS: &[Field] = &[Field::latest("text")];

    fn key(&self) -> String {
        self.text.clone()
    }

    fn describe(before: Option<&Self>, after: Option<&Self>) -> String {
        let what = if after.is_some() { "added" } else { "removed" };
        after.or(before).map_or_default(|rule| format!("rule {what}: {}", rule.text))
    }
}
