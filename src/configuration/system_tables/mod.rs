//! The tables that the nodes keep for themselves: the cluster level, deleted zones and irreversible steps.

mod cluster_level;
mod deleted_zone;
mod irreversible;

pub use cluster_level::{CONVERSION_LEVEL, ClusterLevel, DIGEST_LEVEL, LEVEL, LOWEST_LEVEL};
pub use deleted_zone::{DeletedZone, Deletion, Recreation};
pub use irreversible::Irreversible;
