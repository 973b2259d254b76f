//! Answers that wait until an edit is on the disks of enough members.
//!
//! The node that took the edit asks all live members. A member replies when it has stored that version of the zone, now
//! or later. Members that have not replied are asked again, and then also fetch what they lack. A version that does not fit a
//! datagram is sent in parts, and a member counts once it has confirmed all of them.
//!
//! A member that has made a concurrent statement names it in its reply, which counts once that edit has arrived here. So both
//! clients learn of a conflict, in whatever order the datagrams arrive.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::zone::metazone_name;
use grapevine_membership::swim::MemberState;
use grapevine_replication::{Dot, IncarnationId, Stated, VersionVector, ZoneReplica};

use super::{Edits, Timer};
use crate::node::state::NodeState;
use crate::node::wait::{Spread, Wait, WaitFor};
use crate::node::wire::{self, Confirmation};
use crate::node::{Applied, Detail, Effect, Ticket};

/// The pause before members that have not replied are asked again: some round trips, and a write on a busy disk.
const ASK_AGAIN: Duration = Duration::from_millis(200);
/// With this repetition, the paths to the members without a reply are tested: they may drop datagrams.
const TEST_PATHS_AT: u32 = 3;
/// The most replies that a node owes. Beyond it the oldest are forgotten, and asked for again.
const MAX_OWED: usize = 1024;
/// The most actors in one request, so that it fits a datagram. Only an edit that changes nothing waits for more than one.
const MAX_ACTORS: usize = 32;
/// The cluster level from which all members understand [`Confirmation::KeptBeside`].
const RIVALS_LEVEL: u8 = 9;

/// A client that waits for its edit to spread.
#[derive(Debug)]
struct Watch {
    ticket: Ticket,
    applied: Applied,
    incarnation: IncarnationId,
    /// The parts of the version. Their requests have consecutive ids, which begin with the id of the watch.
    parts: Vec<VersionVector>,
    stated: Stated,
    wait: WaitFor,
    deadline: Duration,
    /// The replies so far: the member and the index of the part.
    stored: BTreeSet<(SocketAddr, usize)>,
    /// The replies that count once the member's concurrent edit has arrived.
    awaited: BTreeMap<(SocketAddr, usize), Dot>,
    repetitions: u32,
}

impl Watch {
    /// The indexes of the parts that a member has not confirmed.
    fn missing_at(&self, member: SocketAddr) -> impl Iterator<Item = usize> {
        (0..self.parts.len()).filter(move |part| !self.stored.contains(&(member, *part)))
    }
}

/// A reply that this node owes a member until it has stored the version.
#[derive(Debug)]
struct PendingReply {
    to: SocketAddr,
    id: u64,
    incarnation: IncarnationId,
    version: VersionVector,
}

/// The clients that wait here, and the replies that this node owes.
#[derive(Debug, Default)]
pub(super) struct Confirmations {
    watches: BTreeMap<u64, Watch>,
    owed: VecDeque<PendingReply>,
    next_id: Option<u64>,
}

impl Edits {
    /// Answers a command when enough members have stored this version, or when the time is up.
    pub(super) fn wait_for_members(
        &mut self,
        state: &mut NodeState,
        ticket: Ticket,
        applied: Applied,
        ((incarnation, version), stated): ((IncarnationId, VersionVector), Stated),
        wait: Wait,
    ) {
        let parts = split(&version);
        // Ids begin at random, so that a late reply to an earlier process of this node does not count. They begin in the lower
        // half of the range, and so never wrap around.
        let id = self.confirmations.next_id.unwrap_or_else(|| rand::RngExt::random::<u64>(&mut state.rng) / 2);
        self.confirmations.next_id = Some(id + parts.len() as u64);
        let deadline = state.out.now().mono + wait.timeout;
        let (stored, awaited) = Default::default();
        let watch = Watch {
            ticket,
            applied,
            incarnation,
            parts,
            stated,
            wait: wait.level,
            deadline,
            stored,
            awaited,
            repetitions: 0,
        };
        self.ask_members(state, id, &watch, false);
        self.confirmations.watches.insert(id, watch);
        state.out.arm(ASK_AGAIN.min(wait.timeout), Timer::Confirm(id));
        self.review(state, id, false);
    }

    /// Asks the members that have not replied yet.
    fn ask_members(&self, state: &mut NodeState, id: u64, watch: &Watch, again: bool) {
        let (from, incarnation) = (state.config.gossip, watch.incarnation);
        let ask = |(version, id)| Confirmation::Ask { from, id, incarnation, version, again };
        let questions = watch.parts.iter().cloned().zip(id..).map(ask);
        let payloads: Vec<Vec<u8>> = questions.map(|question| wire::confirmation_datagram(&question)).collect();
        for to in state.alive() {
            watch.missing_at(to).for_each(|part| state.out.send(to, payloads[part].clone()));
        }
    }

    /// Handles a request or a reply. Returns a member to compare zones with, because this node lacks an edit of it.
    pub(in crate::node) fn on_confirmation(
        &mut self,
        state: &mut NodeState,
        message: Confirmation,
    ) -> Option<SocketAddr> {
        let (Confirmation::Ask { from, .. } | Confirmation::Kept { from, .. } | Confirmation::KeptBeside { from, .. }) =
            message;
        if !state.is_member(from) {
            return None;
        }
        match message {
            Confirmation::Ask { id, incarnation, version, again, .. } => {
                let is_same = |owed: &PendingReply| (owed.to, owed.id) == (from, id);
                let owed = &mut self.confirmations.owed;
                if owed.len() >= MAX_OWED {
                    owed.pop_front();
                }
                owed.retain(|owed| !is_same(owed));
                owed.push_back(PendingReply { to: from, id, incarnation, version });
                self.reply_to_members(state);
                (again && self.confirmations.owed.iter().any(is_same)).then_some(from)
            }
            Confirmation::Kept { id, .. } => self.on_reply(state, from, id, None),
            Confirmation::KeptBeside { id, rival, .. } => self.on_reply(state, from, id, Some(rival)),
        }
    }

    /// Returns the member if it has replied before, and its concurrent edit is still missing.
    fn on_reply(&mut self, state: &mut NodeState, from: SocketAddr, id: u64, rival: Option<Dot>) -> Option<SocketAddr> {
        let (&first, watch) = self.confirmations.watches.range_mut(..=id).next_back()?;
        let reply = (from, usize::try_from(id - first).ok().filter(|part| *part < watch.parts.len())?);
        match rival {
            _ if watch.awaited.contains_key(&reply) => return Some(from),
            Some(rival) => drop(watch.awaited.insert(reply, rival)),
            None => drop(watch.stored.insert(reply)),
        }
        self.review(state, first, false);
        None
    }

    /// Answers the clients that have waited only for concurrent edits, if these have arrived.
    pub(in crate::node) fn review_rivals(&mut self, state: &mut NodeState) {
        let watches = self.confirmations.watches.iter().filter(|(_, watch)| !watch.awaited.is_empty());
        Vec::from_iter(watches.map(|(id, _)| *id)).into_iter().for_each(|id| self.review(state, id, false));
    }

    /// Replies to the members that wait for versions which this node has by now, as soon as they are on disk.
    pub(in crate::node) fn reply_to_members(&mut self, state: &mut NodeState) {
        if self.confirmations.owed.is_empty() {
            return;
        }
        let (replica, durability, from) = (&state.replica, &state.durability, state.config.gossip);
        let has = |owed: &PendingReply| {
            let zone = replica.get(owed.incarnation).map(|zone| zone.state());
            // A staged edit can be a rival.
            let is_settled = |zone| !durability.is_outdated(zone) && !replica.is_staged(zone);
            zone.is_some_and(|zone| zone.version().includes(&owed.version) && is_settled(zone.zone()))
        };
        let (ready, owed): (VecDeque<PendingReply>, _) =
            std::mem::take(&mut self.confirmations.owed).into_iter().partition(has);
        self.confirmations.owed = owed;
        for PendingReply { to, id, incarnation, version } in ready {
            let actor = state.facts.actor.filter(|_| state.level() >= RIVALS_LEVEL);
            let reply = match actor.and_then(|actor| state.replica.get(incarnation)?.possible_rival(actor, &version)) {
                Some(rival) => Confirmation::KeptBeside { from, id, rival },
                None => Confirmation::Kept { from, id },
            };
            let payload = wire::confirmation_datagram(&reply);
            let zone = state.name_of(incarnation);
            state.durability.answer(&zone, Effect::SendDatagram { to, payload }, &mut state.out);
        }
    }

    /// Asks again, or answers the client because its time is up.
    pub(in crate::node) fn on_confirm_timer(&mut self, state: &mut NodeState, id: u64) {
        let Some(deadline) = self.confirmations.watches.get(&id).map(|watch| watch.deadline) else { return };
        let left = deadline.saturating_sub(state.out.now().mono);
        self.review(state, id, left.is_zero());
        let Some(watch) = self.confirmations.watches.get_mut(&id) else { return };
        watch.repetitions += 1;
        let watch = &self.confirmations.watches[&id];
        self.ask_members(state, id, watch, true);
        if watch.repetitions == TEST_PATHS_AT {
            for member in state.alive().into_iter().filter(|member| watch.missing_at(*member).next().is_some()) {
                state.with_membership(|membership, now, out| membership.test_path(member, now, out));
            }
        }
        state.out.arm(ASK_AGAIN.min(left), Timer::Confirm(id));
    }

    /// Answers the clients that need not wait any more, because members came or went; if the node leaves, all of them.
    pub(in crate::node) fn review_waits(&mut self, state: &mut NodeState, is_leaving: bool) {
        let ids: Vec<u64> = self.confirmations.watches.keys().copied().collect();
        ids.into_iter().for_each(|id| self.review(state, id, is_leaving));
    }

    fn review(&mut self, state: &mut NodeState, id: u64, is_over: bool) {
        let Some(watch) = self.confirmations.watches.get_mut(&id) else { return };
        let zone = state.replica.get(watch.incarnation).filter(|_| !is_over);
        let counts = |_: &_, rival: &mut Dot| zone.is_none_or(|zone| zone.state().version().contains(*rival));
        watch.stored.extend(watch.awaited.extract_if(.., counts).map(|(reply, _)| reply));
        let live = 1 + state.membership.alive_count();
        let needed = match watch.wait {
            WaitFor::Local => 1,
            WaitFor::Quorum => live / 2 + 1,
            WaitFor::All => live,
        };
        if 1 + watch.stored.len() < needed && !is_over {
            return;
        }
        let lagging = state.membership.alive().filter(|member| watch.missing_at(member.addr).next().is_some());
        let lagging: Vec<String> = lagging.map(|member| member.name.clone()).collect();
        let seen = live - lagging.len();
        let reached = seen >= needed && (watch.wait == WaitFor::Local || !state.is_rejoining());
        if !reached && !is_over {
            return;
        }
        let down = state.membership.roster().iter().filter(|member| member.state == MemberState::Down).count();
        let Some(watch) = self.confirmations.watches.remove(&id) else { return };
        let detail = watch.applied.detail.as_deref().cloned().unwrap_or_default();
        let zone = state.replica.get(watch.incarnation);
        let rivals = zone.map_or_else(Vec::new, |zone| zone.rivals(&watch.stated));
        let is_overtaken = zone.is_some_and(|zone| state.is_overtaken(zone, detail.created));
        let spread = Some(Spread { reached, seen, live, down });
        let detail = Detail { spread, lagging, rivals, is_overtaken, ..detail };
        let applied = Applied { detail: Some(Arc::new(detail)), ..watch.applied };
        self.done_in(state, Some(watch.ticket), &state.name_of(watch.incarnation), Ok(applied));
    }
}

/// Divides a version into parts that fit a datagram. There is at least one.
fn split(version: &VersionVector) -> Vec<VersionVector> {
    let mut parts = vec![VersionVector::new(); version.iter().count().div_ceil(MAX_ACTORS).max(1)];
    for (index, (actor, seq)) in version.iter().enumerate() {
        parts[index / MAX_ACTORS].advance(Dot { actor, seq });
    }
    parts
}

impl NodeState {
    /// Whether another node stored the whole zone with other content while a client waited: it created the zone too, or has
    /// signed another version. Then there are several incarnations, until one of them is dropped.
    fn is_overtaken(&self, zone: &ZoneReplica, is_created: bool) -> bool {
        let (origin, incarnation) = (zone.state().zone(), zone.state().incarnation());
        let is_whole = is_created || zone.snapshot().is_signed();
        let is_served = self.replica.serving(origin).is_some_and(|zone| zone.state().incarnation() == incarnation);
        let is_metazone = *origin == metazone_name();
        !is_metazone && (!is_served || is_whole && self.replica.metazone().of(origin).count() > 1)
    }
}
