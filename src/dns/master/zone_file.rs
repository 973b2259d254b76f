//! A master file without loss: its texts, and the meaning of each line.

use std::ops::Range;
use std::sync::{Arc, OnceLock};

use super::entry::{Entry, SourceText};
use super::exclusion::Exclusions;
use super::{Diagnostic, Marker};
use crate::zone::Zone;

/// A master file with everything it includes.
#[derive(Clone, Debug)]
pub struct ZoneFile {
    pub(super) sources: Vec<SourceText>,
    /// All entries, read when they are first needed.
    pub(super) entries: OnceLock<Vec<Entry>>,
    /// The records under the names in the text.
    pub(super) zone: Zone,
    /// The same under qualified names, if the file belongs to a view.
    pub(super) overlay: Option<Box<Zone>>,
    pub(super) warnings: Vec<Diagnostic>,
    /// The marker and the position of its line in the main file.
    pub(super) marker: Option<(Marker, Range<usize>)>,
    /// Whether the SOA appears more than once.
    pub(super) soa_repeats: bool,
    /// See [`ZoneFile::plain_from`].
    pub(super) plain_from: Option<usize>,
    pub(super) exclusions: Exclusions,
    /// Those that match no record of an included text.
    pub(super) unused_exclusions: Vec<String>,
}

/// Lines that differ from an earlier version of a text.
#[derive(Debug)]
pub struct Hunk {
    /// The old text.
    pub old: Arc<[u8]>,
    /// The position of the new text.
    pub new: Range<usize>,
}

impl ZoneFile {
    /// The zone in the file.
    pub fn zone(&self) -> &Zone {
        self.overlay.as_deref().unwrap_or(&self.zone)
    }

    /// Probable mistakes that do not prevent loading.
    pub fn warnings(&self) -> &[Diagnostic] {
        &self.warnings
    }

    /// The byte from which the text is plain: each line is at most one record, and only its owner may come from
    /// previous lines. `None` if the zone has several texts, or if there was something to report.
    pub fn plain_from(&self) -> Option<usize> {
        self.plain_from
    }

    /// The version named in the file's marker.
    pub fn marker(&self) -> Option<Marker> {
        self.marker.as_ref().map(|found| found.0)
    }

    /// The path and the original text of each file, the main file first.
    pub fn sources(&self) -> impl Iterator<Item = (&str, &[u8])> {
        self.sources.iter().map(|source| (source.path.as_str(), &source.text[..]))
    }

    /// The same with shared texts.
    pub fn texts(&self) -> impl Iterator<Item = (&str, Arc<[u8]>)> {
        self.sources.iter().map(|source| (source.path.as_str(), Arc::clone(&source.text)))
    }
}
