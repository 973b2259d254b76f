//! Deletions of zones, with the edits that were made concurrently. Those apply if the zone is restored.

use grapevine_dns::zone::Name;
use grapevine_replication::MissedChange;
use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Role, Tables};

/// The deletion of one generation of a zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DeletedZone {
    /// The zone.
    pub origin: Name,
    /// The number of zones with this name so far, this one included.
    pub generation: u64,
    /// The id of the incarnation. Empty for a secondary or pre-signed zone, whose versions are no edits.
    pub incarnation: String,
    /// The version vector of the edits that the deletion had seen or that `missed` accounts for: actors and sequence numbers.
    pub seen: Vec<([u8; 16], u64)>,
    /// The changes by other edits, until they are applied to the restored zone.
    pub missed: Vec<MissedChange>,
    /// Whether an undo has made the next generation from this one.
    pub is_restored: bool,
    /// The deletion, or several concurrent ones. Rows from before release 0.2.0 lack it.
    #[serde(rename = "_deletions")]
    pub deletions: Vec<Deletion>,
    /// The hashes of the contents that have returned, also those of a new zone from a file.
    #[serde(rename = "_restored")]
    pub restored: Vec<String>,
}

/// The deletion of a zone on one node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Deletion {
    /// The node.
    pub node: String,
    /// A hash of the deleted content.
    pub content: String,
    /// The version vector of that content, without the edits that `missed` accounts for.
    pub version: Vec<([u8; 16], u64)>,
}

/// The cause of a zone's recreation after its deletion.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Recreation {
    /// An undo restores the zone.
    Undo,
    /// A deployment of exactly the deleted content does too.
    Deployment,
    /// A saved file makes a new zone, which gets no kept edits.
    File,
}

impl DeletedZone {
    /// The deletion of a zone that has no edits to keep.
    pub fn without_edits(origin: Name, generation: u64) -> DeletedZone {
        let (incarnation, seen, missed, deletions, restored) = Default::default();
        DeletedZone { origin, generation, incarnation, seen, missed, is_restored: false, deletions, restored }
    }

    /// The latest deletion of a zone with this name.
    pub fn last_of<'t>(origin: &Name, tables: &'t Tables) -> Option<&'t DeletedZone> {
        tables.with_prefix(&format!("{origin} ")).pop().map(|row| row.value)
    }

    /// The key of a deletion. Those of one zone begin with its name and a space.
    pub fn key_of(origin: &Name, generation: u64) -> String {
        format!("{origin} {generation:020}")
    }
}

impl Kind for DeletedZone {
    const TABLE: &str = "deleted-zone";
    const NOUN: &str = "deleted zone";
    const ROLE: Role = Role::Internal;
    const FIELDS: &[Field] = &[
        Field::latest("origin"),
        Field::latest("generation"),
        Field::latest("incarnation"),
        Field::list("seen"),
        Field::list("missed"),
        Field::lowest("is_restored", |one, other| Some((one.as_bool()? || other.as_bool()?).into())),
        Field::list("_deletions"),
        Field::list("_restored"),
    ];

    fn key(&self) -> String {
        DeletedZone::key_of(&self.origin, self.generation)
    }

    /// Only rows that need work have one, so the nodes find those without a scan.
    fn alias(&self) -> Option<String> {
        let differ = self.deletions.array_windows().any(|[a, b]| a.version != b.version);
        (differ || !self.missed.is_empty()).then(|| self.key())
    }

    fn describe(_: Option<&Self>, _: Option<&Self>) -> String {
        String::new()
    }
}
