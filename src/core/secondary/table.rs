//! Secondary zones and their primaries.

use super::zone::MirroredZone;
use crate::tables::{Field, InvalidRow, Kind, Permission, Role};

impl Kind for MirroredZone {
    const TABLE: &str = "secondary";
    const NOUN: &str = "secondary zone";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Public;
    const FIELDS: &[Field] =
        &[Field::latest("origin"), Field::list("primaries"), Field::latest("key"), Field::latest("is_catalog")];

    fn key(&self) -> String {
        self.origin.to_string()
    }

    fn check(&self) -> Result<(), InvalidRow> {
        if self.primaries.is_empty() { Err(InvalidRow::NoPrimary(self.origin.clone())) } else { Ok(()) }
    }

    fn describe(before: Option<&Self>, after: Option<&Self>) -> String {
        let Some(MirroredZone { origin, primaries, .. }) = after else {
            return before.map(|zone| format!("{} is no longer a secondary zone", zone.origin)).unwrap_or_default();
        };
        format!("{origin} follows {}", Vec::from_iter(primaries.iter().map(ToString::to_string)).join(", "))
    }
}
