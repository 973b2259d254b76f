//! Requests between members, and their replies.
//!
//! `message` is the wire format. Its variants are only ever appended, because their positions are their codes.

mod edits;
#[cfg(test)]
mod golden;
mod message;
mod requests;

pub use edits::{By, EditId, KnownEdit};
pub use message::{
    ALIASES, AskError, CONFIRMS_CHECKS, ChangeName, ChangeOutline, DecisionOutcome, Inquiry, LOCAL_NAMES,
    LOGGED_ADDRESSES, NAME_SETS, OBSERVATIONS, RESOLVER_RULES, Reply, SEALED_URLS, SEVERAL_RECORDS, SIGNING,
    ServedVersion, VIEWS, WHOLE_CHANGES,
};
pub use requests::*;
