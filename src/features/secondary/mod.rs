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

pub use catalogs::Catalogs;
pub(crate) use handlers::follow_command;
pub use handlers::{MirrorReport, MirrorRequest};
pub(crate) use notices::{long_silent, mirror_notices};
pub use notifier::Notifier;
pub use refresh_job::Mirrors;
