//! Converts a store of format 3, which the first release wrote, into the present form.
//!
//! Nodes convert their stores at different times and without each other. Afterwards their edits meet, so each value
//! must become the same everywhere. Therefore the result for a batch or a record depends on nothing but itself.
//!
//! | format 3 | now |
//! |---|---|
//! | a time can be odd or even | odd times mean declarations, and there were none |
//! | the history does not contain the serials that authors gave to their edits | they are found in the journal |
//! | a zone can have records of type 65535 | this type means marks, so such records are removed |
//!
//! Format 3 has no marks, so it does not tell which declared records were removed by hand. The next deployment adds them
//! again, and keeps the records that replaced them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_dns::codec::{self, DecodeError};
use grapevine_dns::zone::{Name, RecordType, ZoneDelta};
use serde::Deserialize;

use crate::{
    Authorship, Batch, Cause, Dot, EditSource, HistoryEntry, Hlc, IncarnationId, SavedZone, StoredState, convert_chunk,
    metazone_genesis,
};

/// The converted content of a store, with what the conversion of its history needs.
#[derive(Debug)]
pub struct Converted {
    /// The content.
    pub stored: StoredState,
    /// The owners of records of type 65535, which were removed.
    pub removed: BTreeSet<Name>,
    /// The serial under which its author served each batch of the journal.
    serials: BTreeMap<(IncarnationId, Dot), u64>,
    metazone: IncarnationId,
}

impl Converted {
    /// Converts everything that a store of format 3 contains except its history. The zones keep their versions, their
    /// serials and their content. A damaged state stays as it is, and [`crate::Replica::load`] reports it.
    pub fn from_format_3(stored: StoredState) -> Converted {
        let (mut removed, mut serials) = (BTreeSet::new(), BTreeMap::new());
        let mut zones = Vec::with_capacity(stored.zones.len());
        for SavedZone { incarnation, checkpoint, journal } in stored.zones {
            serials.extend(journal.iter().map(|(_, batch)| ((incarnation, batch.dot), batch.serial)));
            let checkpoint = checkpoint.map(|(position, mut chunks)| {
                for chunk in &mut chunks {
                    if let Ok(converted) = convert_chunk(chunk, even, &mut removed) {
                        *chunk = converted.into();
                    }
                }
                (position, chunks)
            });
            let journal = journal.iter().map(|(position, old)| (*position, Arc::new(batch(old, &mut removed))));
            zones.push(SavedZone { incarnation, checkpoint, journal: journal.collect() });
        }
        let stored = StoredState { zones, ..stored };
        Converted { stored, removed, serials, metazone: metazone_genesis().incarnation() }
    }

    /// Decodes and converts an entry of the history.
    pub fn history_entry(&self, bytes: &[u8]) -> Result<HistoryEntry, DecodeError> {
        let OldEntry { zone, incarnation, before, after, version, at_ms, cause, removed, added, delta } =
            codec::decode_own(bytes)?;
        let by_edit = |made| self.authorship(incarnation, made);
        // These name the edit of the metazone.
        let by_listing = |made: Option<Made>| made.map(|made| self.authorship(Some(self.metazone), made));
        let cause = match cause {
            OldCause::Begun => Cause::Begun,
            OldCause::Created(made) => Cause::Created(by_listing(made)),
            OldCause::Edit(made) => Cause::Edit(by_edit(made)),
            OldCause::State => Cause::State,
            OldCause::Switched(made) => Cause::Switched(by_listing(made)),
            OldCause::Deleted(made) => Cause::Deleted(by_listing(made)),
        };
        let delta = delta.map(|mut delta| {
            delta.removed.retain(|record| record.rtype != RecordType::RESERVED);
            delta.added.retain(|record| record.rtype != RecordType::RESERVED);
            delta
        });
        Ok(HistoryEntry { zone, incarnation, before, after, version, at_ms, cause, removed, added, delta })
    }

    /// If an edit is not in the journal any more, its serial becomes 0. Secondaries with a version before it then get
    /// the whole zone instead of a difference.
    fn authorship(&self, incarnation: Option<IncarnationId>, made: Made) -> Authorship {
        let Made { dot, hlc, source } = made;
        let serial = incarnation.and_then(|incarnation| self.serials.get(&(incarnation, dot)));
        Authorship { dot, hlc: even(hlc), serial: serial.copied().unwrap_or_default(), source }
    }
}

/// An entry of the history.
#[derive(Deserialize)]
struct OldEntry {
    zone: Name,
    incarnation: Option<IncarnationId>,
    before: Option<u64>,
    after: Option<u64>,
    version: [u8; 8],
    at_ms: u64,
    cause: OldCause,
    removed: u64,
    added: u64,
    delta: Option<ZoneDelta>,
}

/// The cause of a change.
#[derive(Deserialize)]
enum OldCause {
    Begun,
    Created(Option<Made>),
    Edit(Made),
    State,
    Switched(Option<Made>),
    Deleted(Option<Made>),
}

/// The author and the time of an edit.
#[derive(Deserialize)]
struct Made {
    dot: Dot,
    hlc: Hlc,
    source: EditSource,
}

fn batch(old: &Batch, removed: &mut BTreeSet<Name>) -> Batch {
    let mut batch = Batch { hlc: even(old.hlc), ..old.clone() };
    let reserved = batch.adds.extract_if(.., |key| key.rtype == RecordType::RESERVED);
    removed.extend(reserved.map(|key| key.owner));
    batch.removes.retain(|(key, _)| key.rtype != RecordType::RESERVED);
    batch.ttls.retain(|write| write.rtype != RecordType::RESERVED);
    batch
}

/// Makes a time even by doubling its counter, the lower 16 bits. This keeps the order of all times, and the wall clock
/// in them.
///
/// Only a counter of 32,768 or more does not fit and continues in the next millisecond. Counters are that high if a
/// cluster made so many edits while its latest time was ahead of all clocks. The order remains right for 65,536 such
/// edits in a row. Beyond that, two concurrent edits of one value can change places. As the digests tell if two nodes
/// differ by that, the usual repair follows.
fn even(Hlc(time): Hlc) -> Hlc {
    Hlc(time.saturating_add(time & 0xffff) & !1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_become_even_and_keep_their_order_and_their_clock() {
        let now = 1_800_000_000_000 << 16;
        let of_a_busy_millisecond = (0..1 << 15).map(|counter| now + counter);
        let times: Vec<u64> =
            [0, 1, 2, 3, 1 << 16].into_iter().chain(of_a_busy_millisecond).chain([now + (1 << 16)]).collect();
        let converted: Vec<Hlc> = times.iter().map(|&time| even(Hlc(time))).collect();
        assert!(converted.is_sorted_by(|a, b| a < b) && converted.iter().all(|Hlc(time)| time % 2 == 0));
        assert!(times.iter().zip(&converted).all(|(time, converted)| converted.wall_ms() == time >> 16));
        assert_eq!(converted[0], Hlc(0), "the first content of a zone keeps its time");
    }

    /// A clock was once far ahead. All edits since then count on from its time.
    #[test]
    fn many_edits_at_one_time_keep_their_order() {
        let start = 4_000_000_000_000 << 16;
        let converted: Vec<Hlc> = (0..1 << 16).map(|counter| even(Hlc(start + counter))).collect();
        assert!(converted.is_sorted_by(|a, b| a < b) && converted.iter().all(|Hlc(time)| time % 2 == 0));
        assert_eq!(even(Hlc(u64::MAX)).0 % 2, 0);
    }
}
