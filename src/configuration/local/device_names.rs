//! Assigns names in `devices.domain`. Written records come first, then the names that users gave, and then the oldest lease.
//!
//! A client chooses the host name in its lease, so that name is untrusted.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::net::IpAddr;

use grapevine_dns::net::HardwareAddress;
use grapevine_dns::zone::{Name, Zone, address_record};
use serde::{Deserialize, Serialize};

use super::index::{empty_zone, rrsets, set_ptr};
use super::table::{DEFAULT_TTL, Lease};
use crate::devices::{NamedDevice, ValidLease};
use crate::tables::{Kind, RowChange};

/// Clients send their traffic to hosts with these names (CERT VU#598349).
const RESERVED: [&str; 3] = ["wpad", "isatap", "localhost"];
/// The longest label (RFC 1035 §2.3.4).
const MAX_LABEL: usize = 63;
/// The most addresses that are answered for one device.
const MAX_ADDRESSES: usize = 32;

/// A device's claim to a name.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct DeviceName {
    /// The label in `devices.domain`.
    pub host: String,
    /// Whether a user gave the name. Otherwise it is from a DHCP lease.
    pub is_given: bool,
    /// The device's current addresses.
    pub addresses: BTreeSet<IpAddr>,
    /// Why the device does not get the name.
    pub refusal: Option<NameRefusal>,
}

/// The records of the devices that got their names.
#[derive(Debug)]
pub struct DeviceRecords {
    /// The A, AAAA and PTR records.
    pub zone: Zone,
    /// The names that are only from leases, in wire form. They do not override the wildcard of a view.
    pub(super) leased: HashSet<Box<[u8]>>,
}

/// Why a device does not get a name.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum NameRefusal {
    /// It is not a host name (RFC 1123 §2.1).
    #[error("not a valid host name")]
    Invalid,
    /// No device may have it.
    #[error("a reserved name")]
    Reserved,
    /// It has written records.
    #[error("in use by a record")]
    Written,
    /// Another device has it.
    #[error("in use by another device")]
    Taken,
    /// Another server may have it.
    #[error("in a routed or delegated domain")]
    Routed,
    /// It is in a signed zone, which cannot prove it.
    #[error("in a signed zone")]
    SignedZone,
}

/// The changes that give a node these leases, and remove those of former members.
pub fn lease_changes(
    stored: &[&Lease],
    (node, current): (&str, &[ValidLease]),
    is_member: impl Fn(&str) -> bool,
    now_s: u64,
) -> Vec<RowChange> {
    let mut claims = HashMap::<(String, String), u64>::new();
    for lease in stored {
        let since_s = claims.entry((lease.host.clone(), client(lease))).or_insert(u64::MAX);
        *since_s = lease.since_s.min(*since_s);
    }
    // A new claim comes after all known ones, whatever the clocks say.
    let new_s = stored.iter().map(|lease| lease.granted_s.saturating_add(1)).fold(now_s, u64::max);
    let lease = |&ValidLease { ref seen, expires_s }: &ValidLease| {
        let hardware = seen.hardware.map_or_default(|hardware| hardware.to_string());
        let host = first_label(seen.host.as_deref().unwrap_or_default());
        let lease = Lease {
            node: node.to_owned(),
            address: seen.address,
            hardware,
            host,
            since_s: new_s,
            granted_s: new_s,
            expires_s,
        };
        let since_s = claims.get(&(lease.host.clone(), client(&lease))).copied().unwrap_or(new_s);
        (lease.key(), Lease { since_s, ..lease })
    };
    let (mut wanted, mut changes) = (current.iter().map(lease).collect::<BTreeMap<_, _>>(), Vec::new());
    let (mut renewals, mut is_due) = (Vec::new(), false);
    for lease in stored.iter().filter(|lease| lease.node == node || !is_member(&lease.node)) {
        match wanted.get(&lease.key()).cloned() {
            None => changes.push(RowChange::discard::<Lease>(&lease.key())),
            Some(Lease { hardware, host, expires_s, .. }) if (&hardware, &host) == (&lease.hardware, &lease.host) => {
                wanted.remove(&lease.key());
                if expires_s != lease.expires_s {
                    let [stored, renewed] = [lease.expires_s, expires_s].map(|end_s| end_s.saturating_sub(now_s));
                    is_due |= !(renewed / 3..renewed).contains(&stored);
                    renewals.push(Lease { expires_s, ..Lease::clone(lease) });
                }
            }
            Some(_) => {}
        }
    }
    // Renewals wait until one is urgent, so that they do not push other edits out of the metazone's log.
    wanted.values().chain(renewals.iter().filter(|_| is_due)).map(RowChange::put).chain(changes).collect()
}

/// All claims, the strongest first. `seen` has a device's addresses without a lease. `obstacle` reports the records at a name,
/// and is told whether a user gave it.
pub fn assign_device_names(
    domain: &Name,
    (named, leases): (&[NamedDevice], &[&Lease]),
    seen: impl Fn(HardwareAddress) -> Vec<IpAddr>,
    obstacle: impl Fn(&Name, bool) -> Option<NameRefusal>,
) -> Vec<DeviceName> {
    let (mut leased, mut claims) = (HashMap::<String, Vec<IpAddr>>::new(), BTreeSet::new());
    // The leases of a node that is down can be outdated before they expire.
    let mut by_age = leases.to_vec();
    by_age.sort_by_key(|lease| lease.granted_s);
    let family = |lease: &Lease| (client(lease), lease.address.is_ipv4());
    let last_node: HashMap<_, _> = by_age.iter().map(|lease| (family(lease), &lease.node)).collect();
    let by_address = BTreeMap::from_iter(by_age.iter().map(|lease| (lease.address, *lease)));
    for lease in by_address.into_values().filter(|lease| *last_node[&family(lease)] == lease.node) {
        // A DHCPv6 lease can have another MAC address or none, and must not cost its device the A record.
        let rank = (lease.address.is_ipv6(), lease.since_s);
        leased.entry(client(lease)).or_default().push(lease.address);
        claims.extend((!lease.host.is_empty()).then(|| (rank, lease.address, &lease.host, client(lease))));
    }
    let of_hardware = |hardware: HardwareAddress| {
        let leased = leased.get(&hardware.to_string()).cloned().unwrap_or_default();
        let mut others = seen(hardware);
        others.retain(|other| leased.iter().all(|address| address.is_ipv4() != other.is_ipv4()));
        [leased, others].concat()
    };
    let given = named.iter().map(|device| {
        let addresses = device.addresses.iter().copied().chain(device.hardware.iter().copied().flat_map(of_hardware));
        (&device.name, true, addresses.collect::<Vec<_>>())
    });
    let mut claimed = BTreeSet::new();
    let claims = claims.into_iter().filter(|(_, _, host, client)| claimed.insert((*host, client.clone())));
    let claims =
        claims.map(|(_, address, host, client)| (host, false, client.parse().map_or(vec![address], of_hardware)));
    let (mut holders, mut names) = (HashMap::<&String, BTreeSet<IpAddr>>::new(), Vec::new());
    for (host, is_given, addresses) in given.chain(claims) {
        let addresses: BTreeSet<IpAddr> = addresses.into_iter().filter(is_reachable).take(MAX_ADDRESSES).collect();
        let refusal = match (domain.child(host.as_bytes()).ok().filter(|_| is_host_label(host)), holders.get(host)) {
            (None, _) => Some(NameRefusal::Invalid),
            _ if RESERVED.contains(&host.as_str()) => Some(NameRefusal::Reserved),
            // A user has given the device the name in its lease.
            (_, Some(held)) if held.is_superset(&addresses) => continue,
            (_, Some(_)) => Some(NameRefusal::Taken),
            (Some(name), None) => obstacle(&name, is_given),
        };
        holders.extend(refusal.is_none().then(|| (host, addresses.clone())));
        names.push(DeviceName { host: host.clone(), is_given, addresses, refusal });
    }
    names
}

/// The records for the result of [`assign_device_names`].
pub fn device_records(domain: &Name, names: &[DeviceName]) -> DeviceRecords {
    let (mut zone, mut leased) = (empty_zone(), HashSet::new());
    // The strongest claim comes last, and so has the PTR record.
    for device in names.iter().rev().filter(|device| device.refusal.is_none()) {
        let Ok(name) = domain.child(device.host.as_bytes()) else { continue };
        let records = device.addresses.iter().map(|address| address_record(&name, *address).with_ttl(DEFAULT_TTL));
        zone.set(&name, rrsets(&Vec::from_iter(records)));
        device.addresses.iter().for_each(|address| set_ptr(&mut zone, *address, Some(&name)));
        leased.extend((!device.is_given).then(|| name.as_wire().into()));
    }
    DeviceRecords { zone, leased }
}

/// The identity of a lease's client.
fn client(lease: &Lease) -> String {
    if lease.hardware.is_empty() { lease.address.to_string() } else { lease.hardware.clone() }
}

/// The first label of a host name, safe to store and to show. An invalid one stays invalid.
fn first_label(host: &str) -> String {
    let label = host.chars().take_while(|letter| *letter != '.').take(MAX_LABEL + 1);
    label
        .map(|it| if it.is_ascii_alphanumeric() || "-_".contains(it) { it.to_ascii_lowercase() } else { '?' })
        .collect()
}

/// Many devices have an underscore inside their names. A leading one would claim a service name (RFC 8552).
fn is_host_label(host: &str) -> bool {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric();
    host.starts_with(is_plain) && host.ends_with(is_plain) && host.chars().all(|it| is_plain(it) || "-_".contains(it))
}

fn is_reachable(address: &IpAddr) -> bool {
    !address.is_unspecified() && !matches!(address, IpAddr::V6(v6) if v6.is_unicast_link_local())
}
