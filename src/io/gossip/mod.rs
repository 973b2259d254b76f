//! The shell of gossip: the loop that drives the node, and the transports between nodes.
//!
//! A datagram carries one sealed message. A stream carries requests and responses of any size, encrypted with Noise.
//! Both use the same keyring and include the cluster's name, so nothing from outside reaches the core. This module
//! decides nothing: the core chooses what to send and how to handle what arrives.
//!
//! `locator` finds this node's address and the other nodes, with `own_address`, `address_family`, `seeds` and `discovery`.

mod address_family;
mod datagram;
mod discovery;
mod driver;
mod endpoint;
mod inbound;
mod inquiries;
mod invitation;
mod key;
mod known_hosts;
mod locator;
mod membership_thread;
mod network;
mod noise;
mod outbound;
mod own_address;
mod seal;
mod secrets;
mod seeds;
#[cfg(test)]
mod tests;
mod tunnel;

pub use datagram::reachable_from;
pub use driver::{Driver, DriverError, DriverOptions, Ports, SystemClock};
pub use endpoint::{Endpoint, EndpointError};
pub use invitation::{InheritedSettings, InvitationError, Invited, accept_invitation};
pub use key::{ClusterKey, KeyError, KeyId, KeyStepError, Keyring, LoadedKeyring};
pub use locator::{Locator, LocatorSettings};
pub use network::Network;
pub use noise::{NoiseStream, StreamError};
pub use own_address::{AddressChoice, OwnAddress};
pub use seal::{OpenError, Opened, Sealer};
pub use secrets::Secrets;
