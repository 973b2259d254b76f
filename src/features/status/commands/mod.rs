//! The commands of this feature.

pub(crate) mod metrics;
pub(crate) mod status;
pub(crate) mod top;
