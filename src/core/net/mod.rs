//! Addresses and networks: parsing, reverse zones, MAC addresses and NAT64 prefixes.

mod mac_address;
mod nat64;
mod network;

pub use mac_address::HardwareAddress;
pub use nat64::Nat64Prefix;
pub use network::reverse_zones;

pub use network::network;
