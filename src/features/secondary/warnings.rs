//! The warnings about deletions that involve catalog zones.

use crate::secondary::{dependent_members, mirrored_catalog_of};
use crate::transaction::{Diagnostic, Effect, WarningCode};
use crate::zone::Name;

/// The most deleted zones that are checked. Each check reads the consumed catalogs.
const MAX_CHECKED: usize = 100;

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
