//! The commands of this feature.

pub(crate) mod cache;
pub(crate) mod upstreams;
