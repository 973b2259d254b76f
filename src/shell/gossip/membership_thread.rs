//! Keeps SWIM running while the driver is busy with a long step, or waits for a thread.
//!
//! Normally the driver reads all datagrams itself, which saves a thread switch for each. When it has not waited for events
//! for a whole period, this thread reads them: it handles membership with its timers, applies revocations, and queues the
//! other datagrams for the driver.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self as std_mpsc, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use tokio::sync::mpsc;

use super::datagram::Datagrams;
use crate::node::{Effect, Event, SharedMembership};
use crate::ports::Published;
use crate::vocabulary::{Now, Revocations};

/// A probe waits for two periods at most, which is less than its timeout.
const PERIOD: Duration = Duration::from_millis(100);

/// The most datagrams that are read in one period, and the most that wait for the driver. Further ones are dropped, as by a
/// full socket buffer.
pub(super) const MAX_DATAGRAMS: usize = 2048;

/// The thread. It ends when this is dropped.
pub(super) struct MembershipThread {
    keeps_up: Arc<AtomicBool>,
    running: Option<(std_mpsc::Sender<()>, JoinHandle<()>)>,
}

impl MembershipThread {
    /// Starts the thread. `driver` receives the events for the core.
    pub(super) fn start(
        membership: SharedMembership,
        mut datagrams: Datagrams,
        zones: Arc<Published>,
        clock: impl Fn() -> Now + Send + 'static,
        driver: mpsc::Sender<Event>,
    ) -> io::Result<MembershipThread> {
        let (keeps_up, (stop, stopped)) = (Arc::new(AtomicBool::new(true)), std_mpsc::channel());
        let driver_keeps_up = Arc::clone(&keeps_up);
        let thread = thread::Builder::new().name("membership".to_owned()).spawn(move || {
            let mut revocations = Vec::new();
            while stopped.recv_timeout(PERIOD) == Err(RecvTimeoutError::Timeout) {
                if !driver_keeps_up.swap(false, Ordering::Relaxed) {
                    take_turn(&membership, &mut datagrams, &clock, &driver, &mut revocations);
                }
                // The driver can be publishing for a long time, and probes must not wait for that.
                for (_, confirmation) in revocations.extract_if(.., |(revoked, _)| zones.try_revoke(revoked)) {
                    send(&mut datagrams, confirmation);
                }
            }
        })?;
        Ok(MembershipThread { keeps_up, running: Some((stop, thread)) })
    }

    /// Notes that the driver is about to wait for events.
    pub(super) fn note_progress(&self) {
        self.keeps_up.store(true, Ordering::Relaxed);
    }
}

impl Drop for MembershipThread {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.running.take() {
            drop(stop);
            // The panic handler has reported a panic.
            let _ = thread.join();
        }
    }
}

fn take_turn(
    membership: &SharedMembership,
    datagrams: &mut Datagrams,
    clock: impl Fn() -> Now,
    driver: &mpsc::Sender<Event>,
    revocations: &mut Vec<(Revocations, Effect)>,
) {
    let (mut effects, mut has_handled) = (Vec::new(), false);
    for _ in 0..MAX_DATAGRAMS {
        let Ok(received) = datagrams.receive_without_runtime() else { break };
        let Some((from, payload)) = received else { continue };
        match membership.receive(from, &payload, clock()) {
            Some(more) => {
                effects.extend(more);
                has_handled = true;
            }
            None => match membership.revocations_in(&payload).filter(|_| revocations.len() < MAX_DATAGRAMS) {
                Some(revoked) => revocations.push(revoked),
                None => drop(driver.try_send(Event::Datagram { from, payload })),
            },
        }
    }
    effects.extend(membership.tick(clock()));
    if has_handled || !effects.is_empty() {
        // The core learns of changed members and timers in its next step. A full queue causes steps too.
        let _ = driver.try_send(Event::Tick);
    }
    effects.into_iter().for_each(|effect| send(datagrams, effect));
}

fn send(datagrams: &mut Datagrams, effect: Effect) {
    match effect {
        Effect::SendDatagram { to, payload } => datagrams.send(to, &payload),
        _ => datagrams.count_malformed(),
    }
}
