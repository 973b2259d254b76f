//! A change of the cluster's keys that all members make together.

use std::fmt;

use serde::{Deserialize, Serialize};

/// One step of an exchange of the key. The members make it at about the same time.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct KeyChange {
    /// The member that coordinates the exchange.
    pub by: String,
    /// The new key.
    pub key: KeyText,
    /// What to do with it.
    pub step: KeyStep,
}

/// What to do with a new key.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum KeyStep {
    /// Accept it beside the others.
    Accept,
    /// Seal with it.
    SealWith,
    /// Accept no other key any more.
    AcceptOnly,
    /// Do not accept it any more, because a member could not take it.
    Withdraw,
}

/// A cluster key as it is written in a key file. It does not appear in logs.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyText(pub String);

impl fmt::Debug for KeyText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("KeyText")
    }
}
