//! Private zones, which answer only the clients that a rule allows, as with BIND's `allow-query`.
//!
//! Privacy is a row with the zone's name. So it outlasts the versions and incarnations of the zone, and applies in all its views.
//! Nodes serve a zone only once the metazone lists it, so a row that was written earlier is never missing there.

use grapevine_dns::zone::Name;
use serde::{Deserialize, Serialize};

use crate::system_tables::ClusterLevel;
use crate::tables::{Field, Kind, Role, RowChange, RowId, Tables};

/// The first cluster level whose nodes know private zones.
const LEVEL: u8 = 9;

/// Whether a zone is private. The row stays when the zone becomes public, and so overrules what a node remembers.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ZonePrivacy {
    /// The zone, without a view.
    pub origin: Name,
    /// Of concurrent values, `true` wins.
    pub is_private: bool,
}

impl ZonePrivacy {
    /// The rows that make zones private or public. They raise the cluster level, because a node of 0.2.0 would answer every client.
    pub fn changes(origins: impl IntoIterator<Item = Name>, is_private: bool, tables: &Tables) -> Vec<RowChange> {
        let level = (is_private && ClusterLevel::of(tables) < Some(LEVEL)).then_some(ClusterLevel { level: LEVEL });
        let rows = origins.into_iter().map(|origin| RowChange::put(&ZonePrivacy { origin, is_private }));
        rows.chain(level.as_ref().map(RowChange::put)).collect()
    }

    /// The value in the tables. `None` if the zone has never been private.
    pub fn of(origin: &Name, tables: &Tables) -> Option<bool> {
        let key = origin.to_string();
        // A row that only a later release can read may restrict the zone.
        let unreadable = || tables.has_key(&RowId::of::<ZonePrivacy>(&key)).then_some(true);
        tables.get::<ZonePrivacy>(&key).map(|row| row.is_private).or_else(unreadable)
    }
}

impl Kind for ZonePrivacy {
    const TABLE: &str = "privacy";
    const NOUN: &str = "private zone";
    const ROLE: Role = Role::Managed;
    const FIELDS: &[Field] = &[
        Field::latest("origin"),
        Field::lowest("is_private", |one, other| Some((one.as_bool()? || other.as_bool()?).into())),
    ];

    fn key(&self) -> String {
        self.origin.to_string()
    }

    fn describe(_: Option<&Self>, after: Option<&Self>) -> String {
        let state = |row: &Self| if row.is_private { "private" } else { "public" };
        after.map_or_default(|row| format!("{} is now {}", row.origin, state(row)))
    }
}
