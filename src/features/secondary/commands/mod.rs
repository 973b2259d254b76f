//! The commands of this feature.

pub(crate) mod catalog;
pub(crate) mod mirror;
