//! The history of the zones that a node serves: one entry for each change, and the way back through them.
//!
//! Every node has its own history, because separated nodes serve different versions. An entry describes the change of
//! the served zone, so there are entries for merged states and changes of incarnation as well as for edits. The history
//! is not replicated.

use std::fmt;

use grapevine_dns::zone::{DeltaRecorder, Name, Zone, ZoneDelta, metazone_name};
use serde::{Deserialize, Serialize};

use crate::{Batch, ChangeKey, ChangeKind, Dot, EditSource, Hlc, IncarnationId, VersionHash, VersionVector};

/// The most bytes of records in one entry by default, which is also the store's default for the whole history. For a
/// larger change only the counts are kept.
pub(super) const DEFAULT_ENTRY_BYTES: usize = 256 << 20;

/// One change of the zone served under a name.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HistoryEntry {
    /// The zone's name.
    pub zone: Name,
    /// The incarnation served after the change; `None` if the zone was deleted.
    pub incarnation: Option<IncarnationId>,
    /// The serial before, in 64 bits; `None` if there was no zone.
    pub before: Option<u64>,
    /// The serial after; `None` if there is no zone.
    pub after: Option<u64>,
    /// The short hash of the version after, as in the marker of the zone's file.
    pub version: [u8; 8],
    /// The time by this node's clock, in milliseconds since 1970.
    pub at_ms: u64,
    /// The cause.
    pub cause: Cause,
    /// The number of removed records.
    pub removed: u64,
    /// The number of added records.
    pub added: u64,
    /// The records; `None` if they are too many or unknown.
    pub delta: Option<ZoneDelta>,
}

/// The cause of a change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Cause {
    /// The history begins here, or continues after a gap.
    Begun,
    /// The zone was created or has arrived, with the edit of the metazone that lists it, if it is known.
    Created(Option<Authorship>),
    /// An edit.
    Edit(Authorship),
    /// A member sent its whole state, because this node lacked too many edits.
    State,
    /// Another incarnation of the name is served from now on: a later one, or the winner of a conflict.
    Switched(Option<Authorship>),
    /// The zone was deleted.
    Deleted(Option<Authorship>),
}

/// The author and the time of an edit.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Authorship {
    /// The author and the number of the batch.
    pub dot: Dot,
    /// The time by the author's clock.
    pub hlc: Hlc,
    /// The serial under which the author served the zone after it.
    pub serial: u64,
    /// Where it comes from.
    pub source: EditSource,
}

impl Authorship {
    pub(super) fn by(batch: &Batch) -> Authorship {
        Authorship { dot: batch.dot, hlc: batch.hlc, serial: batch.serial, source: batch.source.clone() }
    }
}

impl Cause {
    /// The edit that caused the change, if there is one and it is known.
    pub fn made(&self) -> Option<&Authorship> {
        match self {
            Cause::Edit(made) => Some(made),
            Cause::Created(made) | Cause::Switched(made) | Cause::Deleted(made) => made.as_ref(),
            Cause::Begun | Cause::State => None,
        }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Cause::Begun => "begun",
            Cause::Created(_) => "created",
            Cause::Edit(_) => "edit",
            Cause::State => "state",
            Cause::Switched(_) => "switched",
            Cause::Deleted(_) => "deleted",
        })
    }
}

/// The end of the history of a name.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HistoryHead {
    /// The incarnation served; `None` once the zone is deleted.
    pub incarnation: Option<IncarnationId>,
    /// Its version.
    pub version: VersionVector,
    /// Its serial.
    pub serial: u64,
    /// The number of entries so far. It identifies an entry that is written again after a failure.
    pub count: u64,
}

/// A query for entries, the newest first.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct HistoryQuery {
    /// If set, only the entries with this [`HistoryEntry::set_key`].
    pub set: Option<ChangeKey>,
    /// The zone's name. `None` selects all zones, and omits the packed rules that entries have removed.
    pub zone: Option<Name>,
    /// If set, only entries before the one with this number.
    pub older_than: Option<u64>,
    /// The most entries. There may be fewer although older ones exist.
    pub limit: usize,
}

/// Entries with their numbers, the newest first.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct HistoryPage {
    /// The entries. Their numbers rise with time, with gaps.
    pub entries: Vec<(u64, HistoryEntry)>,
    /// Whether there are older entries.
    pub more: bool,
}

/// A change of a zone's snapshot. It is not known yet whether this zone is the one served.
#[derive(Clone, Debug)]
pub(super) struct SnapshotChange {
    /// The version before.
    pub(super) from: [u8; 8],
    /// The entry, without its incarnation and its time.
    entry: HistoryEntry,
}

impl SnapshotChange {
    pub(super) fn new(cause: Cause, before: &Zone, after: &Zone, recorder: DeltaRecorder) -> SnapshotChange {
        let (removed, added) = match before.has_same_name_set(after) {
            true => (recorder.removed, recorder.added),
            false => changed_rules(before, after),
        };
        let entry = HistoryEntry {
            zone: after.origin().clone(),
            incarnation: None,
            before: Some(before.serial()),
            after: Some(after.serial()),
            version: after.version(),
            at_ms: 0,
            cause,
            removed,
            added,
            delta: recorder.finish(before.soa(), after.soa()),
        };
        SnapshotChange { from: before.version(), entry }
    }

    pub(super) fn entry(self, incarnation: IncarnationId, at_ms: u64) -> HistoryEntry {
        HistoryEntry { incarnation: Some(incarnation), at_ms, ..self.entry }
    }
}

/// Why a page of the history cannot be read. Nothing was changed.
#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    /// The store has failed.
    #[error("the history cannot be read: {0}")]
    Store(Box<dyn std::error::Error + Send + Sync>),
    /// The store's task has ended.
    #[error("the node is stopping")]
    Stopping,
}

impl HistoryEntry {
    /// Whether the entry is a change of the cluster's configuration, which the metazone holds.
    pub fn is_configuration(&self) -> bool {
        self.zone == metazone_name()
    }

    /// Whether the entry changed only observations. Such entries serve IXFR, and the store joins old ones without their delta.
    pub fn is_observation(&self) -> bool {
        matches!(&self.cause, Cause::Edit(made) if made.source.kind == ChangeKind::Observation)
    }

    /// The dot of the zone's first content, if that is the version after this entry.
    pub fn first_content(&self) -> Option<Dot> {
        self.incarnation.filter(|id| self.version == id.first_version().hash()).map(|id| id.genesis_stamp().dot)
    }

    /// The serial and the version after the last edit, if this entry follows the one that had those.
    pub fn last_edit(&self, before: Option<(u64, VersionHash)>) -> Option<(u64, VersionHash)> {
        let follows =
            |(serial, _): &(u64, _)| self.is_derived() && self.cause.made().is_some_and(|made| made.serial > *serial);
        before.filter(follows).or(self.after.map(|serial| (serial, self.version)))
    }

    /// Whether the entry changed no written record, so that users do not see it.
    pub fn is_derived(&self) -> bool {
        matches!(&self.cause, Cause::Edit(made) if made.source.kind.is_derived())
    }

    /// The entry for a zone that is created, deleted or replaced by another incarnation, with up to `limit` bytes of
    /// records.
    pub(super) fn transition(
        cause: Cause,
        (before, after): (Option<&Zone>, Option<(&Zone, IncarnationId)>),
        zone: &Name,
        at_ms: u64,
        limit: usize,
    ) -> HistoryEntry {
        let (after, incarnation) = (after.map(|(zone, _)| zone), after.map(|(_, incarnation)| incarnation));
        let mut recorder = DeltaRecorder::new(limit);
        let (mut removed, mut added, mut delta) = (0, 0, None);
        match (before, after) {
            // Going back before a creation needs no records.
            (None, Some(after)) => added = after.unpacked_count() as u64 - 1,
            // A list is derived data, so its old versions are not kept.
            (Some(before), Some(after)) if after.has_name_set() => (removed, added) = changed_rules(before, after),
            (Some(before), after) => {
                recorder.zones(Some(before), after);
                (removed, added) = match after {
                    _ if !before.has_name_set() => (recorder.removed, recorder.added),
                    Some(after) => changed_rules(before, after),
                    None => (before.unpacked_count() as u64 - 1, 0),
                };
                delta = recorder.finish(before.soa(), after.unwrap_or(before).soa());
            }
            (None, None) => {}
        }
        HistoryEntry {
            zone: zone.clone(),
            incarnation,
            before: before.map(Zone::serial),
            after: after.map(Zone::serial),
            version: after.map_or([0; 8], Zone::version),
            at_ms,
            cause,
            removed,
            added,
            delta,
        }
    }
}

/// The numbers of removed and of added rules of a list, with the packed rules instead of the records of the name set.
fn changed_rules(before: &Zone, after: &Zone) -> (u64, u64) {
    (before.rules_missing_in(after) as u64, after.rules_missing_in(before) as u64)
}

/// Why the history cannot show a version.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Unreachable {
    /// A later edit was too large to be kept.
    #[error("the edit of serial {serial} was too large to be kept in the history ({changed} records)")]
    TooLarge {
        /// The serial of that edit.
        serial: u64,
        /// The number of records that it changed.
        changed: u64,
    },
    /// The history begins with this serial.
    #[error("the history begins at serial {0}")]
    Begins(u64),
    /// The entry for the served version is not on disk yet.
    #[error("the history does not reach up to serial {0} yet; try again")]
    NotStored(u64),
    /// The store could not read it.
    #[error("{0}")]
    Unreadable(String),
    /// The entries do not lead to the served version, because the history was damaged or shortened.
    #[error("the history does not lead back from serial {0}")]
    Broken(u64),
}

/// A walk from the served zone back to older versions. The cost of a step depends on the length of its entry, not on
/// the size of the zone.
#[derive(Clone, Debug)]
pub struct HistoryWalk {
    zone: Option<Zone>,
    serial: Option<u64>,
    version: VersionHash,
    /// Whether the walk has reached the entry for the served version. Newer entries are not served yet.
    begun: bool,
}

impl HistoryWalk {
    /// Begins with the zone as it is served now.
    pub fn new(served: Option<&Zone>) -> HistoryWalk {
        HistoryWalk {
            zone: served.cloned(),
            serial: served.map(Zone::serial),
            version: served.map_or([0; 8], Zone::version),
            begun: false,
        }
    }

    /// The version that the walk has reached.
    pub fn zone(&self) -> Option<&Zone> {
        self.zone.as_ref()
    }

    /// Its serial, in 64 bits.
    pub fn serial(&self) -> Option<u64> {
        self.serial
    }

    /// Looks at the next older entry. Returns whether it made the version reached, so that [`HistoryWalk::back`] leads
    /// over it. An entry newer than the served version did not.
    pub fn meet(&mut self, entry: &HistoryEntry) -> Result<bool, Unreachable> {
        if self.begun {
            if entry.after != self.serial {
                return Err(Unreachable::Broken(self.serial.unwrap_or_default()));
            }
            // An entry names the version after it, so the name of the version reached by the last step is known only
            // now.
            if let Some(zone) = &mut self.zone {
                zone.set_version(entry.version);
            }
            return Ok(true);
        }
        self.begun = (entry.after, entry.version) == (self.serial, self.version);
        match (entry.after, self.serial) {
            // Serials only rise, so no older entry can have made it.
            (Some(after), Some(serial)) if !self.begun && after < serial => Err(Unreachable::NotStored(serial)),
            _ => Ok(self.begun),
        }
    }

    /// Steps back over the next older entry.
    pub fn back(&mut self, entry: &HistoryEntry) -> Result<(), Unreachable> {
        if !self.meet(entry)? {
            return Ok(());
        }
        match (&entry.cause, &entry.delta) {
            (Cause::Begun, _) => return Err(Unreachable::Begins(entry.after.unwrap_or_default())),
            (Cause::Created(_), _) => self.zone = None,
            (_, Some(delta)) => {
                let serial = entry.before.unwrap_or_default();
                let empty = || Zone::new(entry.zone.clone(), delta.before.clone(), serial);
                let undone = delta.undo(self.zone.get_or_insert_with(empty), serial);
                undone.map_err(|_| Unreachable::Broken(entry.after.unwrap_or(serial)))?;
            }
            (_, None) if entry.is_observation() => {
                if let (Some(zone), Some(serial)) = (&mut self.zone, entry.before) {
                    zone.set_soa(zone.soa().clone(), serial);
                }
            }
            (_, None) => {
                let serial = entry.after.or(entry.before).unwrap_or_default();
                return Err(Unreachable::TooLarge { serial, changed: entry.removed + entry.added });
            }
        }
        self.serial = entry.before;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
