//! Encryption of stored secrets with the cluster key, redaction of secrets in URLs, and the steps of a key rotation.

mod key_change;
mod redacted_url;
mod sealed_url;
mod sealer;
mod secret_url;

pub use key_change::{KeyChange, KeyStep, KeyText};
pub use redacted_url::{shown_url, without_secrets};
pub use sealed_url::LockedUrl;
pub use sealer::KeySealer;
pub(crate) use secret_url::HIDDEN_IN_RECORDS;
pub use secret_url::{HIDDEN, SEAL_MARK, is_sealed_url, without_credentials};
