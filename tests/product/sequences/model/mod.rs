//! The reference model, written from the manual. It uses none of the product's code, and knows nothing of replication.
//!
//! `effects` predicts the facts after a command, `answers` the DNS answers that follow from facts, and `orphans` the
//! configuration that has no effect.

mod answers;
mod effects;
mod orphans;

pub(super) use answers::{Expected, Lease, Surroundings, add_composed_records, expect_answer, view_of};
pub(super) use effects::{Prediction, absolute, zone_file_records};
pub(super) use orphans::orphans;
