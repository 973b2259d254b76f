//! The interface through which the DNS server identifies the device of a client.

use std::fmt::Debug;
use std::net::IpAddr;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use grapevine_answering::answer::{FindsDevices, NotYetKnown};
use grapevine_configuration::devices::ClientDevice;
use grapevine_dns::net::HardwareAddress;

/// Identifies clients, also those that are new.
pub trait DeviceLookup: FindsDevices + Debug + Send + Sync {
    /// The device with this address, if it is known.
    fn known(&self, address: IpAddr) -> Option<Arc<ClientDevice>>;
    /// Looks up the MAC address of a client in a local network. It waits briefly if the kernel does not know it yet.
    fn find_out(&self, client: IpAddr) -> BoxFuture<'_, ()>;
}

/// The known devices for a simulated query, which does not count as a use of the address.
#[derive(Debug)]
pub struct DevicesAtRest<'a>(pub &'a dyn DeviceLookup);

impl FindsDevices for DevicesAtRest<'_> {
    fn device_of(&self, client: IpAddr, _: Option<HardwareAddress>) -> Result<Option<Arc<ClientDevice>>, NotYetKnown> {
        Ok(self.0.known(client))
    }
}
