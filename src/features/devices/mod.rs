//! Identifies the device of each client. [`grapevine_configuration::devices`] has the rules.
//!
//! ```text
//! neighbour table ─┐
//! lease files ─────┼──► KnownDevices ──► the policy for a query, `grapevine device list`
//! other members ───┘         ▲
//! queries ───────────────────┘  mark an address as in use; an unknown one is looked up in the neighbour table, once
//! ```

pub(crate) mod commands;
mod feature;
pub(crate) mod handlers;
mod holders;
mod host_names;
mod known_devices;
mod lease_file;
mod leases;
mod neighbour_lookup;
mod neighbour_table;
pub(crate) mod sharing;
mod state;

pub(crate) use handlers::DeviceNames;
pub use handlers::{DEVICES, DeviceReport, DevicesReport, NameDevice};
pub use known_devices::KnownDevices;
pub use state::DevicesFeature;
