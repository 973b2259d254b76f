//! The uses of tokens, keys and rules on one node, and the attempts that it refused.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

/// What a client was let in by.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum CredentialKind {
    /// A token for the HTTP interface.
    Token,
    /// A TSIG key.
    Key,
    /// A rule about updates, transfers and notifications.
    Rule,
    /// A user with a password.
    Person,
}

/// A token, a key or a rule.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Credential {
    /// What it is.
    pub kind: CredentialKind,
    /// The name of the token or the key, or the text of the rule.
    pub name: String,
}

/// The last time at which a node accepted a token, a key or a rule.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct CredentialUse {
    /// What was used.
    pub credential: Credential,
    /// When, in milliseconds since 1970.
    pub at_ms: u64,
    /// The address of the client. Of the other server if the node itself has signed a message with a key.
    pub client: IpAddr,
}

/// Why a node refused a client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RefusalReason {
    /// The request needs a token and had none.
    NoToken,
    /// The token does not exist.
    UnknownToken,
    /// The token does not permit the request.
    TokenScope,
    /// The request came through a browser from a page of another site, or named a host that is not this node.
    OtherSite,
    /// The TSIG key does not exist.
    UnknownKey,
    /// The signature is wrong: another secret, or another time.
    WrongSignature,
    /// No rule allows the update.
    Update,
    /// No rule allows the transfer.
    Transfer,
    /// No rule allows the notification.
    Notify,
    /// The password is wrong, or nobody has the name.
    WrongPassword,
}

/// Refused attempts of one client with one credential and for one reason.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct RefusedAttempts {
    /// The reason.
    pub reason: RefusalReason,
    /// The address of the last attempt. `None` for many clients that had no room in the list.
    pub client: Option<IpAddr>,
    /// The name of the token or key, if the client had one. Never a secret.
    pub credential: Option<String>,
    /// How often.
    pub count: u64,
    /// The first time, in milliseconds since 1970.
    pub first_ms: u64,
    /// The last time, in milliseconds since 1970.
    pub last_ms: u64,
    /// What the last attempt asked for.
    pub wanted: String,
    /// The command that would permit it.
    pub advice: Option<String>,
}
