//! Catalog zones (RFC 9432) that the cluster generates for other name servers.

use data_encoding::HEXLOWER;
use grapevine_dns::zone::Name;
use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Permission, Role};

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
        after.or(before).map_or_default(|row| format!("{} is {state} a catalog of all zones", row.origin))
    }
}

/// The owner of a zone's record in a catalog. It depends on the zone's name alone, so consumers keep the zone when it
/// is re-signed. `None` if the catalog's name is too long.
pub fn member_owner(catalog: &Name, zone: &Name) -> Option<Name> {
    let hash = blake3::hash(zone.as_wire());
    let label = HEXLOWER.encode(&hash.as_bytes()[..10]);
    catalog.child(b"zones").ok()?.child(label.as_bytes()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_golden_member_of_a_catalog() {
        let mut golden = grapevine_dns::codec::golden::Golden::lasting("exported-catalogs");
        let [catalog, zone] = ["catalog.example.", "corp.example."].map(|name| name.parse().expect("a name"));
        golden.text("the owner of a zone's record", &member_owner(&catalog, &zone).expect("a name").to_string());
        golden.check();
    }
}
