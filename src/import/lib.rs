//! Migration from other servers: resolver configurations, BIND's `named.conf`, and publishing zones to another cluster.

mod bind;
mod feature;
pub mod named_conf;
mod publish;
mod resolvers;
mod state;

pub use state::ImportFeature;
