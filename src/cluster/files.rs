//! This node's held files, failing secondary zones and served versions, as it reports them to members.

use std::sync::Arc;

use tokio::sync::watch;

use crate::inquiry::ServedVersion;
use crate::ports::Published;
use crate::secondary::MirrorState;
use crate::working_copy::HeldFile;
use crate::zone::Name;

/// The most held files that are reported to another node. They are enough to show that something is wrong with a whole
/// directory.
pub(crate) const MAX_FILES_TOLD: usize = 1000;

/// The most findings that are reported for each of them.
const MAX_FINDINGS_TOLD: usize = 20;

/// The zones that this node follows at primaries outside the cluster.
pub(crate) type FollowedZones = watch::Receiver<Arc<Vec<MirrorState>>>;

/// The file with a limited number of findings.
pub(crate) fn cut(mut held: HeldFile) -> HeldFile {
    held.diagnostics.truncate(MAX_FINDINGS_TOLD);
    held
}

/// The secondary zones that this node could not refresh, with the reasons.
pub(crate) fn not_refreshed(mirrors: &FollowedZones) -> Vec<MirrorState> {
    mirrors.borrow().iter().filter(|state| state.problem.is_some()).take(MAX_FILES_TOLD).cloned().collect()
}

/// The served version of a zone. A zone that is not replicated yet has none.
pub(crate) fn served(zones: &Published, zone: &Name) -> Option<ServedVersion> {
    let zones = zones.load();
    let zone = zones.get(zone).filter(|zone| zone.version() != [0; 8])?;
    Some(ServedVersion { serial: zone.soa().serial, version: zone.version() })
}
