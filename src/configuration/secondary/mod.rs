//! Zone exchange with other name servers: secondary zones, catalog zones (RFC 9432), and the schedule of NOTIFY (RFC 1996).

mod catalog_zone;
pub mod notifications;
mod notify_settings;
mod zone;

pub use catalog_zone::{CatalogZone, member_owner};
pub use notifications::{Notifications, Recipient};
pub use notify_settings::{DNS_PORT, NotifyMode, SecondaryAddress, SecondarySettings};
pub use zone::{MirrorState, MirroredZoneError, SecondaryZone};
