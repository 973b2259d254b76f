//! Zone exchange with other name servers: secondary zones, catalog zones and outgoing NOTIFY.
//!
//! [`grapevine_answering::answer`] writes outgoing transfers, and [`grapevine_io::serve`] sends them.

mod adoption;
mod catalog_request;
mod catalogs;
pub mod commands;
mod feature;
pub(crate) mod handlers;
mod incoming_zone;
mod name_servers;
mod notices;
mod notifier;
mod notify_message;
mod primary;
mod properties;
mod refresh;
mod refresh_job;
mod state;
mod warnings;

pub use adoption::Adopted;
pub use catalog_request::KEEP_CATALOG;
pub(crate) use handlers::follow_command;
pub use handlers::{MIRROR, MirrorReport, MirrorRequest};
pub(crate) use properties::removed_properties;
pub use state::{NotifiedZones, SecondaryFeature};
