//! Dynamic updates (RFC 2136), their signatures (TSIG, RFC 8945), and what rules and tokens let a client do.
//!
//! This module is pure: it turns the bytes of a message into an edit, and an edit's result into a response. It knows
//! neither sockets nor the node.

mod access;
#[cfg(test)]
mod golden;
mod key;
mod limits;
mod message;
mod person;
mod rule;
mod scope;
mod sealed_url;
mod signature;

mod wrong_passwords;

pub use access::{Access, PermittedUpdate};
pub use key::{KeySealer, TsigKey, TsigKeyError};
pub use limits::{NotCovered, RecordLimits, within};
pub use message::{ZoneUpdate, ZoneUpdateError, read_record, response};
pub use person::PersonRights;
pub use rule::{AccessRule, ClientAction, Requester, RuleError};
pub use scope::{RecordsScope, TokenScope};
pub use sealed_url::without_root;
pub use signature::{ResponseSigner, SignatureCheck, check, message_id};

pub use wrong_passwords::WrongPasswords;
