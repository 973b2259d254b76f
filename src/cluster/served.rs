//! The version of a zone that this node serves, as it reports it to members.

use crate::inquiry::ServedVersion;
use crate::ports::Published;
use crate::zone::Name;

/// The served version of a zone. A zone that is not replicated yet has none.
pub(crate) fn served(zones: &Published, zone: &Name) -> Option<ServedVersion> {
    let zones = zones.load();
    let zone = zones.get(zone).filter(|zone| zone.version() != [0; 8])?;
    Some(ServedVersion { serial: zone.soa().serial, version: zone.version() })
}
