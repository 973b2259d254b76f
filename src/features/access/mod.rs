//! TSIG keys and access rules, the audit of credentials, and their revocation on all members.

pub(crate) mod commands;
pub(crate) mod credentials;
pub(crate) mod handlers;
mod revocation;

pub(crate) use commands::revocation::{report_unconfirmed, revoke};
pub use credentials::{CredentialsReport, LastUse, MadeBy, RefusedReport, SilentMember};
pub(crate) use handlers::read;
pub use handlers::{AddKeys, AddedRule, SharedKey};
pub use revocation::{Confirmation, store_logouts};
