//! The stored cluster level. See [`super::levels::LEVEL`].

use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Role, Tables};

const KEY: &str = "cluster";

/// The level that all members support. There is no row until it has risen for the first time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ClusterLevel {
    /// The level.
    pub level: u8,
}

impl ClusterLevel {
    /// The level in the tables.
    pub fn of(tables: &Tables) -> Option<u8> {
        tables.get::<ClusterLevel>(KEY).map(|row| row.level)
    }
}

impl Kind for ClusterLevel {
    const TABLE: &str = "level";
    const NOUN: &str = "cluster level";
    const ROLE: Role = Role::Internal;
    const FIELDS: &[Field] = &[Field::highest("level")];

    fn key(&self) -> String {
        KEY.to_owned()
    }
}
