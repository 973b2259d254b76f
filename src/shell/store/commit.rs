//! Executes the replica's writes in one redb transaction.

use redb::{Database, Durability, Table};

use super::history::{HistoryTables, OldestEntry, Retention};
use super::rows::{CHUNKS, CheckpointHead, FILE_NOTES, HEADS, JOURNAL, META, META_FACTS, RowKey};
use crate::codec;
use crate::replica::{Batch, Facts, FileNote, IncarnationId, StateChunks, Write};

/// A table whose rows are encoded values.
pub(super) type Rows<'t, K> = Table<'t, K, &'static [u8]>;
type Keyed = (&'static [u8; 16], u64);

/// Writes all groups in order and waits until they are on disk. After an error, none of them is.
pub(super) fn commit(
    database: &Database,
    groups: &[&[Write]],
    retention: Retention,
    oldest: &mut Option<OldestEntry>,
) -> Result<(), redb::Error> {
    let mut transaction = database.begin_write()?;
    transaction.set_durability(Durability::Immediate)?;
    let mut tables = Tables {
        meta: transaction.open_table(META)?,
        journal: transaction.open_table(JOURNAL)?,
        heads: transaction.open_table(HEADS)?,
        chunks: transaction.open_table(CHUNKS)?,
        history: HistoryTables::open(&transaction, retention, oldest)?,
        file_notes: transaction.open_table(FILE_NOTES)?,
    };
    for write in groups.iter().copied().flatten() {
        tables.apply(write)?;
    }
    drop(tables);
    Ok(transaction.commit()?)
}

struct Tables<'t> {
    meta: Rows<'t, &'static str>,
    journal: Rows<'t, Keyed>,
    heads: Rows<'t, &'static [u8; 16]>,
    chunks: Rows<'t, Keyed>,
    history: HistoryTables<'t>,
    file_notes: Rows<'t, &'static [u8]>,
}

impl Tables<'_> {
    fn apply(&mut self, write: &Write) -> Result<(), redb::Error> {
        match write {
            Write::Journal { position, batch } => self.append(batch.incarnation, *position, batch),
            Write::Erase { incarnation, positions, .. } => self.erase(*incarnation, positions),
            Write::Checkpoint { incarnation, position, state, keep_from, .. } => {
                self.checkpoint(*incarnation, *position, state, *keep_from)
            }
            Write::Forget { incarnation, .. } => self.forget(*incarnation),
            Write::History { entry, head } => self.history.append(&mut self.meta, entry, head),
            Write::Facts(facts) => self.facts(facts),
            Write::FileNote(note) => self.file_note(note),
        }
    }

    /// Writes a journal entry. If one with this number exists, it is either the same entry, written again after a
    /// failure, or an edit that was refused but had reached the disk before the disk failed. The new one replaces it.
    fn append(&mut self, incarnation: IncarnationId, position: u64, batch: &Batch) -> Result<(), redb::Error> {
        let row = RowKey::Journal(incarnation, position).encode(batch, batch.weight());
        self.journal.insert((&incarnation.0, position), row.as_slice())?;
        Ok(())
    }

    fn erase(&mut self, incarnation: IncarnationId, positions: &[u64]) -> Result<(), redb::Error> {
        for position in positions {
            self.journal.remove((&incarnation.0, *position))?;
        }
        Ok(())
    }

    fn checkpoint(
        &mut self,
        incarnation: IncarnationId,
        position: u64,
        state: &StateChunks,
        keep_from: u64,
    ) -> Result<(), redb::Error> {
        let id = &incarnation.0;
        let head = CheckpointHead { position, chunks: state.count().into() };
        self.heads.insert(id, RowKey::Head(incarnation).with_checksum(&codec::encode(&head)).as_slice())?;
        for (index, chunk) in (0u64..).zip(state.iter()) {
            self.chunks.insert((id, index), RowKey::Chunk(incarnation, index).with_checksum(&chunk).as_slice())?;
        }
        self.chunks.retain_in((id, head.chunks)..=(id, u64::MAX), |_, _| false)?;
        self.journal.retain_in((id, 0)..(id, keep_from.min(position)), |_, _| false)?;
        Ok(())
    }

    fn forget(&mut self, incarnation: IncarnationId) -> Result<(), redb::Error> {
        let id = &incarnation.0;
        self.heads.remove(id)?;
        self.chunks.retain_in((id, 0)..=(id, u64::MAX), |_, _| false)?;
        self.journal.retain_in((id, 0)..=(id, u64::MAX), |_, _| false)?;
        Ok(())
    }

    fn file_note(&mut self, FileNote { zone, note }: &FileNote) -> Result<(), redb::Error> {
        let key = zone.as_wire();
        match note {
            Some(note) => self.file_notes.insert(key, RowKey::FileNote(key).with_checksum(note).as_slice())?,
            None => self.file_notes.remove(key)?,
        };
        Ok(())
    }

    fn facts(&mut self, facts: &Facts) -> Result<(), redb::Error> {
        self.meta.insert(META_FACTS, RowKey::Facts.with_checksum(&codec::encode(facts)).as_slice())?;
        Ok(())
    }
}
