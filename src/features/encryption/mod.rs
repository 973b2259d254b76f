//! The cluster key: generation, invitations, rotation on all members, and re-encryption of the stored secrets.

pub(crate) mod commands;
mod keys;
mod resealing;
pub(crate) mod rotation;
mod sealed_urls;

pub(crate) use keys::{NodeKeys, load_keys};
pub use resealing::keep_sealed;
pub use rotation::KeyRotation;
pub use sealed_urls::keep_urls_sealed;
