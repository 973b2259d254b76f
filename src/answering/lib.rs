//! Answering: one function from a query and a snapshot of the cluster to a response, and the records of the query log.
//!
//! It is pure, and knows no transport, no member and no edit.

pub mod answer;
pub mod querylog;
pub mod resolution;
