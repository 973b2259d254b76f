//! Executes the replica's writes in one redb transaction.

use grapevine_dns::codec;
use grapevine_replication::{FileBaseline, Write};
use redb::{Table, WriteTransaction};

use super::history::{HistoryTables, OldestEntry, Retention};
use super::rows::{CHUNKS, CheckpointHead, FILE_BASELINES, HEADS, JOURNAL, META, META_FACTS, RowKey};

/// A table whose rows are encoded values.
pub(super) type Rows<'t, K> = Table<'t, K, &'static [u8]>;

/// Executes all groups in order.
pub(super) fn apply(
    transaction: &WriteTransaction,
    groups: &[&[Write]],
    retention: Retention,
    oldest: &mut Option<OldestEntry>,
) -> Result<(), redb::Error> {
    let (mut meta, mut journal) = (transaction.open_table(META)?, transaction.open_table(JOURNAL)?);
    let (mut heads, mut chunks) = (transaction.open_table(HEADS)?, transaction.open_table(CHUNKS)?);
    let mut history = HistoryTables::open(transaction, retention, oldest)?;
    let mut file_baselines = transaction.open_table(FILE_BASELINES)?;
    for write in groups.iter().copied().flatten() {
        match write {
            // If an entry with this number exists, it is either the same entry, written again after a failure, or an edit
            // that was refused but had reached the disk before the disk failed. The new one replaces it.
            Write::Journal { position, batch } => {
                let row = RowKey::Journal(batch.incarnation, *position).encode(&**batch, batch.weight());
                journal.insert((&batch.incarnation.0, *position), row.as_slice())?;
            }
            Write::Erase { incarnation, positions, .. } => {
                for position in positions {
                    journal.remove((&incarnation.0, *position))?;
                }
            }
            &Write::Checkpoint { incarnation, position, ref state, keep_from, .. } => {
                let id = &incarnation.0;
                let head = CheckpointHead { position, chunks: state.count().into() };
                heads.insert(id, RowKey::Head(incarnation).with_checksum(&codec::encode(&head)).as_slice())?;
                for (index, chunk) in (0u64..).zip(state.iter()) {
                    chunks.insert((id, index), RowKey::Chunk(incarnation, index).with_checksum(&chunk).as_slice())?;
                }
                chunks.retain_in((id, head.chunks)..=(id, u64::MAX), |_, _| false)?;
                journal.retain_in((id, 0)..(id, keep_from.min(position)), |_, _| false)?;
            }
            Write::Forget { incarnation, .. } => {
                let id = &incarnation.0;
                heads.remove(id)?;
                chunks.retain_in((id, 0)..=(id, u64::MAX), |_, _| false)?;
                journal.retain_in((id, 0)..=(id, u64::MAX), |_, _| false)?;
            }
            Write::History { entry, head } => history.append(&mut meta, entry, head)?,
            Write::Facts(facts) => {
                meta.insert(META_FACTS, RowKey::Facts.with_checksum(&codec::encode(facts)).as_slice())?;
            }
            Write::FileBaseline(FileBaseline { zone, baseline }) => {
                let key = zone.as_wire();
                match baseline {
                    Some(baseline) => {
                        file_baselines.insert(key, RowKey::FileBaseline(key).with_checksum(baseline).as_slice())?
                    }
                    None => file_baselines.remove(key)?,
                };
            }
        }
    }
    Ok(())
}
