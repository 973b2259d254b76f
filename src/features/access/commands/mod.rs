//! The commands of this feature.

pub(crate) mod credentials;
pub(crate) mod rules;
pub(crate) mod tsig;
