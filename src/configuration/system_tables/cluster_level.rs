//! The cluster level, like Kafka's `metadata.version`: a number that only rises, and that every member must support.
//!
//! Membership refuses the nodes below it. The node stores and raises it, in `node::level`.

use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Role, Tables};

const KEY: &str = "cluster";

/// The highest level that this release supports. Forms of data and messages that are new in 0.3.0 need it. Code that
/// compares with this or the next constant tests for 0.3.0, and must be revised when they rise.
pub const LEVEL: u8 = 9;
/// The lowest level that this release supports, which is the highest of the previous one. A cluster starts with it, and so does a
/// store that has no level or a lower one.
pub const LOWEST_LEVEL: u8 = 8;

/// The level from which ZONEMD digests are computed. Below it, members would serve different ones under one serial.
pub const DIGEST_LEVEL: u8 = 9;
/// The level from which records of the zones `rpz` and `imported` are converted into rows. Below it, members still write them.
pub const CONVERSION_LEVEL: u8 = 9;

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
