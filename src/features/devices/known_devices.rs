//! This node's device index, shared with the query threads. They only read it, unless an address is new.

use std::hash::BuildHasher;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::BoxFuture;
use grapevine_answering::answer::{FindsDevices, NotYetKnown};
use grapevine_configuration::devices::{AddressEnd, ClientDevice, DeviceTable, Sighting, ValidLease};
use grapevine_dns::net::HardwareAddress;
use grapevine_io::host::unix_time;
use grapevine_io::netlink::ask_for;
use grapevine_io::ports::DeviceLookup;
use hashbrown::{DefaultHashBuilder, HashMap};
use parking_lot::{Mutex, RwLock};
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::timeout;

use super::host_names::HostNames;
use super::neighbour_lookup::NeighbourLookup;

/// The number of shards. A writer to one does not block readers of the others.
const PARTS: usize = 64;
/// The maximum number of sightings queued for other members. They get the rest when they request it.
const MAX_NEWS: usize = 4096;

/// How long a query waits for the MAC address of its client. In a wireless network, a phone that sleeps takes a while.
const NEIGHBOUR_TIME: Duration = Duration::from_millis(300);

/// The time of a sighting from before a restart, which every other one overrides.
const RECALLED_S: u64 = 0;

/// A sighting, or the end of an address.
pub(super) type DeviceNews = (Sighting, Option<AddressEnd>);

/// All devices, with their current addresses.
#[derive(Debug)]
pub struct KnownDevices {
    hasher: DefaultHashBuilder,
    parts: Vec<RwLock<HashMap<IpAddr, ReadyAddress>>>,
    table: Mutex<DeviceTable>,
    lookup: Mutex<NeighbourLookup>,
    /// Wakes the tasks that wait for an address.
    arrivals: Notify,
    /// Wakes the task of the lease files when a client has no MAC address. Its lease may be new.
    pub(super) new_clients: Notify,
    /// Sightings for the other members.
    news: mpsc::Sender<DeviceNews>,
    /// The problems that limit device discovery, each with its remedy.
    problems: Mutex<HashMap<String, String>>,
    pub(super) host_names: HostNames,
    /// The valid leases in this node's lease files. `None` until they are read.
    pub(crate) leases: watch::Sender<Option<Arc<[ValidLease]>>>,
}

/// An address, ready for queries.
#[derive(Debug)]
struct ReadyAddress {
    device: Option<Arc<ClientDevice>>,
    /// When a client last sent a query from it, in seconds since 1970. 0 if never.
    seen_s: AtomicU64,
    /// Whether the next use of the address is to be recorded, see [`DeviceTable::must_record`].
    must_record: bool,
}

impl FindsDevices for KnownDevices {
    fn device_of(
        &self,
        client: IpAddr,
        hardware: Option<HardwareAddress>,
    ) -> Result<Option<Arc<ClientDevice>>, NotYetKnown> {
        if client.is_loopback() {
            return Ok(None);
        }
        let now_s = now_s();
        if let Some(known) = self.part(client).read().get(&client) {
            // Many threads read this, so it is only written if it changes.
            if known.seen_s.load(Ordering::Relaxed) != now_s {
                known.seen_s.store(now_s, Ordering::Relaxed);
            }
            let is_as_told = hardware.is_none() || hardware == known.device.as_ref().map(|device| device.hardware);
            if is_as_told && !known.must_record {
                return Ok(known.device.clone());
            }
        }
        self.identify(client, hardware, now_s)
    }

    fn device_with(&self, hardware: HardwareAddress) -> ClientDevice {
        self.table.lock().device_with(hardware)
    }
}

impl KnownDevices {
    /// Creates an empty index. The receiver gets the sightings for other members.
    pub fn new() -> (KnownDevices, mpsc::Receiver<DeviceNews>) {
        let (news, for_members) = mpsc::channel(MAX_NEWS);
        let known = KnownDevices {
            hasher: DefaultHashBuilder::default(),
            parts: (0..PARTS).map(|_| RwLock::default()).collect(),
            table: Mutex::default(),
            lookup: Mutex::default(),
            arrivals: Notify::new(),
            new_clients: Notify::new(),
            news,
            problems: Mutex::default(),
            host_names: HostNames::default(),
            leases: watch::Sender::default(),
        };
        (known, for_members)
    }

    fn part(&self, address: IpAddr) -> &RwLock<HashMap<IpAddr, ReadyAddress>> {
        &self.parts[self.hasher.hash_one(address) as usize % PARTS]
    }

    /// The current addresses of a device.
    pub(crate) fn addresses_of(&self, hardware: HardwareAddress) -> Vec<IpAddr> {
        self.table.lock().addresses_of(hardware).to_vec()
    }

    /// Whether several devices are behind a MAC address, as with a router.
    pub(super) fn is_shared(&self, hardware: HardwareAddress) -> bool {
        self.table.lock().is_shared(hardware)
    }

    /// All known addresses, with the times of their last use.
    pub(super) fn all(&self) -> Vec<Sighting> {
        let table = self.table.lock();
        let known: Vec<Sighting> = table
            .iter()
            .filter(|(address, _)| !table.is_former(*address))
            .map(|(address, known)| {
                let leased = table.behind_repeater(address).map(|(holder, host)| (Some(holder), Some(host.to_owned())));
                let (hardware, host) = leased.unwrap_or_else(|| (known.hardware, known.host.clone()));
                Sighting { address, hardware, host, seen_s: known.told_s }
            })
            .collect();
        drop(table);
        known
            .into_iter()
            .map(|seen| Sighting { seen_s: self.queried_s(seen.address).max(seen.seen_s), ..seen })
            .collect()
    }

    /// The last reported address of a device in each family, except link-local ones. Earlier ones may have other users by now.
    pub(crate) fn latest_addresses(&self, hardware: HardwareAddress) -> Vec<IpAddr> {
        let table = self.table.lock();
        let is_ipv6 = |address: &IpAddr| matches!(address, IpAddr::V6(v6) if !v6.is_unicast_link_local());
        let latest = |is_wanted: fn(&IpAddr) -> bool| {
            let all = table.addresses_of(hardware).iter().copied().filter(is_wanted).filter(|it| !table.is_former(*it));
            all.max_by_key(|address| (table.get(*address).map(|known| known.told_s), *address))
        };
        [IpAddr::is_ipv4, is_ipv6].into_iter().filter(|_| !table.is_shared(hardware)).filter_map(latest).collect()
    }

    /// When a client last sent a query from this address, in seconds since 1970. 0 if never.
    fn queried_s(&self, address: IpAddr) -> u64 {
        self.part(address).read().get(&address).map_or(0, |known| known.seen_s.load(Ordering::Relaxed))
    }

    /// Whether a client has sent a query from this address.
    pub fn has_asked(&self, address: IpAddr) -> bool {
        self.queried_s(address) > 0
    }

    /// Identifies a client whose address is new, or whose device may have several addresses at once.
    #[cold]
    fn identify(
        &self,
        client: IpAddr,
        hardware: Option<HardwareAddress>,
        now_s: u64,
    ) -> Result<Option<Arc<ClientDevice>>, NotYetKnown> {
        let is_known = self.table.lock().get(client).is_some_and(|known| !known.is_released());
        let hardware = match hardware {
            // Another device may have taken an idle address.
            None if !is_known || self.is_idle(client) => self.lookup.lock().hardware_of(client)?,
            known => known,
        };
        let seen = Sighting { address: client, hardware, host: None, seen_s: now_s };
        let mut changed = match hardware {
            None if is_known => self.table.lock().used(client, now_s),
            None => self.learn_unknown(&seen),
            Some(_) => self.table.lock().learn(&seen, now_s),
        };
        // Another thread may have just learned it, and not made it ready yet.
        changed.push(client);
        self.refresh(&changed);
        if let Some(known) = self.part(client).read().get(&client) {
            known.seen_s.store(now_s, Ordering::Relaxed);
        }
        let hardware =
            self.table.lock().get(client).filter(|known| !known.is_released()).and_then(|known| known.hardware);
        if hardware.is_some() {
            self.tell(Sighting { hardware, ..seen });
        }
        Ok(self.known(client))
    }

    /// Looks up the MAC address of a client in a local network. If the kernel does not know it yet, this waits briefly.
    /// Clients without one are identified by their addresses.
    async fn await_neighbour(&self, client: IpAddr) {
        let is_found =
            || self.known(client).is_some() && self.table.lock().get(client).is_some_and(|it| it.end.is_none());
        if is_found() {
            return;
        }
        let found = self.lookup.lock().hardware_of(client);
        let hardware = match found {
            Ok(hardware) => hardware,
            Err(NotYetKnown) => {
                let arrived = async {
                    loop {
                        let arrival = self.arrivals.notified();
                        if is_found() {
                            break;
                        }
                        arrival.await;
                    }
                };
                // Without an answer, the client is told by its address.
                let _ = ask_for(client);
                if timeout(NEIGHBOUR_TIME, arrived).await.is_ok() {
                    return;
                }
                None
            }
        };
        // Without a MAC address, only a query shows that the address is in use.
        let now_s = now_s();
        let seen = Sighting { address: client, hardware, host: None, seen_s: hardware.map_or(0, |_| now_s) };
        let changed = match hardware {
            None if self.is_idle(client) => self.table.lock().used(client, now_s),
            None => self.learn_unknown(&seen),
            Some(_) => self.table.lock().learn(&seen, now_s),
        };
        self.refresh(&changed);
    }

    fn is_idle(&self, address: IpAddr) -> bool {
        self.table.lock().get(address).is_some_and(|known| matches!(known.end, Some((AddressEnd::Idle, _))))
    }

    /// Whether the lease of an address and the neighbour table disagree, and it is not known yet which is right.
    pub(super) fn is_disputed(&self, address: IpAddr) -> bool {
        self.table.lock().is_disputed(address)
    }

    /// Records a local sighting that did not come from a query.
    pub fn see(&self, seen: Sighting) {
        let now_s = now_s();
        let is_new = self.table.lock().get(seen.address).is_none_or(|known| {
            seen.hardware.is_some_and(|hardware| known.hardware != Some(hardware))
                || seen.host.is_some() && known.host != seen.host
                || matches!(known.end, Some((AddressEnd::Idle, _) | (_, RECALLED_S)))
        });
        if is_new {
            let changed = self.table.lock().learn(&seen, now_s);
            self.refresh(&changed);
            self.arrivals.notify_waiters();
            self.tell(seen);
        }
    }

    /// The device that has an address, or had it last. Without a sighting, that is the one noted earlier. A router is none.
    pub(super) fn holder_of(&self, address: IpAddr, noted: Option<HardwareAddress>) -> Option<HardwareAddress> {
        let table = self.table.lock();
        let Some(holder) = table.get(address).and_then(|known| known.hardware) else { return noted };
        (!table.is_shared(holder) && table.behind_repeater(address).is_none()).then_some(holder)
    }

    /// Records that a device had an address before a restart, unless a device has been seen there since.
    pub(super) fn recall(&self, address: IpAddr, holder: HardwareAddress) {
        let seen = Sighting { address, hardware: Some(holder), host: None, seen_s: RECALLED_S };
        let mut table = self.table.lock();
        if table.get(address).is_none_or(|known| known.hardware.is_none()) {
            let changed = [table.learn(&seen, now_s()), table.end(&seen, AddressEnd::Released, now_s())].concat();
            drop(table);
            self.refresh(&changed);
        }
    }

    /// Records a client without a MAC address. A released address stays with its device.
    fn learn_unknown(&self, seen: &Sighting) -> Vec<IpAddr> {
        self.new_clients.notify_one();
        let mut table = self.table.lock();
        if table.get(seen.address).is_some_and(|known| known.is_released()) {
            return Vec::new();
        }
        table.learn(seen, now_s())
    }

    /// Records that the kernel has dropped a neighbour. A valid lease outweighs that.
    pub(super) fn lose_neighbour(&self, address: IpAddr) {
        let is_leased = self.leases.borrow().as_deref().is_some_and(|leases| has_address(leases, address));
        let hardware = self.table.lock().get(address).and_then(|known| known.hardware);
        if hardware.is_some() && !is_leased {
            self.end(address, hardware, AddressEnd::Idle);
        }
    }

    /// Publishes the valid leases, sorted by address, and releases the addresses of the others.
    pub(super) fn replace_leases(&self, leases: Arc<[ValidLease]>) {
        let before = self.leases.send_replace(Some(Arc::clone(&leases))).unwrap_or_default();
        for lease in before.iter().map(|it| &it.seen).filter(|lease| !has_address(&leases, lease.address)) {
            self.end(lease.address, lease.hardware, AddressEnd::Released);
        }
        for lease in leases.iter().map(|it| &it.seen) {
            if self.table.lock().get(lease.address).is_some_and(|it| it.is_released() && it.hardware == lease.hardware)
            {
                let renewed = Sighting { seen_s: now_s(), ..lease.clone() };
                self.learn(std::slice::from_ref(&renewed));
                self.tell(renewed);
            }
        }
    }

    fn end(&self, address: IpAddr, hardware: Option<HardwareAddress>, end: AddressEnd) {
        let seen = Sighting { address, hardware, host: None, seen_s: now_s() };
        self.learn_ends(&[(seen.clone(), end)]);
        // Members that miss it get it when they request all ends.
        let _ = self.news.try_send((seen, Some(end)));
    }

    /// Records that devices no longer use these addresses.
    pub(crate) fn learn_ends(&self, ends: &[(Sighting, AddressEnd)]) {
        for (seen, end) in ends {
            let changed = self.table.lock().end(seen, *end, now_s());
            self.refresh(&changed);
        }
    }

    /// The addresses that have ended, each with the time of its end.
    pub(super) fn ends(&self) -> Vec<(Sighting, AddressEnd)> {
        let table = self.table.lock();
        let ends = table.iter().filter_map(|(address, known)| Some((address, known.hardware, known.end?)));
        ends.map(|(address, hardware, (end, seen_s))| (Sighting { address, hardware, host: None, seen_s }, end))
            .collect()
    }

    /// The leases and the clients of this node, and all released addresses, for a member that may have missed some.
    pub(super) fn own_news(&self) -> Vec<DeviceNews> {
        let leases = self.leases.borrow().clone().unwrap_or_default();
        let released = self.ends().into_iter().filter(|(_, end)| *end == AddressEnd::Released);
        let is_own =
            |it: &Sighting| has_address(&leases, it.address) || it.hardware.is_some() && self.has_asked(it.address);
        let own = self.all().into_iter().filter(is_own).map(|seen| (seen, None));
        own.chain(released.map(|(seen, end)| (seen, Some(end)))).collect()
    }

    /// Records another member's sightings.
    pub fn learn(&self, all: &[Sighting]) {
        let now_s = now_s();
        for seen in all.iter().filter(|seen| !seen.address.is_loopback()) {
            let changed = self.table.lock().learn(seen, now_s);
            self.refresh(&changed);
        }
    }

    fn tell(&self, seen: Sighting) {
        // Members that lack some get them when they start, or when the client asks them.
        let _ = self.news.try_send((seen, None));
    }

    /// Publishes the changed addresses to the query threads.
    fn refresh(&self, changed: &[IpAddr]) {
        for &address in changed {
            let (device, must_record, is_known) = {
                let table = self.table.lock();
                (table.device_of(address).map(Arc::new), table.must_record(address), table.get(address).is_some())
            };
            let mut part = self.part(address).write();
            if !is_known {
                part.remove(&address);
                continue;
            }
            let before = part.get(&address).map_or(0, |ready| ready.seen_s.load(Ordering::Relaxed));
            part.insert(address, ReadyAddress { device, seen_s: AtomicU64::new(before), must_record });
        }
    }

    /// Records or clears a problem that limits device discovery.
    pub fn note_problem(&self, place: &str, problem: Option<String>) {
        let mut problems = self.problems.lock();
        match problem {
            Some(problem) => drop(problems.insert(place.to_owned(), problem)),
            None => drop(problems.remove(place)),
        }
    }

    /// The problems that limit device discovery, each with its remedy.
    pub fn problems(&self) -> Vec<String> {
        let mut problems: Vec<String> = self.problems.lock().values().cloned().collect();
        problems.sort_unstable();
        problems
    }
}

fn has_address(sorted: &[ValidLease], address: IpAddr) -> bool {
    sorted.binary_search_by_key(&address, |lease| lease.seen.address).is_ok()
}

/// The time in seconds since 1970.
pub(super) fn now_s() -> u64 {
    unix_time().as_secs()
}

impl DeviceLookup for KnownDevices {
    fn known(&self, address: IpAddr) -> Option<Arc<ClientDevice>> {
        self.part(address).read().get(&address)?.device.clone()
    }

    fn find_out(&self, client: IpAddr) -> BoxFuture<'_, ()> {
        Box::pin(self.await_neighbour(client))
    }
}

#[cfg(test)]
mod tests {
    use grapevine_io::ports::DevicesAtRest;

    use super::*;

    fn seen(address: &str, last: u8) -> Sighting {
        let hardware = Some(HardwareAddress([0, 0, 0x5e, 0, 0x53, last]));
        Sighting { address: address.parse().expect("an address"), hardware, host: None, seen_s: now_s() }
    }

    #[test]
    fn a_device_keeps_its_group_with_an_address_that_only_another_node_has_seen() {
        let (here, mut news) = KnownDevices::new();
        let (there, _) = KnownDevices::new();
        here.see(seen("192.0.2.17", 1));
        here.see(seen("2001:db8::17", 1));
        here.see(seen("2001:db8::17", 1));
        while let Ok((seen, _)) = news.try_recv() {
            there.learn(&[seen]);
        }
        let client = "2001:db8::17".parse().expect("an address");
        let device = there.device_of(client, None).expect("nobody has to wait").expect("it is known there");
        assert_eq!(device.addresses.len(), 2);
        assert_eq!(there.device_of("::1".parse().expect("an address"), None), Ok(None));
    }

    #[tokio::test]
    async fn an_address_that_is_only_named_was_not_seen() {
        let (known, _news) = KnownDevices::new();
        known.find_out("127.0.0.9".parse().expect("an address")).await;
        assert_eq!(known.all().iter().map(|seen| seen.seen_s).collect::<Vec<_>>(), [0]);
    }

    #[test]
    fn only_a_query_says_that_an_address_is_in_use() {
        let (known, _news) = KnownDevices::new();
        known.learn(&[Sighting { seen_s: 100, ..seen("192.0.2.17", 1) }]);
        let client = "192.0.2.17".parse().expect("an address");
        assert!(DevicesAtRest(&known).device_of(client, None).is_ok_and(|device| device.is_some()));
        assert_eq!(known.all()[0].seen_s, 100);
        assert!(known.device_of(client, None).is_ok_and(|device| device.is_some()));
        assert!(known.all()[0].seen_s > 100);
        // A forwarder knows better who it is.
        let other = HardwareAddress([0, 0, 0x5e, 0, 0x53, 2]);
        let device = known.device_of(client, Some(other)).expect("nobody has to wait");
        assert_eq!(device.map(|device| device.hardware), Some(other));
    }
}
