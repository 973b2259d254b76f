//! The state of validation that outlasts a resolver, which every change of the settings replaces.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use arc_swap::{ArcSwap, Guard};
use grapevine_configuration::validation_policy::{ValidationRules, is_private_use};
use grapevine_dns::net::is_private;
use ipnet::IpNet;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::netlink::links;

/// How long the networks of the interfaces are cached. A node can start before the machine has a network.
const NETWORKS_TIME: Duration = Duration::from_secs(5);

/// See the module.
#[derive(Debug, Default)]
pub struct ValidationState {
    rules: ArcSwap<ValidationRules>,
    /// The upstreams that have supplied signatures to this node, until the tables have them.
    unstored: watch::Sender<BTreeSet<u64>>,
    is_upgrading: AtomicBool,
    networks: Mutex<Option<(Instant, Vec<IpNet>)>>,
}

impl ValidationState {
    /// The rules in use.
    pub fn rules(&self) -> Guard<Arc<ValidationRules>> {
        self.rules.load()
    }

    /// Uses these rules from now on. Returns the previous ones.
    pub(in crate::resolver) fn replace_rules(&self, rules: ValidationRules) -> Arc<ValidationRules> {
        if rules.has_earlier_level && rules.inherited.is_none() {
            self.set_upgrading(true);
        }
        let rules = Arc::new(rules);
        let previous = self.rules.swap(Arc::clone(&rules));
        self.forget(|id| rules.signing.contains(&id));
        previous
    }

    /// The ids of the upstreams that supply signatures, and that the tables lack.
    pub fn unstored(&self) -> watch::Receiver<BTreeSet<u64>> {
        self.unstored.subscribe()
    }

    /// Removes some of them.
    pub fn forget(&self, is_meant: impl Fn(u64) -> bool) {
        self.unstored.send_if_modified(|ids| ids.extract_if(.., |id| is_meant(*id)).count() > 0);
    }

    pub(super) fn learn(&self, id: u64) {
        self.unstored.send_if_modified(|ids| !self.rules().signing.contains(&id) && ids.insert(id));
    }

    pub(super) fn has_supplied_signatures(&self, id: u64) -> bool {
        // In this order, because an id moves from the first to the second.
        let is_unstored = self.unstored.borrow().contains(&id);
        is_unstored || self.rules().signing.contains(&id)
    }

    /// Whether this node has yet to store its exemptions after an upgrade. Until then all its upstreams count as inherited.
    pub fn is_upgrading(&self) -> bool {
        self.is_upgrading.load(Ordering::Relaxed)
    }

    /// See [`ValidationState::is_upgrading`].
    pub fn set_upgrading(&self, is_upgrading: bool) {
        self.is_upgrading.store(is_upgrading, Ordering::Relaxed);
    }

    /// Whether a name in wire form and lower case is not validated, whichever upstream answers.
    pub(in crate::resolver) fn is_exempt(&self, name: &[u8]) -> bool {
        is_private_use(name) || self.rules().is_suspended(name)
    }

    /// Whether an address is private, or in a network of this machine's interfaces.
    pub(super) fn is_internal(&self, address: IpAddr) -> bool {
        if is_private(address) {
            return true;
        }
        let mut cached = self.networks.lock();
        cached.take_if(|(read, _)| read.elapsed() >= NETWORKS_TIME);
        let read = || (Instant::now(), links().into_iter().flatten().flat_map(|link| link.networks).collect());
        cached.get_or_insert_with(read).1.iter().any(|network| network.contains(&address))
    }
}
