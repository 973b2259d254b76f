//! Secondary zones and their primaries.

use crate::tables::{Field, Kind, Permission, Role};
pub use crate::vocabulary::MirroredZone as Secondary;

impl Kind for Secondary {
    const TABLE: &str = "secondary";
    const NOUN: &str = "secondary zone";
    const ROLE: Role = Role::Configuration;
    const READ_BY: Permission = Permission::Public;
    const FIELDS: &[Field] =
        &[Field::latest("origin"), Field::list("primaries"), Field::latest("key"), Field::latest("is_catalog")];

    fn key(&self) -> String {
        self.origin.to_string()
    }

    fn check(&self) -> Result<(), String> {
        if self.primaries.is_empty() { Err(format!("{} has no primary", self.origin)) } else { Ok(()) }
    }

    fn describe(before: Option<&Self>, after: Option<&Self>) -> String {
        let Some(Secondary { origin, primaries, .. }) = after else {
            return before.map(|zone| format!("{} is no longer a secondary zone", zone.origin)).unwrap_or_default();
        };
        format!("{origin} follows {}", Vec::from_iter(primaries.iter().map(ToString::to_string)).join(", "))
    }
}
