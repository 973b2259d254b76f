//! The properties that must hold for any input, with one function for each fuzz target. Each panics on a violation.
//!
//! The fuzz targets call these functions with libFuzzer's inputs, and the main crate's `tests/fuzz_corpora` with
//! earlier ones. So there is one oracle, and every failure stays a test.

pub mod gossip_frame;
pub mod master_file;
mod message;
pub mod query;
pub mod rdata_text;
