//! TSIG keys and access rules, the audit of credentials, and their revocation on all members.

pub(crate) mod commands;
pub(crate) mod credentials;
mod feature;
pub(crate) mod handlers;
mod revocation;
mod state;

pub use commands::credentials::report_unconfirmed;
pub(crate) use commands::credentials::revoke;
pub use credentials::{CredentialsReport, LastUse, MadeBy, RefusedReport, SilentMember};
pub use handlers::{
    ADD_RULE, ADD_TSIG_KEYS, AddKeys, AddedRule, REMOVE_RULE, REMOVE_TSIG_KEY, RULES, SharedKey, TSIG_KEYS,
};
pub use state::AccessFeature;
