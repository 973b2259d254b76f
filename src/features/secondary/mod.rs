//! Zone exchange with other name servers: secondary zones, catalog zones and outgoing NOTIFY.
//!
//! [`crate::answer`] writes outgoing transfers, and [`crate::serve`] sends them.

mod adoption;
mod catalog_request;
mod catalogs;
pub(crate) mod commands;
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
pub(crate) use catalog_request::KEEP_CATALOG;
pub(crate) use handlers::{MIRROR, follow_command};
pub use handlers::{MirrorReport, MirrorRequest};
pub(crate) use properties::removed_properties;
pub(crate) use state::{NotifiedZones, SecondaryFeature};
