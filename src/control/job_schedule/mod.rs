//! The schedule of a background job: which of its keys run when on this node.

mod schedule;
#[cfg(test)]
mod tests;

pub use schedule::{Backoff, Limits, Schedule};
