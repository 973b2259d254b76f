//! The interface to the cluster's keys on this node.

use std::time::Duration;

use crate::encryption::{KeyChange, KeyText};
use crate::ports::CredentialCheck;

/// The cluster's keys on this node.
pub trait ClusterKeys: std::fmt::Debug + Send + Sync {
    /// Whether the cluster has a key. Without one, anyone could decrypt the stored secrets.
    fn is_secret(&self) -> bool;
    /// Creates a time-limited invitation. New machines need other names than these, and the permission to hold service
    /// addresses if there are any.
    fn invite(
        &self,
        valid: Duration,
        names: &[String],
        service: &[String],
        inviter: CredentialCheck,
    ) -> Result<String, String>;
    /// Generates a new key, which no member uses yet.
    fn generate(&self) -> Result<KeyText, String>;
    /// Changes this node's key file, and uses the result at once.
    fn change(&self, change: &KeyChange) -> Result<(), String>;
}
