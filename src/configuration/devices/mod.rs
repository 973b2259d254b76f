//! Client devices and their addresses, derived from the nodes' sightings.
//!
//! A device is identified by its MAC address. Users can name it and add it to groups, regardless of its addresses: see
//! `cluster_state`. This module holds only the observed state, which is in memory and exchanged between nodes.

mod table;

pub use addresses::{DeviceTable, KnownAddress};
pub use sighting::{AddressEnd, ClientDevice, Sighting, USUAL_LEASE_FILES, ValidLease};
pub use table::{Device, NamedDevice};

mod addresses;
mod sighting;
#[cfg(test)]
mod tests;
