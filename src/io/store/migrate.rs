//! Converts a store of an earlier format into the present one, in one transaction. If anything fails, the store stays as
//! it was.

use std::path::Path;

use grapevine_configuration::cluster_state::zone_with_reserved_name;
use grapevine_dns::codec;
use grapevine_replication::STORE_FORMAT;
use grapevine_replication::migration::Converted;
use grapevine_replication::{SavedZone, StoredState};
use redb::{Database, WriteTransaction};

use super::rows::{CHUNKS, JOURNAL, META, META_FORMAT, RowKey, transact};
use super::{StoreError, history, load};

/// The oldest format that can be converted: that of the first release.
pub(super) const OLDEST: u32 = 3;

/// Converts a store of an earlier format. Format 5 has the encodings of format 4, but releases of that format can misread its content.
pub(super) fn convert(path: &Path, database: &Database, format: u32) -> Result<(), StoreError> {
    let saved = load::load(path, database)?;
    if format > OLDEST {
        check_names(path, &saved)?;
        return commit(path, database, None);
    }
    let converted = Converted::from_format_3(saved);
    check_names(path, &converted.stored)?;
    commit(path, database, Some(&converted))?;
    for owner in &converted.removed {
        tracing::warn!(%owner, "records of type TYPE65535 were removed, because this type is reserved now");
    }
    Ok(())
}

fn check_names(path: &Path, saved: &StoredState) -> Result<(), StoreError> {
    zone_with_reserved_name(saved).map_or(Ok(()), |zone| Err(StoreError::ReservedName { path: path.to_owned(), zone }))
}

/// Writes the format, the index of changes, and the rows that were converted from format 3.
fn commit(path: &Path, database: &Database, converted: Option<&Converted>) -> Result<(), StoreError> {
    let write = |transaction: &WriteTransaction| {
        if let Some(converted) = converted {
            converted.stored.zones.iter().try_for_each(|zone| replace_zone(transaction, zone))?;
            history::convert(transaction, converted)?;
        }
        history::index(transaction)?;
        transaction.open_table(META)?.insert(META_FORMAT, STORE_FORMAT.to_be_bytes().as_slice())?;
        Ok(())
    };
    transact(database, write)
        .map_err(|source| StoreError::Unconverted { path: path.to_owned(), source: Box::new(source) })
}

/// Replaces the rows of an incarnation. It has the same rows as before, with other content.
fn replace_zone(transaction: &WriteTransaction, zone: &SavedZone) -> Result<(), redb::Error> {
    let id = &zone.incarnation.0;
    let (mut chunks, mut journal) = (transaction.open_table(CHUNKS)?, transaction.open_table(JOURNAL)?);
    for (index, chunk) in (0..).zip(zone.checkpoint.iter().flat_map(|(_, chunks)| chunks)) {
        chunks.insert((id, index), RowKey::Chunk(zone.incarnation, index).with_checksum(chunk).as_slice())?;
    }
    for (position, batch) in &zone.journal {
        let key = RowKey::Journal(zone.incarnation, *position);
        journal.insert((id, *position), key.with_checksum(&codec::encode(&**batch)).as_slice())?;
    }
    Ok(())
}
