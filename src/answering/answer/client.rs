//! The client for whom policies count: the sender of a query, or the one that a forwarder names.

use std::net::IpAddr;
use std::sync::Arc;

use grapevine_configuration::devices::ClientDevice;
use grapevine_dns::net::HardwareAddress;

use super::edns::Edns;
use super::interface::{Context, FindsDevices, NotYetKnown, Server};
use super::query::Query;

/// A client with its device.
#[derive(Clone, Debug)]
pub(super) struct PolicyClient {
    /// Its address, or that of its network.
    pub(super) address: IpAddr,
    /// Its device, once it was identified.
    pub(super) device: Option<Arc<ClientDevice>>,
    /// The MAC address that a forwarder names.
    hardware: Option<HardwareAddress>,
    /// Whether the address is that of a single client.
    is_single: bool,
}

/// The client of a query. A forwarder that the operator trusts can tell its address or network, and the MAC address of its device.
#[inline]
pub fn client_behind(query: &[u8], server: &Server, sender: IpAddr) -> (IpAddr, Option<HardwareAddress>) {
    let named = server.is_forwarder(sender).then(|| Query::parse(query).ok()?.edns?.named_client(server, sender));
    named.flatten().map_or((sender, None), |named| (named.subnet.map_or(sender, |it| it.address), named.hardware))
}

impl PolicyClient {
    /// The client of a query. Only forwarders that the operator trusts can name another one than themselves.
    pub(super) fn new(edns: Option<&Edns<'_>>, context: &Context<'_>) -> PolicyClient {
        let named = edns.and_then(|edns| edns.named_client(context.server, context.client));
        let (subnet, hardware) = named.map_or((None, None), |named| (named.subnet, named.hardware));
        PolicyClient {
            address: subnet.map_or(context.client, |subnet| subnet.address),
            device: None,
            hardware,
            is_single: subnet.map_or(hardware.is_none(), |subnet| subnet.is_single()),
        }
    }

    /// A client that is known already.
    pub(super) fn known(address: IpAddr, device: Option<Arc<ClientDevice>>) -> PolicyClient {
        PolicyClient { address, device, hardware: None, is_single: true }
    }

    /// Finds out which device it is.
    pub(super) fn identify(&mut self, devices: Option<&dyn FindsDevices>) -> Result<(), NotYetKnown> {
        match (devices, self.hardware) {
            (Some(devices), _) if self.is_single => self.device = devices.device_of(self.address, self.hardware)?,
            // Other clients share the address, so it must not become that of the device.
            (Some(devices), Some(hardware)) => {
                let mut device = devices.device_with(hardware);
                match device.addresses.last() {
                    Some(own) => self.address = *own,
                    None => (device.addresses, device.forwarder) = (vec![self.address], Some(self.address)),
                }
                self.device = Some(Arc::new(device));
            }
            _ => {}
        }
        Ok(())
    }
}
