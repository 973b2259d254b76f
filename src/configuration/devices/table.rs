//! The names that users have given to devices.

use std::net::IpAddr;

use grapevine_dns::net::HardwareAddress;
use serde::{Deserialize, Serialize};

use crate::policy::{GroupMember, check_short_name};
use crate::tables::{Field, InvalidRow, Kind, Permission, Role};

/// A named device.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Device {
    /// Its name in lower case.
    pub name: String,
    /// Its MAC and IP addresses, the oldest first.
    pub addresses: Vec<GroupMember>,
}

impl Kind for Device {
    const TABLE: &str = "device";
    const NOUN: &str = "device";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Read;
    const CHANGED_BY: Permission = Permission::EditPolicy;
    const FIELDS: &[Field] = &[Field::latest("name"), Field::list("addresses")];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn check(&self) -> Result<(), InvalidRow> {
        match self.addresses.iter().find(|address| !address.is_single()) {
            Some(address) => Err(InvalidRow::because(format!("{address} is not the address of a single device"))),
            None => check_short_name(&self.name).map_err(InvalidRow::because),
        }
    }
}

/// A device that has a name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NamedDevice {
    /// Its name.
    pub name: String,
    /// Its MAC addresses. A device that randomises them has several.
    pub hardware: Vec<HardwareAddress>,
    /// The IP addresses that identify it, if its MAC address is not unique.
    pub addresses: Vec<IpAddr>,
}

impl NamedDevice {
    /// Its MAC addresses and IP addresses, as group members.
    pub fn marks(&self) -> impl Iterator<Item = GroupMember> {
        let addresses = self.addresses.iter().map(|address| GroupMember::Network((*address).into()));
        self.hardware.iter().copied().map(GroupMember::Hardware).chain(addresses)
    }
}
