//! The refusals of and warnings about deletions that involve catalog zones.

use std::collections::BTreeSet;

use axum::http::StatusCode;

use crate::admin::ApiError;
use crate::cluster_state::ClusterSnapshot;
use crate::node::Part;
use crate::secondary::{all_mirrored_zones, dependent_members, mirrored_catalog_of};
use crate::transaction::{Diagnostic, Effect, WarningCode};
use crate::zone::Name;

/// The most deleted zones that are checked. Each check reads the consumed catalogs.
const MAX_CHECKED: usize = 100;

/// Refuses to delete a member of a consumed catalog, unless the catalog is deleted with it.
pub(super) fn refusal(zones: &ClusterSnapshot, parts: &[Part]) -> Option<ApiError> {
    let deleted = BTreeSet::from_iter(parts.iter().filter(|part| matches!(part, Part::Delete(_))).map(Part::zone));
    let mut mirrors = (!deleted.is_empty()).then(|| all_mirrored_zones(zones))?;
    mirrors.retain(|mirror| deleted.contains(&mirror.origin));
    let catalogs = mirrors.iter().filter(|mirror| mirror.is_catalog);
    let unlisted = BTreeSet::from_iter(catalogs.flat_map(|catalog| dependent_members(zones, &catalog.origin)));
    let mut others = mirrors.iter().map(|mirror| &mirror.origin).filter(|origin| !unlisted.contains(*origin));
    let (origin, catalog) = others.find_map(|origin| Some((origin, mirrored_catalog_of(zones, origin)?)))?;
    let message = format!(
        "zone {origin} would return, because the catalog zone {catalog} lists it; remove it from the catalog at \
         the primary, or stop following the catalog: `grapevine zone adopt {catalog}`"
    );
    Some(ApiError::new(StatusCode::CONFLICT, message))
}

pub(super) fn of_deletions(effect @ Effect { before, zones, .. }: &Effect<'_>) -> Vec<Diagnostic> {
    let warning = |zone: &Name| {
        if zones.state().decisions().catalogs().contains(zone) {
            return Some(format!(
                "the catalog {zone} returns without its properties; `grapevine zone catalog {zone} --remove` ends it"
            ));
        }
        if let Some(catalog) = mirrored_catalog_of(zones, zone) {
            return Some(format!(
                "{zone} returns with its primary's records, because the catalog {catalog} lists it; to restore yours, use \
                 `grapevine zone adopt` and then `grapevine zone rollback`"
            ));
        }
        before.state().decisions().mirror(zone).filter(|mirror| mirror.is_catalog)?;
        let member = dependent_members(before, zone).into_iter().find(|member| zones.get(member).is_some())?;
        Some(format!("its members, such as {member}, are still served, but not refreshed; adopt or remove them"))
    };
    let warnings =
        effect.deleted().take(MAX_CHECKED).flat_map(|zone| WarningCode::AffectsClients.about(zone, warning(zone)));
    warnings.map(Diagnostic::restricted).collect()
}
