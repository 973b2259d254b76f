//! Finds the version of a zone that a secondary has. The secondary names only its serial (RFC 1995 §3).
//!
//! Separated nodes can serve different contents under one serial, so a version may only be used if no other one could
//! have had its serial. The rule is that every later edit got a higher serial from its author. A version with one of
//! these edits has at least the serial that the author gave to it, because serials rise with every edit. A version
//! without any of them is this version or an older one, which has a lower serial.
//!
//! For example, two nodes edit a zone with serial 5 at the same time, and each serves its own edit under serial 6.
//! After the merge the serial is 7. A secondary with 5 gets the difference. One with 6 gets the whole zone, because
//! one of the two authors gave 6 to an edit that the other version lacks.
//!
//! A cluster that was restored from a backup uses serials again, and does not know which. A secondary can keep a version from before
//! the restore until it expires (RFC 1034 §4.3.5), so no version that was made until then is used.

use grapevine_dns::zone::{Zone, ZoneSet};

use crate::{Cause, EditOrigin, HistoryEntry, HistoryPage, HistoryWalk, SharedFactKind, Unreachable, shared_facts};

/// The number of changed records that are always read. For larger zones it is the number of their records, because a
/// longer difference saves nothing.
const MIN_CHANGED: u64 = 10_000;

/// When the cluster was last restored from a backup, in milliseconds since 1970.
pub fn last_restore_ms(zones: &ZoneSet) -> Option<u64> {
    shared_facts(zones, SharedFactKind::Restore).iter().filter_map(|fact| fact.parse().ok()).max()
}

/// Finds the version that had this serial, which is older than the served one. `None` if the history ends before.
/// `history` returns the entries that are older than the one with a number, the newest first, or nothing if it cannot be
/// read.
pub fn find_serial(
    served: &Zone,
    serial: u32,
    restore_ms: Option<u64>,
    mut history: impl FnMut(Option<u64>) -> Option<HistoryPage>,
) -> Result<Option<Zone>, UnusableSerial> {
    let (mut search, mut older_than) = (SerialSearch::new(served, serial, restore_ms), None);
    while let Some(page) = history(older_than) {
        for (_, entry) in &page.entries {
            if search.back(entry)? {
                return Ok(search.found);
            }
        }
        older_than = page.entries.last().map(|(number, _)| *number);
        if !page.more || older_than.is_none() {
            // The time of the oldest version is not known.
            return Ok(search.found.filter(|_| restore_ms.is_none()));
        }
    }
    Ok(None)
}

/// A search through the history, from the served version back to the one with a serial.
#[derive(Clone, Debug)]
struct SerialSearch {
    walk: HistoryWalk,
    wanted: u64,
    /// The number of records that may still have changed.
    budget: u64,
    /// The versions that were made before this time can have serials that a restore has reused.
    reused_until_ms: u64,
    found: Option<Zone>,
}

/// The reason why a secondary must get the whole zone.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum UnusableSerial {
    /// The serial has stood for two contents, or that is possible.
    #[error("serial {0} may have stood for two contents")]
    Ambiguous(u32),
    /// The zone was never served here under this serial.
    #[error("this node never served serial {0}")]
    Unknown(u32),
    /// The difference would be too large.
    #[error("more records have changed than the zone has")]
    TooMuch,
    /// The history does not lead there.
    #[error(transparent)]
    Unreachable(#[from] Unreachable),
}

impl SerialSearch {
    fn new(served: &Zone, serial: u32, restore_ms: Option<u64>) -> SerialSearch {
        SerialSearch {
            walk: HistoryWalk::new(Some(served)),
            wanted: served.serial().saturating_sub(served.soa().serial.wrapping_sub(serial).into()),
            budget: MIN_CHANGED.max(served.record_count() as u64),
            reused_until_ms: restore_ms.map_or(0, |at| at.saturating_add(u64::from(served.soa().expire) * 1000)),
            found: None,
        }
    }

    /// Looks at the next older entry of the history. Returns whether the search is complete.
    fn back(&mut self, entry: &HistoryEntry) -> Result<bool, UnusableSerial> {
        if !self.walk.meet(entry)? {
            return Ok(false);
        }
        let serial = self.wanted as u32;
        if self.found.is_some() {
            // The version found may have replaced a whole zone with the same serial.
            let is_repeated = entry.before == entry.after;
            // This node may have received it long after it was made, and the hybrid clock may be far ahead.
            let made_ms = entry.cause.made().map_or(0, |made| made.hlc.wall_ms().min(entry.at_ms));
            let is_ambiguous = is_repeated || made_ms < self.reused_until_ms;
            return if is_ambiguous { Err(UnusableSerial::Ambiguous(serial)) } else { Ok(true) };
        }
        let changed = entry.removed + entry.added;
        self.budget = self.budget.checked_sub(changed).ok_or(UnusableSerial::TooMuch)?;
        let was_whole = self.is_at_whole_zone();
        self.walk.back(entry)?;
        let is_safe = match &entry.cause {
            // The observations of that time are not kept.
            Cause::Edit(_) if entry.delta.is_none() => false,
            // This is how a user forces a full transfer, as after a virtual machine was reverted.
            Cause::Edit(made)
                if changed == 0 && (made.source.origin == EditOrigin::File || made.hlc.is_declaring()) =>
            {
                false
            }
            Cause::Edit(made) => made.serial > self.wanted,
            // A new version of a whole zone has nothing in common with the one before.
            Cause::Switched(_) => was_whole && self.is_at_whole_zone(),
            // The edits in a whole state are not known.
            Cause::Begun | Cause::Created(_) | Cause::State | Cause::Deleted(_) => false,
        };
        match self.walk.serial() {
            Some(reached) if reached < self.wanted => Err(UnusableSerial::Unknown(serial)),
            Some(_) if !is_safe => Err(UnusableSerial::Ambiguous(serial)),
            Some(reached) => {
                self.found = self.walk.zone().filter(|_| reached == self.wanted).cloned();
                Ok(false)
            }
            None => Err(UnusableSerial::Unknown(serial)),
        }
    }

    fn is_at_whole_zone(&self) -> bool {
        self.walk.zone().is_some_and(Zone::is_signed)
    }
}
