//! Service addresses: virtual IP failover, anycast and draining.
//!
//! `control` gathers the inputs for the decisions in [`grapevine_configuration::service_address`].

pub(crate) mod commands;
mod conflicts;
pub(crate) mod control;
mod feature;
pub(crate) mod handlers;
mod losses;
mod state;

pub(crate) use commands::service::{allow_service, has_service};
pub use control::part::GossipPort;
pub use state::ServiceAddressFeature;
