//! The upstreams and the cache of the recursive resolver, and cache sharing between members. [`crate::resolver`] resolves.

pub(crate) mod commands;
pub(crate) mod handlers;
mod sharing;

pub(crate) use sharing::CacheSharing;
