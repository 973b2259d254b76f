//! Finds the properties that a deleted zone had in the generated catalogs (RFC 9432 §4.3), so that they return with it.

use std::sync::Arc;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::secondary::member_owner;
use grapevine_configuration::system_tables::DeletedZone;
use grapevine_control::api::ApiError;
use grapevine_control::cluster::Cluster;
use grapevine_dns::zone::{Change, Name};
use grapevine_replication::{Cause, ChangeKind, HistoryEntry, is_deleted};

/// How long before a deletion the removal that followed it can arrive. Zones replicate independently.
const MAX_LEAD_MS: u64 = 60_000;

/// The origins of a catalog and of the overlays that it can have.
pub(super) fn parts_of(catalog: &Name, zones: &ClusterSnapshot) -> Vec<Name> {
    let overlays = zones.views().names().iter().filter_map(|view| catalog.in_view(Some(view)).ok());
    [catalog.clone()].into_iter().chain(overlays).collect()
}

/// Additions to a catalog and to its overlays.
type Additions = Vec<(Name, Vec<Change>)>;

/// The changes that restore the properties which nodes have removed since a deletion.
pub(crate) async fn removed_properties(
    cluster: &Cluster,
    catalog: &Name,
    deletion: &HistoryEntry,
) -> Result<Additions, ApiError> {
    let (mut found, mut skipped) = (removed_since(cluster, catalog, deletion).await?, 1);
    // A restored zone can be deleted again before the catalog lists it.
    while found.is_none()
        && let Some(earlier) = undone_deletion(cluster, &deletion.zone, skipped).await?
        && earlier.at_ms < deletion.at_ms
    {
        (found, skipped) = (removed_since(cluster, catalog, &earlier).await?, skipped + 1);
    }
    Ok(found.unwrap_or_default())
}

/// `None` if no record of the zone has been removed since.
async fn removed_since(
    cluster: &Cluster,
    catalog: &Name,
    deletion: &HistoryEntry,
) -> Result<Option<Additions>, ApiError> {
    let (zones, mut all, mut was_listed) = (Arc::clone(&cluster.zones.load()), Vec::new(), false);
    for part in parts_of(catalog, &zones).into_iter().filter(|part| zones.get(part).is_some()) {
        let Some(member) = member_owner(&part, &deletion.zone.without_view()) else { continue };
        let (mut records, mut by_users) = (Vec::new(), Vec::new());
        let visit = |_, entry: HistoryEntry| {
            let is_automatic = entry.cause.made().is_none_or(|made| !made.source.kind.is_by_user());
            let is_later =
                entry.cause.made().zip(deletion.cause.made()).is_some_and(|(own, other)| own.hlc > other.hlc);
            let removed = entry.delta.filter(|_| is_later || entry.at_ms >= deletion.at_ms).map(|it| it.removed);
            let list = if is_automatic { &mut records } else { &mut by_users };
            list.extend(removed.into_iter().flatten().filter(|it| it.owner.is_at_or_below(&member)));
            (entry.at_ms + MAX_LEAD_MS < deletion.at_ms).then_some(())
        };
        cluster.search_history(Some(&part), None, visit).await?;
        was_listed |= !records.is_empty() || !by_users.is_empty();
        records.retain(|it| it.owner == member || !by_users.contains(it));
        // The nodes list a zone without properties themselves.
        all.extend(
            records.iter().any(|it| it.owner != member).then(|| (part, records.into_iter().map(Change::Add).collect())),
        );
    }
    Ok(was_listed.then_some(all))
}

/// The deletion of a zone before the last `skipped` ones, if an undo or the same content has restored it.
pub(super) async fn undone_deletion(
    cluster: &Cluster,
    zone: &Name,
    mut skipped: usize,
) -> Result<Option<HistoryEntry>, ApiError> {
    let zones = Arc::clone(&cluster.zones.load());
    if is_deleted(&zones, zone) != Some(true) {
        return Ok(None);
    }
    let rows = zones.state().tables().with_prefix::<DeletedZone>(&format!("{zone} "));
    let mut is_restored = rows.iter().nth_back(skipped).is_some_and(|row| row.is_restored || !row.restored.is_empty());
    let visit = |_, entry: HistoryEntry| {
        if skipped > 0 {
            skipped -= usize::from(matches!(entry.cause, Cause::Deleted(_)));
            return None;
        }
        // Release 0.2.0 wrote no such row for a pre-signed zone.
        is_restored |= matches!(&entry.cause, Cause::Created(Some(made)) if made.source.kind == ChangeKind::Undo);
        matches!(entry.cause, Cause::Deleted(_)).then_some(entry)
    };
    let deletion = cluster.search_history(Some(zone), None, visit).await?;
    Ok(deletion.filter(|_| is_restored))
}
