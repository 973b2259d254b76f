//! Keeps SWIM running while the driver is busy with a long step, or waits for a thread.
//!
//! Normally the driver reads all datagrams itself, which saves a thread switch for each. When it has not waited for events
//! for a whole period, this thread reads them: it handles membership with its timers, and queues the others for the
//! driver. Revocations cannot wait either, so it also sends and applies those.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::RecvTimeoutError;
use std::sync::{Arc, mpsc as std_mpsc};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use grapevine_configuration::access::Revocations;
use grapevine_dns::clock::Now;
use grapevine_node::inquiry::{AskError, Reply};
use grapevine_node::node::{Effect, Event, SharedMembership};
use tokio::sync::{mpsc, oneshot};

use super::network::Sockets;
use crate::ports::{OutgoingInquiry, Published};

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

/// The revocations that pass through this thread.
pub(super) struct UrgentWork {
    zones: Arc<Published>,
    /// Inquiries that the driver has got too. They are sent only while it is busy.
    outgoing: mpsc::Receiver<OutgoingInquiry>,
    asked: BTreeMap<u32, oneshot::Sender<Result<Reply, AskError>>>,
    last_number: u32,
    /// Revocations of members that are not applied yet, each with its confirmation.
    received: Vec<(Revocations, Effect)>,
}

impl UrgentWork {
    pub(super) fn new(zones: Arc<Published>, outgoing: mpsc::Receiver<OutgoingInquiry>) -> UrgentWork {
        UrgentWork { zones, outgoing, asked: BTreeMap::new(), last_number: 0, received: Vec::new() }
    }

    /// Takes a datagram about a revocation. Returns `false` for any other.
    fn receive(&mut self, membership: &SharedMembership, datagram: &[u8]) -> bool {
        if let Some((number, reply)) = SharedMembership::answer_in(datagram) {
            self.asked.remove(&number).map(|asked| asked.send(Ok(reply)));
            return true;
        }
        let revocations = membership.revocations_in(datagram).filter(|_| self.received.len() < MAX_DATAGRAMS);
        revocations.map(|revocations| self.received.push(revocations)).is_some()
    }

    /// Applies what was received, and returns the datagrams to send.
    fn advance(&mut self, membership: &SharedMembership, is_driver_busy: bool) -> Vec<Effect> {
        // The driver can be publishing for a long time, and probes must not wait for that.
        let applied = self.received.extract_if(.., |(revocations, _)| self.zones.try_revoke(revocations));
        let mut effects: Vec<Effect> = applied.map(|(_, confirmation)| confirmation).collect();
        self.asked.retain(|_, asked| !asked.is_closed());
        while let Ok((to, inquiry, reply)) = self.outgoing.try_recv() {
            if is_driver_busy && !reply.is_closed() {
                self.last_number = self.last_number.wrapping_add(1);
                effects.extend(membership.ask(to, self.last_number, inquiry));
                self.asked.insert(self.last_number, reply);
            }
        }
        effects
    }
}

impl MembershipThread {
    /// Starts the thread. `driver` receives the events for the core.
    pub(super) fn start(
        membership: SharedMembership,
        mut sockets: Sockets,
        mut urgent: UrgentWork,
        clock: impl Fn() -> Now + Send + 'static,
        driver: mpsc::Sender<Event>,
    ) -> io::Result<MembershipThread> {
        let (keeps_up, (stop, stopped)) = (Arc::new(AtomicBool::new(true)), std_mpsc::channel());
        let driver_keeps_up = Arc::clone(&keeps_up);
        let thread = thread::Builder::new().name("membership".to_owned()).spawn(move || {
            while stopped.recv_timeout(PERIOD) == Err(RecvTimeoutError::Timeout) {
                let is_busy = !driver_keeps_up.swap(false, Ordering::Relaxed);
                if is_busy {
                    take_turn(&membership, &mut sockets, &clock, &driver, &mut urgent);
                }
                urgent.advance(&membership, is_busy).into_iter().for_each(|effect| sockets.send(effect));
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
    sockets: &mut Sockets,
    clock: impl Fn() -> Now,
    driver: &mpsc::Sender<Event>,
    urgent: &mut UrgentWork,
) {
    let Sockets { datagrams, tunnel, .. } = sockets;
    let (mut effects, mut has_handled) = (Vec::new(), false);
    for _ in 0..MAX_DATAGRAMS {
        let received = tunnel.try_receive().map_or_else(|| datagrams.receive_without_runtime(), |it| Ok(Some(it)));
        let Ok(received) = received else { break };
        let Some((from, payload)) = received else { continue };
        match membership.receive(from, &payload, clock()) {
            Some(more) => {
                effects.extend(more);
                has_handled = true;
            }
            None if urgent.receive(membership, &payload) => {}
            None => drop(driver.try_send(Event::Datagram { from, payload })),
        }
    }
    effects.extend(membership.tick(clock()));
    if has_handled || !effects.is_empty() {
        // The core learns of changed members and timers in its next step. A full queue causes steps too.
        let _ = driver.try_send(Event::Tick);
    }
    effects.into_iter().for_each(|effect| sockets.send(effect));
}
