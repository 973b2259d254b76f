//! Reads the whole content of a store and checks that it is unchanged.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use grapevine_dns::zone::Name;
use grapevine_replication::{Batch, Facts, FileBaseline, IncarnationId, SavedZone, StoredState};
use redb::{Database, ReadTransaction, ReadableDatabase, ReadableTable};

use super::StoreError;
use super::rows::{
    CHUNKS, CheckpointHead, FILE_BASELINES, HEADS, JOURNAL, META, META_FACTS, META_VALIDATES, RowError, RowKey,
    existing,
};

/// The whole content of the database, or a description of the damage.
pub(super) fn load(path: &Path, database: &Database) -> Result<StoredState, StoreError> {
    read(database).map_err(|Damage(what)| StoreError::Damaged { path: path.to_owned(), what })
}

/// A description of the damage.
struct Damage(String);

impl Damage {
    fn of_row(error: RowError) -> Damage {
        Damage(error.to_string())
    }
}

impl<E: Into<redb::Error>> From<E> for Damage {
    fn from(error: E) -> Damage {
        Damage(error.into().to_string())
    }
}

fn read(database: &Database) -> Result<StoredState, Damage> {
    let transaction = database.begin_read()?;
    let mut zones = BTreeMap::new();
    read_checkpoints(&transaction, &mut zones)?;
    read_journal(&transaction, &mut zones)?;
    let histories = super::history::heads(&transaction)?;
    let (facts, file_baselines) = (read_facts(&transaction)?, read_file_baselines(&transaction)?);
    let last_edits = super::history::last_edits(&transaction, &histories)?;
    let predates_validation = facts.initialised && transaction.open_table(META)?.get(META_VALIDATES)?.is_none();
    Ok(StoredState {
        predates_validation,
        facts,
        zones: zones.into_values().collect(),
        histories,
        last_edits,
        file_baselines,
        ..StoredState::default()
    })
}

fn read_facts(transaction: &ReadTransaction) -> Result<Facts, Damage> {
    let meta = transaction.open_table(META)?;
    match meta.get(META_FACTS)? {
        Some(row) => RowKey::Facts.decode(row.value()).map_err(Damage::of_row),
        None => Ok(Facts::default()),
    }
}

/// The baselines of zone files. A damaged one is empty, so that its file is still known to be one of this node's.
fn read_file_baselines(transaction: &ReadTransaction) -> Result<Vec<FileBaseline>, Damage> {
    let Some(table) = existing(transaction, FILE_BASELINES)? else { return Ok(Vec::new()) };
    let mut baselines = Vec::new();
    for entry in table.iter()? {
        let (key, row) = entry?;
        match (Name::from_wire(key.value()), RowKey::FileBaseline(key.value()).checked(row.value())) {
            (Ok(zone), Ok(baseline)) => baselines.push(FileBaseline { zone, baseline: Some(baseline.into()) }),
            (Ok(zone), Err(error)) => {
                tracing::error!(%zone, %error, "a note about a zone file is damaged");
                baselines.push(FileBaseline { zone, baseline: Some(Arc::default()) });
            }
            (Err(error), _) => tracing::error!(%error, "a note about a zone file is lost"),
        }
    }
    Ok(baselines)
}

type Zones = BTreeMap<IncarnationId, SavedZone>;

fn zone(zones: &mut Zones, incarnation: IncarnationId) -> &mut SavedZone {
    zones.entry(incarnation).or_insert(SavedZone { incarnation, checkpoint: None, journal: Vec::new() })
}

fn read_checkpoints(transaction: &ReadTransaction, zones: &mut Zones) -> Result<(), Damage> {
    let (heads, all_chunks) = (transaction.open_table(HEADS)?, transaction.open_table(CHUNKS)?);
    for entry in heads.iter()? {
        let (key, row) = entry?;
        let id = key.value();
        let incarnation = IncarnationId(*id);
        let head: CheckpointHead = RowKey::Head(incarnation).decode(row.value()).map_err(Damage::of_row)?;
        let mut chunks: Vec<Arc<[u8]>> = Vec::new();
        for entry in all_chunks.range((id, 0)..=(id, u64::MAX))? {
            let (key, row) = entry?;
            let key = RowKey::Chunk(incarnation, key.value().1);
            chunks.push(key.checked(row.value()).map_err(Damage::of_row)?.into());
        }
        // Each chunk has the right index, so their number shows whether all are there.
        if chunks.len() as u64 != head.chunks {
            return Err(Damage(format!("{} has lost chunks", RowKey::Head(incarnation).describe())));
        }
        zone(zones, incarnation).checkpoint = Some((head.position, chunks));
    }
    Ok(())
}

fn read_journal(transaction: &ReadTransaction, zones: &mut Zones) -> Result<(), Damage> {
    for entry in transaction.open_table(JOURNAL)?.iter()? {
        let (key, row) = entry?;
        let (id, position) = key.value();
        let incarnation = IncarnationId(*id);
        let batch: Batch = RowKey::Journal(incarnation, position).decode(row.value()).map_err(Damage::of_row)?;
        zone(zones, incarnation).journal.push((position, Arc::new(batch)));
    }
    Ok(())
}
