//! Finds the properties that a deleted zone had in the generated catalogs (RFC 9432 §4.3), so that they return with it.

use std::sync::Arc;

use crate::admin::ApiError;
use crate::cluster::Cluster;
use crate::cluster_state::ClusterSnapshot;
use crate::replica::{Cause, ChangeKind, HistoryEntry, is_deleted};
use crate::secondary::member_owner;
use crate::tables::DeletedZone;
use crate::zone::{Change, Name};

/// The origins of a catalog and of the overlays that it can have.
pub(super) fn parts_of(catalog: &Name, zones: &ClusterSnapshot) -> Vec<Name> {
    let overlays = zones.views().names().iter().filter_map(|view| catalog.in_view(Some(view)).ok());
    [catalog.clone()].into_iter().chain(overlays).collect()
}

/// The changes that restore the properties which nodes have removed since a deletion, for the catalog and each of its overlays.
pub(crate) async fn removed_properties(
    cluster: &Cluster,
    catalog: &Name,
    deletion: &HistoryEntry,
) -> Result<Vec<(Name, Vec<Change>)>, ApiError> {
    let (zones, mut all) = (Arc::clone(&cluster.zones.load()), Vec::new());
    for part in parts_of(catalog, &zones).into_iter().filter(|part| zones.get(part).is_some()) {
        let Some(member) = member_owner(&part, &deletion.zone.without_view()) else { continue };
        let (mut records, mut by_users) = (Vec::new(), Vec::new());
        let visit = |_, entry: HistoryEntry| {
            let is_automatic = entry.cause.made().is_none_or(|made| !made.source.kind.is_by_user());
            let removed = entry.delta.filter(|_| entry.at_ms >= deletion.at_ms).map(|it| it.removed);
            let list = if is_automatic { &mut records } else { &mut by_users };
            list.extend(removed.into_iter().flatten().filter(|it| it.owner.is_at_or_below(&member)));
            (entry.at_ms < deletion.at_ms).then_some(())
        };
        cluster.search_history(Some(&part), None, visit).await?;
        records.retain(|it| it.owner == member || !by_users.contains(it));
        // The nodes list a zone without properties themselves.
        all.extend(
            records.iter().any(|it| it.owner != member).then(|| (part, records.into_iter().map(Change::Add).collect())),
        );
    }
    Ok(all)
}

/// The last deletion of a zone, if an undo or a deployment of the same content has restored it.
pub(super) async fn undone_deletion(cluster: &Cluster, zone: &Name) -> Result<Option<HistoryEntry>, ApiError> {
    let zones = Arc::clone(&cluster.zones.load());
    if is_deleted(&zones, zone) != Some(true) {
        return Ok(None);
    }
    let rows = zones.state().tables().with_prefix::<DeletedZone>(&format!("{zone} "));
    let mut is_restored = rows.last().is_some_and(|row| row.is_restored);
    let visit = |_, entry: HistoryEntry| {
        // A pre-signed zone has no such row.
        is_restored |= matches!(&entry.cause, Cause::Created(Some(made)) if made.source.kind == ChangeKind::Undo);
        matches!(entry.cause, Cause::Deleted(_)).then_some(entry)
    };
    let deletion = cluster.search_history(Some(zone), None, visit).await?;
    Ok(deletion.filter(|_| is_restored))
}
