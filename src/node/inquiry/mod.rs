//! Requests between members, and their replies.
//!
//! `message` is the wire format. Its variants are only ever appended, because their positions are their codes.

mod edits;
#[cfg(test)]
mod golden;
mod message;
mod requests;

pub use edits::{By, EditId, KnownEdit};
pub use message::{AskError, ChangeName, ChangeOutline, DecisionOutcome, Inquiry, Reply, ServedVersion};
pub use requests::*;
