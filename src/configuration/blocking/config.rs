//! The blocking configuration, except the names themselves: those stay in their zones, where queries look them up.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use grapevine_dns::zone::{Change, Name, Zone};

use super::refusal::whom;
use crate::devices::NamedDevice;
use crate::encryption::shown_url;
use crate::migration::{IgnoredRecord, PolicyRecord, PolicyRecords, PolicyRows};
use crate::policy::{GroupMember, Hours, Pause, group_origin, list_origin};
use crate::tables::Tables;

/// The blocklists, client groups, named devices and pauses.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Blocking {
    /// The lists, in the order of their names.
    pub lists: Vec<Blocklist>,
    /// The groups, in the order of their names.
    pub groups: Vec<ClientGroup>,
    /// The devices that users have named, in the order of their names.
    pub devices: Vec<NamedDevice>,
    /// The end of the pause for all clients, in seconds since 1970.
    pub paused_until_s: u64,
    /// The parts that have no effect.
    pub ignored: Vec<IgnoredRecord>,
    /// The zones of all lists and groups, also of those whose records have no effect.
    zones: BTreeSet<Name>,
    /// The stored rows, before their references to each other are resolved.
    pub rows: PolicyRows,
}

/// Whether the names of a list are blocked or allowed.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum ListPurpose {
    /// Its names are blocked, except for its exceptions.
    #[default]
    Block,
    /// All its names are allowed, overriding other lists.
    Allow,
}

/// A list that the cluster keeps up to date.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Blocklist {
    /// The name that a user gave it.
    pub name: String,
    /// The policy zone that is generated from it.
    pub zone: Name,
    /// Its URL, or `file://NODE/PATH` for a file on one node. It is encrypted only if no cluster key decrypts it.
    pub source: String,
    /// When a user last requested a refresh (RFC 3339). Empty if never.
    pub wanted: String,
    /// Whether the list's names are blocked or allowed.
    pub purpose: ListPurpose,
    /// The groups that it applies to. Empty means all clients.
    pub groups: Vec<String>,
    /// The schedule. `None` means always.
    pub hours: Option<Hours>,
    /// Whether the list is disabled.
    pub is_off: bool,
}

impl Blocklist {
    /// Its source for users, without a password or a token.
    pub fn shown_source(&self) -> String {
        shown_url(&self.source)
    }
}

/// A group of clients.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClientGroup {
    /// Its name.
    pub name: String,
    /// Its clients.
    pub clients: Vec<GroupMember>,
    /// The policy zone with the names that are blocked and allowed for this group.
    pub zone: Name,
    /// Whether the group is exempt from the lists and names for all clients.
    pub is_exempt: bool,
    /// The end of the group's pause, in seconds since 1970.
    pub paused_until_s: u64,
    /// The same clients, for lookups.
    sorted: BTreeSet<GroupMember>,
}

impl ClientGroup {
    /// Whether the group lists exactly this client.
    pub fn has(&self, client: &GroupMember) -> bool {
        self.sorted.contains(client)
    }
}

impl Blocking {
    /// The group with this name.
    pub fn group(&self, name: &str) -> Option<&ClientGroup> {
        self.groups.binary_search_by(|group| group.name[..].cmp(name)).ok().map(|index| &self.groups[index])
    }

    /// The list with this name.
    pub fn list(&self, name: &str) -> Option<&Blocklist> {
        self.lists.binary_search_by(|list| list.name[..].cmp(name)).ok().map(|index| &self.lists[index])
    }

    /// The device with this name.
    pub fn device(&self, name: &str) -> Option<&NamedDevice> {
        self.devices.binary_search_by(|device| device.name[..].cmp(name)).ok().map(|index| &self.devices[index])
    }

    /// Whether a client is a name that no device has.
    pub fn is_unknown_device(&self, client: &GroupMember) -> bool {
        matches!(client, GroupMember::Device(name) if self.device(name).is_none())
    }

    /// The addresses that a member of a group stands for. A device with a name can have several.
    pub fn marks_of(&self, member: &GroupMember) -> Vec<GroupMember> {
        match member {
            GroupMember::Device(name) => self.device(name).into_iter().flat_map(NamedDevice::marks).collect(),
            other => vec![other.clone()],
        }
    }

    /// Whether a zone belongs to a list or a group. `group` is also a public TLD, so other zones below it are ordinary
    /// ones.
    pub fn has_zone(&self, origin: &Name) -> bool {
        self.zones.contains(origin)
    }

    /// The active pauses: the group, [`Pause::UNGROUPED`] or `None` for all clients, and the end in Unix seconds.
    pub fn active_pauses(&self, now_s: u64) -> impl Iterator<Item = (Option<&str>, u64)> {
        let groups = self.groups.iter().map(|group| (Some(&group.name[..]), group.paused_until_s));
        let general = [(None, self.paused_until_s), (Some(Pause::UNGROUPED), self.ungrouped_until_s())];
        general.into_iter().chain(groups).filter(move |(_, end_s)| *end_s > now_s)
    }

    /// The end of the pause for clients without a group, in seconds since 1970.
    pub(super) fn ungrouped_until_s(&self) -> u64 {
        paused_until_s(&self.rows, Pause::UNGROUPED)
    }

    /// Resolves the references between the rows. Concurrent changes can have broken them.
    pub(super) fn new(rows: PolicyRows) -> Blocking {
        let mut blocking = Blocking { ignored: rows.ignored.clone(), zones: rows.zones.clone(), ..Blocking::default() };
        blocking.add_devices(&rows);
        blocking.add_groups(&rows);
        blocking.add_lists(&rows);
        Blocking { paused_until_s: paused_until_s(&rows, Pause::ALL_CLIENTS), rows, ..blocking }
    }

    fn add_devices(&mut self, rows: &PolicyRows) {
        let mut taken: BTreeMap<&GroupMember, &str> = BTreeMap::new();
        for (name, row) in &rows.devices {
            let mut device = NamedDevice { name: name.clone(), hardware: Vec::new(), addresses: Vec::new() };
            for address in &row.addresses {
                match (*taken.entry(address).or_insert(name), address) {
                    (other, _) if other != name => {
                        let why = format!("{} is also the device {other}, which counts", address.short_text());
                        self.ignored.push(rows.ignore(PolicyRecord::Device(name), why));
                    }
                    (_, GroupMember::Hardware(hardware)) => device.hardware.push(*hardware),
                    _ => device.addresses.extend(address.address()),
                }
            }
            self.devices.push(device);
        }
    }

    fn add_groups(&mut self, rows: &PolicyRows) {
        let mut taken: BTreeMap<GroupMember, &str> = BTreeMap::new();
        for (name, row) in &rows.groups {
            let Some(zone) = group_origin(name) else { continue };
            let (mut clients, ignore) = (Vec::new(), |why| rows.ignore(PolicyRecord::Group(name), why));
            for client in &row.clients {
                if self.is_unknown_device(client) {
                    self.ignored
                        .push(IgnoredRecord { lacks_device: true, ..ignore(format!("there is no device {client}")) });
                    continue;
                }
                let owners =
                    Vec::from_iter(self.marks_of(client).into_iter().map(|mark| *taken.entry(mark).or_insert(name)));
                let other = owners.into_iter().find(|other| other != name);
                let why = other.map(|other| format!("{client} is also in the group {other}, which counts for it"));
                self.ignored.extend(why.map(ignore));
                clients.push(client.clone());
            }
            self.zones.insert(zone.clone());
            let (sorted, paused_until_s) = (clients.iter().cloned().collect(), paused_until_s(rows, name));
            self.groups.push(ClientGroup {
                name: name.clone(),
                clients,
                zone,
                is_exempt: row.is_exempt,
                paused_until_s,
                sorted,
            });
        }
    }

    fn add_lists(&mut self, rows: &PolicyRows) {
        for (name, row) in &rows.lists {
            let Some(zone) = list_origin(name) else { continue };
            let missing = row.groups.iter().filter(|group| !rows.groups.contains_key(*group));
            self.ignored.extend(
                missing.map(|group| rows.ignore(PolicyRecord::Scope(name), format!("there is no group {group}"))),
            );
            self.zones.insert(zone.clone());
            self.lists.push(Blocklist {
                name: name.clone(),
                zone,
                source: row.source.clone(),
                wanted: rows.refreshes.get(name).map_or_default(|refresh| refresh.requested.clone()),
                purpose: if row.is_allowlist { ListPurpose::Allow } else { ListPurpose::Block },
                groups: row.groups.clone(),
                hours: row.hours,
                is_off: row.is_off,
            });
        }
    }

    /// The lists whose downloaded rules are still those for an earlier configuration.
    pub fn stale_since(&self, earlier: &Blocking) -> impl Iterator<Item = &Blocklist> {
        self.lists.iter().filter(|list| {
            earlier.list(&list.name).is_some_and(|known| (&known.source, known.purpose) != (&list.source, list.purpose))
        })
    }

    /// The references between groups, devices and lists that are broken here, but not in an earlier configuration.
    pub fn broken_since(&self, earlier: &Blocking) -> impl Iterator<Item = &IgnoredRecord> {
        let known = BTreeSet::from_iter(earlier.ignored.iter().map(|ignored| &ignored.why));
        self.ignored[self.rows.ignored.len()..].iter().filter(move |ignored| !known.contains(&ignored.why))
    }
}

fn paused_until_s(rows: &PolicyRows, group: &str) -> u64 {
    rows.pauses.get(group).map_or(0, |pause| pause.until_s)
}

/// Describes a pause. No group means all clients.
pub fn pause_text(group: Option<&str>, end_s: u64) -> String {
    let end = humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_secs(end_s));
    format!("nothing is blocked{} until {end}", whom(group))
}

/// Follows successive versions of the tables and of the zone `rpz`. Changes of blocked names and of other tables cost nothing.
#[derive(Clone, Debug, Default)]
pub struct BlockingReader {
    pub(super) records: PolicyRecords,
    policy_version: u64,
    pub(super) blocking: Arc<Blocking>,
}

impl BlockingReader {
    /// The configuration that these tables would have after these changes of the zone `rpz`.
    pub(crate) fn preview(&self, records: &[Change], tables: &Tables) -> Blocking {
        Blocking::new(self.records.rows_after(records, tables))
    }

    /// The blocking configuration in these versions.
    pub fn read(&mut self, zone: Option<&Arc<Zone>>, tables: &Tables) -> &Arc<Blocking> {
        if self.records.advance(zone) || self.policy_version != tables.policy_version() {
            self.policy_version = tables.policy_version();
            self.blocking = Arc::new(Blocking::new(self.records.rows(tables)));
        }
        &self.blocking
    }
}
