//! The simulations of features that have a world of their own: virtual IPs, anycast, aliases and health checks.
//!
//! They take the same variables as the simulator in `tests/sim`.

mod anycast;
mod observations;
mod seeds;
mod service_addresses;
