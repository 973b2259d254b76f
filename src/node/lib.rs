//! One node as a deterministic state machine: events in, effects out. It joins membership and replication.
//!
//! It is pure: time, randomness and bytes are passed in.

pub mod inquiry;
pub mod node;
pub mod working_copy;
