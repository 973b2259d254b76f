//! The references of groups and rules to clients, and those that the renaming of a device has not seen.

use std::collections::BTreeSet;

use super::config::Blocking;
use super::device_rule::{DeviceRule, device_rules};
use super::group_member::GroupMember;
use super::tables::group::Group;
use crate::tables::Tables;
use crate::zone::{RecordKey, Zone};

/// A client in a group or in a rule.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reference {
    /// The group or the rule.
    pub holder: Holder,
    /// The client.
    pub client: GroupMember,
}

/// The owner of a [`Reference`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Holder {
    /// The group with this name.
    Group(String),
    /// A rule, with [`GroupMember::New`] in place of its client.
    Rule(DeviceRule),
}

/// The changes that renames have not seen.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LateChanges {
    /// The former names that groups or rules still have, each with the addresses of its device.
    pub renamed: Vec<(String, Vec<GroupMember>)>,
    /// The references that were removed under a former name.
    pub removed: Vec<Reference>,
}

impl Reference {
    /// The reference in a record of the catalog or of the zone `rpz`.
    pub fn of(record: &RecordKey, tables: &Tables) -> Option<Reference> {
        if let Some((group, client)) = tables.element_in::<Group, _>(record) {
            return Some(Reference { holder: Holder::Group(group), client });
        }
        let mut rule = DeviceRule::read(record.rdata.as_wire())?;
        Some(Reference { client: std::mem::replace(&mut rule.client, GroupMember::New), holder: Holder::Rule(rule) })
    }
}

impl Blocking {
    /// The names in groups, and in the rules of the zone `rpz`, that no device has.
    pub fn unknown_devices(&self, policy: &Zone) -> BTreeSet<String> {
        let rules = device_rules(policy);
        let clients =
            self.rows.groups.values().flat_map(|group| &group.clients).chain(rules.iter().map(|it| &it.client));
        let names = clients.filter_map(|client| if let GroupMember::Device(name) = client { Some(name) } else { None });
        names.filter(|name| self.device(name).is_none()).cloned().collect()
    }
}
