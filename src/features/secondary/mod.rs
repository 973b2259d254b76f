//! Zone exchange with other name servers: secondary zones, catalog zones and outgoing NOTIFY.
//!
//! [`crate::answer`] writes outgoing transfers, and [`crate::serve`] sends them.

mod catalogs;
pub(crate) mod commands;
pub(crate) mod handlers;
mod incoming_zone;
mod name_servers;
mod notices;
mod notifier;
mod notify_message;
mod primary;
mod refresh;
mod refresh_job;

pub(crate) use catalogs::CatalogJob;
pub use handlers::{MirrorReport, MirrorRequest};
pub(crate) use handlers::{follow_command, stop_following};
pub(crate) use notices::mirror_notices;
pub use notifier::Notifier;
pub(crate) use refresh_job::RefreshJob;
