//! The query log and its statistics, in memory and optionally on disk.
//!
//! ```text
//! threads that answer ──► QueryTap, one each ──► Journal ──► blocks in memory ──► files
//!                                                   └──► searches and statistics
//! ```
//!
//! No answer waits for the store: if it is too slow, queries are left out and counted.

mod block_files;
mod journal;
mod log_block;
mod settings;
mod store;
mod tap;

pub use settings::{ClientDetail, QuerySettings};
pub use store::{QueryStore, write_at_end};
pub use tap::{NotedAnswer, NotedBatch, QueryTap};

#[cfg(test)]
mod tests;
