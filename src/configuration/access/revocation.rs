//! Revoked credentials and ended sessions, as members report them to each other.

use std::collections::BTreeSet;

use grapevine_dns::zone::Name;
use serde::{Deserialize, Serialize};

use crate::tables::CredentialId;

/// The sessions of one user with a login time in a range. After a logout, the range has a single session.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct EndedSessions {
    /// The user's name.
    pub user: String,
    /// The first login time, in milliseconds since 1970.
    pub first_ms: u64,
    /// The last login time.
    pub last_ms: u64,
    /// The time by which their cookies have expired, in seconds since 1970.
    pub expires_s: u64,
}

/// Credentials and sessions that a node must refuse.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Revocations {
    /// The tokens, users, keys and rules.
    pub credentials: BTreeSet<CredentialId>,
    /// The sessions.
    pub sessions: BTreeSet<EndedSessions>,
}

/// A revocation that a member stores for a node whose own disk refuses it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Removal {
    /// The token with this name.
    Token(String),
    /// The user with this name.
    User(String),
    /// The TSIG key with this name.
    Key(Name),
    /// The rule with this text.
    Rule(String),
    /// These sessions.
    Sessions(EndedSessions),
    /// The password or the scope of a user. Absent fields stay unchanged.
    UserEntry {
        /// The user's name.
        name: String,
        /// The new scope.
        rights: Option<String>,
        /// The hash of the new password.
        hash: Option<String>,
    },
}

impl Revocations {
    /// Whether nothing is revoked.
    pub fn is_empty(&self) -> bool {
        self.credentials.is_empty() && self.sessions.is_empty()
    }
}

impl EndedSessions {
    /// Whether the session of this user and login time is among them.
    pub fn covers(&self, user: &str, login_ms: u64) -> bool {
        self.user == user && (self.first_ms..=self.last_ms).contains(&login_ms)
    }
}
