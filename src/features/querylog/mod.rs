//! The query log and its statistics, merged from all nodes. [`grapevine_io::query_store`] records the queries.

pub(crate) mod commands;
mod feature;
pub(crate) mod handlers;
mod list_hits;
mod member_search;
mod reasons;
mod state;
mod traffic;

pub(crate) use commands::time_span::SpanArgs;
pub(crate) use handlers::FIGURES;
pub use handlers::{FiguresReport, QueriesReport};
pub use state::QueryLogFeature;
