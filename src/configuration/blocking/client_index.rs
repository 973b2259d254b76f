//! Groups and named devices, indexed so that a change costs time in proportion to its own size.

use std::collections::{BTreeMap, BTreeSet};

use super::config::Blocking;
use crate::devices::Device;
use crate::policy::{Group, GroupMember};

/// The groups and devices during a series of changes.
#[derive(Debug, Default)]
pub(super) struct ClientIndex {
    groups: BTreeMap<String, IndexedGroup>,
    /// The groups that list a member, each with the member's position there.
    memberships: BTreeMap<GroupMember, BTreeMap<String, u64>>,
    /// The MAC and IP addresses of each named device.
    devices: BTreeMap<String, Vec<GroupMember>>,
    /// The device that has an address.
    device_names: BTreeMap<GroupMember, String>,
    last_position: u64,
    changed_groups: BTreeSet<String>,
    changed_devices: BTreeSet<String>,
}

#[derive(Debug, Default)]
struct IndexedGroup {
    /// By position.
    clients: BTreeMap<u64, GroupMember>,
    is_exempt: bool,
}

impl ClientIndex {
    pub(super) fn of(blocking: &Blocking) -> ClientIndex {
        let mut index = ClientIndex::default();
        for device in &blocking.devices {
            index.set_device(&device.name, device.marks().collect());
        }
        for group in &blocking.groups {
            index.set_exempt(&group.name, group.is_exempt);
            group.clients.iter().for_each(|client| index.add(&group.name, client));
        }
        index.changed_groups.clear();
        index.changed_devices.clear();
        index
    }

    pub(super) fn has_group(&self, group: &str) -> bool {
        self.groups.contains_key(group)
    }

    /// The clients of a group, in the order in which they were added.
    pub(super) fn clients(&self, group: &str) -> impl Iterator<Item = &GroupMember> {
        self.groups.get(group).into_iter().flat_map(|group| group.clients.values())
    }

    pub(super) fn client_count(&self, group: &str) -> usize {
        self.groups.get(group).map_or(0, |group| group.clients.len())
    }

    pub(super) fn is_exempt(&self, group: &str) -> bool {
        self.groups.get(group).is_some_and(|group| group.is_exempt)
    }

    /// The groups that list exactly this member.
    pub(super) fn groups_with(&self, member: &GroupMember) -> impl Iterator<Item = &String> {
        self.memberships.get(member).into_iter().flat_map(BTreeMap::keys)
    }

    pub(super) fn has_client(&self, group: &str, member: &GroupMember) -> bool {
        self.memberships.get(member).is_some_and(|groups| groups.contains_key(group))
    }

    /// Another group that has an address of this client, directly or through a named device, and that member of it.
    pub(super) fn other_group(&self, group: &str, client: &GroupMember) -> Option<(&String, GroupMember)> {
        let marks = match client {
            GroupMember::Device(name) => self.device(name).unwrap_or_default(),
            other => std::slice::from_ref(other),
        };
        marks.iter().find_map(|mark| {
            let members = [Some(mark.clone()), self.as_device(mark)];
            let other = |member| Some((self.memberships.get(&member)?.keys().find(|other| *other != group)?, member));
            members.into_iter().flatten().filter_map(other).min()
        })
    }

    /// Creates the group if it is new.
    pub(super) fn set_exempt(&mut self, group: &str, is_exempt: bool) {
        self.change(group).is_exempt = is_exempt;
    }

    /// Adds a client at the end, unless the group has it.
    pub(super) fn add(&mut self, group: &str, client: &GroupMember) {
        if !self.has_client(group, client) {
            self.last_position += 1;
            let position = self.last_position;
            self.change(group).clients.insert(position, client.clone());
            self.memberships.entry(client.clone()).or_default().insert(group.to_owned(), position);
        }
    }

    pub(super) fn remove(&mut self, group: &str, client: &GroupMember) {
        if let Some(position) = self.memberships.get_mut(client).and_then(|groups| groups.remove(group)) {
            self.change(group).clients.remove(&position);
        }
    }

    /// Removes all clients of a group, and returns them.
    pub(super) fn clear(&mut self, group: &str) -> Vec<GroupMember> {
        let clients: Vec<GroupMember> = self.clients(group).cloned().collect();
        clients.iter().for_each(|client| self.remove(group, client));
        clients
    }

    pub(super) fn remove_group(&mut self, group: &str) {
        self.clear(group);
        self.groups.remove(group);
        self.changed_groups.insert(group.to_owned());
    }

    /// The rows of the groups that were changed or removed.
    pub(super) fn changed_groups(&self) -> BTreeMap<String, Option<Group>> {
        let row = |name: &String| {
            let group = self.groups.get(name)?;
            Some(Group {
                name: name.clone(),
                clients: group.clients.values().cloned().collect(),
                is_exempt: group.is_exempt,
            })
        };
        self.changed_groups.iter().map(|name| (name.clone(), row(name))).collect()
    }

    /// The rows of the devices that were changed or removed.
    pub(super) fn changed_devices(&self) -> BTreeMap<String, Option<Device>> {
        let row = |name: &String| Some(Device { name: name.clone(), addresses: self.devices.get(name)?.clone() });
        self.changed_devices.iter().map(|name| (name.clone(), row(name))).collect()
    }

    fn change(&mut self, group: &str) -> &mut IndexedGroup {
        self.changed_groups.insert(group.to_owned());
        self.groups.entry(group.to_owned()).or_default()
    }

    /// The addresses of the device with this name.
    pub(super) fn device(&self, name: &str) -> Option<&[GroupMember]> {
        self.devices.get(name).map(Vec::as_slice)
    }

    /// The name of the device with this address.
    pub(super) fn device_name(&self, mark: &GroupMember) -> Option<&String> {
        self.device_names.get(mark)
    }

    /// The named device with this address, as a member of a group.
    pub(super) fn as_device(&self, mark: &GroupMember) -> Option<GroupMember> {
        self.device_name(mark).cloned().map(GroupMember::Device)
    }

    /// A client as users write it: a device by its name, and a single address without a prefix length.
    pub(super) fn shown(&self, client: &GroupMember) -> String {
        self.device_name(client).cloned().unwrap_or_else(|| client.short_text())
    }

    pub(super) fn set_device(&mut self, name: &str, marks: Vec<GroupMember>) {
        self.remove_device(name);
        self.device_names.extend(marks.iter().map(|mark| (mark.clone(), name.to_owned())));
        self.devices.insert(name.to_owned(), marks);
    }

    pub(super) fn remove_device(&mut self, name: &str) {
        self.changed_devices.insert(name.to_owned());
        for mark in self.devices.remove(name).unwrap_or_default() {
            self.device_names.remove(&mark);
        }
    }
}
