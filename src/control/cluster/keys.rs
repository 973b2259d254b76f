//! The interface to the cluster's keys on this node.

use std::time::Duration;

use grapevine_configuration::encryption::KeyChange;
use grapevine_io::gossip::{KeyError, KeyStepError};
use grapevine_io::ports::CredentialCheck;

/// The cluster's keys on this node.
pub trait ClusterKeys: Send + Sync {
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
    ) -> Result<String, ClusterKeysError>;
    /// Changes this node's key file, and uses the result at once.
    fn change(&self, change: &KeyChange) -> Result<(), ClusterKeysError>;
}

/// Why the keys of this node cannot be used or changed.
#[derive(Debug, thiserror::Error)]
pub enum ClusterKeysError {
    /// The cluster has no key.
    #[error("this cluster has no key: start its nodes with --key-file, see `grapevine key generate`")]
    NoKey,
    /// The node has opened no gossip port.
    #[error(
        "this node has no gossip port, so no machine can join it: restart it with --gossip ADDRESS and --key-file FILE, see \
         `grapevine key generate`"
    )]
    Standalone,
    /// This node has begun another rotation.
    #[error("{0} is rotating the key at the moment; try again in two minutes")]
    Busy(String),
    /// The new key is malformed.
    #[error("the new key is malformed")]
    Malformed,
    /// The step does not fit the keys of this node.
    #[error(transparent)]
    Step(#[from] KeyStepError),
    /// A key cannot be read or written.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// The node is shutting down.
    #[error("the node is stopping")]
    Stopping,
}
