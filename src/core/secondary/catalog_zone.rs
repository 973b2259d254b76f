//! Catalog zones (RFC 9432) that the cluster generates for other name servers.

use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Permission, Role};
use crate::zone::Name;

/// A catalog zone of the cluster's zones.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CatalogZone {
    /// Its name.
    pub origin: Name,
}

impl Kind for CatalogZone {
    const TABLE: &str = "catalog-zone";
    const NOUN: &str = "catalog zone";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Public;
    const FIELDS: &[Field] = &[Field::latest("origin")];

    fn key(&self) -> String {
        self.origin.to_string()
    }

    fn describe(before: Option<&Self>, after: Option<&Self>) -> String {
        let state = if after.is_some() { "now" } else { "no longer" };
        after.or(before).map(|row| format!("{} is {state} a catalog of all zones", row.origin)).unwrap_or_default()
    }
}
