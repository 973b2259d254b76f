//! The commands of this feature.

pub mod catalog;
pub(crate) mod mirror;
