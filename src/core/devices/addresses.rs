//! The addresses of all devices, and the devices that share a MAC address.

use std::collections::HashMap;
use std::net::IpAddr;

use super::sighting::{ClientDevice, Sighting};
use crate::net::HardwareAddress;

/// The maximum number of addresses. Beyond it, the least recently used are evicted.
const MAX_ADDRESSES: usize = 1 << 18;
/// The maximum number of addresses per device. IPv6 devices generate temporary ones daily, and abandon the old ones.
const MAX_OF_DEVICE: usize = 32;
/// With more IPv4 addresses at a time than this, a MAC address belongs to a router or a repeater.
const MAX_IPV4: usize = 4;
/// If a device returns to earlier IPv4 addresses this often within this time, it uses several at once.
const RETURNS: u8 = 2;
const RETURN_TIME_S: u64 = 600;
/// The maximum length of a device's host name (RFC 1035 §2.3.4). Longer ones are truncated.
const MAX_HOST: usize = 63;

/// The device that has an address, and its host name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KnownAddress {
    /// The MAC address of the device that has it, if a node knows it.
    pub hardware: Option<HardwareAddress>,
    /// The host name that the device announced.
    pub host: Option<String>,
    /// When a node last reported it, in seconds since 1970.
    pub told_s: u64,
}

/// All addresses, with the devices that have them.
#[derive(Clone, Debug, Default)]
pub struct DeviceTable {
    addresses: HashMap<IpAddr, KnownAddress>,
    devices: HashMap<HardwareAddress, AddressesOfDevice>,
}

#[derive(Clone, Debug, Default)]
struct AddressesOfDevice {
    /// The newest one last.
    all: Vec<IpAddr>,
    /// The IPv4 address that was used last.
    ipv4: Option<IpAddr>,
    /// How often it returned to an earlier address, and when it first did.
    returns: u8,
    returning_since_s: u64,
    /// Whether several devices are behind this MAC address.
    is_shared: bool,
}

impl AddressesOfDevice {
    /// Records that another IPv4 address is in use. Returns whether this revealed several devices.
    fn uses(&mut self, address: IpAddr, now_s: u64) -> bool {
        let before = self.ipv4.replace(address);
        if self.is_shared || before.is_none() {
            return false;
        }
        if now_s > self.returning_since_s + RETURN_TIME_S {
            (self.returns, self.returning_since_s) = (0, now_s);
        }
        self.returns += 1;
        self.is_shared = self.returns >= RETURNS;
        self.is_shared
    }
}

impl DeviceTable {
    /// Records a sighting. If it knows the device already, a client has used the address again. Returns the addresses
    /// whose device information changed.
    pub fn learn(&mut self, seen: &Sighting, now_s: u64) -> Vec<IpAddr> {
        // The clock of another node can be ahead.
        let seen_s = seen.seen_s.min(now_s);
        let host = seen.host.as_deref().map(shown_host);
        let known = self.addresses.get_mut(&seen.address);
        let is_older = known.as_ref().is_some_and(|known| known.told_s > seen_s);
        let before = known.as_ref().and_then(|known| known.hardware);
        if let Some(known) = known {
            let is_same = seen.hardware.is_none() || seen.hardware == before;
            if is_older && before.is_some() && !is_same {
                return Vec::new();
            }
            let is_newer = seen_s > known.told_s;
            known.told_s = known.told_s.max(seen_s);
            if is_same {
                known.host = host.or(known.host.take());
                return if is_newer { self.used(seen.address, now_s) } else { Vec::new() };
            }
            (known.hardware, known.host) = (seen.hardware, host);
        } else {
            self.make_room();
            self.addresses.insert(seen.address, KnownAddress { hardware: seen.hardware, host, told_s: seen_s });
        }
        let mut changed = before.map(|before| self.leave(seen.address, before)).unwrap_or_default();
        if let Some(hardware) = seen.hardware {
            changed.extend(self.join(seen.address, hardware));
        }
        changed.push(seen.address);
        changed
    }

    /// Assigns the address to this device.
    fn join(&mut self, address: IpAddr, hardware: HardwareAddress) -> Vec<IpAddr> {
        let device = self.devices.entry(hardware).or_default();
        device.all.push(address);
        if address.is_ipv4() {
            device.ipv4 = Some(address);
        }
        let mut changed = device.all.clone();
        if device.all.len() > MAX_OF_DEVICE {
            // An IPv4 address stays: the others are temporary ones.
            let oldest = device.all.iter().position(IpAddr::is_ipv6).unwrap_or_default();
            let oldest = device.all.remove(oldest);
            self.addresses.remove(&oldest);
        }
        device.is_shared |= device.all.iter().filter(|address| address.is_ipv4()).count() > MAX_IPV4;
        changed.retain(|other| *other != address);
        changed
    }

    /// Removes the address from this device.
    fn leave(&mut self, address: IpAddr, hardware: HardwareAddress) -> Vec<IpAddr> {
        let Some(device) = self.devices.get_mut(&hardware) else { return Vec::new() };
        device.all.retain(|other| *other != address);
        // A single address that is left tells nothing about others.
        device.is_shared &= device.all.iter().filter(|address| address.is_ipv4()).count() > 1;
        let left = device.all.clone();
        if left.is_empty() {
            self.devices.remove(&hardware);
        }
        left
    }

    /// Records a use of this address. Returns the addresses whose device information changed.
    pub fn used(&mut self, address: IpAddr, now_s: u64) -> Vec<IpAddr> {
        let hardware = self.addresses.get(&address).and_then(|known| known.hardware);
        let device = hardware.and_then(|hardware| self.devices.get_mut(&hardware));
        let device = device.filter(|device| address.is_ipv4() && device.ipv4 != Some(address));
        device.map_or(Vec::new(), |device| {
            let before = device.ipv4;
            match device.uses(address, now_s) {
                true => device.all.clone(),
                false => before.into_iter().chain([address]).collect(),
            }
        })
    }

    /// Whether the next use of this address has to be recorded, because its device may have several at once.
    pub fn is_doubtful(&self, address: IpAddr) -> bool {
        let device = self.addresses.get(&address).and_then(|known| self.devices.get(&known.hardware?));
        device.is_some_and(|device| address.is_ipv4() && !device.is_shared && device.ipv4 != Some(address))
    }

    /// The device that has an address.
    pub fn device_of(&self, address: IpAddr) -> Option<ClientDevice> {
        let hardware = self.addresses.get(&address)?.hardware?;
        let device = self.devices.get(&hardware)?;
        let addresses = if device.is_shared { Vec::new() } else { device.all.clone() };
        Some(ClientDevice { hardware, addresses })
    }

    /// Whether several devices are behind a MAC address.
    pub fn is_shared(&self, hardware: HardwareAddress) -> bool {
        self.devices.get(&hardware).is_some_and(|device| device.is_shared)
    }

    /// The addresses that have this MAC address.
    pub fn addresses_of(&self, hardware: HardwareAddress) -> &[IpAddr] {
        self.devices.get(&hardware).map(|device| &device.all[..]).unwrap_or_default()
    }

    /// All addresses.
    pub fn iter(&self) -> impl Iterator<Item = (IpAddr, &KnownAddress)> {
        self.addresses.iter().map(|(address, known)| (*address, known))
    }

    /// The entry of an address.
    pub fn get(&self, address: IpAddr) -> Option<&KnownAddress> {
        self.addresses.get(&address)
    }

    /// Forgets an address. Returns the addresses whose device information changed.
    pub fn forget(&mut self, address: IpAddr) -> Vec<IpAddr> {
        let known = self.addresses.remove(&address).and_then(|known| known.hardware);
        let mut changed = known.map(|hardware| self.leave(address, hardware)).unwrap_or_default();
        changed.push(address);
        changed
    }

    /// Evicts a batch of addresses, to free space for many new ones.
    fn make_room(&mut self) {
        if self.addresses.len() < MAX_ADDRESSES {
            return;
        }
        let mut ages: Vec<(bool, u64, IpAddr)> =
            self.iter().map(|(address, known)| (known.hardware.is_some(), known.told_s, address)).collect();
        // Anybody can make up addresses, but not devices.
        let (oldest, ..) = ages.select_nth_unstable(MAX_ADDRESSES / 4);
        let oldest: Vec<IpAddr> = oldest.iter().map(|(.., address)| *address).collect();
        for address in oldest {
            self.forget(address);
        }
    }
}

/// Sanitises a device's announced host name for display. It can contain anything.
fn shown_host(host: &str) -> String {
    let host = host.trim_end_matches('.').chars().take(MAX_HOST);
    host.map(|letter| if letter.is_ascii_alphanumeric() || "-_.".contains(letter) { letter } else { '?' }).collect()
}
