//! The devices of clients: which addresses each has, from what nodes see of them.
//!
//! A device is told by its MAC address. Users can give it a name, and groups can have it, whatever its addresses are: see
//! `cluster_state`. Here is only what changes by itself. It is in memory, and nodes tell each other what they see.

mod table;

pub use addresses::{DeviceTable, KnownAddress};
pub use index::DeviceIndex;
pub use lease_files::USUAL_LEASE_FILES;
pub use sighting::{ClientDevice, Sighting};
pub use table::Device;

mod addresses;
mod index;
mod lease_files;
mod sighting;
#[cfg(test)]
mod tests;
