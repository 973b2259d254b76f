//! Zones with other name servers: primaries, secondaries, catalogs, signatures and the zones above.

pub(crate) mod address_aliases;
mod bind_import;
pub(crate) mod catalogs;
mod datagram_limits;
mod health_checks;
pub(crate) mod mirrors;
pub(crate) mod odd_primaries;
pub(crate) mod parents;
pub(crate) mod private_zones;
mod reverse_names;
pub(crate) mod secondaries;
pub(crate) mod signed;
pub(crate) mod signing;
mod unworkable;
pub(crate) mod views;
