//! A change of the cluster keys, coordinated across all members.

use std::fmt;

use serde::{Deserialize, Serialize};

/// One step of a cluster key rotation. The members take it at about the same time.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct KeyChange {
    /// The member that coordinates the rotation.
    pub by: String,
    /// The new key.
    pub key: KeyText,
    /// The step.
    pub step: KeyStep,
}

/// The action for a new key.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum KeyStep {
    /// Accept it beside the others.
    Accept,
    /// Encrypt with it.
    SealWith,
    /// Accept no other key any more.
    AcceptOnly,
    /// Stop accepting it, because a member could not store it.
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
