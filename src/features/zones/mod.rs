//! Zones and their records: listing, editing, deploying, waiting for replication, and held zone files.

pub(crate) mod adopt;
pub(crate) mod commands;
pub(crate) mod decide;
pub(crate) mod declare;
mod expected;
pub(crate) mod handlers;
mod held_files;
pub(crate) mod record_pages;
pub(crate) mod records;
mod text_search;
pub(crate) mod wait;

pub(crate) use adopt::take_over;
pub use adopt::{AdoptZone, Adopted};
pub(crate) use commands::files::{ZoneFileArgs, include, origin_by_name, read};
pub(crate) use commands::record::{exit_of, in_zone, level, outcome, person, render_changes, unsettled};
pub(crate) use commands::wait::parse_timeout;
pub use declare::DeclareRequest;
pub(crate) use declare::{parse_zone, refusal};
pub use record_pages::RecordsPage;
pub use records::{Edited, RecordVerb, RecordsRequest};
pub(crate) use records::{answer, apply_saves, parse_wait, report, who};
pub(crate) use text_search::TextSearch;
pub use wait::Condition;
