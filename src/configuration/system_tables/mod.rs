//! The tables that the nodes keep for themselves: the cluster level, deleted zones and irreversible steps.

mod cluster_level;
mod deleted_zone;
mod irreversible;
mod levels;

pub use cluster_level::ClusterLevel;
pub use deleted_zone::{DeletedZone, Deletion, Recreation};
pub use irreversible::Irreversible;
pub use levels::{CONVERSION_LEVEL, DIGEST_LEVEL, LEVEL, LOWEST_LEVEL};
