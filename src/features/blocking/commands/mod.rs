//! The commands of this feature.

pub(crate) mod block;
pub(crate) mod blocklist;
pub(crate) mod filter;
pub(crate) mod group;
mod hours;
pub(crate) mod pause;
pub(crate) mod policy_zone;
