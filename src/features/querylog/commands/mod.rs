//! The commands of this feature.

pub(crate) mod queries;
pub(crate) mod time_span;
pub(crate) mod traffic;
