//! The commands of this feature.

pub(crate) mod cache;
pub(crate) mod nta;
pub(crate) mod recursor;
pub(crate) mod upstreams;
