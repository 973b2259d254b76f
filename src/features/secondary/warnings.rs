//! The refusals of and warnings about deletions that involve catalog zones.

use std::collections::BTreeSet;

use axum::http::StatusCode;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::member_zones::{catalog_lookup, dependent_members};
use grapevine_control::api::ApiError;
use grapevine_control::transaction::{Diagnostic, Effect, WarningCode};
use grapevine_dns::zone::Name;
use grapevine_node::node::Part;

/// The most warnings about one transaction.
const MAX_WARNINGS: usize = 100;

/// Refuses to delete a member of a consumed catalog, unless the catalog is deleted with it.
pub(super) fn refusal(zones: &ClusterSnapshot, parts: &[Part]) -> Option<ApiError> {
    let deleted = BTreeSet::from_iter(parts.iter().filter_map(Part::deleted));
    let is_catalog = |zone: &&&Name| zones.state().configuration().mirror(zone).is_some_and(|mirror| mirror.is_catalog);
    let unlisted = BTreeSet::from_iter(deleted.iter().filter(is_catalog).flat_map(|it| dependent_members(zones, it)));
    let (catalog_of, mut others) = (catalog_lookup(zones), deleted.iter().filter(|zone| !unlisted.contains(zone)));
    let (origin, catalog) = others.find_map(|origin| Some((origin, catalog_of(origin)?)))?;
    let message = format!(
        "zone {origin} would return, because the catalog zone {catalog} lists it; remove it from the catalog at \
         the primary, or stop following the catalog: `grapevine zone adopt {catalog}`"
    );
    Some(ApiError::new(StatusCode::CONFLICT, message))
}

pub(super) fn of_deletions(effect @ Effect { before, zones, .. }: &Effect<'_>) -> Vec<Diagnostic> {
    let catalog_of = catalog_lookup(zones);
    let warning = |zone: &Name| {
        if zones.state().configuration().catalogs().contains(zone) {
            return Some(format!(
                "the catalog {zone} returns without its properties; `grapevine zone catalog {zone} --remove` ends it"
            ));
        }
        if let Some(catalog) = catalog_of(zone) {
            return Some(format!(
                "{zone} returns with its primary's records, because the catalog {catalog} lists it; to restore yours, use \
                 `grapevine zone adopt` and then `grapevine zone rollback`"
            ));
        }
        before.state().configuration().mirror(zone).filter(|mirror| mirror.is_catalog)?;
        let member = dependent_members(before, zone).into_iter().find(|member| zones.get(member).is_some())?;
        Some(format!("its members, such as {member}, are still served, but not refreshed; adopt or remove them"))
    };
    let warnings = effect.deleted().flat_map(|zone| WarningCode::AffectsClients.about(zone, warning(zone)));
    warnings.take(MAX_WARNINGS).map(Diagnostic::restricted).collect()
}
