//! The references of groups, rules and devices to clients, and those that the renaming of a device has not seen.

use grapevine_dns::zone::RecordKey;

use super::device_rule::DeviceRule;
use crate::devices::Device;
use crate::policy::{Group, GroupMember};
use crate::tables::Tables;

/// The relation of a client to a group, a rule or an address.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reference {
    /// The group, the rule or the address.
    pub holder: Holder,
    /// The client.
    pub client: GroupMember,
}

/// The other end of a [`Reference`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Holder {
    /// The group with this name.
    Group(String),
    /// A rule, with [`GroupMember::New`] in place of its client.
    Rule(DeviceRule),
    /// An address of a device.
    Address(GroupMember),
}

/// The changes that apply other changes to renamed devices. The removals come first.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LateChanges {
    /// The references to remove.
    pub removed: Vec<Reference>,
    /// The references to add.
    pub added: Vec<Reference>,
}

impl Reference {
    /// The reference in a record of the metazone or of the zone `rpz`.
    pub fn of(record: &RecordKey, tables: &Tables) -> Option<Reference> {
        if let Some((group, client)) = tables.element_in::<Group, _>(record) {
            return Some(Reference { holder: Holder::Group(group), client });
        }
        if let Some((device, address)) = tables.element_in::<Device, _>(record) {
            return Some(Reference { holder: Holder::Address(address), client: GroupMember::Device(device) });
        }
        let mut rule = DeviceRule::read(record.rdata.as_wire())?;
        Some(Reference { client: std::mem::replace(&mut rule.client, GroupMember::New), holder: Holder::Rule(rule) })
    }
}
