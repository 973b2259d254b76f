//! The addresses of all devices, and the devices that share a MAC address.

use std::collections::HashMap;
use std::net::IpAddr;

use grapevine_dns::net::HardwareAddress;

use super::sighting::{AddressEnd, ClientDevice, Sighting};

/// The maximum number of addresses. Beyond it, the least recently used are evicted.
const MAX_ADDRESSES: usize = 1 << 18;
/// The maximum number of addresses per device. IPv6 devices generate temporary ones daily, and abandon the old ones.
const MAX_OF_DEVICE: usize = 32;
/// With more IPv4 addresses at a time than this, a MAC address belongs to a router or a repeater.
const MAX_IPV4: usize = 4;
/// The same for addresses that appear one after another within [`RETURN_TIME_S`].
const MAX_SUCCESSIVE: usize = 16;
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
    /// How and when the device stopped using it.
    pub end: Option<(AddressEnd, u64)>,
    /// The MAC address and the host name in its last lease. A repeater replaces that MAC address by its own in frames.
    lease: Option<(HardwareAddress, String)>,
}

impl KnownAddress {
    /// Whether the lease of the address has ended.
    pub fn is_released(&self) -> bool {
        matches!(self.end, Some((AddressEnd::Released, _)))
    }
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
    /// Whether the device has used several IPv4 addresses in turns.
    is_shared: bool,
    /// Whether the device has got more than [`MAX_IPV4`] addresses at about the same time.
    has_many: bool,
}

impl AddressesOfDevice {
    /// Records that another IPv4 address is in use.
    fn uses(&mut self, address: IpAddr, now_s: u64) {
        let before = self.ipv4.replace(address);
        if self.is_shared || before.is_none() {
            return;
        }
        if now_s > self.returning_since_s + RETURN_TIME_S {
            (self.returns, self.returning_since_s) = (0, now_s);
        }
        self.returns += 1;
        self.is_shared = self.returns >= RETURNS;
    }
}

impl DeviceTable {
    /// Records a sighting. If it knows the device already, a client has used the address again. Returns the addresses
    /// whose device information changed.
    pub fn learn(&mut self, seen: &Sighting, now_s: u64) -> Vec<IpAddr> {
        let mut changed = self.learn_hardware(seen, now_s);
        // Only leases have host names.
        let lease = seen.hardware.zip(seen.host.as_deref().map(shown_host));
        if let Some(known) = self.addresses.get_mut(&seen.address).filter(|it| lease.is_some() && it.lease != lease)
            && (known.lease.is_none() || known.hardware == seen.hardware)
        {
            known.lease = lease;
            let other = known.hardware.filter(|hardware| Some(*hardware) != seen.hardware);
            changed.extend(other.into_iter().flat_map(|hardware| self.addresses_of(hardware)));
        }
        changed
    }

    fn learn_hardware(&mut self, seen: &Sighting, now_s: u64) -> Vec<IpAddr> {
        // The clock of another node can be ahead.
        let seen_s = seen.seen_s.min(now_s);
        let host = seen.host.as_deref().map(shown_host);
        let known = self.addresses.get_mut(&seen.address);
        let is_older = known.as_ref().is_some_and(|known| known.told_s > seen_s);
        let before = known.as_ref().and_then(|known| known.hardware);
        let mut changed = Vec::new();
        if let Some(known) = known {
            let is_same = seen.hardware.is_none() || seen.hardware == before;
            if is_older && before.is_some() && !is_same {
                return Vec::new();
            }
            let is_newer = seen_s > known.told_s;
            known.told_s = known.told_s.max(seen_s);
            if is_same {
                known.host = host.or(known.host.take());
                let is_back = seen.hardware.is_some() && known.end.is_some_and(|(_, end_s)| seen_s >= end_s);
                let is_in_use =
                    is_newer && known.end.is_none() && before.is_some_and(|it| self.ipv4_since_s(it) < seen_s);
                return if is_back || is_in_use { self.used(seen.address, now_s) } else { Vec::new() };
            }
            (known.hardware, known.host, known.end) = (seen.hardware, host, None);
        } else {
            changed = self.make_room();
            let known = KnownAddress { hardware: seen.hardware, host, told_s: seen_s, end: None, lease: None };
            self.addresses.insert(seen.address, known);
        }
        changed.extend(before.map_or_default(|before| self.leave(seen.address, before)));
        if let Some(hardware) = seen.hardware {
            changed.extend(self.join(seen.address, hardware));
        }
        changed.push(seen.address);
        changed
    }

    /// Assigns the address to this device.
    fn join(&mut self, address: IpAddr, hardware: HardwareAddress) -> Vec<IpAddr> {
        let is_newest =
            self.addresses.get(&address).is_some_and(|it| it.end.is_none() && it.told_s >= self.ipv4_since_s(hardware));
        let device = self.devices.entry(hardware).or_default();
        device.all.push(address);
        if address.is_ipv4() && is_newest {
            device.ipv4 = Some(address);
        }
        let mut changed = device.all.clone();
        if device.all.len() > MAX_OF_DEVICE {
            // The first IPv4 address stays: a group is most likely to name the device by it.
            let first = device.all.iter().copied().find(IpAddr::is_ipv4);
            let worth = |it: &IpAddr| {
                (Some(*it) == first, self.addresses.get(it).is_some_and(|it| it.end.is_none()), it.is_ipv4())
            };
            let evicted = device.all.iter().copied().min_by_key(worth).unwrap_or(address);
            device.all.retain(|other| *other != evicted);
            self.addresses.remove(&evicted);
        }
        self.count_ipv4(hardware);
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
        self.count_ipv4(hardware);
        left
    }

    /// When the IPv4 address that a device uses now was last reported. Older reports are about the past.
    fn ipv4_since_s(&self, hardware: HardwareAddress) -> u64 {
        self.devices.get(&hardware).and_then(|device| self.addresses.get(&device.ipv4?)).map_or(0, |known| known.told_s)
    }

    /// Old addresses do not count even without an end: the kernel never deletes the entries of a small neighbour table.
    fn count_ipv4(&mut self, hardware: HardwareAddress) {
        let since_s = self.ipv4_since_s(hardware).saturating_sub(RETURN_TIME_S);
        let Some(device) = self.devices.get_mut(&hardware) else { return };
        let known = device.all.iter().filter(|it| it.is_ipv4()).filter_map(|it| self.addresses.get(it));
        let mut times = Vec::from_iter(known.filter(|it| it.end.is_none() && it.told_s >= since_s).map(|it| it.told_s));
        times.sort_unstable();
        device.has_many =
            times.len() > MAX_SUCCESSIVE || times.windows(MAX_IPV4 + 1).any(|it| it[MAX_IPV4] <= it[0] + 1);
    }

    /// Records that a device stopped using an address at `seen.seen_s`. Returns the addresses whose device information changed.
    pub fn end(&mut self, seen: &Sighting, end: AddressEnd, now_s: u64) -> Vec<IpAddr> {
        let (address, end_s) = (seen.address, seen.seen_s.min(now_s));
        let mut changed = if self.get(address).is_none() {
            self.learn(&Sighting { seen_s: 0, ..seen.clone() }, now_s)
        } else {
            Vec::new()
        };
        if let Some(known) = self.addresses.get_mut(&address).filter(|it| it.hardware != seen.hardware)
            && known
                .lease
                .take_if(|(holder, _)| end == AddressEnd::Released && Some(*holder) == seen.hardware)
                .is_some()
        {
            changed.extend(known.hardware.into_iter().flat_map(|hardware| self.addresses_of(hardware)));
        }
        let applies = |it: &&mut KnownAddress| {
            it.hardware == seen.hardware && it.told_s <= end_s && it.end.is_none_or(|(known, _)| known < end)
        };
        let Some(known) = self.addresses.get_mut(&address).filter(applies) else { return changed };
        known.end = Some((end, end_s));
        match seen.hardware.and_then(|hardware| Some((hardware, self.devices.get_mut(&hardware)?))) {
            Some((hardware, device)) if !device.is_shared => {
                // A later return to another address is no sign of several devices.
                device.ipv4.take_if(|used| *used == address);
                device.returns = if address.is_ipv4() { 0 } else { device.returns };
                changed.extend(&device.all);
                self.count_ipv4(hardware);
            }
            // Behind a router, it was the address of another client.
            _ => changed.extend(self.forget(address)),
        }
        changed
    }

    /// Whether an address is released, or idle while its device has another one in the same family.
    pub fn is_former(&self, address: IpAddr) -> bool {
        let Some(known) = self.get(address).filter(|known| known.end.is_some()) else { return false };
        let is_successor = |other: &IpAddr| {
            other.is_ipv4() == address.is_ipv4()
                && self.get(*other).is_some_and(|it| it.end.is_none() || it.told_s > known.told_s)
        };
        known.is_released()
            || known.hardware.is_some_and(|hardware| self.addresses_of(hardware).iter().any(is_successor))
    }

    /// Records a use of this address. Returns the addresses whose device information changed.
    pub fn used(&mut self, address: IpAddr, now_s: u64) -> Vec<IpAddr> {
        let Some(known) = self.addresses.get_mut(&address) else { return Vec::new() };
        let had_ended = known.end.take().is_some();
        let lease = known.lease.clone();
        let Some(device) = known.hardware.and_then(|hardware| self.devices.get_mut(&hardware)) else {
            return Vec::new();
        };
        let is_other = address.is_ipv4() && device.ipv4 != Some(address);
        if is_other {
            // Two leases for one MAC address and host name are those of one device.
            device.ipv4.take_if(|used| lease.is_some() && self.addresses.get(used).is_some_and(|it| it.lease == lease));
            device.uses(address, now_s);
        }
        if is_other || had_ended { device.all.clone() } else { Vec::new() }
    }

    /// Whether the next use of this address has to be recorded, because it has ended, or its device may have several at once.
    pub fn must_record(&self, address: IpAddr) -> bool {
        let device = self.addresses.get(&address).and_then(|known| self.devices.get(&known.hardware?));
        self.get(address).is_some_and(|known| known.end.is_some())
            || device.is_some_and(|device| address.is_ipv4() && !device.is_shared && device.ipv4 != Some(address))
    }

    /// The device that has an address. After the end of its lease, that is the same one until another takes the address.
    pub fn device_of(&self, address: IpAddr) -> Option<ClientDevice> {
        if let Some((holder, _)) = self.behind_repeater(address) {
            return Some(ClientDevice::new(holder, vec![address]));
        }
        Some(self.device_with(self.get(address)?.hardware?))
    }

    /// The holder of an address's lease and its host name, if a repeater answers for it. One foreign lease is not enough to make
    /// a repeater: a device could otherwise take the address of another one to get its rules.
    pub fn behind_repeater(&self, address: IpAddr) -> Option<(HardwareAddress, &str)> {
        let foreign = |address: &IpAddr| {
            let known = self.get(*address)?;
            let (holder, host) = known.lease.as_ref().filter(|(holder, _)| known.hardware != Some(*holder))?;
            Some((*holder, host.as_str()))
        };
        let (lease, repeater) = (foreign(&address)?, self.get(address)?.hardware?);
        let mut current =
            self.addresses_of(repeater).iter().filter(|it| self.get(**it).is_some_and(|it| it.end.is_none()));
        let has_others = current.any(|other| foreign(other).is_some_and(|(holder, _)| holder != lease.0));
        (has_others || self.is_shared(repeater)).then_some(lease)
    }

    /// Whether another MAC address answers for a leased address, without being known as a repeater.
    pub fn is_disputed(&self, address: IpAddr) -> bool {
        let is_foreign = |it: &KnownAddress| it.lease.as_ref().is_some_and(|(holder, _)| it.hardware != Some(*holder));
        self.get(address).is_some_and(is_foreign) && self.behind_repeater(address).is_none()
    }

    /// The addresses of the device with this MAC address.
    pub fn device_with(&self, hardware: HardwareAddress) -> ClientDevice {
        let all = self.addresses_of(hardware).iter().filter(|_| !self.is_shared(hardware));
        let (former, addresses) = all.partition(|address| self.is_former(**address));
        ClientDevice { former, ..ClientDevice::new(hardware, addresses) }
    }

    /// Whether several devices are behind a MAC address.
    pub fn is_shared(&self, hardware: HardwareAddress) -> bool {
        self.devices.get(&hardware).is_some_and(|device| device.is_shared || device.has_many)
    }

    /// The addresses that have this MAC address.
    pub fn addresses_of(&self, hardware: HardwareAddress) -> &[IpAddr] {
        self.devices.get(&hardware).map_or_default(|device| &device.all[..])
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
        let mut changed = known.map_or_default(|hardware| self.leave(address, hardware));
        changed.push(address);
        changed
    }

    /// Evicts a batch of addresses, to free space for many new ones. Returns the addresses whose device information changed.
    fn make_room(&mut self) -> Vec<IpAddr> {
        if self.addresses.len() < MAX_ADDRESSES {
            return Vec::new();
        }
        let mut ages: Vec<(bool, u64, IpAddr)> =
            self.iter().map(|(address, known)| (known.hardware.is_some(), known.told_s, address)).collect();
        // Anybody can make up addresses, but not devices.
        let (oldest, ..) = ages.select_nth_unstable(MAX_ADDRESSES / 4);
        oldest.iter().flat_map(|(.., address)| self.forget(*address)).collect()
    }
}

/// Sanitises a device's announced host name for display. It can contain anything.
fn shown_host(host: &str) -> String {
    let host = host.trim_end_matches('.').chars().take(MAX_HOST);
    host.map(|letter| if letter.is_ascii_alphanumeric() || "-_.".contains(letter) { letter } else { '?' }).collect()
}
