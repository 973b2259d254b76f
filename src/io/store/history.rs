//! The history on disk: one log for all zones, indexes by zone and by change, and the first entry of each zone.
//!
//! The log is limited by age, by bytes in all, and by entries of each zone. New entries push out the oldest ones, a few
//! at a time, so that no write takes long.
//!
//! Entries of observations do not count against these limits, so they never push out an edit. The newest ones of each zone are
//! kept for IXFR. Older ones lose their deltas, and successive ones are joined into one.

use grapevine_dns::codec;
use grapevine_dns::zone::Name;
use grapevine_replication::migration::Converted;
use grapevine_replication::{Cause, ChangeKey, HistoryEntry, HistoryHead, HistoryPage, HistoryQuery, LastEdits};
use redb::{
    Database, ReadTransaction, ReadableDatabase, ReadableTable, ReadableTableMetadata, StorageError, Table,
    WriteTransaction,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::commit::Rows;
use super::name_sets;
use super::rows::{
    HISTORY, HISTORY_HEADS, HISTORY_NAME_SETS, HISTORY_OF, HISTORY_OF_SETS, META, META_HISTORY, RowError, RowKey,
    existing,
};

/// The number of old entries that one new entry can remove. The log shrinks faster than it grows.
const TRIM_AT_ONCE: usize = 8;
/// The number of a zone's observations that keep their deltas. A secondary that lacks more gets the whole zone.
const KEPT_OBSERVATIONS: usize = 256;
/// The most bytes of an observation's entry with its delta, as stored.
const OBSERVATION_BYTES: usize = 64 << 10;
/// The values in the index for an observation with its delta, and for older ones that are joined. No row is that short.
const OBSERVATION: u64 = 1;
const JOINED: u64 = 0;
/// The most bytes of entries, as stored, in one answer. The client asks again for more.
const PAGE_BYTES: usize = 4 << 20;

/// The limits of the history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Retention {
    /// The age in milliseconds.
    pub keep_ms: u64,
    /// The number of entries of each zone.
    pub edits: u64,
    /// The bytes of entries, as stored, of all zones.
    pub bytes: u64,
}

impl Default for Retention {
    fn default() -> Retention {
        Retention { keep_ms: 90 * 86_400_000, edits: 10_000, bytes: 256 << 20 }
    }
}

type ZoneIndex<'t> = Table<'t, (&'static [u8], u64), u64>;

/// The log's counts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
struct Totals {
    /// The number of the next entry.
    next: u64,
    /// The bytes of all entries, as stored.
    bytes: u64,
}

/// The last entry of a zone's history, and the number of its entries.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct HeadRow {
    head: HistoryHead,
    entries: u64,
}

/// The first entry of the log. Each new entry needs its age, and it can be too large to read each time.
#[derive(Clone, Copy)]
pub(super) struct OldestEntry {
    number: u64,
    at_ms: u64,
}

/// The tables of the history in one write transaction.
pub(super) struct HistoryTables<'t> {
    log: Rows<'t, u64>,
    index: ZoneIndex<'t>,
    sets: Table<'t, (ChangeKey, u64), ()>,
    heads: Rows<'t, &'static [u8]>,
    name_sets: Rows<'t, (u64, u64)>,
    retention: Retention,
    oldest: &'t mut Option<OldestEntry>,
}

impl<'t> HistoryTables<'t> {
    pub(super) fn open(
        transaction: &'t WriteTransaction,
        retention: Retention,
        oldest: &'t mut Option<OldestEntry>,
    ) -> Result<Self, redb::Error> {
        Ok(HistoryTables {
            log: transaction.open_table(HISTORY)?,
            index: transaction.open_table(HISTORY_OF)?,
            sets: transaction.open_table(HISTORY_OF_SETS)?,
            heads: transaction.open_table(HISTORY_HEADS)?,
            name_sets: transaction.open_table(HISTORY_NAME_SETS)?,
            retention,
            oldest,
        })
    }

    /// Adds an entry and removes old ones.
    pub(super) fn append(
        &mut self,
        meta: &mut Rows<'_, &'static str>,
        entry: &HistoryEntry,
        head: &HistoryHead,
    ) -> Result<(), redb::Error> {
        let zone = entry.zone.as_wire();
        let before = self.head(zone)?;
        if before.as_ref().is_some_and(|row| row.head.count >= head.count) {
            // The entry exists already. It was written again because another write in its transaction had failed.
            return Ok(());
        }
        let mut totals = totals(meta, &self.log, &self.index)?;
        let number = totals.next;
        let (mut row, mut name_set) = name_sets::split(number, entry);
        let mut length = name_set.iter().chain([&row]).map(|row| row.len() as u64).sum::<u64>();
        let is_observation = entry.is_observation();
        let most = if is_observation { OBSERVATION_BYTES as u64 } else { self.retention.bytes };
        if length > most && entry.delta.is_some() {
            let (zone, cause) = (entry.zone.clone(), entry.cause.clone());
            row = encode(number, &HistoryEntry { zone, cause, delta: None, ..*entry });
            (length, name_set) = (row.len() as u64, Vec::new());
        }
        self.log.insert(number, row.as_slice())?;
        for (index, row) in (0..).zip(name_set) {
            self.name_sets.insert((number, index), row.as_slice())?;
        }
        if let Some(key) = entry.set_key() {
            self.sets.insert((key, number), ())?;
        }
        totals.next += 1;
        let mut entries = before.map_or(0, |row| row.entries);
        if is_observation {
            self.index.insert((zone, number), OBSERVATION)?;
            self.join_oldest_observation(zone)?;
        } else {
            self.index.insert((zone, number), length)?;
            totals.bytes += length;
            entries += 1;
        }
        self.set_head(zone, &HeadRow { head: head.clone(), entries })?;
        self.trim(&mut totals, zone, entry.at_ms)?;
        set_totals(meta, &totals)?;
        Ok(())
    }

    /// Drops the delta of the observation that is no longer among the newest, and joins it with the one before.
    fn join_oldest_observation(&mut self, zone: &[u8]) -> Result<(), redb::Error> {
        let (mut found, mut previous) = (None, None);
        let (mut older, mut kept) = (self.index.range((zone, 0)..=(zone, u64::MAX))?.rev(), 0);
        while let Some((key, kind)) = older.next().transpose()?.filter(|(_, kind)| kind.value() != JOINED) {
            kept += usize::from(kind.value() == OBSERVATION);
            if kept > KEPT_OBSERVATIONS {
                found = Some(key.value().1);
                previous =
                    older.next().transpose()?.filter(|(_, kind)| kind.value() == JOINED).map(|(key, _)| key.value().1);
                break;
            }
        }
        drop(older);
        let Some(number) = found else { return Ok(()) };
        self.index.insert((zone, number), JOINED)?;
        // A damaged entry stays until it is too old.
        let Some(entry) = self.entry(number)? else { return Ok(()) };
        let mut joined = HistoryEntry { delta: None, removed: 0, added: 0, ..entry };
        if let Some(previous) = previous
            && let Some(first) = self.entry(previous)?.filter(|first| first.after == joined.before)
        {
            joined.before = first.before;
            // The lowest serial of an author shows whether one of them was concurrent with an edit.
            if let (Cause::Edit(made), Some(earlier)) = (&mut joined.cause, first.cause.made()) {
                made.serial = made.serial.min(earlier.serial);
            }
            self.log.remove(previous)?;
            self.index.remove((zone, previous))?;
        }
        self.log.insert(number, encode(number, &joined).as_slice())?;
        Ok(())
    }

    fn entry(&self, number: u64) -> Result<Option<HistoryEntry>, redb::Error> {
        Ok(self.log.get(number)?.and_then(|row| decode(number, row.value()).ok()))
    }

    fn trim(&mut self, totals: &mut Totals, zone: &[u8], now_ms: u64) -> Result<(), redb::Error> {
        for _ in 0..TRIM_AT_ONCE {
            let surplus = self.head(zone)?.is_some_and(|row| row.entries > self.retention.edits);
            let oldest = if surplus { self.oldest_of(zone)? } else { None };
            let Some(number) = oldest.map_or_else(|| self.outdated(totals, now_ms), |number| Ok(Some(number)))? else {
                return Ok(());
            };
            self.remove(totals, number)?;
        }
        Ok(())
    }

    fn oldest_of(&self, zone: &[u8]) -> Result<Option<u64>, redb::Error> {
        let first = self.index.range((zone, 0)..=(zone, u64::MAX))?.next().transpose()?;
        Ok(first.map(|(key, _)| key.value().1))
    }

    /// The first entry of the log, if it is too old or the log is too large.
    fn outdated(&mut self, totals: &Totals, now_ms: u64) -> Result<Option<u64>, redb::Error> {
        if self.oldest.is_none()
            && let Some((number, row)) = self.log.first()?
        {
            // A damaged entry has no time. It must not keep the ones after it for ever.
            let number = number.value();
            let Ok(HistoryEntry { at_ms, .. }) = decode(number, row.value()) else { return Ok(Some(number)) };
            *self.oldest = Some(OldestEntry { number, at_ms });
        }
        let Some(OldestEntry { number, at_ms }) = *self.oldest else { return Ok(None) };
        let is_outdated = totals.bytes > self.retention.bytes || at_ms.saturating_add(self.retention.keep_ms) < now_ms;
        // The newest entry of all stays: it was written just now.
        Ok((number + 1 < totals.next && is_outdated).then_some(number))
    }

    fn remove(&mut self, totals: &mut Totals, number: u64) -> Result<(), redb::Error> {
        self.oldest.take_if(|oldest| oldest.number == number);
        let Some(entry) = self.log.remove(number)?.map(|row| decode::<HistoryEntry>(number, row.value())) else {
            return Ok(());
        };
        self.name_sets.retain_in((number, 0)..=(number, u64::MAX), |_, _| false)?;
        let zone = match entry {
            Ok(entry) => {
                entry.set_key().map(|key| self.sets.remove((key, number))).transpose()?;
                entry.zone.as_wire().to_vec()
            }
            Err(error) => {
                tracing::error!(%error, "a damaged entry was removed from the history");
                let Some(zone) = self.zone_of(number)? else { return Ok(()) };
                zone
            }
        };
        let length = self.index.remove((zone.as_slice(), number))?.map(|length| length.value());
        if length.is_some_and(|length| length <= OBSERVATION) {
            return Ok(());
        }
        totals.bytes = totals.bytes.saturating_sub(length.unwrap_or_default());
        if let Some(row) = self.head(&zone)? {
            let row = HeadRow { entries: row.entries.saturating_sub(1), ..row };
            if row.entries == 0 && row.head.incarnation.is_none() {
                self.heads.remove(zone.as_slice())?;
            } else {
                self.set_head(&zone, &row)?;
            }
        }
        Ok(())
    }

    /// The zone of an entry according to the index, which has to be searched.
    fn zone_of(&self, number: u64) -> Result<Option<Vec<u8>>, redb::Error> {
        for row in self.index.iter()? {
            let (key, _) = row?;
            if key.value().1 == number {
                return Ok(Some(key.value().0.to_vec()));
            }
        }
        Ok(None)
    }

    fn head(&self, zone: &[u8]) -> Result<Option<HeadRow>, redb::Error> {
        // A damaged row costs its zone some history and nothing else.
        Ok(self.heads.get(zone)?.and_then(|row| RowKey::HistoryHead(zone).decode(row.value()).ok()))
    }

    fn set_head(&mut self, zone: &[u8], row: &HeadRow) -> Result<(), redb::Error> {
        self.heads.insert(zone, RowKey::HistoryHead(zone).with_checksum(&codec::encode(row)).as_slice())?;
        Ok(())
    }
}

/// The log's counts. If their row is damaged, the entries are counted again: a number that is used twice would replace
/// an entry.
fn totals(meta: &Rows<'_, &'static str>, log: &Rows<'_, u64>, index: &ZoneIndex<'_>) -> Result<Totals, StorageError> {
    let key = RowKey::HistoryTotals;
    let stored = match meta.get(META_HISTORY)? {
        Some(row) => key.decode(row.value()),
        None if log.is_empty()? => Ok(Totals::default()),
        None => Err(RowError::Missing(key.describe())),
    };
    let totals = match stored {
        Ok(totals) => totals,
        Err(error) => {
            tracing::error!(%error, "the entries of the history are counted again");
            let lengths = index.iter()?.map(|row| Ok(Some(row?.1.value()).filter(|it| *it > OBSERVATION).unwrap_or(0)));
            Totals { next: 0, bytes: lengths.sum::<Result<_, StorageError>>()? }
        }
    };
    let last = log.last()?.map(|(number, _)| number.value());
    Ok(Totals { next: totals.next.max(last.map_or(0, |last| last + 1)), ..totals })
}

fn set_totals(meta: &mut Rows<'_, &'static str>, totals: &Totals) -> Result<(), StorageError> {
    meta.insert(META_HISTORY, RowKey::HistoryTotals.with_checksum(&codec::encode(totals)).as_slice())?;
    Ok(())
}

pub(super) fn encode(number: u64, value: &impl Serialize) -> Vec<u8> {
    RowKey::History(number).with_checksum(&lz4_flex::block::compress_prepend_size(&codec::encode(value)))
}

pub(super) fn decode<T: DeserializeOwned>(number: u64, row: &[u8]) -> Result<T, RowError> {
    let plain = unpack(number, row)?;
    codec::decode_own(&plain).map_err(|error| RowKey::History(number).undecodable(error))
}

fn unpack(number: u64, row: &[u8]) -> Result<Vec<u8>, RowError> {
    let key = RowKey::History(number);
    lz4_flex::block::decompress_size_prepended(key.checked(row)?)
        .map_err(|error| RowError::Decompress { row: key.describe(), error })
}

/// The first entry of each zone's history. If a row is damaged, that zone's history begins anew. The node starts all
/// the same, because the zones are stored elsewhere.
pub(super) fn heads(transaction: &ReadTransaction) -> Result<Vec<(Name, HistoryHead)>, redb::Error> {
    let Some(table) = existing(transaction, HISTORY_HEADS)? else { return Ok(Vec::new()) };
    let mut heads = Vec::new();
    for entry in table.iter()? {
        let (zone, row) = entry?;
        match (Name::from_wire(zone.value()), RowKey::HistoryHead(zone.value()).decode::<HeadRow>(row.value())) {
            (Ok(name), Ok(row)) => heads.push((name, row.head)),
            (_, Err(error)) => tracing::error!(%error, "a part of the history is lost"),
            (Err(error), _) => tracing::error!(%error, "a part of the history is lost"),
        }
    }
    Ok(heads)
}

/// For each of these histories that ends with observations: the serial and the version before them, if they are still known.
pub(super) fn last_edits(
    transaction: &ReadTransaction,
    heads: &[(Name, HistoryHead)],
) -> Result<LastEdits, redb::Error> {
    if heads.is_empty() {
        return Ok(Vec::new());
    }
    let (log, index, mut found) = (transaction.open_table(HISTORY)?, transaction.open_table(HISTORY_OF)?, Vec::new());
    for (name, _) in heads {
        let zone = name.as_wire();
        let mut numbers = Vec::new();
        for row in index.range((zone, 0)..=(zone, u64::MAX))?.rev() {
            let (key, kind) = row?;
            numbers.push(key.value().1);
            if kind.value() > OBSERVATION {
                break;
            }
        }
        let mut last_edit = None;
        for number in numbers.iter().rev().filter(|_| numbers.len() > 1) {
            last_edit = log
                .get(number)?
                .and_then(|row| decode::<HistoryEntry>(*number, row.value()).ok()?.last_edit(last_edit));
        }
        found.extend(last_edit.map(|last_edit| (name.clone(), last_edit)));
    }
    Ok(found)
}

/// Replaces all entries of an earlier format by converted ones. A damaged entry stays as it is.
pub(super) fn convert(transaction: &WriteTransaction, converted: &Converted) -> Result<(), redb::Error> {
    let (mut log, mut index) = (transaction.open_table(HISTORY)?, transaction.open_table(HISTORY_OF)?);
    let numbers = log.iter()?.map(|row| Ok(row?.0.value())).collect::<Result<Vec<u64>, StorageError>>()?;
    let mut meta = transaction.open_table(META)?;
    let mut totals = Totals { bytes: 0, ..totals(&meta, &log, &index)? };
    for number in numbers {
        let old = log.get(number)?.map_or_default(|row| row.value().to_vec());
        let entry = unpack(number, &old).and_then(|plain| {
            converted.history_entry(&plain).map_err(|error| RowKey::History(number).undecodable(error))
        });
        let mut length = old.len() as u64;
        match entry {
            Ok(entry) => {
                let row = encode(number, &entry);
                length = row.len() as u64;
                index.insert((entry.zone.as_wire(), number), length)?;
                log.insert(number, row.as_slice())?;
            }
            Err(error) => tracing::error!(%error, "a part of the history is lost"),
        }
        totals.bytes += length;
    }
    set_totals(&mut meta, &totals)?;
    Ok(())
}

/// Creates the index of changes, which formats before 5 lack. It omits damaged entries.
pub(super) fn index(transaction: &WriteTransaction) -> Result<(), redb::Error> {
    let (log, mut sets) = (transaction.open_table(HISTORY)?, transaction.open_table(HISTORY_OF_SETS)?);
    for row in log.iter()? {
        let (number, row) = row?;
        if let Some(key) = decode::<HistoryEntry>(number.value(), row.value()).ok().and_then(|entry| entry.set_key()) {
            sets.insert((key, number.value()), ())?;
        }
    }
    Ok(())
}

/// Reads entries, the newest first.
pub(super) fn read(database: &Database, query: &HistoryQuery) -> Result<HistoryPage, redb::Error> {
    let transaction = database.begin_read()?;
    let (Some(log), Some(index)) = (existing(&transaction, HISTORY)?, existing(&transaction, HISTORY_OF)?) else {
        return Ok(HistoryPage::default());
    };
    let end = query.older_than.unwrap_or(u64::MAX);
    let numbers: Box<dyn Iterator<Item = Result<u64, StorageError>>> = match (query.set, &query.zone) {
        (Some(key), zone) => {
            let range = transaction.open_table(HISTORY_OF_SETS)?.range_owned((key, 0)..(key, end))?;
            let is_in = |zone: &Name, number| !matches!(index.get((zone.as_wire(), number)), Ok(None));
            let is_wanted = move |number: &u64| zone.as_ref().is_none_or(|zone| is_in(zone, *number));
            Box::new(
                range.rev().map(|found| Ok(found?.0.value().1)).filter(move |it| it.as_ref().map_or(true, is_wanted)),
            )
        }
        (None, Some(zone)) => {
            let range = index.range((zone.as_wire(), 0)..(zone.as_wire(), end))?;
            Box::new(range.rev().map(|found| Ok(found?.0.value().1)))
        }
        (None, None) => Box::new(log.range(..end)?.rev().map(|found| Ok(found?.0.value()))),
    };
    let (mut page, mut bytes) = (HistoryPage::default(), 0);
    for found in numbers {
        if page.entries.len() >= query.limit.max(1) || bytes > PAGE_BYTES {
            page.more = true;
            break;
        }
        let number = found?;
        let Some(row) = log.get(number)? else { continue };
        bytes += row.value().len();
        let mut entry: HistoryEntry = decode(number, row.value())?;
        if let Some(delta) = entry.delta.as_mut().filter(|_| query.zone.is_some()) {
            bytes += name_sets::join(&transaction, number, delta)?;
        }
        page.entries.push((number, entry));
    }
    Ok(page)
}
