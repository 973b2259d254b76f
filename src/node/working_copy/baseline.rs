//! The baseline of a zone file: the text that the node accepted last. It is stored in the same write as the edit from the file, so a
//! crash neither loses a save nor applies it twice.

use std::sync::Arc;

use grapevine_dns::codec::{self, DecodeError};
use grapevine_dns::master::Marker;
use grapevine_dns::zone::{DeltaRecorder, Name, Zone, ZoneDelta};
use grapevine_replication::FileBaseline;
use serde::{Deserialize, Serialize};

use super::TextHash;

/// The number of markers for which the author's last save is remembered. An editor that was open while the file was
/// written continues to save with the old marker.
const MAX_SAVES: usize = 8;

/// The most bytes of changed records in a save that is remembered. A larger save is looked up in the history.
const MAX_SAVE_BYTES: usize = 64 << 20;
/// More changed records never fit.
pub(super) const MAX_SAVE_RECORDS: usize = MAX_SAVE_BYTES / 50;

/// The baseline of a file.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Baseline {
    /// The text that was accepted last.
    pub(super) text: TextHash,
    /// Its marker: serial and version.
    pub(super) marker: Option<(u32, [u8; 8])>,
    /// The version that was served when a text without a marker was accepted.
    base: Option<(u32, [u8; 8])>,
    saves: Vec<Save>,
}

/// An author's last save with a marker.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Save {
    /// The marker's serial and its copy id.
    marker: (u32, [u8; 8]),
    /// The difference from the text to the version that the marker names. Undoing it produces the text.
    way: ZoneDelta,
}

impl Baseline {
    /// Reads a baseline. `None` if there is none.
    pub(super) fn read(baseline: &FileBaseline) -> Option<Result<Baseline, DecodeError>> {
        baseline.baseline.as_deref().map(codec::decode_own)
    }

    /// The baseline in the form that is stored.
    pub(super) fn to_file_baseline(&self, zone: &Name) -> FileBaseline {
        FileBaseline { zone: zone.clone(), baseline: Some(Arc::from(codec::encode(self))) }
    }

    /// The baseline after a text was accepted that was made from `version`.
    pub(super) fn after(&self, text: &super::Text, version: Option<&Zone>) -> Baseline {
        let marker = text.marker.map(parts);
        let mut saves = self.saves.clone();
        if let (Some(marker), Some(version)) = (text.marker, version) {
            let marker = (marker.serial, marker.copy_id());
            saves.retain(|save| save.marker.1 != marker.1);
            let mut recorder = DeltaRecorder::new(MAX_SAVE_BYTES);
            recorder.zones(Some(&text.zone), Some(version));
            let way = recorder.finish(text.zone.soa(), version.soa());
            saves.extend(way.map(|way| Save { marker, way }));
            saves.drain(..saves.len().saturating_sub(MAX_SAVES));
        }
        Baseline { text: text.hash, marker, base: None, saves }
    }

    /// The baseline after a text was accepted whose changes are too many to be remembered.
    pub(super) fn after_large_save(&self, text: &super::Text) -> Baseline {
        let mut baseline = self.after(text, None);
        baseline.saves.retain(|save| text.marker.is_none_or(|marker| marker.copy_id() != save.marker.1));
        baseline
    }

    /// Whether the last accepted text had this marker, and its changes are not remembered.
    pub(super) fn lacks_save(&self, marker: Marker) -> bool {
        self.marker() == Some(marker) && self.saves.iter().all(|save| save.marker.1 != marker.copy_id())
    }

    /// The baseline after a text without a marker was accepted, while the version with the marker `served` was served.
    pub(super) fn after_deployment(&self, text: &super::Text, served: Option<Marker>) -> Baseline {
        Baseline { base: served.map(parts), ..self.after(text, None) }
    }

    /// The last text that was saved with a marker, given the version that the marker names.
    pub(super) fn last_save(&self, marker: Marker, version: &Zone) -> Option<Zone> {
        let save = self.saves.iter().find(|save| save.marker.1 == marker.copy_id())?;
        let mut zone = version.clone();
        save.way.undo(&mut zone, version.serial()).ok()?;
        Some(zone)
    }

    /// The marker of the text that was accepted last.
    pub(super) fn marker(&self) -> Option<Marker> {
        self.marker.map(|(serial, version)| Marker::new(serial, version))
    }

    /// Whether the last accepted text had no marker and was applied to a zone that existed.
    pub(super) fn is_of_deployment(&self) -> bool {
        self.marker.is_none() && self.base.is_some()
    }

    /// A version that the node certainly had when the last text was accepted.
    pub(super) fn base(&self) -> Option<Marker> {
        self.marker.or(self.base).map(|(serial, version)| Marker::new(serial, version))
    }
}

/// The baseline of a file after this text was accepted.
pub fn accepted_baseline(zone: &Name, text: TextHash, marker: Option<Marker>) -> FileBaseline {
    Baseline { text, marker: marker.map(parts), ..Baseline::default() }.to_file_baseline(zone)
}

fn parts(marker: Marker) -> (u32, [u8; 8]) {
    (marker.serial, marker.version)
}

#[cfg(test)]
mod tests {
    use grapevine_dns::codec::golden::Golden;
    use grapevine_dns::zone::{Rdata, Soa};

    use super::*;

    #[test]
    fn the_golden_baseline_about_a_file() {
        let mut golden = Golden::stored("notes");
        let root = Rdata::new([0].as_slice());
        let (mname, rname) = (root.clone(), root);
        let soa = Soa { ttl: 60, mname, rname, serial: 1, refresh: 2, retry: 3, expire: 4, minimum: 5 };
        let way = ZoneDelta { before: soa.clone(), after: soa, removed: Vec::new(), added: Vec::new() };
        let save = Save { marker: (2_026_010_100, [7; 8]), way };
        let baseline =
            Baseline { text: [9; 32], marker: Some(save.marker), base: Some((1, [8; 8])), saves: vec![save.clone()] };
        golden.value("Save", &save);
        golden.value("Baseline", &baseline);
        golden.check();
    }
}
