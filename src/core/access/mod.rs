//! Access control for DNS clients: TSIG keys, the rules for updates, transfers and NOTIFY, and revocations.
//!
//! `rule` parses one rule, and `rules` decides what a client may do. `rule_table` and `key_table` declare the tables.

mod credential;
#[cfg(test)]
mod golden;
mod key_table;
mod limits;
mod pending_revocations;
mod revocation;
mod rule;
mod rule_table;
mod rules;
mod tsig_key;

pub use credential::{Credential, CredentialKind, CredentialUse, RefusalReason, RefusedAttempts};
pub use limits::{NotCovered, RecordLimits, within};
pub(crate) use pending_revocations::bounded;
pub use revocation::{CredentialId, EndedSessions, Removal, Revocations};
pub use rule::{AccessRule, ClientAction, Requester, RuleError};
pub use rule_table::Rule;
pub use rules::{Access, MissingRule, PermittedUpdate};
pub use tsig_key::TsigKey;
