//! Membership: which nodes are alive, and the report that each of them gossips about itself.
//!
//! It is pure, and knows no zone.

pub mod freshness;
pub mod readiness;
pub mod report;
pub mod swim;
