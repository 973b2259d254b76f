//! A node's sightings of client devices.

use std::net::IpAddr;

use grapevine_dns::net::HardwareAddress;
use serde::{Deserialize, Serialize};

/// A client device.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClientDevice {
    /// Its MAC address.
    pub hardware: HardwareAddress,
    /// Its current addresses. Empty if several devices are behind this MAC address, each a client of its own.
    pub addresses: Vec<IpAddr>,
    /// Its earlier addresses that no other device has taken. A group or a rule can still name it by one.
    pub former: Vec<IpAddr>,
    /// The address of the forwarder that it shares, if its own is unknown. Device rules for that address are not its own.
    pub forwarder: Option<IpAddr>,
}

impl ClientDevice {
    /// A device without former addresses.
    pub fn new(hardware: HardwareAddress, addresses: Vec<IpAddr>) -> ClientDevice {
        ClientDevice { hardware, addresses, former: Vec::new(), forwarder: None }
    }
}

/// The sign that a device no longer uses an address.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum AddressEnd {
    /// The kernel has deleted the neighbour entry. The device may only be asleep, so the address still identifies it.
    Idle,
    /// The lease has ended, and the device's name with it. Its rules apply until another device takes the address.
    Released,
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

/// A lease in the file of a DHCP server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ValidLease {
    /// The client.
    pub seen: Sighting,
    /// Its end in seconds since 1970. 0 if it has none.
    pub expires_s: u64,
}

/// The default lease files of dnsmasq, Kea and Pi-hole. OpenWrt's is in /tmp, where any user could create it.
pub const USUAL_LEASE_FILES: [&str; 5] = [
    "/var/lib/misc/dnsmasq.leases",
    "/var/lib/dnsmasq/dnsmasq.leases",
    "/var/lib/kea/kea-leases4.csv",
    "/var/lib/kea/kea-leases6.csv",
    "/etc/pihole/dhcp.leases",
];
