//! Read access to the devices that a node knows.

use std::net::IpAddr;
use std::sync::Arc;

use super::sighting::{ClientDevice, Sighting};
use crate::net::HardwareAddress;

/// The devices that a node knows now.
pub trait DeviceIndex: Send + Sync {
    /// The device with this address, if it is known.
    fn known(&self, address: IpAddr) -> Option<Arc<ClientDevice>>;
    /// The current addresses of a device.
    fn addresses_of(&self, hardware: HardwareAddress) -> Vec<IpAddr>;
    /// Whether several devices are behind a MAC address, as with a router.
    fn is_shared(&self, hardware: HardwareAddress) -> bool;
    /// All known addresses, with the times of their last use.
    fn all(&self) -> Vec<Sighting>;
}
