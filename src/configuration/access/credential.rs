//! The uses of tokens, keys and rules on one node, and the attempts that it refused.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

/// The kind of credential that authorised a client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum CredentialKind {
    /// An API token.
    Token,
    /// A TSIG key.
    Key,
    /// An access rule for updates, transfers or NOTIFY.
    Rule,
    /// A user with a password.
    Person,
}

/// A token, a key or a rule.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Credential {
    /// Its kind.
    pub kind: CredentialKind,
    /// The name of the token or the key, or the text of the rule.
    pub name: String,
}

/// The last time at which a node accepted a token, a key or a rule.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct CredentialUse {
    /// The credential.
    pub credential: Credential,
    /// When, in milliseconds since 1970.
    pub at_ms: u64,
    /// The client's address, or the remote server's if the node itself signed a message with the key.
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
    /// The request was cross-site, or named a host that is not this node.
    OtherSite,
    /// The TSIG key does not exist.
    UnknownKey,
    /// The signature is wrong: another secret, or another time.
    WrongSignature,
    /// No rule allows the update.
    Update,
    /// No rule allows the transfer.
    Transfer,
    /// No rule allows the NOTIFY.
    Notify,
    /// The password is wrong, or the user does not exist.
    WrongPassword,
}

/// Refused attempts of one client with one credential and for one reason.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct RefusedAttempts {
    /// The reason.
    pub reason: RefusalReason,
    /// The address of the last attempt. `None` for the many clients that did not fit in the list.
    pub client: Option<IpAddr>,
    /// The name of the token or key, if the client had one. Never a secret.
    pub credential: Option<String>,
    /// The number of attempts.
    pub count: u64,
    /// The first time, in milliseconds since 1970.
    pub first_ms: u64,
    /// The last time, in milliseconds since 1970.
    pub last_ms: u64,
    /// The request of the last attempt.
    pub wanted: String,
    /// The command that would permit it.
    pub advice: Option<String>,
}
