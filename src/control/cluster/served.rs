//! The zones that this node serves, and their versions as it reports them to members.

use std::sync::Arc;

use grapevine_dns::zone::Name;
use grapevine_io::ports::Published;
use grapevine_node::inquiry::ServedVersion;

/// The zones as DNS clients get them: derived from observations, and signed. [`super::Cluster::zones`] has the written ones.
#[derive(Clone, Debug)]
pub struct ServedZones(pub Arc<Published>);

/// The served version of a zone. A zone that is not replicated yet has none.
pub fn served(zones: &Published, zone: &Name) -> Option<ServedVersion> {
    let zones = zones.load();
    let zone = zones.get(zone).filter(|zone| zone.version() != [0; 8])?;
    Some(ServedVersion { serial: zone.soa().serial, version: zone.version() })
}
