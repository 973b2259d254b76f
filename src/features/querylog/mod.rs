//! The query log and its statistics, merged from all nodes. [`crate::query_store`] records the queries.

pub(crate) mod commands;
pub(crate) mod handlers;

pub(crate) use commands::time_span::SpanArgs;
pub use handlers::{FiguresReport, QueriesReport};
