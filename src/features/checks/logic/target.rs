//! The targets of probes. Names with the same probe for the same address share one.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_dns::zone::{Name, Probe, ProbeProtocol, Zone};

/// The longest time that a probe may take. A shorter interval limits it too.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The label in place of `*` in the host name for a wildcard. Wildcard certificates and virtual hosts match it.
const WILDCARD_LABEL: &str = "health-check";

/// Identifies a [`ProbeTarget`] on all members, whatever its interval, if its timeout is the same.
pub type TargetId = u64;

/// A probe of one address.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProbeTarget {
    /// The address.
    pub address: IpAddr,
    /// The probe. It has a host unless it is a TCP probe.
    pub probe: Arc<Probe>,
}

/// A name with a probe.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CheckedName {
    /// Its zone.
    pub zone: Name,
    /// The name.
    pub owner: Name,
    /// The fingerprint of its probe as written, for verdicts.
    pub fingerprint: u64,
    /// The probe as it is sent, with its fingerprint.
    sent: (Arc<Probe>, u64),
}

impl ProbeTarget {
    /// The time after which the probe fails.
    pub fn timeout(&self) -> Duration {
        self.probe.interval.min(TIMEOUT)
    }
}

impl CheckedName {
    /// A name of a zone with its probe.
    pub fn new(zone: &Name, owner: &Name, probe: &Probe) -> CheckedName {
        let host = (probe.protocol != ProbeProtocol::Tcp).then(|| probe.host.clone().unwrap_or_else(|| host_of(owner)));
        let sent = Probe { host, ..probe.clone() };
        // A check with a shorter timeout must not decide for this one.
        let sent_fingerprint = sent.fingerprint() ^ (TIMEOUT - sent.interval.min(TIMEOUT)).as_millis() as u64;
        let (zone, owner) = (zone.clone(), owner.clone());
        CheckedName { zone, owner, fingerprint: probe.fingerprint(), sent: (Arc::new(sent), sent_fingerprint) }
    }

    /// The target for one of its addresses.
    pub fn target(&self, address: IpAddr) -> (TargetId, ProbeTarget) {
        let (probe, fingerprint) = &self.sent;
        let hash =
            blake3::Hasher::new().update(&fingerprint.to_be_bytes()).update(address.to_string().as_bytes()).finalize();
        let id = u64::from_be_bytes(*hash.as_bytes().first_chunk().expect("32 bytes have 8"));
        (id, ProbeTarget { address, probe: Arc::clone(probe) })
    }
}

/// The host name for the Host header and SNI. Bytes that cannot stand in either become hyphens.
fn host_of(owner: &Name) -> String {
    let plain = |byte: &u8| if byte.is_ascii_alphanumeric() || *byte == b'_' { char::from(*byte) } else { '-' };
    let label =
        |label: &[u8]| if label == b"*" { WILDCARD_LABEL.to_owned() } else { label.iter().map(plain).collect() };
    owner.without_view().labels().map(label).collect::<Vec<String>>().join(".")
}

/// The zones whose checks are probed.
pub fn probed_zones(zones: &ClusterSnapshot) -> Vec<&Arc<Zone>> {
    let mut checked = Vec::from_iter(zones.observable(Zone::has_checks));
    checked.sort_by(|a, b| a.origin().cmp(b.origin()));
    checked
}
