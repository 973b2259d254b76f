//! Finds the addresses whose probes a change of the setting `checks.networks` ends.

use grapevine_configuration::settings::strings;
use grapevine_control::transaction::{Diagnostic, Effect, WarningCode};
use grapevine_dns::net::network;
use grapevine_dns::observation::NameAddresses;
use grapevine_dns::zone::{Name, Zone};

use crate::checks::logic::ProbeNetworks;

/// The most names in the warnings about one change.
const MAX_WARNINGS: usize = 10;

pub(super) fn warnings(effect: &Effect<'_>) -> Vec<Diagnostic> {
    let Some(values) = effect.changed_setting("checks.networks") else { return Vec::new() };
    let [old, new] =
        values.map(|value| ProbeNetworks(strings(value.as_deref()).filter_map(|it| network(&it)).collect()));
    let warning = |zone: &Zone, name: &Name| {
        let addresses = NameAddresses::of(zone, zone.get(name.as_wire())?);
        addresses.check.as_ref()?.probe.as_ref()?;
        let address = addresses.all().into_iter().find(|it| old.permit(*it).is_ok() && new.permit(*it).is_err())?;
        Some(format!("{address} of {name} is no longer probed, so it counts as working even if it is down"))
    };
    let zones = effect.zones.of_kinds(|_| true);
    let texts = zones.flat_map(|zone| zone.checked_names().filter_map(|name| warning(zone, name)));
    WarningCode::Loss.all(texts.take(MAX_WARNINGS)).into_iter().map(Diagnostic::restricted).collect()
}
