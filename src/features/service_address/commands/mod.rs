//! The commands of this feature.

pub(crate) mod drain;
pub(crate) mod holder;
pub(crate) mod service;
