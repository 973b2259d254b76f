//! Admits connections within a total limit and a limit for each client, and lets clients take turns on the threads.
//!
//! At a limit, a connection that waits for its client is closed to make room (RFC 7766 §6.2.3): first one whose client
//! does not read its answers, and otherwise the one that has been idle longest. If all connections are busy, the client
//! with the most loses one to a client that has fewer. Only otherwise is the new one refused, or if its client has not read the
//! answers on another.

mod client;
mod turns;

use std::cmp::Reverse;
use std::collections::HashMap;
use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

pub use self::client::ClientId;
use self::turns::Turns;
pub use self::turns::{ClientTask, charge};

/// A client that has read nothing for this long does not read its answers. Others pause for some round trips.
const UNREAD_TIME: Duration = Duration::from_secs(1);
/// The most connections that are being closed to make room. Each still has a file descriptor, beyond the limit on
/// connections.
pub const MAX_CLOSING: usize = 64;
/// With a low limit on connections there are few descriptors, so fewer can be closing: one in this many.
const CLOSING_OF: usize = 16;
const LEAST_CLOSING: usize = 4;
/// How long a new client waits for others to be closed before it is refused, if these have to answer first.
const CLOSING_TIME: Duration = Duration::from_millis(50);
/// The same if some of them only have to get a turn, for which a busy machine takes longer.
const TURN_TIME: Duration = Duration::from_secs(1);

/// The limits on connections.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// In total.
    pub total: usize,
    /// From one client.
    pub per_client: usize,
}

/// The open connections.
#[derive(Debug)]
pub struct Admission {
    began: Instant,
    open: Mutex<Open>,
    /// Told when a connection that was replaced has ended.
    closed: Notify,
    turns: Turns,
}

#[derive(Debug, Default)]
struct Open {
    total: usize,
    /// The number of connections that are being closed to make room.
    closing: usize,
    /// The number of those that end with their next turn.
    closing_at_once: usize,
    /// No entry is without connections, so the map has at most `total` entries.
    clients: HashMap<ClientId, Vec<Arc<Seat>>>,
}

/// An open connection.
#[derive(Debug)]
struct Seat {
    /// The beginning of all times here.
    began: Instant,
    /// Since when it waits for its client, in µs. The lowest bit is set if the client has to read answers.
    waits_since: AtomicU64,
    /// The number of its requests that are being answered.
    answering: AtomicUsize,
    is_replaced: AtomicBool,
    /// Set if it ends with its next turn after it was replaced. A busy one answers its requests first.
    ends_at_once: AtomicBool,
    stop: CancellationToken,
}

/// How little a connection would be missed. The first kind is closed first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Use {
    Unread,
    Idle,
    Busy,
}

/// Why a connection is not admitted.
enum AtLimit {
    /// Too many others are being closed. It may wait for this time.
    Yet(Duration),
    /// None can be closed for it.
    AtAll,
}

/// The permission for one connection. Dropping it frees the place.
#[derive(Debug)]
pub struct Admitted {
    admission: Arc<Admission>,
    client: ClientId,
    seat: Arc<Seat>,
    /// Whether another connection had to be closed for it.
    pub takes_place: bool,
}

/// A request that is being answered. Until this is dropped, its connection is busy.
#[derive(Debug)]
pub struct Answering(Arc<Seat>);

impl Admission {
    /// Begins without connections.
    pub fn new() -> Arc<Admission> {
        Admission::beginning(Instant::now())
    }

    /// Admits a connection, if necessary in place of another one. The connection has to answer its pending queries and
    /// end when [`Admitted::stop`] is cancelled. Cancelling `stop` does that too.
    pub fn admit(
        self: &Arc<Self>,
        client: impl Into<ClientId>,
        limits: Limits,
        stop: &CancellationToken,
    ) -> Option<Admitted> {
        self.try_to_admit(client.into(), limits, stop).ok()
    }

    /// The same. While many connections are being closed for others, this one waits for a moment. Otherwise some of a burst of new
    /// connections would be refused.
    pub async fn admit_in_time(
        self: &Arc<Self>,
        client: impl Into<ClientId>,
        limits: Limits,
        stop: &CancellationToken,
    ) -> Option<Admitted> {
        let (client, began) = (client.into(), Instant::now());
        loop {
            let closed = self.closed.notified();
            match self.try_to_admit(client, limits, stop) {
                Ok(admitted) => return Some(admitted),
                Err(AtLimit::AtAll) => return None,
                Err(AtLimit::Yet(time_limit)) => timeout_at(began + time_limit, closed).await.ok()?,
            }
        }
    }

    fn try_to_admit(
        self: &Arc<Self>,
        client: ClientId,
        limits: Limits,
        stop: &CancellationToken,
    ) -> Result<Admitted, AtLimit> {
        let now = self.micros(Instant::now());
        let mut open = self.open.lock();
        let count = open.clients.get(&client).map_or(0, Vec::len);
        let makes_room = if count >= limits.per_client {
            let own = open.clients.get(&client).and_then(|seats| first_to_close(seats, now));
            own.filter(|(usage, ..)| *usage != Use::Busy).map(|(_, _, seat)| (client, seat))
        } else if open.total >= limits.total {
            // A client that does not read its answers gets no more connections in place of others. It would only keep the server
            // busy with closing them.
            let mut own = open.clients.get(&client).into_iter().flatten();
            if own.any(|seat| seat.usage(now).0 == Use::Unread) {
                return Err(AtLimit::AtAll);
            }
            open.first_to_close(count, now)
        } else {
            None
        };
        let takes_place = count >= limits.per_client || open.total >= limits.total;
        if takes_place {
            let (client, seat) = makes_room.ok_or(AtLimit::AtAll)?;
            if open.closing >= most_closing(limits) {
                return Err(AtLimit::Yet(if open.closing_at_once > 0 { TURN_TIME } else { CLOSING_TIME }));
            }
            let ends_at_once = seat.usage(now).0 != Use::Busy;
            seat.ends_at_once.store(ends_at_once, Ordering::Relaxed);
            seat.is_replaced.store(true, Ordering::Relaxed);
            seat.stop.cancel();
            open.remove(client, &seat);
            open.closing += 1;
            open.closing_at_once += usize::from(ends_at_once);
        }
        let seat = Arc::new(Seat {
            began: self.began,
            waits_since: AtomicU64::new(now << 1),
            answering: AtomicUsize::new(0),
            is_replaced: AtomicBool::new(false),
            ends_at_once: AtomicBool::new(false),
            stop: stop.child_token(),
        });
        open.total += 1;
        open.clients.entry(client).or_default().push(Arc::clone(&seat));
        Ok(Admitted { admission: Arc::clone(self), client, seat, takes_place })
    }

    /// The task for a client's work, in turn with its other connections. Must be called on the runtime that serves it.
    pub fn task(&self, client: impl Into<ClientId>) -> ClientTask {
        self.turns.task(client.into())
    }

    /// Ends all tasks for clients with their connections, however busy these are.
    pub fn cut(&self) {
        self.turns.cut();
    }

    fn beginning(began: Instant) -> Arc<Admission> {
        let (open, closed, turns) = Default::default();
        Arc::new(Admission { began, open, closed, turns })
    }

    fn micros(&self, at: Instant) -> u64 {
        at.saturating_duration_since(self.began).as_micros() as u64
    }
}

fn most_closing(limits: Limits) -> usize {
    (limits.total / CLOSING_OF).clamp(LEAST_CLOSING, MAX_CLOSING)
}

/// The connection that would be missed least, with its use and the time since when it waits.
fn first_to_close(seats: &[Arc<Seat>], now: u64) -> Option<(Use, u64, Arc<Seat>)> {
    let ranked = seats.iter().map(|seat| (seat.usage(now), seat));
    let ((usage, since), seat) = ranked.min_by_key(|(rank, _)| *rank)?;
    Some((usage, since, Arc::clone(seat)))
}

impl Open {
    /// The connection to close for a client that has `count`: of equally useful ones, that of the client with the most.
    /// `None` if all are busy and no client has many more.
    fn first_to_close(&self, count: usize, now: u64) -> Option<(ClientId, Arc<Seat>)> {
        let candidates = self.clients.iter().filter_map(|(client, seats)| {
            let (usage, since, seat) = first_to_close(seats, now)?;
            let most = seats.len();
            (usage != Use::Busy || most > count + 1).then_some(((usage, Reverse(most), since), *client, seat))
        });
        candidates.min_by_key(|(rank, ..)| *rank).map(|(_, client, seat)| (client, seat))
    }

    /// Removes a connection. Returns whether it was known.
    fn remove(&mut self, client: ClientId, seat: &Arc<Seat>) -> bool {
        let Some(seats) = self.clients.get_mut(&client) else { return false };
        let Some(at) = seats.iter().position(|other| Arc::ptr_eq(other, seat)) else { return false };
        seats.swap_remove(at);
        self.total -= 1;
        if seats.is_empty() {
            self.clients.remove(&client);
        }
        true
    }
}

impl Seat {
    /// The use of the connection, and since when it waits.
    fn usage(&self, now: u64) -> (Use, u64) {
        let state = self.waits_since.load(Ordering::Relaxed);
        let (since, is_unread) = (state >> 1, state & 1 == 1);
        if is_unread && now.saturating_sub(since) >= UNREAD_TIME.as_micros() as u64 {
            (Use::Unread, since)
        } else if self.answering.load(Ordering::Relaxed) > 0 {
            (Use::Busy, since)
        } else {
            (Use::Idle, since)
        }
    }

    fn set_waiting(&self, since: Instant, is_unread: bool) {
        let since = since.saturating_duration_since(self.began).as_micros() as u64;
        self.waits_since.store(since << 1 | u64::from(is_unread), Ordering::Relaxed);
    }
}

impl Admitted {
    /// Cancelled when the connection must end.
    pub fn stop(&self) -> &CancellationToken {
        &self.seat.stop
    }

    /// Whether the connection must end because another one has its place.
    pub fn is_replaced(&self) -> bool {
        self.seat.is_replaced.load(Ordering::Relaxed)
    }

    /// Waits until another connection has the place of this one.
    pub async fn replaced(&self) {
        self.seat.stop.cancelled().await;
        if !self.is_replaced() {
            pending().await
        }
    }

    /// The client has been able to ask since this time.
    pub fn set_idle(&self, since: Instant) {
        self.seat.set_waiting(since, false);
    }

    /// The client has not read its answers since this time.
    pub fn set_unread(&self, since: Instant) {
        self.seat.set_waiting(since, true);
    }

    /// Notes that a request is being answered.
    pub fn answering(&self) -> Answering {
        self.seat.answering.fetch_add(1, Ordering::Relaxed);
        Answering(Arc::clone(&self.seat))
    }

    /// The task for work on this connection, see [`Admission::task`].
    pub fn task(&self) -> ClientTask {
        self.admission.task(self.client)
    }
}

impl Drop for Answering {
    fn drop(&mut self) {
        if self.0.answering.fetch_sub(1, Ordering::Relaxed) == 1 {
            self.0.set_waiting(Instant::now(), false);
        }
    }
}

impl Drop for Admitted {
    fn drop(&mut self) {
        let mut open = self.admission.open.lock();
        if !open.remove(self.client, &self.seat) {
            open.closing -= 1;
            open.closing_at_once -= usize::from(self.seat.ends_at_once.load(Ordering::Relaxed));
            self.admission.closed.notify_waiters();
        }
    }
}

#[cfg(test)]
mod tests;
