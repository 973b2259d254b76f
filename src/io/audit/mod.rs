//! Which tokens, keys and rules this node has accepted and when, and whom it has refused.
//!
//! Each node keeps that for itself: in memory, and from time to time in a file of its data directory. Noting something never
//! waits for a disk or another task.

mod journal;
mod refusals;

pub use journal::{AuditJournal, RefusedClient, keep};
