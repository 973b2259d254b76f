//! The names that users have given to devices.

use serde::{Deserialize, Serialize};

use crate::blocking::{GroupMember, check_short_name};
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
            Some(address) => Err(InvalidRow::NotOneDevice(address.clone())),
            None => Ok(check_short_name(&self.name)?),
        }
    }
}
