//! Hosts that have sent an authentic datagram: members, and nodes that are about to join.

use std::collections::HashSet;
use std::net::IpAddr;

use parking_lot::Mutex;

/// The most hosts that are remembered. Beyond that all are removed, and each returns with its next datagram.
const MAX_HOSTS: usize = 10_000;

/// Their addresses.
#[derive(Debug, Default)]
pub(super) struct KnownHosts(Mutex<HashSet<IpAddr>>);

impl KnownHosts {
    /// Records that an authentic datagram came from this host.
    pub(super) fn note(&self, host: IpAddr) {
        let mut hosts = self.0.lock();
        if hosts.len() >= MAX_HOSTS {
            hosts.clear();
        }
        hosts.insert(host);
    }

    pub(super) fn contains(&self, host: IpAddr) -> bool {
        self.0.lock().contains(&host)
    }
}
