//! The tables of DNSSEC validation.

use grapevine_dns::zone::Name;
use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Permission, Role, Tables};

/// A negative trust anchor (RFC 7646): a domain that is not validated for a while.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct NegativeAnchor {
    /// The domain. The anchor also covers its subdomains.
    pub domain: Name,
    /// Its expiry, in milliseconds since 1970.
    pub expires_ms: u64,
}

impl NegativeAnchor {
    /// The anchors that have not expired.
    pub fn active(tables: &Tables, now_ms: u64) -> impl Iterator<Item = &NegativeAnchor> {
        tables.all::<NegativeAnchor>().map(|row| row.value).filter(move |anchor| now_ms < anchor.expires_ms)
    }
}

impl Kind for NegativeAnchor {
    const TABLE: &str = "negative-anchor";
    const NOUN: &str = "negative trust anchor";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Read;
    const FIELDS: &[Field] = &[Field::latest("domain"), Field::highest("expires_ms")];

    fn key(&self) -> String {
        self.domain.to_string()
    }
}

/// An upstream that has supplied signatures. Its answers are validated until a user accepts that it has stopped.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SigningUpstream {
    /// A hash of its address, which can contain a secret.
    pub id: u64,
}

impl Kind for SigningUpstream {
    const TABLE: &str = "signing-upstream";
    const NOUN: &str = "signing upstream";
    const ROLE: Role = Role::Internal;
    const FIELDS: &[Field] = &[Field::latest("id")];

    fn key(&self) -> String {
        format!("{:016x}", self.id)
    }
}

/// An upstream whose missing signatures a user has accepted on one node. That node has its own verdict from then on: on other
/// nodes the address can lead to another server, which still supplies them.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AcceptedUpstream {
    /// A hash of its address and the node's name. It is also the id of that verdict.
    pub id: u64,
    /// When it was last accepted, in milliseconds since 1970. So each acceptance is in the history.
    pub at_ms: u64,
}

impl Kind for AcceptedUpstream {
    const TABLE: &str = "accepted-upstream";
    const NOUN: &str = "accepted upstream";
    const ROLE: Role = Role::Managed;
    const READ_BY: Permission = Permission::Read;
    const FIELDS: &[Field] = &[Field::latest("id"), Field::highest("at_ms")];

    fn key(&self) -> String {
        format!("{:016x}", self.id)
    }

    fn describe(_: Option<&Self>, _: Option<&Self>) -> String {
        "an upstream without DNSSEC signatures accepted".to_owned()
    }
}

/// The upstreams that a cluster had before validation became the default. They stay unvalidated.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct InheritedExemptions {
    /// Whether a forwarder may have had a private address.
    #[serde(default)]
    pub forwarders: bool,
    /// A hash of each route.
    pub routes: Vec<u64>,
}

impl InheritedExemptions {
    /// The only row. A cluster that has validated from its start has none.
    pub fn of(tables: &Tables) -> Option<&InheritedExemptions> {
        tables.all().next().map(|row| row.value)
    }
}

impl Kind for InheritedExemptions {
    const TABLE: &str = "unvalidated";
    const NOUN: &str = "inherited exemption";
    const ROLE: Role = Role::Internal;
    const FIELDS: &[Field] = &[Field::flag("forwarders"), Field::list("routes")];

    fn key(&self) -> String {
        "upgrade".to_owned()
    }
}
