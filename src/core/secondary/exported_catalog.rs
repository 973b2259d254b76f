//! The owner names in the catalog zones that the cluster generates (RFC 9432).

use data_encoding::HEXLOWER;

use crate::zone::Name;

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
        let mut golden = crate::codec::golden::Golden::lasting("exported-catalogs");
        let [catalog, zone] = ["catalog.example.", "corp.example."].map(|name| name.parse().expect("a name"));
        golden.text("the owner of a zone's record", &member_owner(&catalog, &zone).expect("a name").to_string());
        golden.check();
    }
}
