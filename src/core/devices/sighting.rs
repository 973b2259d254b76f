//! A node's sightings of client devices.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::net::HardwareAddress;

/// A client device.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClientDevice {
    /// Its MAC address.
    pub hardware: HardwareAddress,
    /// All its addresses. Empty if several devices are behind this MAC address, each a client of its own.
    pub addresses: Vec<IpAddr>,
}

/// A node's observation of a device at an address.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Sighting {
    /// The address.
    pub address: IpAddr,
    /// The device's MAC address, if the node knows it.
    pub hardware: Option<HardwareAddress>,
    /// The host name that the device announced.
    pub host: Option<String>,
    /// When the node last saw the device with this address, in seconds since 1970.
    pub seen_s: u64,
}
