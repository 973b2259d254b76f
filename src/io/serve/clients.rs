//! Limits on connections and transfers over all listeners of a process, for all transports (RFC 7766 §6.2.2).

use std::net::IpAddr;
use std::sync::Arc;

use arc_swap::ArcSwap;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::sync::CancellationToken;

use super::TcpLimits;
use crate::admission::{Admission, Admitted, Limits};

/// Counts connections and transfers.
#[derive(Debug)]
pub(super) struct Clients {
    limits: ArcSwap<TcpLimits>,
    pub(super) connections: Arc<Admission>,
    transfers: Arc<Semaphore>,
}

impl Clients {
    pub(super) fn new(limits: TcpLimits) -> Clients {
        let transfers = Arc::new(Semaphore::new(limits.max_transfers.min(Semaphore::MAX_PERMITS)));
        Clients { limits: ArcSwap::from_pointee(limits), connections: Admission::new(), transfers }
    }

    /// The present limits.
    pub(super) fn limits(&self) -> Arc<TcpLimits> {
        self.limits.load_full()
    }

    /// Changes the limits, except the one on transfers. Open connections keep their timeouts.
    pub(super) fn set_limits(&self, limits: TcpLimits) {
        self.limits.store(Arc::new(limits));
    }

    /// Admits a connection. If there are too many, it replaces one that waits for a query.
    pub(super) async fn admit(&self, client: IpAddr, stop: &CancellationToken) -> Option<Admitted> {
        let TcpLimits { max_connections: total, max_connections_per_client: per_client, .. } = **self.limits.load();
        self.connections.admit_in_time(client, Limits { total, per_client }, stop).await
    }

    /// Admits a transfer unless there are too many.
    pub(super) fn admit_transfer(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.transfers).try_acquire_owned().ok()
    }
}
