//! Zones and their records: listing, editing, deploying, waiting for replication, and held zone files.

pub(crate) mod adopt;
pub(crate) mod commands;
pub(crate) mod decide;
pub(crate) mod declare;
mod deploy;
mod expected;
mod feature;
pub(crate) mod handlers;
mod held_files;
mod held_report;
pub(crate) mod nesting;
mod notices;
pub(crate) mod record_pages;
pub(crate) mod records;
mod saves;
mod state;
mod text_edit;
mod text_search;
pub(crate) mod wait;

pub(crate) use adopt::take_over;
pub use adopt::{AdoptZone, Adopted};
pub(crate) use commands::files::{ZoneFileArgs, include, origin_by_name, possible_view, read};
pub(crate) use commands::record::{
    compose, exit_of, in_zone, level, outcome, person, print_edit, render_changes, saves_note, unsettled,
};
pub(crate) use commands::wait::parse_timeout;
pub use decide::decision_request;
pub use declare::DeclareRequest;
pub(crate) use declare::{DECLARE_ZONE, parse_zone, refusal};
pub(crate) use handlers::ZONES;
pub use handlers::{DELETE_ZONE, ZONE};
pub use record_pages::RecordsPage;
pub use records::{Edited, RecordVerb, RecordsRequest};
pub(crate) use records::{answer, parse_wait, report, who};
pub(crate) use saves::Saves;
pub(crate) use state::ZonesFeature;
pub(crate) use text_search::TextSearch;
pub use wait::Condition;
