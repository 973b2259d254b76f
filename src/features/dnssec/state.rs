//! The state and the dependencies of DNSSEC signing.

use std::collections::HashMap;
use std::sync::Arc;

use grapevine_configuration::dnssec::{ChangeTimer, Signer};
use grapevine_configuration::encryption::KeySealer;
use grapevine_control::cluster::{Cluster, Component, Parts, ServedZones};
use grapevine_dns::zone::Name;
use grapevine_io::gossip::SystemClock;
use grapevine_io::host::wall_ms;
use grapevine_io::resolver::ResolverSlot;
use parking_lot::Mutex;

use crate::secondary::SecondaryFeature;

/// DNSSEC signing and key rollovers.
pub struct DnssecFeature {
    pub(super) cluster: Cluster,
    pub(super) served: ServedZones,
    pub(super) secondary: Arc<SecondaryFeature>,
    pub(crate) signing: Arc<Signer>,
    pub(super) resolver: Arc<ResolverSlot>,
    pub(super) sealer: Arc<KeySealer>,
    /// The age of each zone's DS records at its parent.
    pub(super) parents: Mutex<HashMap<Name, ChangeTimer>>,
    pub(super) clock: SystemClock,
}

impl Component for DnssecFeature {
    fn new(parts: &mut Parts) -> DnssecFeature {
        DnssecFeature {
            cluster: parts.get(),
            served: parts.get(),
            secondary: parts.component(),
            signing: parts.get(),
            resolver: parts.get(),
            sealer: parts.get(),
            parents: Mutex::default(),
            clock: SystemClock::start(),
        }
    }
}

/// The time in seconds since 1970, as in RRSIG records.
pub(super) fn now_s() -> u32 {
    (wall_ms() / 1000) as u32
}
