//! The connection of one runtime to the child process. A waiting caller reads, also for the others, so no task and no
//! other thread has to be woken.

use std::io;
use std::os::fd::OwnedFd;
use std::sync::atomic::{AtomicBool, AtomicU16, Ordering};

use hashbrown::HashMap;
use parking_lot::Mutex;
use rustix::io::Errno;
use rustix::net::{RecvFlags, SendFlags, recv, send};
use tokio::io::unix::AsyncFd;
use tokio::sync::{Mutex as AsyncMutex, oneshot};
use tokio::time::Instant;

use super::engine_error::EngineError;
use super::settings::LONGEST;
use crate::watched::{watch_to_read, writable};

/// A connection that keeps the boundaries of messages.
#[derive(Debug)]
pub(super) struct Link {
    socket: AsyncFd<OwnedFd>,
    /// The queries that wait for their responses, by the ids that they have here.
    waiting: Mutex<HashMap<u16, oneshot::Sender<Vec<u8>>>>,
    next_id: AtomicU16,
    /// A buffer, for the one that reads.
    reader: AsyncMutex<Vec<u8>>,
    is_closed: AtomicBool,
    last_used: Mutex<Instant>,
}

impl Link {
    /// Must be called on the runtime that will use it.
    pub(super) fn new(socket: OwnedFd) -> io::Result<Link> {
        let (socket, waiting, next_id, is_closed) = (watch_to_read(socket)?, Default::default(), 0, false);
        let (reader, last_used) = (AsyncMutex::default(), Mutex::new(Instant::now()));
        Ok(Link { socket, waiting, next_id: next_id.into(), reader, is_closed: is_closed.into(), last_used })
    }

    /// Whether the child has closed it.
    pub(super) fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Relaxed)
    }

    /// When the last query was sent.
    pub(super) fn last_used(&self) -> Instant {
        *self.last_used.lock()
    }

    /// Sends a DNS query and waits for the response, which has the same id. `None` if the child had ended before.
    pub(super) async fn ask(&self, query: &[u8]) -> Result<Option<Vec<u8>>, EngineError> {
        let mut query = query.to_vec();
        let original: [u8; 2] = *query.first_chunk().ok_or(EngineError::Ended)?;
        let (sender, mut response) = oneshot::channel();
        let registered = self.register(sender)?;
        query[..2].copy_from_slice(&registered.id.to_be_bytes());
        if self.send(&query).await.is_err() {
            return Ok(None);
        }
        let received = tokio::select! {
            biased;
            received = &mut response => received.ok(),
            mut buffer = self.reader.lock() => loop {
                match response.try_recv() {
                    Ok(received) => break Some(received),
                    Err(oneshot::error::TryRecvError::Closed) => break None,
                    Err(oneshot::error::TryRecvError::Empty) => self.read(&mut buffer).await,
                }
            },
        };
        let mut received = received.ok_or(EngineError::Ended)?;
        received.get_mut(..2).ok_or(EngineError::Ended)?.copy_from_slice(&original);
        Ok(Some(received))
    }

    async fn send(&self, query: &[u8]) -> io::Result<()> {
        *self.last_used.lock() = Instant::now();
        let socket = self.socket.get_ref();
        loop {
            match send(socket, query, SendFlags::DONTWAIT | SendFlags::NOSIGNAL) {
                // The child has many queries to read.
                Err(Errno::AGAIN) => writable(socket).await?,
                Err(error) => {
                    self.close();
                    return Err(error.into());
                }
                Ok(_) => return Ok(()),
            }
        }
    }

    /// Reads a response, and passes it on.
    async fn read(&self, buffer: &mut Vec<u8>) {
        buffer.resize(LONGEST, 0);
        let Ok(mut ready) = self.socket.readable().await else { return self.close() };
        match recv(ready.get_inner(), &mut buffer[..], RecvFlags::DONTWAIT) {
            Err(Errno::AGAIN) => ready.clear_ready(),
            Err(Errno::INTR) => {}
            Ok((length @ 1.., _)) => {
                let response = &buffer[..length];
                let id = response.first_chunk().map(|id| u16::from_be_bytes(*id));
                let (sender, is_last) = {
                    let mut waiting = self.waiting.lock();
                    (id.and_then(|id| waiting.remove(&id)), waiting.is_empty())
                };
                if let Some(sender) = sender {
                    // Nobody may wait any more.
                    let _ = sender.send(response.to_vec());
                }
                // Then there is nothing more to read. If something has come since, this does nothing.
                if is_last {
                    ready.clear_ready();
                }
            }
            Ok(_) | Err(_) => self.close(),
        }
    }

    /// The child has ended: nobody has to wait any more.
    fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
        self.waiting.lock().clear();
    }

    /// Finds a free id.
    fn register(&self, sender: oneshot::Sender<Vec<u8>>) -> Result<Registered<'_>, EngineError> {
        let mut waiting = self.waiting.lock();
        let mut ids = (0..=u16::MAX).map(|_| self.next_id.fetch_add(1, Ordering::Relaxed));
        let busy = || EngineError::Unavailable("too many recursive queries are in progress".to_owned());
        let id = ids.find(|id| !waiting.contains_key(id)).ok_or_else(busy)?;
        waiting.insert(id, sender);
        Ok(Registered { link: self, id })
    }
}

/// A query that waits. It is forgotten when the caller stops waiting.
struct Registered<'a> {
    link: &'a Link,
    id: u16,
}

impl Drop for Registered<'_> {
    fn drop(&mut self) {
        self.link.waiting.lock().remove(&self.id);
    }
}
