//! The DNSSEC keys of a zone that exists only in a view. They belong to its overlay.

use grapevine_configuration::view::overlay_obstacle;
use grapevine_control::api::{ApiError, Remedy, parse_origin};
use grapevine_dns::zone::Name;

use super::handlers::{refused, unusable};
use super::state::DnssecFeature;

impl DnssecFeature {
    /// The zone that a request names. If it exists in one view only, the view can be omitted.
    pub(super) fn requested_zone(&self, text: &str) -> Result<Name, ApiError> {
        let (origin, zones) = (parse_origin(text)?, self.cluster.zones.load());
        let base = origin.without_view();
        if origin != base && zones.get(&base).is_some() && self.signing.plan(&zones, &origin) == Ok(None) {
            return Err(unusable(format!("{origin} belongs to a view, and uses the keys of its base {base}")));
        }
        if zones.get(&origin).is_some() {
            return Ok(origin);
        }
        match Vec::from_iter(zones.overlays_of(&origin).filter(|it| !it.inherits_soa()))[..] {
            [] => Ok(origin.clone()),
            [overlay] => Ok(overlay.origin().clone()),
            _ => Err(refused(format!("{origin} exists in several views; select one with --view"))),
        }
    }

    /// Refuses the first keys of an overlay, unless it is served, and those of a base whose overlay has keys.
    pub(super) fn check_views(&self, origin: &Name) -> Result<(), ApiError> {
        let zones = self.cluster.zones.load();
        if let Some(signed) = zones.overlays_of(origin).map(|it| it.origin()).find(|it| self.has_signatures(it)) {
            return Err(refused(format!(
                "{signed} has its own keys, but views use those of a signed base; run `grapevine dnssec unsign {signed}` first"
            )));
        }
        let Some(overlay) = zones.get(origin).filter(|it| it.is_overlay()) else { return Ok(()) };
        if let Some(obstacle) = overlay_obstacle(overlay, &zones, zones.views(), zones.state().secondaries()) {
            return Err(unusable(format!("{origin} is not served: {}", obstacle.with_remedy())));
        }
        Ok(())
    }
}
