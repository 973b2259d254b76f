//! The upstreams and the cache of the recursive resolver, and cache sharing between members. [`grapevine_io::resolver`] resolves.

pub(crate) mod commands;
mod feature;
pub(crate) mod handlers;
mod negative_anchors;
pub(crate) mod notices;
mod sharing;
mod state;
mod unsigned;
mod validation;

pub use handlers::SILENT_UPSTREAMS;
pub use state::ResolverFeature;
pub(crate) use unsigned::{dns64_remarks, stripping_warnings, unvalidated_remarks};
pub use validation::start_validation;
