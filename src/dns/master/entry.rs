//! The entries of a master file in the order in which they take effect, with their positions.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use crate::zone::{Name, Rdata, RecordType};

/// The text of the main file or an included one.
#[derive(Clone, Debug)]
pub(super) struct SourceText {
    pub(super) path: String,
    pub(super) text: Arc<[u8]>,
    /// The number of times it was included. A text that was included more than once stands for several sets of records,
    /// so it cannot be edited in place.
    pub(super) uses: u32,
}

impl SourceText {
    /// Whether the text stands for several sets of records, so that none of them can be changed in it: it is included more than
    /// once, or by other zones too.
    pub(super) fn is_shared(&self, by_others: &BTreeSet<String>) -> bool {
        self.uses > 1 || by_others.contains(&self.path)
    }
}

/// One entry of a text, or the end of an included text.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    /// The index of the text.
    pub(super) source: u32,
    /// The first byte of its first line.
    pub(super) start: u32,
    /// The byte after its last line.
    pub(super) end: u32,
    /// The number of its first line.
    pub(super) line: u32,
    pub(super) kind: EntryKind,
}

impl Entry {
    pub(super) fn range(&self) -> Range<usize> {
        self.start as usize..self.end as usize
    }
}

#[derive(Clone, Debug)]
pub(super) enum EntryKind {
    /// One record.
    Record(RecordEntry),
    /// A record of an included text that the main file excludes.
    Excluded(RecordEntry),
    /// `$GENERATE` with its records.
    Generate(Box<GenerateEntry>),
    /// A record outside the zone, which is ignored. Its TTL still applies to the following records.
    OutOfZone {
        /// The stated TTL.
        stated_ttl: Option<u32>,
    },
    /// `$ORIGIN`.
    Origin(Name),
    /// `$TTL`.
    Ttl(u32),
    /// `$INCLUDE`. The entries of the included text follow.
    Include {
        /// The origin at the start of the included text.
        origin: Name,
        /// The index of the included text.
        included: u32,
        /// The index of the matching [`EntryKind::IncludeEnd`].
        end: u32,
    },
    /// The end of an included text. Origin and owner are restored.
    IncludeEnd,
}

/// A record as its entry states it.
#[derive(Clone, Debug)]
pub(super) struct RecordEntry {
    pub(super) owner: Name,
    pub(super) rtype: RecordType,
    pub(super) ttl: u32,
    pub(super) rdata: Rdata,
    /// Whether the entry states the owner. Otherwise it is that of the previous entry.
    pub(super) owner_stated: bool,
    pub(super) ttl_stated: bool,
    /// If an earlier entry has the same record: its data there, in which names may have another case.
    pub(super) repeats: Option<Rdata>,
}

/// The records of a `$GENERATE`, all of one type and TTL.
#[derive(Clone, Debug)]
pub(super) struct GenerateEntry {
    pub(super) rtype: RecordType,
    pub(super) ttl: u32,
    pub(super) ttl_stated: bool,
    pub(super) records: Vec<(Name, Rdata)>,
    /// Records that earlier entries have too, with their data there.
    pub(super) repeats: Vec<(Name, Rdata)>,
    /// Records that the main file excludes.
    pub(super) excluded: Vec<(Name, Rdata)>,
}
