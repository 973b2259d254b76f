//! Migration from other servers: resolver configurations, BIND's `named.conf`, and publishing zones to another cluster.

mod bind_advice;
mod bind_privacy;
mod bind_views;
mod feature;
pub(crate) mod named_conf;
pub(crate) mod publish;
pub(crate) mod resolvers;

pub(crate) use feature::ImportFeature;
