//! The networks whose clients ask for names outside the node's zones without being allowed to. The log names each once.

use std::collections::HashSet;
use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};

use domain::base::iana::Rcode;
use grapevine_dns::zone::ZoneSet;
use ipnet::IpNet;
use parking_lot::Mutex;

use super::query_log::question;

/// The most networks that are named. On the public Internet, the others are refused too.
const MAX_NETWORKS: usize = 100;
/// The seconds between two lines in the log.
const PAUSE_S: u64 = 10;
/// The lengths of a network's prefix.
const IPV4_PREFIX: u8 = 24;
const IPV6_PREFIX: u8 = 64;

/// The networks that were named.
#[derive(Debug, Default)]
pub(super) struct RefusedNetworks {
    /// Before this time in seconds since 1970, none is named.
    due_s: AtomicU64,
    named: Mutex<HashSet<IpNet>>,
}

impl RefusedNetworks {
    /// Logs how to allow a client to resolve other names, if it was refused for that reason.
    #[cold]
    pub(super) fn log(&self, client: IpAddr, response: &[u8], zones: &ZoneSet, now_s: u64) {
        let is_outside = || question(response).is_some_and(|(name, _)| zones.find(name.as_wire()).is_none());
        if self.is_due(now_s)
            && is_outside()
            && let Some(network) = self.note(client, now_s)
        {
            tracing::info!(
                %network,
                "refused a client that may not resolve other names. If it should: \
                 grapevine settings add resolver.allow {network}"
            );
        }
    }

    /// Whether a network could be named now. This takes no lock.
    fn is_due(&self, now_s: u64) -> bool {
        now_s >= self.due_s.load(Ordering::Relaxed)
    }

    /// The client's network, if it is to be named now.
    fn note(&self, client: IpAddr, now_s: u64) -> Option<IpNet> {
        // No thread waits for another one that is about to name a network.
        let mut named = self.named.try_lock()?;
        let prefix = if client.is_ipv4() { IPV4_PREFIX } else { IPV6_PREFIX };
        let network = IpNet::new_assert(client, prefix).trunc();
        if !self.is_due(now_s) || !named.insert(network) {
            return None;
        }
        let is_last = named.len() >= MAX_NETWORKS;
        self.due_s.store(if is_last { u64::MAX } else { now_s + PAUSE_S }, Ordering::Relaxed);
        Some(network)
    }
}

/// Whether a query for recursion (RD) was refused.
pub(super) fn is_refusal(response: &[u8]) -> bool {
    matches!(response, [_, _, flags, code, ..] if flags & 1 == 1 && code & 0xf == Rcode::REFUSED.to_int())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_network_is_named_once_and_not_too_many() {
        let refused = RefusedNetworks::default();
        let note = |client: &str, now_s| {
            refused.note(client.parse().expect("an address"), now_s).map(|network| network.to_string())
        };
        assert_eq!(note("192.0.2.7", 100).as_deref(), Some("192.0.2.0/24"));
        assert_eq!(note("2001:db8::1", 109), None, "too soon");
        assert_eq!(note("2001:db8::1", 110).as_deref(), Some("2001:db8::/64"));
        assert_eq!(note("192.0.2.8", 1000), None, "its network is known");
        let named = (0..200).filter(|number| note(&format!("10.0.{number}.1"), 2000 + 10 * number).is_some()).count();
        assert_eq!((named, refused.is_due(u64::MAX - 1)), (MAX_NETWORKS - 2, false));
    }
}
