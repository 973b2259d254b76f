//! Migration from other servers: resolver configurations, BIND's `named.conf`, and publishing zones to another cluster.

mod bind;
mod feature;
pub(crate) mod publish;
pub(crate) mod resolvers;

pub(crate) use feature::ImportFeature;
