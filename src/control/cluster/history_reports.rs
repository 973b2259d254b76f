//! The entries of the history and the authors of records, as several features report them.

use grapevine_configuration::blocking::ChangedRule;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::tables::ChangedRow;
use grapevine_dns::zone::Name;
use grapevine_node::inquiry::By;
use serde::{Deserialize, Serialize};

use crate::api::Caller;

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

impl LogEntry {
    /// When the change was made. If its edit is unknown, when this node applied it.
    pub fn time_ms(&self) -> u64 {
        self.by.as_ref().map_or(self.at_ms, |by| by.made_ms.min(self.at_ms))
    }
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
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct BlamedRecord {
    /// The record.
    pub record: String,
    /// Whether the record is served. Other records can exclude it.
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

impl LogEntry {
    /// The entry of a zone as a client may see it.
    pub fn shown_to(mut self, caller: &Caller, zones: &ClusterSnapshot, zone: &Name) -> LogEntry {
        if !caller.may_read(zones, zone) {
            self.more_changes += self.changes.len() as u64;
            (self.changes, self.rows, self.rules) = Default::default();
            self.by.iter_mut().for_each(|by| by.note.clear());
        }
        self.rows.retain(|row| row.read_by.is_some_and(|permission| caller.has(permission)));
        self
    }
}
