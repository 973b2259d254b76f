//! The cluster key: generation, invitations, rotation on all members, and re-encryption of the stored secrets.

mod cluster_keys;
pub(crate) mod commands;
mod feature;
mod keys;
mod resealing;
pub(crate) mod rotation;
mod sealed_urls;
mod state;

pub use cluster_keys::{ClusterKeys, ClusterKeysError};
pub(crate) use keys::{NodeKeys, load_keys};
pub(crate) use rotation::INVITE;
pub use rotation::KeyRotation;
pub(crate) use sealed_urls::UrlSealer;
pub(crate) use state::EncryptionFeature;
