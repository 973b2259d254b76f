//! Client groups. The names that are blocked for a group are records of its own policy zone.

use serde::{Deserialize, Serialize};

use crate::blocking::group_member::{GroupMember, check_short_name};
use crate::tables::{Field, InvalidRow, Kind, Permission, Role};

/// A group of clients with its own blocking rules.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Group {
    /// Its name in lower case.
    pub name: String,
    /// Its clients. Concurrent removals can leave none.
    pub clients: Vec<GroupMember>,
    /// Whether the rules for all clients do not apply to it.
    pub is_exempt: bool,
}

impl Kind for Group {
    const TABLE: &str = "group";
    const NOUN: &str = "group";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Read;
    const CHANGED_BY: Permission = Permission::EditPolicy;
    const FIELDS: &[Field] = &[Field::latest("name"), Field::list("clients"), Field::latest("is_exempt")];

    fn key(&self) -> String {
        self.name.clone()
    }

    fn check(&self) -> Result<(), InvalidRow> {
        Ok(check_short_name(&self.name)?)
    }
}
