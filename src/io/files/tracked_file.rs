//! The state of one zone's file on disk.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::master::{Marker, ZoneFile};
use grapevine_dns::zone::Zone;
use grapevine_node::working_copy::Arrival;
use tokio::time::Instant;

use super::checksum::Hash;
use super::racing_saves::RacingSave;
use super::read::{FileStamp, Reading, SourceFile};
use super::work_budget::LARGE;

/// The most writes in a row that only replace another node's marker, and the pause that ends a row. Without a limit, two nodes with
/// one directory would write in turns for ever.
const MAX_CLAIMS: usize = 8;
const CLAIM_PAUSE: Duration = Duration::from_secs(20);
/// The most bytes in a file that is parsed again after its offer. That takes less time than the system calls that read it.
const MAX_REPARSED: usize = 4096;

/// The file of one zone, from the time that it is found. [`super::file_index::FileIndex`] holds all of them.
#[derive(Debug)]
pub(super) struct TrackedFile {
    /// Its path.
    pub path: Arc<Path>,
    /// The texts that it consisted of when it was last read.
    pub sources: Arc<[SourceFile]>,
    /// The files that it included at its last write, while its present text is not accepted. That text may hide them.
    pub formerly_included: Option<Arc<[SourceFile]>>,
    /// When this node has written the file only to replace another node's marker, since the last [`CLAIM_PAUSE`].
    pub claims: Vec<Instant>,
    /// How the present text arrived, if it is another one than at the last reload.
    pub arrival: Arrival,
    /// True if it has been missing at some time.
    pub was_missing: bool,
    /// The zone in the last text that this node accepted or wrote. Only large files have one, because only their
    /// changes are parsed. It shares most of its memory with the served zone.
    pub last_parsed: Option<Box<(Hash, Zone)>>,
    /// The file as it was read a moment ago, while it is needed again at once.
    pub reading: Option<Box<Reading>>,
    /// The last text that was found to have become empty, and when.
    pub emptied: Option<Box<(FileStamp, Instant)>>,
    /// The warnings about the present text. `None` if they are unknown.
    pub warnings: Option<Vec<String>>,
    /// Whether the file may have a baseline from the node's last run that was not read yet.
    pub has_notes: bool,
    /// The saves that raced with a write-back, in their order, until the zone has them.
    pub racing_saves: Vec<RacingSave>,
}

/// The texts of a file, and their hash when they were accepted or written.
#[derive(Clone, Debug)]
pub(super) struct KnownText {
    pub sources: Arc<[SourceFile]>,
    pub hash: Hash,
}

impl TrackedFile {
    pub(super) fn new(path: &Path, arrival: Arrival) -> TrackedFile {
        TrackedFile {
            path: path.into(),
            sources: Arc::default(),
            formerly_included: None,
            claims: Vec::new(),
            arrival,
            was_missing: false,
            last_parsed: None,
            reading: None,
            emptied: None,
            warnings: None,
            has_notes: false,
            racing_saves: Vec::new(),
        }
    }

    /// Its texts, also if it was read only for the first offer.
    pub(super) fn texts(&self) -> &Arc<[SourceFile]> {
        self.reading.as_ref().filter(|_| self.sources.is_empty()).map_or(&self.sources, |offer| &offer.sources)
    }

    /// The zone and the marker that were read for the first offer. A small file without includes or links is parsed again later:
    /// thousands of parsed files would leave as many gaps in the heap.
    pub(super) fn take_offer(&mut self) -> Option<(Zone, Option<Marker>)> {
        let file = self.reading.as_ref()?.parsed.as_ref().ok()?;
        let offer = (file.zone().clone(), file.marker());
        if self.places().count() == 1 {
            self.reading.take_if(|reading| reading.text.len() <= MAX_REPARSED);
        }
        Some(offer)
    }

    /// The paths where the file has a text, in the system's form, with its own path last. A path can appear twice.
    pub(super) fn places(&self) -> impl Iterator<Item = &Arc<Path>> {
        let texts = self.texts().iter().chain(self.formerly_included.as_deref().unwrap_or_default());
        let texts = texts.flat_map(|source| &source.places).filter(|place| **place != self.path);
        texts.chain([&self.path])
    }

    /// Whether a reading that began at this time is too early, because a text has been empty for less than `pause`. A
    /// writer truncates a file before it writes, and the notification of that can arrive later.
    pub(super) fn awaits_writer(&mut self, reading: &Reading, began: Instant, pause: Duration) -> bool {
        let Some(stamp) = reading.emptied(&self.sources) else { return false };
        self.emptied.take_if(|seen| !seen.0.has_same_attributes(stamp));
        began < self.emptied.get_or_insert_with(|| Box::new((stamp, Instant::now()))).1 + pause
    }

    /// Whether the file may have got these attributes from a save that the node has not read yet.
    pub(super) fn has_unread_save(&self, now: FileStamp) -> bool {
        match self.sources.first() {
            Some(main) => main.signature.is_none_or(|known| known.was_saved(now)),
            None => self.was_missing || self.arrival == Arrival::Written,
        }
    }

    /// Whether the file may be written only to replace another node's marker.
    pub(super) fn may_claim(&mut self) -> bool {
        if self.claims.last().is_some_and(|last| last.elapsed() >= CLAIM_PAUSE) {
            self.claims.clear();
        }
        self.claims.len() < MAX_CLAIMS
    }

    /// Keeps the content of a large file. If it equals the served zone, that zone is kept, so the content is in memory
    /// once.
    pub(super) fn keep_parsed(&mut self, reading: &Reading, file: &ZoneFile, zone: &Zone) {
        let is_wanted = reading.text.len() >= LARGE && file.plain_from().is_some();
        self.last_parsed = is_wanted.then(|| Box::new((reading.hash, zone.clone())));
    }
}
