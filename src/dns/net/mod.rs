//! Addresses and networks: parsing, reverse zones, MAC addresses and NAT64 prefixes.

mod dns64;
mod mac_address;
mod nat64;
mod network;
mod public;

pub use dns64::Dns64;
pub use mac_address::HardwareAddress;
pub use nat64::Nat64Prefix;
pub use network::{allowed_networks, network, reverse_name, reverse_zones, unmapped};
pub use public::{is_private, is_public, reached_by};
