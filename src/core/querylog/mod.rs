//! The queries that a node keeps, and statistics of them.
//!
//! ```text
//! answers ──► OpenBlock ──► sealed blocks, in memory or in files ──► search
//!                 └──► Figures: sums by minute, hour and day, which nodes add to each other's
//! ```
//!
//! A block has up to 65,536 queries in columns. Names, clients and kinds of answers stand in it once, and the columns have their
//! numbers. So a search looks at the few names of a block before its many queries.

mod block;
mod durations;
mod figures;
mod open_block;
mod sealed_block;
pub mod search;
mod top_counts;

pub use block::{AnswerKind, BlockContent, BlockSpan, rows_before};
pub use durations::{DurationSketch, shown_us};
pub use figures::{FigureSum, Figures, NodeFigures, Traffic, UpstreamFigures};
pub use open_block::{NewQuery, OpenBlock};
pub use query::{
    AnswerSource, AskingClient, FoundQueries, GapCause, KeptQuery, KeptSpan, QueryGap, QuerySearch, WantedAnswers,
    WantedClients, WantedNames,
};
pub use sealed_block::{MAX_HEAD, SealedBlock, SealedHead, seal};
pub use search::search;
pub use top_counts::TopCounts;

mod query;
#[cfg(test)]
mod tests;
