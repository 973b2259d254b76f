//! A node's query log and its statistics.
//!
//! ```text
//! answers ──► OpenBlock ──► sealed blocks, in memory or in files ──► search
//!                 └──► Figures: totals per minute, hour and day, merged across nodes
//! ```
//!
//! A block holds up to 65,536 queries in columns. Names, clients and kinds of answers are dictionary-encoded, so a
//! search checks a block's few names before its many rows. A name has one entry for each set of answered addresses.

mod addresses;
mod block;
mod durations;
mod exclusions;
mod figures;
mod modification;
mod open_block;
mod policy_hits;
mod policy_match;
mod sealed_block;
pub mod search;
mod top_counts;

pub use addresses::{PackedAddresses, addresses_in, sort_addresses, unpack_addresses};
pub use block::{AnswerKind, BlockContent, BlockSpan, rows_before};
pub use durations::{DurationSketch, shown_us};
pub use exclusions::Exclusions;
pub use figures::{CacheCounts, FigureSum, Figures, NodeFigures, Traffic, TrafficDetails, UpstreamFigures};
pub use modification::Modification;
pub use open_block::{NewQuery, OpenBlock};
pub use policy_hits::{PolicyHits, add_policy_hits};
pub use policy_match::{LoggedRule, PolicyMatch};
pub use query::{
    AnswerSource, AskingClient, DROPPED, FoundQueries, GapCause, KeptQuery, KeptSpan, QueryGap, QuerySearch,
    WantedAnswers, WantedClients, WantedNames,
};
pub use sealed_block::{MAX_HEAD, SealedBlock, SealedHead, seal};
pub use search::search;
pub use top_counts::TopCounts;

mod query;
#[cfg(test)]
mod tests;
