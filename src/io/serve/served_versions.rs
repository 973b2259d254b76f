//! Reads the history for secondaries that have an older version of a zone.

use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::dnssec::Signer;
use grapevine_dns::observation::derive;
use grapevine_dns::zone::{Name, Zone};
use grapevine_replication::{HistoryPage, HistoryQuery, Unreachable, UnusableSerial, find_serial};
use tokio::sync::mpsc;
use tokio::time::Instant;

use crate::host::sleep;
use crate::ports::{HistoryRequest, read_history};

/// The number of entries that are read at once. A secondary that heard of each change needs one.
const STRIDE: usize = 20;
/// An edit is served a moment before its entry of the history is on disk. The search waits that long for the entry.
const STORE_TIMEOUT: Duration = Duration::from_secs(1);
/// The pause before the history is read again.
const STORE_PAUSE: Duration = Duration::from_millis(10);

/// The versions of zones that this node has served.
#[derive(Clone, Debug)]
pub struct ServedVersions {
    history: mpsc::Sender<HistoryRequest>,
    signed: Arc<Signer>,
}

impl ServedVersions {
    /// `history` answers from the store, and `signed` knows the zones that the cluster signs.
    pub fn new(history: mpsc::Sender<HistoryRequest>, signed: Arc<Signer>) -> ServedVersions {
        ServedVersions { history, signed }
    }

    /// The version that a secondary has, if its serial identifies it on all nodes. `served` is the present version. This
    /// blocks the thread while it reads the history.
    pub fn with_serial(&self, served: &Zone, serial: u32, restore_ms: Option<u64>) -> Option<Zone> {
        // The history has no signatures of ours. They are made again.
        let plain = if served.signer().is_some() { Some(self.signed.plain(served)?) } else { None };
        let derived = plain.unwrap_or_else(|| Arc::new(served.clone()));
        // It has written records and observations, from which the earlier version is derived again.
        let earlier = self.find(derived.derived_from().unwrap_or(&derived), serial, restore_ms)?;
        self.signed.earlier(served, Arc::unwrap_or_clone(derive(&Arc::new(earlier), Some(&derived))))
    }

    fn find(&self, served: &Zone, serial: u32, restore_ms: Option<u64>) -> Option<Zone> {
        let end = Instant::now() + STORE_TIMEOUT;
        loop {
            // Without an answer the node is stopping, or the store has reported the error.
            match find_serial(served, serial, restore_ms, |older_than| self.page(served.origin(), older_than)) {
                Ok(found) => return found,
                Err(UnusableSerial::Unreachable(Unreachable::NotStored(_))) if Instant::now() < end => {
                    sleep(STORE_PAUSE);
                }
                Err(reason) => {
                    tracing::debug!(zone = %served.origin(), serial, %reason, "a secondary gets the whole zone");
                    return None;
                }
            }
        }
    }

    fn page(&self, zone: &Name, older_than: Option<u64>) -> Option<HistoryPage> {
        let query = HistoryQuery { set: None, zone: Some(zone.clone()), older_than, limit: STRIDE };
        read_history(&self.history, query).ok()
    }
}
