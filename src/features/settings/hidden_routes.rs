//! Finds the routes that no query can take, because the cluster's zones answer first.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::settings::strings;
use grapevine_control::transaction::Effect;
use grapevine_dns::net::{network, reverse_zones, unmapped};
use grapevine_dns::observation::OwnName;
use grapevine_dns::zone::{Change, Name, RecordType};

/// The most warnings about routes at a time.
const MAX_WARNINGS: usize = 10;

/// The warnings about the routes that new zones hide, or zones that have lost a delegation.
pub(super) fn newly_hidden_routes(Effect { before, zones, edits, .. }: &Effect<'_>) -> Vec<String> {
    let removes_ns = |change: &Change| !matches!(change, Change::Add(_)) && change.rtype() == Some(RecordType::NS);
    let hiding = edits.iter().filter(|edit| edit.is_created || edit.changes.iter().any(removes_ns));
    let origins = BTreeSet::from_iter(hiding.map(|edit| edit.zone.origin()));
    let settings = (!origins.is_empty()).then(|| zones.state().configuration().settings());
    let routes = settings.and_then(|it| it.usable_value("resolver.routes", |_| true));
    let hidden = |zones| hidden_routes(strings(routes.as_deref()), zones, |origin| origins.contains(origin));
    let known = hidden(before);
    hidden(zones).into_iter().filter(|warning| !known.contains(warning)).collect()
}

/// The warnings about those routes that are hidden, at least in part by a zone that `is_reported`.
pub(super) fn hidden_routes(
    routes: impl IntoIterator<Item = String>,
    zones: &ClusterSnapshot,
    is_reported: impl Fn(&Name) -> bool,
) -> Vec<String> {
    // A route applies to delegated subdomains. In canonical order, they directly follow their domain.
    let delegations = LazyCell::new(|| delegations(zones));
    let delegates = |domain: &Name| delegations.range(domain..).next().is_some_and(|it| it.is_at_or_below(domain));
    let warning = |route: String| {
        let part = route.split('=').next()?.trim();
        let (part, domains) = match network(part) {
            Some(network) => (network.to_string(), reverse_zones(unmapped(network))),
            None => part.parse().map(|domain: Name| (domain.to_string(), vec![domain])).ok()?,
        };
        let origins: Vec<&Name> = domains.iter().map(|domain| answering_zone(domain, zones)).collect::<Option<_>>()?;
        let origin = origins.into_iter().find(|origin| is_reported(origin))?;
        (!domains.iter().any(delegates)).then(|| {
            format!("the route for {part} has no effect: the zone {origin} answers for it; remove the route, or delegate the domain")
        })
    };
    let mut warnings = routes.into_iter().filter_map(warning);
    let mut shown = Vec::from_iter(warnings.by_ref().take(MAX_WARNINGS));
    shown.extend(warnings.next().map(|_| "more routes have no effect than those that are listed".to_owned()));
    shown
}

/// The zone that answers for a domain, if one does in every view.
fn answering_zone<'z>(domain: &Name, zones: &'z ClusterSnapshot) -> Option<&'z Name> {
    let origin_in = |view| OwnName::find(zones, view, domain).zone().map(|zone| zone.origin());
    origin_in(None).filter(|_| zones.views().names().iter().all(|view| origin_in(Some(view)).is_some()))
}

/// The domains that a zone or a view delegates, and for which the cluster has no zone.
fn delegations(zones: &ClusterSnapshot) -> BTreeSet<Name> {
    let entries = zones.of_kinds(|_| true).filter(|zone| zone.has_cuts()).flat_map(|zone| {
        zone.iter().filter(|entry| entry.get(RecordType::NS).is_some() && entry.owner() != zone.origin().as_wire())
    });
    entries.map(|entry| entry.name().without_view()).filter(|name| zones.get(name).is_none()).collect()
}
