//! Zones and their records: listing, editing, deploying, waiting for replication, and held zone files.

pub(crate) mod adopt;
pub(crate) mod commands;
pub(crate) mod decide;
pub(crate) mod declare;
mod digest_job;
mod feature;
pub(crate) mod handlers;
mod notices;
mod privacy;
pub(crate) mod record_pages;
pub(crate) mod records;
mod state;
mod template;
mod text_edit;
mod text_search;
pub(crate) mod wait;
mod warnings;

pub(crate) use commands::files::{ZoneFileArgs, possible_view};
pub use commands::files::{include, origin_by_name, read};
pub(crate) use commands::record::{compose, in_zone};
pub use decide::decision_request;
pub use declare::{DECLARE_ZONE, DeclareRequest, parse_zone};
pub use handlers::ZONE;
pub use privacy::{PrivacyRequest, SET_PRIVACY};
pub use records::{RecordVerb, RecordsRequest};
pub use state::ZonesFeature;
pub(crate) use text_search::TextSearch;
pub use wait::Condition;
pub(crate) use warnings::shared_ttl;
