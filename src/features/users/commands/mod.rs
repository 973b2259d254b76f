//! The commands of this feature.

pub(crate) mod ca;
pub(crate) mod password;
pub(crate) mod token;
pub(crate) mod user;
