//! Distinguishes a node's queries to itself from those of clients.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU16, Ordering};

use parking_lot::Mutex;

/// The address from which the node currently queries itself, if any. Traffic from there is neither counted nor
/// logged. It is alone in its part of the cache, because every query reads it, and writes to the counters beside it.
#[derive(Debug, Default)]
#[repr(align(128))]
pub struct OwnQueries {
    /// 0 while it asks nothing.
    port: AtomicU16,
    sources: Mutex<Vec<SocketAddr>>,
}

impl OwnQueries {
    /// Notes the sockets of the next queries. Only those with the port of the first one are recognised.
    pub fn come_from(&self, sources: Vec<SocketAddr>) {
        let port = sources.first().map_or(0, SocketAddr::port);
        *self.sources.lock() = sources;
        self.port.store(port, Ordering::Release);
    }

    /// Whether a query from this address is one of them.
    pub fn have(&self, source: SocketAddr) -> bool {
        self.port.load(Ordering::Relaxed) == source.port() && self.is_source(source)
    }

    #[cold]
    fn is_source(&self, source: SocketAddr) -> bool {
        self.sources.lock().contains(&source)
    }
}
