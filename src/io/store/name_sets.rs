//! The packed rules that history entries have removed from blocklists.
//!
//! They can have tens of megabytes, and only the reconstruction of a list's old version needs them. So they are stored apart from
//! their entry, in small rows, and a listing of changes does not read them.

use grapevine_dns::zone::{Record, RecordType, ZoneDelta};
use grapevine_replication::HistoryEntry;
use redb::{ReadTransaction, ReadableTable};

use super::history::{decode, encode};
use super::rows::{HISTORY_NAME_SETS, existing};

/// The number of records in a row. Each has about a kilobyte.
const ROW_RECORDS: usize = 128;

/// The row of an entry, and the rows of its name set.
pub(super) fn split(number: u64, entry: &HistoryEntry) -> (Vec<u8>, Vec<Vec<u8>>) {
    let is_packed = |record: &&Record| record.rtype == RecordType::NAME_SET;
    let Some(delta) = entry.delta.as_ref().filter(|delta| delta.removed.iter().any(|it| is_packed(&it))) else {
        return (encode(number, entry), Vec::new());
    };
    let (packed, plain): (Vec<_>, Vec<_>) = delta.removed.iter().partition(is_packed);
    let (before, after, added) = (delta.before.clone(), delta.after.clone(), delta.added.clone());
    let delta = Some(ZoneDelta { before, after, removed: plain.into_iter().cloned().collect(), added });
    let entry = HistoryEntry { zone: entry.zone.clone(), cause: entry.cause.clone(), delta, ..*entry };
    (encode(number, &entry), packed.chunks(ROW_RECORDS).map(|records| encode(number, &records)).collect())
}

/// Adds the name set to the delta of an entry, and returns the bytes that it has read.
pub(super) fn join(transaction: &ReadTransaction, number: u64, delta: &mut ZoneDelta) -> Result<usize, redb::Error> {
    let Some(table) = existing(transaction, HISTORY_NAME_SETS)? else { return Ok(0) };
    let mut bytes = 0;
    for row in table.range((number, 0)..=(number, u64::MAX))? {
        let (_, row) = row?;
        bytes += row.value().len();
        delta.removed.extend(decode::<Vec<Record>>(number, row.value())?);
    }
    Ok(bytes)
}
