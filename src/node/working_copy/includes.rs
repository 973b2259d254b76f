//! The bases against which saves of included files are merged.
//!
//! An included file gets a marker when it changes. The history has the zone of that version, but not the part of it that was in
//! the file. So the node keeps the file's last text with each marker, and its last text without one, which is the previous output
//! of a program that regenerates it.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::master::{Marker, ZoneFile};
use grapevine_dns::zone::{Change, RecordKey, Zone, serial_gt};
use serde::{Deserialize, Serialize};

use super::TextHash;

/// The most texts of one file, and their most compressed bytes. Each write of the zone reads them all.
const MAX_TEXTS: usize = 256;
const MAX_BYTES: usize = 4 << 20;
/// So many texts are kept at any size: the one without a marker, the present one, and the one before.
const MIN_TEXTS: usize = 3;

/// The included files of one zone, by their paths below the main file's directory.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct IncludeBases(BTreeMap<String, IncludedFile>);

/// How the bases of the included files differ from that of the main file.
#[derive(Clone, Debug, Default)]
pub struct BaseOffset {
    /// The changes from the base of the main file to the zone that the authors of the included files started from.
    pub(super) changes: Vec<Change>,
    /// The records that an author may have meant to remove, but that stay because the base lacks them.
    pub(super) kept: Vec<RecordKey>,
    /// The zone's own replacements of records that a shared file no longer has.
    pub(super) replacements: Vec<RecordKey>,
    /// The marker of an included file that is an unchanged copy of an older text, such as a backup.
    pub(super) restored: Option<Marker>,
    /// Whether an included file was saved.
    pub(super) is_saved: bool,
    /// For a deployment: the zone with the previous output of the programs that have regenerated included files.
    pub(super) previous: Option<Box<Zone>>,
}

/// An included file is a copy whose base is no longer kept.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{0} is older than the texts that this node keeps of it")]
pub struct UnknownBase(String);

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
struct IncludedFile {
    /// The hash of its text at the last write of the zone, whatever its marker.
    hash: TextHash,
    /// The last text with each marker, compressed, in the order in which they were current. The hash is that of the text
    /// that this node wrote with the marker.
    texts: Vec<(Option<Marker>, Vec<u8>, TextHash)>,
    /// Whether older texts were dropped.
    is_pruned: bool,
}

impl IncludeBases {
    /// Compares the bases of the included files with that of the main file.
    pub fn offset(&self, file: &ZoneFile) -> Result<BaseOffset, UnknownBase> {
        let (saved, mut is_unmarked, mut restored) = (self.saved(file), false, None);
        let (mut with_main, mut bases, mut outputs) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        for (key, path, text) in included(file) {
            let Some(kept) = self.0.get(key).filter(|kept| !kept.texts.is_empty()) else { continue };
            let base = kept.base_of(marker_in(text)).ok_or_else(|| UnknownBase(path.to_owned()))?;
            let expected = file.marker().and_then(|main| kept.current_at(main)).unwrap_or(kept.texts.len() - 1);
            if file.marker().or(marker_in(text)).is_none() && saved.contains(path) && kept.texts[base].0.is_none() {
                outputs.extend(kept.text(base).map(|text| (path, text)));
            }
            if base != expected {
                with_main.extend(kept.text(expected).map(|text| (path, text)));
                bases.extend(kept.text(base).map(|text| (path, text)));
                match marker_in(text) {
                    None => is_unmarked |= saved.contains(path),
                    marker => {
                        restored = restored.or(marker.filter(|_| base < expected && kept.texts[base].2 == hash(text)))
                    }
                }
            }
        }
        let zones = (!bases.is_empty()).then(|| file.zone_with(&with_main).zip(file.zone_with(&bases))).flatten();
        let mut changes = zones.map_or_default(|(with_main, base)| with_main.diff(&base));
        // The author of a shared file has seen the records that the zone excludes, and may have replaced them too.
        changes.extend(file.unused_exclusions().into_iter().map(Change::AddDefault));
        // A generator that still writes its own value of an RRset has not tried to remove the newer one.
        let lacks_rrset = |key: &RecordKey| file.zone().rrset(&key.owner, key.rtype).is_none();
        let newer = changes.iter().filter_map(|change| if let Change::Remove(key) = change { Some(key) } else { None });
        let kept = newer.filter(|key| is_unmarked && lacks_rrset(key)).cloned().collect();
        let previous = (!outputs.is_empty()).then(|| file.zone_with(&outputs)).flatten().map(Box::new);
        Ok(BaseOffset {
            changes,
            kept,
            replacements: file.replacements(),
            restored,
            is_saved: !saved.is_empty(),
            previous,
        })
    }

    /// The paths of the included files that were saved since the last write of the zone.
    pub fn saved(&self, file: &ZoneFile) -> BTreeSet<String> {
        let saved = included(file).filter(|(key, _, text)| self.0.get(*key).is_some_and(|it| it.hash != hash(text)));
        saved.map(|(_, path, _)| path.to_owned()).collect()
    }

    /// Whether a file still includes all that it did at the last write of the zone.
    pub(super) fn are_all_in(&self, file: &ZoneFile) -> bool {
        included(file).filter(|(key, ..)| self.0.contains_key(*key)).count() == self.0.len()
    }

    /// The paths of those files below the main file's directory.
    pub fn paths(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// The texts that must change so that the file has `target`, see [`ZoneFile::patch_beside`]. Included ones get the marker if
    /// they change, or if they were saved and `may_mark` allows it.
    pub fn patch(
        &self,
        file: &ZoneFile,
        target: &Zone,
        marker: Marker,
        shared: &BTreeSet<String>,
        may_mark: impl Fn(&str) -> bool,
    ) -> BTreeMap<String, Vec<u8>> {
        let saved = self.saved(file);
        let mut texts = BTreeMap::from_iter(file.patch_beside(target, Some(marker), shared, &saved));
        for (_, path, text) in included(file).filter(|(_, path, _)| !file.is_shared(path, shared)) {
            let is_due = || saved.contains(path) && marker_in(text) != Some(marker) && may_mark(path);
            if let Some(text) = texts.get(path).map(Vec::as_slice).or(is_due().then_some(text)) {
                texts.insert(path.to_owned(), marker.put_into(text));
            }
        }
        texts
    }

    /// Records that the `accepted` texts are about to be replaced by the `written` ones. Texts are kept only of files that the
    /// zone has, or once had, to itself.
    pub fn record(&mut self, accepted: Option<&ZoneFile>, written: &ZoneFile, is_own: impl Fn(&str) -> bool) {
        let accepted = BTreeMap::from_iter(accepted.into_iter().flat_map(ZoneFile::sources));
        let mut before = std::mem::take(&mut self.0);
        for (key, path, text) in included(written) {
            let mut kept = IncludedFile { hash: hash(text), ..before.remove(key).unwrap_or_default() };
            if is_own(path) || !kept.texts.is_empty() {
                accepted.get(path).into_iter().filter(|old| **old != text).for_each(|old| kept.keep(old));
                let marker = marker_in(text);
                kept.texts.retain(|(kept, ..)| *kept != marker);
                kept.keep(text);
                kept.prune();
            }
            self.0.insert(key.to_owned(), kept);
        }
    }

    /// The texts at the last write of the zone, by their paths below the main file's directory.
    pub fn current(&self) -> impl Iterator<Item = (&str, Vec<u8>)> {
        self.0.iter().filter_map(|(key, kept)| Some((key.as_str(), kept.text(kept.texts.len().checked_sub(1)?)?)))
    }
}

impl IncludedFile {
    /// The index of the text that a copy with this marker was made from. Another node may have written the marker.
    fn base_of(&self, marker: Option<Marker>) -> Option<usize> {
        let same = self.texts.iter().position(|(kept, ..)| *kept == marker);
        same.or_else(|| marker.map_or(Some(0), |marker| self.current_at(marker)))
    }

    /// The index of the text that the file had in a version of the zone. `None` if it may have been dropped.
    fn current_at(&self, version: Marker) -> Option<usize> {
        let is_earlier = |marker: &Option<Marker>| marker.is_none_or(|it| !serial_gt(it.serial, version.serial));
        let index = self.texts.iter().rposition(|(marker, ..)| is_earlier(marker)).unwrap_or(0);
        (index > 0 || !self.is_pruned).then_some(index)
    }

    fn text(&self, index: usize) -> Option<Vec<u8>> {
        lz4_flex::block::decompress_size_prepended(&self.texts[index].1).ok()
    }

    /// Replaces the text with the same marker, or adds it.
    fn keep(&mut self, text: &[u8]) {
        let (marker, packed) = (marker_in(text), lz4_flex::block::compress_prepend_size(text));
        match self.texts.iter_mut().find(|(kept, ..)| *kept == marker) {
            Some((_, kept, _)) => *kept = packed,
            None => self.texts.push((marker, packed, hash(text))),
        }
    }

    fn prune(&mut self) {
        let bytes = |file: &IncludedFile| file.texts.iter().map(|(_, text, _)| text.len()).sum::<usize>();
        while self.texts.len() > MAX_TEXTS || self.texts.len() > MIN_TEXTS && bytes(self) > MAX_BYTES {
            self.texts.remove(usize::from(self.texts[0].0.is_none()));
            self.is_pruned = true;
        }
    }
}

/// The key, the path and the text of each included file.
fn included(file: &ZoneFile) -> impl Iterator<Item = (&str, &str, &[u8])> {
    let mut sources = file.sources();
    let directory = sources.next().map_or("", |(main, _)| main.trim_end_matches(|letter| letter != '/'));
    sources.map(move |(path, text)| (path.trim_prefix(directory), path, text))
}

fn marker_in(text: &[u8]) -> Option<Marker> {
    Marker::find(text).map(|(marker, _)| marker)
}

/// A new marker alone is no save. Otherwise two nodes with one file would mark it in turns for ever.
fn hash(text: &[u8]) -> TextHash {
    *blake3::hash(&Marker::new(0, [0; 8]).put_into(text)).as_bytes()
}

#[cfg(test)]
mod tests;
