//! The room on a small disk: how many bytes a store takes, and what gives way when it is full.
//!
//! Like the real store, it never overwrites what is there. So a write needs room for the new rows while the old ones
//! still exist.

use grapevine_replication::{Batch, HistoryEntry, Write};

use grapevine_replication::kept::Kept;

/// The bytes of a row besides its content.
const ROW: usize = 64;

/// The bytes that all rows take.
pub fn used(kept: &Kept) -> usize {
    let zones = kept.zones.values().map(|zone| {
        let chunks = zone.checkpoint.iter().flat_map(|(_, chunks)| chunks).map(|chunk| ROW + chunk.len());
        chunks.chain(zone.journal.values().map(|batch| of_batch(batch))).sum::<usize>()
    });
    let entries = kept.histories.values().flat_map(|history| &history.entries).map(|(_, entry)| of_entry(entry));
    zones.chain(entries).sum()
}

/// The bytes that these writes add before anything old is gone.
pub fn needed(writes: &[Write]) -> usize {
    let rows = writes.iter().map(|write| match write {
        Write::Journal { batch, .. } => of_batch(batch),
        Write::Checkpoint { state, .. } => state.iter().map(|chunk| ROW + chunk.len()).sum(),
        Write::History { entry, .. } => of_entry(entry),
        _ => ROW,
    });
    rows.sum()
}

/// Removes the oldest entry of the longest history. Returns `false` if there is none.
pub fn forget_oldest(kept: &mut Kept) -> bool {
    let longest = kept.histories.values_mut().max_by_key(|history| history.entries.len());
    longest.is_some_and(|history| history.entries.pop_front().is_some())
}

fn of_batch(batch: &Batch) -> usize {
    let keys = batch.adds.iter().chain(batch.removes.iter().map(|(key, _)| key));
    ROW + keys.map(|key| key.owner.as_wire().len() + key.rdata.as_wire().len()).sum::<usize>()
}

fn of_entry(entry: &HistoryEntry) -> usize {
    ROW + entry.delta.as_ref().map_or(0, |delta| delta.weight())
}
