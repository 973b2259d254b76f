//! The commands of this feature.

pub mod apply;
pub(crate) mod blame;
pub(crate) mod changes;
pub(crate) mod conflicts;
pub(crate) mod log;
pub(crate) mod undo;
pub(crate) mod versions;
