//! An older version of a zone in a message to another member: as the difference to a newer version that both have
//! served.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::codec;
use grapevine_dns::zone::{DeltaRecorder, Rdata, RecordKey, RecordType, Zone, ZoneDelta, rdata};
use serde::{Deserialize, Serialize};

use crate::found_version::find_latest;
use crate::transfer::unpack;
use crate::{
    FoundVersion, HistoryError, HistoryPage, MAX_TTL, MissingVersion, Unreachable, VersionHash, VersionName,
    find_version,
};

/// The overhead of an added record in the message: lengths, type, serial.
const ADDED_OVERHEAD: usize = 64;

/// An older version of a zone, relative to a newer one, the anchor.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct VersionPatch {
    anchor: VersionName,
    /// The serial of the older version, in 64 bits.
    serial: u64,
    /// The difference from the older version to the anchor.
    delta: ZoneDelta,
    /// The records added between the two versions; see [`FoundVersion`].
    added_since: Vec<(RecordKey, u64)>,
}

/// The message from a member is not a valid version.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("it sent an older version of a zone that cannot be right: {0}")]
pub struct MalformedPatch(String);

impl VersionPatch {
    /// Finds a version in this node's history. The anchor is the newest version that the asking member has served, or
    /// the one served here.
    pub fn find(
        served: Option<&Zone>,
        wanted: VersionName,
        known: &[VersionHash],
        mut history: impl FnMut(Option<u64>) -> Result<HistoryPage, HistoryError>,
    ) -> Result<VersionPatch, MissingVersion> {
        let known: BTreeSet<&VersionHash> = known.iter().collect();
        let met = find_latest(served, |name| name == wanted || known.contains(&name.hash), &mut history)?;
        let (anchor, found) = match served {
            Some(served) if VersionName::of(&met.zone) == wanted => (served.clone(), met),
            _ => {
                let found = find_version(Some(&met.zone), wanted, history)?;
                (met.zone, found)
            }
        };
        let mut recorder = DeltaRecorder::new(codec::MAX_DECODED);
        recorder.zones(Some(&found.zone), Some(&anchor));
        let changed = recorder.removed + recorder.added;
        let added = found.added_since.keys();
        let weight: usize =
            added.map(|key| ADDED_OVERHEAD + key.owner.as_wire().len() + key.rdata.as_wire().len()).sum();
        let delta = recorder.finish(found.zone.soa(), anchor.soa());
        match delta.filter(|delta| delta.weight() + weight <= codec::MAX_DECODED) {
            Some(delta) => Ok(VersionPatch {
                anchor: VersionName::of(&anchor),
                serial: found.zone.serial(),
                delta,
                added_since: found.added_since.into_iter().collect(),
            }),
            None => {
                let end = Unreachable::TooLarge { serial: anchor.serial(), changed };
                Err(MissingVersion { end: Some(end), recent: Vec::new() })
            }
        }
    }

    /// The newer version that the receiver must have.
    pub fn anchor(&self) -> VersionName {
        self.anchor
    }

    /// Encodes the patch.
    pub fn pack(&self) -> Vec<u8> {
        lz4_flex::block::compress_prepend_size(&codec::encode(self))
    }

    /// Decodes and checks a patch from another node.
    pub fn unpack(bytes: &[u8]) -> Result<VersionPatch, MalformedPatch> {
        let patch: VersionPatch = unpack(bytes).map_err(|error| MalformedPatch(error.to_string()))?;
        let check = |rtype, rdata: &Rdata| {
            rdata::check(rtype, rdata.as_wire()).map_err(|error| MalformedPatch(error.to_string()))
        };
        check(RecordType::SOA, &patch.delta.before.to_rdata())?;
        for record in patch.delta.removed.iter().chain(&patch.delta.added) {
            if record.rtype == RecordType::SOA || record.ttl > MAX_TTL {
                return Err(MalformedPatch(format!("{} has an impossible record", record.owner)));
            }
            check(record.rtype, &record.rdata)?;
        }
        Ok(patch)
    }

    /// Creates the older version from the anchor.
    pub fn apply(self, anchor: FoundVersion, wanted: VersionName) -> Result<FoundVersion, MalformedPatch> {
        let FoundVersion { mut zone, added_since, saves } = anchor;
        self.delta.undo(&mut zone, self.serial).map_err(|error| MalformedPatch(error.to_string()))?;
        zone.set_version(wanted.hash);
        if VersionName::of(&zone) != wanted {
            return Err(MalformedPatch(format!("serial {} in place of {}", zone.soa().serial, wanted.serial)));
        }
        // Additions after the anchor are newer than those before it.
        let mut all: BTreeMap<RecordKey, u64> = self.added_since.into_iter().collect();
        all.extend(added_since);
        Ok(FoundVersion { zone, added_since: all, saves })
    }
}
