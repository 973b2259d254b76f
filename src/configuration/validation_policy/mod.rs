//! The cluster's data about DNSSEC validation of resolved answers. The resolver applies it.

mod private_use;
mod rules;
mod tables;

pub use private_use::is_private_use;
pub use rules::ValidationRules;
pub use tables::{AcceptedUpstream, InheritedExemptions, NegativeAnchor, SigningUpstream};
