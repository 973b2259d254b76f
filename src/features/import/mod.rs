//! Migration from other servers: resolver configurations, BIND's `named.conf`, and publishing zones to another cluster.

mod feature;
pub(crate) mod named_conf;
pub(crate) mod publish;
pub(crate) mod resolvers;

pub(crate) use feature::ImportFeature;
