//! The commands of this feature.

pub(crate) mod apply;
pub(crate) mod blame;
pub(crate) mod changes;
pub(crate) mod conflicts;
pub(crate) mod diff;
pub(crate) mod drop;
pub(crate) mod log;
pub(crate) mod rollback;
pub(crate) mod show;
pub(crate) mod undo;
pub(crate) mod zone_undo;
