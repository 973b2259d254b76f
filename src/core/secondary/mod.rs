//! Zone exchange with other name servers: secondary zones, catalog zones (RFC 9432), and the schedule of NOTIFY (RFC 1996).

mod catalog_zone;
mod member_zones;
pub mod notifications;
mod notify_settings;
mod zone;

pub use catalog_zone::{CatalogZone, member_owner};
pub use member_zones::{
    CatalogUpdate, abandoned_zones, all_mirrored_zones, catalog_defect, catalog_lookup, clashing_zones,
    contested_zones, dependent_members, is_reserved, is_still_followed, lists_member, member_nodes, reassigned_members,
};
pub use notifications::{Notifications, Recipient};
pub use notify_settings::{DNS_PORT, NotifyMode, SecondaryAddress, SecondarySettings};
pub use zone::{MirrorState, MirroredZone, MirroredZoneError};
