//! The JSON reports of the API on the history and the conflicts of a zone.
//!
//! Scripts read them, so fields are only ever added. Records appear as lines of a master file.

use serde::{Deserialize, Serialize};

use crate::blocking::ChangedRule;
use crate::inquiry::By;
use crate::tables::ChangedRow;
use crate::zone::Name;

/// A part of a zone's history, the newest entry first.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct LogReport {
    /// The zone.
    pub origin: Name,
    /// The entries.
    pub entries: Vec<LogEntry>,
    /// Whether there are older ones.
    pub more: bool,
}

/// One change of a zone on this node.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct LogEntry {
    /// Its number on this node.
    pub number: u64,
    /// The cluster-wide id of the change that it belongs to. `null` if its edit is unknown.
    #[serde(default)]
    pub id: Option<String>,
    /// `edit`, `state` (a member's whole state was received), `created`, `deleted`, `switched` (another incarnation is
    /// served from here on) or `begun` (there was no history before).
    pub what: String,
    /// The serial before. `null` if there was no zone.
    pub serial_before: Option<u32>,
    /// The serial after. `null` if there is no zone any more.
    pub serial: Option<u32>,
    /// The version after the change, as in the marker of the zone's file.
    pub version: String,
    /// The incarnation that is served from here on.
    pub incarnation: Option<String>,
    /// When this node applied it, by its own clock, in milliseconds since 1970.
    pub at_ms: u64,
    /// The author, if it was an edit.
    #[serde(flatten)]
    pub by: Option<By>,
    /// The number of removed records. A record with a new TTL counts here and below.
    pub removed: u64,
    /// The number of added records.
    pub added: u64,
    /// The records, each after `-` or `+`.
    pub changes: Vec<String>,
    /// The number of further records.
    pub more_changes: u64,
    /// Whether all records are in the history. For a very large change it has only the counts.
    pub kept: bool,
    /// The id of its change set, if it belongs to one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub set: Option<String>,
    /// The changed rows of the cluster's configuration. Empty for a very large change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rows: Vec<ChangedRow>,
    /// The changed block and allow rules. Empty for a very large change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<ChangedRule>,
}

/// The difference between two versions of a zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct DiffReport {
    /// The zone.
    pub origin: Name,
    /// The serial of the first version.
    pub from: u32,
    /// The serial of the second version.
    pub to: u32,
    /// The records that differ, with `-` before those that only the first version has and `+` before those that only
    /// the second one has. The SOA record is among them if it differs in more than its serial.
    pub changes: Vec<String>,
}

/// One version of a zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct VersionReport {
    /// The zone.
    pub origin: Name,
    /// Its serial.
    pub serial: u32,
    /// The number of its records, including the SOA.
    pub records: usize,
    /// The version as a master file.
    pub text: String,
}

/// The changes of a rollback, made or only planned.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct RollbackReport {
    /// The zone.
    pub origin: Name,
    /// The serial of the version that is restored.
    pub to: u32,
    /// The serial before the rollback.
    pub from: u32,
    /// The changed records, as in [`DiffReport`].
    pub changes: Vec<String>,
    /// The serial after the rollback. `null` if it was not made.
    pub serial: Option<u32>,
    /// The parts that are not rolled back, with the reasons.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// The edits that the records of a zone come from.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct BlameReport {
    /// The zone.
    pub origin: Name,
    /// The records, in order.
    pub records: Vec<BlamedRecord>,
}

/// A record and the newest edit that added it.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct BlamedRecord {
    /// The record.
    pub record: String,
    /// Whether it is served. Other records can exclude it.
    pub served: bool,
    /// The time of the edit by the author's clock, in milliseconds since 1970. 0 for the zone's first content.
    pub written_ms: u64,
    /// The author's id, in hexadecimal digits.
    pub actor: String,
    /// The number of the edit among the author's edits of the zone.
    pub count: u64,
    /// The edit, if it is known: a recent one, or one in the history.
    pub edit: Option<By>,
    /// The kind of the entry in this node's history that added it, as in [`LogEntry`]. `null` if the entry is not kept
    /// any more.
    pub what: Option<String>,
    /// The serial of the zone after that edit, or its first serial. `null` if no history has it any more.
    pub serial: Option<u32>,
}

/// The conflicts that a user must resolve.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ConflictsReport {
    /// The conflicts of each zone.
    pub zones: Vec<ZoneConflictsReport>,
    /// The conflicts in the cluster's configuration.
    #[serde(default)]
    pub configuration: Vec<ConfigurationConflict>,
}

/// Concurrent changes of the cluster's configuration that disagree.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ConfigurationConflict {
    /// The kind of configuration, such as `user` or `setting`.
    pub kind: String,
    /// Its name. Only administrators get those of users, tokens, keys and rules.
    pub name: Option<String>,
    /// The conflict, its effect, and how to resolve it.
    pub why: String,
}

/// The conflicts in one zone.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ZoneConflictsReport {
    /// The zone.
    pub origin: Name,
    /// The number of records that are live but not served.
    pub shadowed_count: usize,
    /// These records. If there are very many, only some of them.
    pub shadowed: Vec<ShadowedReport>,
    /// The number of RRsets that several clients set to different values concurrently, and that are still unresolved.
    #[serde(default)]
    pub contested_count: usize,
    /// These RRsets. If there are very many, only some of them.
    #[serde(default)]
    pub contested: Vec<ContestedReport>,
    /// The incarnation that is served, if there are others.
    pub served: Option<IncarnationReport>,
    /// The others.
    pub others: Vec<IncarnationReport>,
}

/// A record that is live but not served.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ShadowedReport {
    /// The record and the edit that put it there.
    #[serde(flatten)]
    pub record: BlamedRecord,
    /// The reason why it is not served.
    pub why: String,
    /// The records that are served instead.
    pub instead: Vec<BlamedRecord>,
    /// The commands that resolve the conflict in favour of the served records.
    pub keep: Vec<String>,
    /// The commands that resolve it in favour of this record.
    pub restore: Vec<String>,
}

/// An RRset that several clients set to different values concurrently.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ContestedReport {
    /// The name and the type, such as `www.corp.example. A`.
    pub rrset: String,
    /// The records served now.
    pub served: Vec<String>,
    /// The value that each client set.
    pub values: Vec<StatedValue>,
    /// The command that resolves it in favour of the records served now.
    pub keep: String,
}

/// The value that one client set for an RRset.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct StatedValue {
    /// The records. Without any, the client removed them all.
    pub records: Vec<String>,
    /// The time of the edit by the author's clock, in milliseconds since 1970.
    pub written_ms: u64,
    /// The edit, if it is known: a recent one, or one in the history.
    pub edit: Option<By>,
    /// The command that resolves it in favour of this client.
    pub keep: String,
}

/// One incarnation of a zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct IncarnationReport {
    /// Its id, in hexadecimal digits.
    pub incarnation: String,
    /// The number of earlier incarnations of the name, plus one.
    pub generation: u64,
    /// Its serial. `null` if it has not arrived on this node.
    pub serial: Option<u32>,
    /// The number of its records, including the SOA.
    pub records: Option<usize>,
    /// The command that shows it.
    pub show: String,
    /// The command that drops it. `null` for the served one.
    pub drop: Option<String>,
}

/// An incarnation was dropped.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Dropped {
    /// The zone.
    pub origin: Name,
    /// The id of the incarnation, in hexadecimal digits.
    pub incarnation: String,
}
