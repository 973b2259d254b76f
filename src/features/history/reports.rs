//! The JSON reports of the API on the history and the conflicts of a zone.
//!
//! Scripts read them, so fields are only ever added. Records appear as lines of a master file.

use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::cluster::{BlamedRecord, ContestedReport, LogEntry};
use grapevine_dns::zone::Name;
use serde::{Deserialize, Serialize};

use crate::settings::ConfigurationConflict;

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

/// The conflicts that a user must resolve.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ConflictsReport {
    /// The conflicts of each zone.
    pub zones: Vec<ZoneConflictsReport>,
    /// The conflicts in the cluster's configuration.
    #[serde(default)]
    pub configuration: Vec<ConfigurationConflict>,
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

/// One change in the history of any zone. The metazone stands for the cluster's configuration, and has no serials.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ZoneChange {
    /// The zone.
    pub origin: Name,
    /// Whether the zone has the rules of blocking, of a group or of a list.
    #[serde(default)]
    pub is_policy: bool,
    /// The group whose rules the zone has.
    pub group: Option<String>,
    /// The list whose rules the zone has.
    pub list: Option<String>,
    /// Whether the change reverts another one.
    #[serde(default)]
    pub is_undo: bool,
    /// Whether a later change has undone it, and is not undone itself.
    #[serde(default)]
    pub is_undone: bool,
    /// Whether the change changes how a zone is signed, which cannot be undone.
    #[serde(default)]
    pub is_dnssec: bool,
    /// The change.
    #[serde(flatten)]
    pub entry: LogEntry,
}

pub(crate) const CHANGES: ApiRequest<(), Vec<ZoneChange>> =
    get("/v1/changes", "The changes of all zones, the newest first");
