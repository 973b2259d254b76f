//! The cluster key: generation, invitations, rotation on all members, and re-encryption of the stored secrets.

pub(crate) mod commands;
mod feature;
mod keys;
mod resealing;
pub(crate) mod rotation;
mod state;

pub use keys::{NodeKeys, load_keys};
pub(crate) use rotation::INVITE;
pub use rotation::KeyRotation;
pub use state::EncryptionFeature;
