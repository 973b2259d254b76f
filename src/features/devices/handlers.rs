//! Handlers that list client devices, merged from all nodes, and name them.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;

use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use futures_util::future::join_all;
use grapevine_answering::answer::FindsDevices;
use grapevine_answering::querylog::{AskingClient, WantedClients};
use grapevine_configuration::blocking::{BlockingChange, ClientGroup};
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::devices::{ClientDevice, NamedDevice, Sighting};
use grapevine_configuration::local::Lease;
use grapevine_configuration::policy::GroupMember;
use grapevine_control::api::api_request::{ApiRequest, get, post_body};
use grapevine_control::api::{ApiError, Caller, Needs, read};
use grapevine_control::cluster::Answers;
use grapevine_control::transaction::{Edited, EditedResponse, Requester, WarningCode, respond};
use grapevine_dns::net::{HardwareAddress, reverse_zones};
use grapevine_dns::zone::{Name, RecordType};
use grapevine_io::netlink::gateways;
use grapevine_io::ports::DeviceLookup;
use grapevine_node::inquiry::ListDevices;
use serde::{Deserialize, Serialize};

use super::known_devices::KnownDevices;
use super::state::{Ctx, DevicesFeature};

/// The devices, and the problems that limit their discovery.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct DevicesReport {
    /// The devices, named ones first.
    pub devices: Vec<DeviceReport>,
    /// Problems, each with a remedy.
    pub notes: Vec<String>,
}

/// One device.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct DeviceReport {
    /// Its name. `null` if neither a user nor the device has set one.
    pub name: Option<String>,
    /// Whether a user has given it the name. Otherwise it comes from a DHCP server or a reverse zone.
    pub is_named: bool,
    /// Its MAC addresses.
    pub hardware: Vec<String>,
    /// Whether the device's MAC address is randomised, and may therefore change.
    pub is_random: bool,
    /// Its addresses, most recently used first.
    pub addresses: Vec<IpAddr>,
    /// Its group, if it is in one.
    pub group: Option<String>,
    /// When it was last seen, in milliseconds since 1970. `null` if no node has a record.
    pub seen_ms: Option<u64>,
}

/// A name for a device.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NameDevice {
    /// An address of the device, its MAC address, or the name that it has.
    pub device: String,
    /// The new name.
    pub name: String,
}

/// Lists the devices.
pub const DEVICES: ApiRequest<(), DevicesReport> = get("/v1/devices", "The client devices, merged from all nodes");

pub(crate) async fn devices(State(shared): Ctx) -> Result<Json<DevicesReport>, ApiError> {
    let own = (shared.known.all(), shared.known.problems());
    let node_status = shared.cluster.node_status().await;
    let Answers { replies, silent } = shared.cluster.members.ask_all(&node_status, ListDevices).await;
    let (mut sightings, mut notes) = (Vec::new(), Vec::new());
    for (node, (seen, problems)) in [(node_status.name.clone(), own)].into_iter().chain(replies) {
        sightings.extend(seen);
        notes.extend(problems.into_iter().map(|problem| format!("{node}: {problem}")));
    }
    notes.extend(silent.into_iter().map(|node| format!("{node} has not answered; it may have seen some later")));
    let known = KnownSightings::new(sightings);
    let unnamed = known.0.values().filter(|it| it.host.is_none()).map(|it| it.address).collect();
    shared.known.host_names.find(&shared.answers, unnamed).await;
    let report = known.report(&shared.cluster.zones.load(), &shared.known);
    notes.extend(report.1);
    notes.extend(shared.hiding_router().await);
    Ok(Json(DevicesReport { devices: report.0, notes }))
}

pub(crate) const NAME_DEVICE: ApiRequest<NameDevice, Edited> =
    post_body("/v1/devices", "Name a client device, or rename it");

pub(crate) async fn name(State(shared): Ctx, by: Requester, body: Bytes) -> EditedResponse {
    let request: NameDevice = read(&body)?;
    shared.find_devices(vec![&request]).await;
    let change = shared.device_name(&request, &by.caller)?;
    let warning = shared.merge_warning(&change);
    let mut edited = shared.transactions.commit_blocking(by, change, Vec::new()).await?;
    edited.warn(WarningCode::AffectsClients.all(warning));
    respond(edited)
}

pub(crate) const FORGET_DEVICE: ApiRequest<String, Edited> =
    post_body("/v1/devices/forget", "Remove the name of a device");

pub(crate) async fn forget(State(shared): Ctx, by: Requester, body: Bytes) -> EditedResponse {
    let name: String = read(&body)?;
    shared.marks_of(&name).first().map(|mark| shared.check_unlogged(mark, "")).transpose()?;
    respond(shared.transactions.commit_blocking(by, BlockingChange::ForgetDevice(name), Vec::new()).await?)
}

impl DevicesFeature {
    /// Looks up the MAC addresses of devices that are given by an IP address.
    pub(crate) async fn find_devices(&self, requests: Vec<&NameDevice>) {
        /// Half of the kernel's usual limit for its neighbour table.
        const AT_ONCE: usize = 512;
        let addresses: Vec<IpAddr> = requests.iter().filter_map(|request| request.device.parse().ok()).collect();
        for addresses in addresses.chunks(AT_ONCE) {
            join_all(addresses.iter().map(|address| self.known.find_out(*address))).await;
        }
    }

    /// The change that names a device, after [`DevicesFeature::find_devices`].
    pub(crate) fn device_name(
        &self,
        NameDevice { device, name }: &NameDevice,
        caller: &Caller,
    ) -> Result<BlockingChange, ApiError> {
        let missing =
            || format!("there is no device {device}; `grapevine device list` lists all, and an address works too");
        let marks = self.marks_of(device);
        let mark = marks.first().ok_or_else(|| ApiError::new(StatusCode::CONFLICT, missing()))?.clone();
        self.check_unlogged(&mark, name)?;
        let (zones, named) = (self.cluster.zones.load(), GroupMember::Device(name.to_ascii_lowercase()));
        let is_new =
            zones.state().blocking().device(&named.short_text()).is_none_or(|it| it.marks().all(|it| it != mark));
        if is_new && self.unlogged.borrow().contains(&named) && !caller.may(Needs::Admin, None) {
            let message = format!("the query log omits the device {name}, so only the scope admin can give that name");
            return Err(ApiError::new(StatusCode::FORBIDDEN, message));
        }
        let addresses = marks.iter().filter_map(GroupMember::address);
        Ok(BlockingChange::NameDevice { addresses: addresses.collect(), mark, name: name.clone() })
    }

    /// The setting `queries.ignore-clients`.
    pub(crate) fn unlogged(&self) -> Vec<GroupMember> {
        self.unlogged.borrow().clone()
    }

    /// Refuses to replace the name by which the query log omits a device.
    fn check_unlogged(&self, mark: &GroupMember, new: &str) -> Result<(), ApiError> {
        let (zones, unlogged) = (self.cluster.zones.load(), self.unlogged.borrow());
        if unlogged.contains(mark) || unlogged.contains(&GroupMember::Device(new.to_ascii_lowercase())) {
            return Ok(());
        }
        let device = |member: &GroupMember| zones.state().blocking().device(&member.short_text());
        let Some(old) = unlogged.iter().filter_map(device).find(|device| device.marks().any(|it| it == *mark)) else {
            return Ok(());
        };
        let message = format!(
            "the query log omits this device by its name {}; \
             first run `grapevine settings add queries.ignore-clients {}`",
            old.name,
            mark.short_text()
        );
        Err(ApiError::new(StatusCode::CONFLICT, message))
    }

    /// A device's identifiers, best first: its MAC address if unique, and its addresses. `text` is one of them, or its
    /// name. Empty if the device is unknown.
    fn marks_of(&self, text: &str) -> Vec<GroupMember> {
        let (zones, devices) = (self.cluster.zones.load(), &self.known);
        let of_hardware = |hardware: HardwareAddress| {
            let addresses = if devices.is_shared(hardware) { Vec::new() } else { devices.addresses_of(hardware) };
            let addresses = addresses.into_iter().map(|address| GroupMember::Network(address.into()));
            [GroupMember::Hardware(hardware)].into_iter().chain(addresses).collect()
        };
        let of_host = || {
            let is_meant = |device: &DeviceReport| {
                device.name.as_deref().is_some_and(|it| {
                    [it, short(it)].iter().any(|it| it.eq_ignore_ascii_case(text.trim_end_matches('.')))
                })
            };
            let Some(device) = self.known_devices().into_iter().find(is_meant) else { return Vec::new() };
            let hardware = device.hardware.first().and_then(|it| it.parse().ok()).filter(|it| !devices.is_shared(*it));
            let of_addresses = || device.addresses.iter().map(|it| GroupMember::Network((*it).into())).collect();
            hardware.map_or_else(of_addresses, of_hardware)
        };
        match GroupMember::read(text).map(|member| (member.address(), member)) {
            Some((_, GroupMember::Hardware(hardware))) => of_hardware(hardware),
            Some((Some(address), member)) if devices.is_disputed(address) => vec![member],
            Some((Some(address), member)) => {
                let device = devices.known(address).filter(|device| !device.addresses.is_empty());
                // The node that has read the lease may be down.
                let leased = || {
                    let leases = zones.state().tables().all::<Lease>().filter(|lease| lease.address == address);
                    leases
                        .max_by_key(|lease| lease.granted_s)?
                        .hardware
                        .parse()
                        .ok()
                        .filter(|it| !devices.is_shared(*it))
                };
                device.map(|device| device.hardware).or_else(leased).map_or_else(|| vec![member], of_hardware)
            }
            Some((_, GroupMember::Device(name))) => {
                zones.state().blocking().device(&name).map_or_else(of_host, |device| device.marks().collect())
            }
            None => of_host(),
            _ => Vec::new(),
        }
    }

    /// Resolves the client of a device rule: the form that its rules have already, or else its best identifier.
    pub(crate) fn rule_client(&self, text: &str) -> Result<GroupMember, ApiError> {
        let (written, zones) = (read_client(text)?, self.cluster.zones.load());
        let (marks, has_rules) = (self.marks_of(text), |client: &&GroupMember| zones.state().has_device_rules(client));
        // A rule for an address would not follow the device.
        let is_lasting = |mark: &&GroupMember| {
            written.address().is_some() || mark.address().is_none() || marks.first() == Some(mark)
        };
        Ok([&written]
            .into_iter()
            .chain(marks.iter().filter(is_lasting))
            .find(has_rules)
            .or(marks.first())
            .unwrap_or(&written)
            .clone())
    }

    /// The warning for a name that joins two devices which are both in the network.
    fn merge_warning(&self, change: &BlockingChange) -> Option<String> {
        let BlockingChange::NameDevice { mark, name, .. } = change else { return None };
        let zones = self.cluster.zones.load();
        let known = zones
            .state()
            .blocking()
            .device(&name.to_ascii_lowercase())
            .filter(|it| it.marks().all(|it| it != *mark))?;
        let other = known
            .hardware
            .iter()
            .find_map(|it| self.known.device_with(*it).addresses.pop())
            .or(known.addresses.first().copied())?;
        Some(format!(
            "{name} is also the device at {other}, so both share a group and rules; if they are two devices, \
        run `grapevine undo` and choose another name"
        ))
    }

    /// Resolves these strings to group members. A device that matches only by its announced name is added by MAC
    /// address, so that no other device can impersonate it.
    pub(crate) fn members(
        &self,
        texts: &[String],
        present: Option<&ClientGroup>,
    ) -> Result<Vec<GroupMember>, ApiError> {
        let zones = self.cluster.zones.load();
        let has = |member: &GroupMember| present.is_some_and(|group| group.has(member));
        let read = |text: &String| {
            let member = read_client(text)?;
            let is_single = member.is_single() || zones.state().blocking().is_unknown_device(&member);
            if has(&member) || !is_single {
                return Ok(member);
            }
            let marks = self.marks_of(text);
            let known = marks.iter().find(|mark| has(mark));
            let named = matches!(member, GroupMember::Device(_)).then(|| marks.first()).flatten();
            Ok(known.or(named).cloned().unwrap_or(member))
        };
        texts.iter().map(read).collect()
    }

    /// The address of a device by its name or its MAC address.
    pub(crate) fn address_of_device(&self, text: &str) -> Option<IpAddr> {
        let addresses = |mark: &GroupMember| match mark {
            GroupMember::Hardware(hardware) => {
                self.known.device_with(*hardware).addresses.pop().or_else(|| self.known.addresses_of(*hardware).pop())
            }
            GroupMember::Network(network) => Some(network.addr()),
            GroupMember::Device(_) | GroupMember::New => None,
        };
        self.marks_of(text).iter().find_map(addresses)
    }

    /// The address that a logged client has now. Its former one can belong to another device.
    pub(crate) fn present_address(&self, client: &AskingClient) -> Option<IpAddr> {
        let Some(hardware) = client.hardware else { return client.address };
        let is_its = |address: &IpAddr| self.known.known(*address).is_some_and(|device| device.hardware == hardware);
        let is_free = |address: &IpAddr| self.known.known(*address).is_none();
        let present = client.address.filter(is_its).or_else(|| self.known.device_with(hardware).addresses.pop());
        present.or(client.address.filter(is_free))
    }

    /// The group whose rules apply to a client now.
    pub(crate) fn group_of(&self, client: IpAddr) -> Option<String> {
        group_name(&self.cluster.zones.load(), client, self.known.known(client).as_deref())
    }

    /// A note if the network's router forwards the queries of all devices behind it, so that they look like one.
    async fn hiding_router(&self) -> Option<String> {
        let gateways = grapevine_control::cluster::blocking(gateways).await.ok()?.ok()?;
        let is_trusted = |gateway: &IpAddr| self.forwarders.borrow().iter().any(|network| network.contains(gateway));
        let router = gateways.into_iter().find(|gateway| self.known.has_asked(*gateway) && !is_trusted(gateway))?;
        Some(format!(
            "the router {router} forwards queries for the devices behind it, so they look like one: let them query \
             this cluster directly, by the router's DHCP settings; or if the router can identify them, as dnsmasq \
             does with add-mac and add-subnet=32,128, run `grapevine settings add devices.forwarders {router}`"
        ))
    }
}

fn read_client(text: &str) -> Result<GroupMember, ApiError> {
    let message = || format!("{text:?} is not an address, a network or a device");
    GroupMember::read(text).ok_or_else(|| ApiError::new(StatusCode::BAD_REQUEST, message()))
}

/// The names of devices, for lists of their queries.
pub(crate) struct DeviceNames(HashMap<GroupMember, String>);

impl DeviceNames {
    /// The name of a client, if it has one.
    pub(crate) fn of(&self, client: &AskingClient) -> Option<&str> {
        // The address can be that of a forwarder, or belong to another device by now.
        let mark =
            client.hardware.map(GroupMember::Hardware).or(client.address.map(|it| GroupMember::Network(it.into())))?;
        self.0.get(&mark).map(String::as_str)
    }
}

impl DevicesFeature {
    /// All devices that this node knows.
    pub(crate) fn known_devices(&self) -> Vec<DeviceReport> {
        KnownSightings::new(self.known.all()).report(&self.cluster.zones.load(), &self.known).0
    }

    /// Looks up the names of all devices in reverse zones, if a client filter has a name that no user gave.
    pub(crate) async fn prepare_filter(&self, client: Option<&str>) {
        if client.is_some_and(|client| self.marks_of(client).is_empty()) {
            self.known
                .host_names
                .find(&self.answers, self.known.all().into_iter().map(|seen| seen.address).collect())
                .await;
        }
    }

    /// The names of all devices that this node knows, and of these clients.
    pub(crate) async fn device_names(&self, clients: Vec<IpAddr>) -> DeviceNames {
        self.known.host_names.find(&self.answers, clients).await;
        let (zones, mut hosts) = (self.cluster.zones.load(), self.known.host_names.all());
        hosts.retain(|(_, name)| zones.state().blocking().device(&short(name).to_ascii_lowercase()).is_none());
        let mut names = HashMap::from_iter(hosts.into_iter().map(|(it, name)| (GroupMember::Network(it.into()), name)));
        for DeviceReport { name, hardware, addresses, .. } in self.known_devices() {
            let Some(name) = name else { continue };
            let hardware = hardware.iter().filter_map(|hardware| hardware.parse().ok()).map(GroupMember::Hardware);
            let marks = hardware.chain(addresses.into_iter().map(|address| GroupMember::Network(address.into())));
            names.extend(marks.map(|mark| (mark, name.clone())));
        }
        DeviceNames(names)
    }

    /// Resolves a client filter: a device with all its addresses, or a network.
    pub(crate) fn wanted_clients(&self, text: &str) -> Result<WantedClients, ApiError> {
        let marks = match GroupMember::read(text) {
            Some(network @ GroupMember::Network(_)) if !network.is_single() => vec![network],
            _ => self.marks_of(text),
        };
        if marks.is_empty() {
            let message = format!(
                "there is no device {text}; `grapevine device list` lists all, and an address or a network works too"
            );
            return Err(ApiError::new(StatusCode::BAD_REQUEST, message));
        }
        let mut wanted = WantedClients::default();
        for mark in marks {
            match mark {
                GroupMember::Hardware(hardware) => wanted.hardware.push(hardware),
                GroupMember::Network(network) => wanted.networks.push(network),
                GroupMember::Device(_) | GroupMember::New => {}
            }
        }
        Ok(wanted)
    }
}

/// The sightings of all nodes, one per address.
struct KnownSightings(BTreeMap<IpAddr, Sighting>);

impl KnownSightings {
    fn new(all: Vec<Sighting>) -> KnownSightings {
        let mut known = BTreeMap::<IpAddr, Sighting>::new();
        for seen in all {
            match known.get_mut(&seen.address) {
                None => drop(known.insert(seen.address, seen)),
                Some(before) => {
                    let is_better = (seen.hardware.is_some(), seen.seen_s) > (before.hardware.is_some(), before.seen_s);
                    let (newer, older) = if is_better { (seen, before.clone()) } else { (before.clone(), seen) };
                    let (host, seen_s) = (newer.host.or(older.host), newer.seen_s.max(older.seen_s));
                    *before = Sighting { host, seen_s, ..newer };
                }
            }
        }
        KnownSightings(known)
    }

    /// The devices, and notes about them.
    fn report(&self, zones: &ClusterSnapshot, known: &KnownDevices) -> (Vec<DeviceReport>, Vec<String>) {
        let (blocking, mut rows) = (zones.state().blocking(), BTreeMap::<RowKey, Vec<&Sighting>>::new());
        let marks = |device| NamedDevice::marks(device).map(move |mark| (mark, device));
        let named: HashMap<GroupMember, &NamedDevice> = blocking.devices.iter().flat_map(marks).collect();
        let mut behind = BTreeMap::<HardwareAddress, usize>::new();
        for seen in self.0.values() {
            let shared = seen.hardware.filter(|hardware| known.is_shared(*hardware));
            shared.into_iter().for_each(|hardware| *behind.entry(hardware).or_default() += 1);
            let marks = [seen.hardware.map(GroupMember::Hardware), Some(GroupMember::Network(seen.address.into()))];
            let named = marks.into_iter().flatten().find_map(|mark| named.get(&mark));
            let key = match (named, seen.hardware) {
                (Some(device), _) => RowKey::Named(device.name.clone()),
                (None, Some(hardware)) if shared.is_none() => RowKey::Hardware(hardware),
                _ => RowKey::Address(seen.address),
            };
            rows.entry(key).or_default().push(seen);
        }
        // Some have not been seen since the nodes have started.
        for device in &blocking.devices {
            rows.entry(RowKey::Named(device.name.clone())).or_default();
        }
        let mut devices: Vec<DeviceReport> =
            rows.into_iter().map(|(key, seen)| describe(&key, seen, zones, known)).collect();
        distinguish(&mut devices);
        devices
            .sort_by(|a, b| (a.name.is_none(), &a.name, &a.addresses).cmp(&(b.name.is_none(), &b.name, &b.addresses)));
        let notes = behind.into_iter().map(|(hardware, count)| {
            format!("{hardware} is a router or a repeater: the {count} addresses behind it count as a client each")
        });
        (devices, notes.collect())
    }
}

/// Appends the end of their MAC or IP address to the names that several devices announce, such as `iPhone`.
fn distinguish(devices: &mut [DeviceReport]) {
    let mut by_name = HashMap::<String, Vec<&mut DeviceReport>>::new();
    for device in devices.iter_mut().filter(|device| !device.is_named) {
        if let Some(name) = &device.name {
            by_name.entry(short(name).to_ascii_lowercase()).or_default().push(device);
        }
    }
    for same in by_name.into_values().filter(|same| same.len() > 1) {
        let tail = |device: &DeviceReport| Some(device.hardware.first()?.split(':').skip(3).collect::<String>());
        let has_distinct_tails = BTreeSet::from_iter(same.iter().filter_map(|it| tail(it))).len() == same.len();
        for device in same {
            let address = || Some(device.addresses.first()?.to_string().replace(['.', ':'], "-"));
            let suffix = tail(device).filter(|_| has_distinct_tails).or_else(address).unwrap_or_default();
            device.name = device.name.as_deref().map(|name| format!("{}-{suffix}", short(name)));
        }
    }
}

/// The subject of one row of the list.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum RowKey {
    Named(String),
    Hardware(HardwareAddress),
    Address(IpAddr),
}

fn describe(key: &RowKey, mut seen: Vec<&Sighting>, zones: &ClusterSnapshot, devices: &KnownDevices) -> DeviceReport {
    seen.sort_by_key(|seen| (std::cmp::Reverse(seen.seen_s), seen.address));
    let blocking = zones.state().blocking();
    let mut hardware: Vec<HardwareAddress> = seen.iter().filter_map(|seen| seen.hardware).collect();
    let named = if let RowKey::Named(name) = key { blocking.device(name) } else { None };
    hardware.extend(named.into_iter().flat_map(|device| &device.hardware));
    // Another device cannot pass itself off as one that a user has named.
    let is_free = |name: &String| blocking.device(&short(name).to_ascii_lowercase()).is_none();
    let name = named.map(|device| device.name.clone()).or_else(|| own_name(&seen, zones, devices).filter(is_free));
    let mut known = BTreeSet::new();
    hardware.retain(|address| known.insert(*address));
    let mut addresses: Vec<IpAddr> = seen.iter().map(|seen| seen.address).collect();
    let named_address = named.and_then(|device| device.addresses.first().copied());
    if addresses.is_empty() && hardware.is_empty() {
        addresses.extend(named_address);
    }
    let newest = hardware.first().copied();
    let device = newest.map(|hardware| ClientDevice { addresses: addresses.clone(), ..devices.device_with(hardware) });
    let client = addresses.first().copied().or(named_address);
    let group = client
        .or(device.as_ref().map(|_| IpAddr::from([0, 0, 0, 0])))
        .and_then(|client| group_name(zones, client, device.as_ref()));
    DeviceReport {
        name,
        is_named: named.is_some(),
        is_random: newest.is_some_and(HardwareAddress::is_random),
        hardware: hardware.iter().map(HardwareAddress::to_string).collect(),
        group,
        seen_ms: seen.first().map(|seen| seen.seen_s * 1000).filter(|seen_ms| *seen_ms > 0),
        addresses,
    }
}

/// The name that a device announces, or that a reverse zone has for one of its addresses.
fn own_name(seen: &[&Sighting], zones: &ClusterSnapshot, devices: &KnownDevices) -> Option<String> {
    let host = seen.iter().find_map(|seen| seen.host.clone());
    host.or_else(|| {
        seen.iter().find_map(|it| reverse_name(it.address, zones).or_else(|| devices.host_names.get(it.address)))
    })
}

fn reverse_name(address: IpAddr, zones: &ClusterSnapshot) -> Option<String> {
    let reverse = reverse_zones(address.into()).into_iter().next()?;
    let entry = zones.find(reverse.as_wire())?.get(reverse.as_wire())?;
    let target = entry.get(RecordType::PTR)?.rdatas().next()?;
    Some(Name::from_wire(target).ok()?.to_string().trim_end_matches('.').to_owned())
}

/// The first label of a name.
fn short(name: &str) -> &str {
    name.split('.').next().unwrap_or_default()
}

fn group_name(zones: &ClusterSnapshot, client: IpAddr, device: Option<&ClientDevice>) -> Option<String> {
    grapevine_configuration::policy::group_of(&zones.state().clients().of(client, device).own.first()?.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(address: &str, last: u8, host: &str, seen_s: u64) -> Sighting {
        Sighting {
            address: address.parse().expect("an address"),
            hardware: (last > 0).then_some(HardwareAddress([2, 0, 0x5e, 0, 0x53, last])),
            host: (!host.is_empty()).then(|| host.to_owned()),
            seen_s,
        }
    }

    #[test]
    fn each_device_is_one_line_with_what_all_nodes_know() {
        let known = KnownSightings::new(vec![
            seen("192.0.2.17", 1, "", 100),
            seen("192.0.2.17", 1, "tablet", 50),
            seen("2001:db8::17", 1, "", 200),
            seen("192.0.2.17", 0, "", 300),
            seen("192.0.2.18", 2, "", 100),
            seen("192.0.2.19", 2, "", 100),
            seen("198.51.100.1", 0, "", 100),
        ]);
        let (index, _) = KnownDevices::new();
        index.learn(&[1, 2, 3, 4, 5].map(|last| seen(&format!("203.0.113.{last}"), 2, "", 100)));
        let (devices, notes) = known.report(&ClusterSnapshot::default(), &index);
        let shown = |device: &DeviceReport| {
            let addresses: Vec<String> = device.addresses.iter().map(IpAddr::to_string).collect();
            format!(
                "{} {} {}",
                device.name.as_deref().unwrap_or("-"),
                addresses.join(","),
                device.seen_ms.unwrap_or_default()
            )
        };
        let expected = [
            "tablet 192.0.2.17,2001:db8::17 300000",
            "- 192.0.2.18 100000",
            "- 192.0.2.19 100000",
            "- 198.51.100.1 100000",
        ];
        assert_eq!(devices.iter().map(shown).collect::<Vec<_>>(), expected);
        assert!(
            devices[0].is_random && notes.len() == 1 && notes[0].contains("02:00:5e:00:53:02 is a router"),
            "{notes:?}"
        );
    }
}
