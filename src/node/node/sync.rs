//! Synchronisation: members tell each other of new edits at once, and compare their zones regularly in case a message
//! was lost.
//!
//! [`push`] sends new batches and announces versions, [`pull`] runs the sessions in which this node fetches what it
//! lacks, and [`answers`] is the other side of such sessions. [`census`] tells all members who serves a version.

mod answers;
mod census;
mod lag;
pub(super) mod peers;
mod pull;
mod push;
mod repair;
mod sessions;
mod tally;
mod transfers;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rand::RngExt;

use self::lag::Lag;
pub(super) use self::peers::Peers;
use grapevine_dns::zone::{Name, served_serial};
use grapevine_replication::{Changed, DepsBase, IncarnationId, VersionHash};

use self::push::Point;
use self::sessions::Sessions;
use self::transfers::{Partials, Transfers};
use super::outbox::Timer;
use super::state::{NodeState, SMALL_CLUSTER};
use super::wire::{Enclosed, Gossip, ShortBatch};
use super::{Effect, Severity};

/// How often zones are compared with a random member's. Pushed edits may get lost; this finds them.
const ANTI_ENTROPY: Duration = Duration::from_secs(1);
/// The least time between two sessions with a peer whose digest differs. While edits come in, digests differ all the
/// time.
const ASK_AGAIN: Duration = Duration::from_millis(250);

/// The known state of the peers' zones, and the transfers in progress.
#[derive(Debug, Default)]
pub(super) struct Synchronisation {
    peers: Peers,
    sessions: Sessions,
    /// States that peers are fetching from this node.
    transfers: Transfers,
    /// Parts of states that this node was fetching when the transfer was interrupted.
    partials: Partials,
    /// While [`Timer::Announce`] is armed, the number of publications when it was armed.
    announcing: Option<u64>,
    /// The number of publications at the last announcement.
    announced: u64,
    /// Members to announce to before any hears of this node again. The last is the next.
    to_announce: Vec<SocketAddr>,
    /// Versions published since the last announcement.
    points: Vec<Point>,
    /// The latest one, which the census often repeats for members that differ.
    last_point: Option<Point>,
    lag: Option<Lag>,
    /// Whether [`Timer::Census`] is armed.
    is_census_due: bool,
    /// When a member was last heard.
    last_contact: Duration,
    /// Whether this node has compared its zones with a member's since it started.
    is_synced: bool,
    /// Members with edits that this node could not accept, because too much waited for its disk.
    postponed: BTreeSet<SocketAddr>,
}

impl Synchronisation {
    pub(super) fn new(now: Duration) -> Synchronisation {
        Synchronisation { last_contact: now, ..Synchronisation::default() }
    }

    pub(super) fn peers(&self) -> &Peers {
        &self.peers
    }

    /// Whether this node has compared its zones with a member's since it started.
    pub(super) fn is_synced(&self) -> bool {
        self.is_synced
    }

    /// The number of states that are kept for peers.
    #[cfg(test)]
    pub(super) fn kept_states(&self) -> usize {
        self.transfers.len()
    }

    /// When a member was last heard, by the monotonic clock.
    pub(super) fn last_contact(&self) -> Duration {
        self.last_contact
    }

    /// A message of a member has arrived.
    pub(super) fn note_contact(&mut self, state: &NodeState) {
        self.last_contact = state.out.now().mono;
    }

    /// Begins the regular comparisons, at a random moment so that nodes started together do not keep step.
    pub(super) fn start(&mut self, state: &mut NodeState) {
        let first = ANTI_ENTROPY.mul_f64(state.rng.random::<f64>());
        state.out.arm(first, Timer::AntiEntropy);
    }

    /// A member has joined or returned. All members of a small cluster compare zones with it, some of a large one, and
    /// every node that waits for a cluster.
    pub(super) fn on_up(&mut self, state: &mut NodeState, addr: SocketAddr) {
        self.on_gone(addr);
        // A request from before a crash or a partition would block all sessions with the member until it times out.
        if let Some(session) = self.sessions.cancel(addr) {
            self.keep_partial(session);
        }
        let alive = state.membership.alive_count();
        if alive <= SMALL_CLUSTER || !state.bootstrap.is_done() || state.rng.random_range(0..alive) < SMALL_CLUSTER {
            self.peers.entry(addr).is_roster_wanted = true;
            self.ask(state, addr);
        }
    }

    /// A member is down or has left.
    pub(super) fn on_gone(&mut self, addr: SocketAddr) {
        self.peers.forget(addr);
    }

    /// This node has left the cluster.
    pub(super) fn forget_peers(&mut self) {
        self.peers = Peers::default();
    }

    /// Handles a datagram with new batches or an announcement.
    pub(super) fn on_gossip(&mut self, state: &mut NodeState, gossip: Gossip, short: Vec<ShortBatch>) {
        let from = gossip.from;
        if !state.is_member(from) {
            // SWIM has to admit the sender first. Anti-entropy then brings these edits.
            return;
        }
        self.peers.note(from, gossip.root, gossip.initialised, &state.recent_roots);
        state.compare_actor(gossip.actor);
        if state.bootstrap.is_done() {
            let whole = gossip.batches.into_iter().map(|batch| (batch, None));
            let batches = whole.chain(short.into_iter().map(|short| (short.batch, Some(short.base))));
            let (accepted, refused): (Vec<_>, Vec<_>) =
                batches.partition(|(batch, _)| state.accepts(batch.incarnation));
            if !accepted.is_empty() {
                let mut changed = Changed::default();
                accepted.iter().for_each(|(batch, base)| changed.append(state.ingest(batch, *base)));
                state.changes.push_back((changed, Some(from)));
            }
            if !refused.is_empty() {
                self.postponed.insert(from);
            }
            for point @ (incarnation, serial, version) in gossip.points {
                state.note_point(incarnation, serial, version);
                self.expect(state, from, point);
            }
        }
        let now = state.out.now().mono;
        // A member that is behind has nothing new. It asks for the missing edits itself.
        let is_behind = self.is_synced && state.recent_roots.find(gossip.root).is_some();
        let recently = self.peers.get(from).and_then(|peer| peer.asked).is_some_and(|at| now < at + ASK_AGAIN);
        let has_founded = gossip.initialised && !state.bootstrap.is_done();
        // A new member imports its files just after the first comparison.
        let is_new = state.membership.roster().get(from).is_some_and(|it| now < it.since + ANTI_ENTROPY);
        let lacks_zone = || state.replica.metazone().members().any(|it| state.replica.get(it.incarnation).is_none());
        let is_due = !is_behind && (!recently || is_new && lacks_zone());
        // With `ask`, equal roots mean nothing: the member sends its root before it serves the new edits.
        if gossip.ask || has_founded || is_due && gossip.root != state.replica.root() {
            self.ask(state, from);
        }
    }

    /// Fetches the edits that this node could not accept before.
    pub(super) fn fetch_postponed(&mut self, state: &mut NodeState) {
        for peer in std::mem::take(&mut self.postponed) {
            self.ask(state, peer);
        }
    }

    /// Compares zones with a random member, and announces this node's version.
    pub(super) fn on_anti_entropy_timer(&mut self, state: &mut NodeState) {
        state.save_peers();
        self.transfers.expire(&state.replica, state.out.now().mono);
        self.partials.expire(&state.replica);
        for peer in state.membership.roster().sample(&mut state.rng, 1) {
            self.ask(state, peer);
        }
        if self.announced != state.durability.publications() {
            self.announce(state);
        }
        self.send_census_in_turn(state);
        if state.bootstrap.is_done() && state.replica.is_unsettled() {
            let changed = state.replica.review();
            state.changes.push_back((changed, None));
        }
        let next = ANTI_ENTROPY.mul_f64(0.8 + 0.4 * state.rng.random::<f64>());
        state.out.arm(next, Timer::AntiEntropy);
    }
}

impl NodeState {
    /// Applies a batch that a member sent. One that cannot be applied is kept out for good. `base` is there if the batch has
    /// shortened dependencies.
    fn ingest(&mut self, batch: &Enclosed, base: Option<DepsBase>) -> Changed {
        match batch.open() {
            Ok(mut batch) => {
                if let Some(base) = base {
                    let zone = self.replica.get(batch.incarnation);
                    let Some(deps) = zone.and_then(|zone| zone.restore_deps(base, &batch.deps)) else {
                        let is_known = zone.is_some_and(|zone| zone.state().version().contains(batch.dot));
                        return Changed { incomplete: !is_known, ..Changed::default() };
                    };
                    batch.deps = deps;
                }
                self.compare_batch(&batch);
                self.replica.ingest(Arc::new(batch))
            }
            Err(reason) => {
                self.out.push(Effect::Malformed);
                let alarm = self.replica.quarantine(batch.incarnation, batch.dot, &reason.to_string());
                Changed { alarms: alarm.into_iter().collect(), ..Changed::default() }
            }
        }
    }

    /// Notes the version that a member has served under a serial.
    fn note_point(&mut self, incarnation: IncarnationId, serial: u64, version: VersionHash) {
        if let Some(zone) = self.replica.note_point(incarnation, serial, version) {
            self.report_ambiguous(zone, serial);
        }
    }

    /// Reports that a serial has stood for two contents.
    pub(super) fn report_ambiguous(&mut self, zone: Name, serial: u64) {
        let serial = served_serial(serial);
        let message = format!(
            "zone {zone}: during concurrent edits, nodes served different contents with the same serial; all now serve \
             both edits under a higher serial"
        );
        self.out.report_once(Severity::Info, message);
        self.out.push(Effect::Ambiguous { zone, serial });
    }
}
