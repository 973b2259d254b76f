//! The upstreams and the cache of the recursive resolver, and cache sharing between members. [`crate::resolver`] resolves.

pub(crate) mod commands;
mod feature;
pub(crate) mod handlers;
pub(crate) mod notices;
mod sharing;
mod state;

pub(crate) use handlers::SILENT_UPSTREAMS;
pub(crate) use state::ResolverFeature;
