//! Access control for DNS clients: TSIG keys, the rules for queries, updates, transfers and NOTIFY, and revocations.
//!
//! `rule` parses one rule, and `rules` decides what a client may do.

mod credential;
#[cfg(test)]
mod golden;
mod limits;
mod logout;
mod pending_revocations;
mod privacy;
mod revocation;
mod rule;
mod rules;
mod signature;
mod tsig_key;

pub use credential::{Credential, CredentialKind, CredentialUse, RefusalReason, RefusedAttempts};
pub use limits::{NotCovered, RecordLimits, mistaken_zone, within};
pub use logout::Logout;
pub(crate) use pending_revocations::bounded;
pub use privacy::ZonePrivacy;
pub use revocation::{EndedSessions, Removal, Revocations};
pub use rule::{AccessRule, ClientAction, Requester, Rule, RuleError};
pub use rules::{Access, MissingRule, PermittedUpdate};
pub use signature::{ResponseSigner, SignatureCheck, check_signature, message_id};
pub use tsig_key::TsigKey;
