//! Devices of clients, as nodes see them.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::net::HardwareAddress;

/// A device that asks for names.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClientDevice {
    /// Its MAC address.
    pub hardware: HardwareAddress,
    /// All its addresses. Without any, several devices are behind this MAC address, each a client of its own.
    pub addresses: Vec<IpAddr>,
}

/// What a node knows about an address that a device has.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Sighting {
    /// The address.
    pub address: IpAddr,
    /// The device's MAC address, if the node knows it.
    pub hardware: Option<HardwareAddress>,
    /// The name that the device has given to the network.
    pub host: Option<String>,
    /// When the node last saw the device with this address, in seconds since 1970.
    pub seen_s: u64,
}
