//! The tables that belong to no single feature.

mod cluster_level;
mod deleted_zone;
mod irreversible;

pub use cluster_level::ClusterLevel;
pub use deleted_zone::{DeletedZone, Deletion, MissedChange, Recreation};
pub use irreversible::Irreversible;
