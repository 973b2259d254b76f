//! The cluster key: generation, invitations, rotation on all members, and re-encryption of the stored secrets.

mod cluster_keys;
pub(crate) mod commands;
mod keys;
mod resealing;
pub(crate) mod rotation;
mod sealed_urls;

pub use cluster_keys::ClusterKeys;
pub(crate) use keys::{NodeKeys, load_keys};
pub(crate) use resealing::{ResealJob, SealUrlsJob};
pub use rotation::KeyRotation;
pub use sealed_urls::UrlSealer;
