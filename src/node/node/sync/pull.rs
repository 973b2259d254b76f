//! Fetches what this node lacks from a peer, step by step: see [`super::sessions`].

use std::net::SocketAddr;
use std::time::Duration;

use grapevine_replication::{Changed, IncarnationId, StateError, Summary};

use super::Synchronisation;
use super::sessions::{RequestResult, Session, SessionStep};
use super::transfers::Partial;
use crate::node::state::{NodeState, SMALL_CLUSTER};
use crate::node::wire::{self, Pulled, Request, Response};
use crate::node::{Effect, RequestId, Severity};

/// The most chunks of a state that this node accepts: some gigabytes.
const MAX_CHUNKS: u32 = 1 << 14;
/// The most incarnations in one request, so that thousands of small zones take few round trips.
const MAX_WANTS: usize = 256;
/// The number of chunks requested at once, so that the peer makes the next ones while this node applies one.
const CHUNKS_AT_ONCE: usize = 3;
/// The least time between two requests for a whole roster in a large cluster. Otherwise each new member would be sent
/// many, and changes in between are gossiped anyway.
const ROSTER_AGAIN: Duration = Duration::from_secs(5);
/// The same in a small cluster, for rosters that differ without a new member.
const SMALL_ROSTER_AGAIN: Duration = Duration::from_millis(500);

impl Synchronisation {
    /// Begins a session with a member, or notes that one is wanted.
    pub(in crate::node) fn ask(&mut self, state: &mut NodeState, peer: SocketAddr) {
        self.begin(state, peer, Session::default());
    }

    /// The same for a member whose client waits for this node. A request from a short partition, in which nobody was declared down,
    /// would block all sessions with the member until it times out.
    pub(in crate::node) fn ask_urgently(&mut self, state: &mut NodeState, peer: SocketAddr) {
        let is_retry = self.sessions.cancel_stalled(peer, state.out.now().mono).is_some();
        self.begin(state, peer, Session { is_retry, ..Session::default() });
    }

    fn begin(&mut self, state: &mut NodeState, peer: SocketAddr, session: Session) {
        if !self.sessions.admit(peer) {
            return;
        }
        let (now, known) = (state.out.now().mono, self.peers.entry(peer));
        known.asked = Some(now);
        let is_roster_wanted = known.is_roster_wanted;
        let is_small = state.membership.alive_count() <= SMALL_CLUSTER;
        let recently = self.sessions.roster_asked.is_some_and(|at| now < at + ROSTER_AGAIN);
        if is_roster_wanted && (is_small || !recently) {
            self.sessions.roster_asked = Some(now);
            let request = Request::Members(Box::new(state.swim.read(|membership| membership.digest())));
            self.go_on(state, peer, session, SessionStep::Roster, request);
        } else {
            self.ask_for_summaries(state, peer, session);
        }
    }

    /// Fetches the differences from a member with another roster, unless this node has just done that.
    pub(super) fn compare_rosters(&mut self, state: &mut NodeState, peer: SocketAddr) {
        let pause = if state.membership.alive_count() <= SMALL_CLUSTER { SMALL_ROSTER_AGAIN } else { ROSTER_AGAIN };
        if self.sessions.roster_asked.is_none_or(|at| at + pause <= state.out.now().mono) {
            self.peers.entry(peer).is_roster_wanted = true;
            self.ask(state, peer);
        }
    }

    fn ask_for_summaries(&mut self, state: &mut NodeState, peer: SocketAddr, session: Session) {
        let root = state.replica.root();
        self.go_on(state, peer, session, SessionStep::Summaries, Request::Summaries { root });
    }

    /// Sends the next request of a session.
    fn go_on(
        &mut self,
        state: &mut NodeState,
        to: SocketAddr,
        mut session: Session,
        step: SessionStep,
        request: Request,
    ) {
        let id = state.next_request();
        (session.request, session.sent) = (id, state.out.now().mono);
        session.ahead.clear();
        session.step = step;
        self.sessions.put(to, session);
        state.out.push(Effect::SendRequest { id, to, payload: wire::encode(&request) });
    }

    /// Handles the response to a request of a session, or its failure.
    pub(in crate::node) fn on_response(&mut self, state: &mut NodeState, id: RequestId, result: RequestResult) {
        let Some(result) = self.sessions.set_aside(id, result) else { return };
        let Some((peer, session)) = self.sessions.take(id) else { return };
        match result.map(|bytes| wire::decode::<Response>(&bytes)) {
            Ok(Ok(response)) => {
                self.note_contact(state);
                self.step(state, peer, session, response);
            }
            Ok(Err(error)) => state.not_understood(peer, &error),
            Err(error) => {
                self.note_failure(&session.step, &error);
                self.peers.entry(peer).asked = None;
                self.keep_partial(session);
            }
        }
        if let Some(next) = self.sessions.next_waiting() {
            self.ask(state, next);
        }
    }

    /// Keeps the chunks of an interrupted session, so that the next one resumes the transfer.
    pub(super) fn keep_partial(&mut self, session: Session) {
        if let SessionStep::Chunks(partial @ Partial { is_repair: false, .. }) = session.step {
            self.partials.put(partial);
        }
    }

    fn step(&mut self, state: &mut NodeState, peer: SocketAddr, mut session: Session, response: Response) {
        match (std::mem::take(&mut session.step), response) {
            (SessionStep::Roster, Response::Members(entries)) => {
                self.peers.entry(peer).is_roster_wanted = false;
                if state.with_membership(|membership, now, out| membership.import(entries, now, out)).is_err() {
                    state.out.push(Effect::Malformed);
                }
                self.ask_for_summaries(state, peer, session);
            }
            (SessionStep::Summaries, Response::Same { served, initialised }) => {
                session.initialised = initialised;
                self.peers.note(peer, served, initialised, &state.recent_roots);
                self.finish(state, peer, session);
            }
            (SessionStep::Summaries, Response::Summaries { served, initialised, zones, unserved }) => {
                self.peers.note(peer, served, initialised, &state.recent_roots);
                self.peers.note_zones(peer, &zones, &unserved);
                session.initialised = initialised;
                zones.iter().for_each(|theirs| state.compare_version(theirs.incarnation, &theirs.version));
                session.theirs = zones;
                self.pull_next(state, peer, session);
            }
            (SessionStep::Pull(wants), Response::Pulled(given)) => self.take_in(state, peer, session, wants, given),
            (SessionStep::Repair(incarnation), Response::Pulled(given)) => {
                if let Some(Pulled::State { transfer, chunks, first, .. }) = given.into_iter().next() {
                    match Partial::new(incarnation, transfer, chunks, first, Vec::new()) {
                        Ok(mut partial) => {
                            partial.is_repair = true;
                            self.next_chunk(state, peer, session, partial);
                        }
                        Err(error) => state.refuse_state(peer, &error),
                    }
                }
            }
            (SessionStep::Chunks(mut partial), Response::Chunk(chunk)) => match partial.push(chunk) {
                Ok(()) => self.next_chunk(state, peer, session, partial),
                Err(error) => state.refuse_state(peer, &error),
            },
            // The peer does not keep this state any more: begin anew.
            (SessionStep::Chunks(Partial { incarnation, is_repair: false, .. }), Response::Gone) => {
                self.pull(state, peer, session, vec![incarnation])
            }
            // The peer has deleted the zone, or sent an unexpected response. The next session begins anew.
            _ => {}
        }
    }

    /// Applies the batches and states of the first incarnations that were requested, as one change, and requests the
    /// others.
    fn take_in(
        &mut self,
        state: &mut NodeState,
        peer: SocketAddr,
        mut session: Session,
        wants: Vec<IncarnationId>,
        given: Vec<Pulled>,
    ) {
        if given.iter().all(|given| matches!(given, Pulled::Log(_))) {
            // Asking again would never end.
            return;
        }
        let (mut wants, mut changed, mut points) = (wants.into_iter(), Changed::default(), Vec::new());
        let (mut unfinished, mut log) = (None, Vec::new());
        for given in given {
            let Some(&incarnation) = wants.as_slice().first() else { break };
            let served = match given {
                Pulled::Log(batches) => {
                    log = batches;
                    continue;
                }
                Pulled::Gone => Vec::new(),
                Pulled::Batches { batches, points } => {
                    batches.iter().for_each(|batch| changed.append(state.ingest(batch, None)));
                    points
                }
                Pulled::State { transfer, chunks, first, points } => {
                    match Partial::new(incarnation, transfer, chunks, first, std::mem::take(&mut log)) {
                        Ok(partial) if !partial.is_whole() => unfinished = Some(partial),
                        Ok(partial) => match partial.finish() {
                            Ok(whole) => changed.append(state.replica.merge(whole)),
                            Err(error) => state.refuse_state(peer, &error),
                        },
                        Err(error) => state.refuse_state(peer, &error),
                    }
                    points
                }
            };
            wants.next();
            points.extend(served.into_iter().map(|(serial, version)| (incarnation, serial, version)));
        }
        // If something is still missing, the next session asks for it.
        state.changes.push_back((Changed { incomplete: false, ..changed }, Some(peer)));
        for (incarnation, serial, version) in points {
            state.note_point(incarnation, serial, version);
        }
        wants.rev().for_each(|incarnation| session.todo.push_front(incarnation));
        match unfinished {
            Some(partial) => self.next_chunk(state, peer, session, partial),
            None => self.pull_next(state, peer, session),
        }
    }

    fn next_chunk(&mut self, state: &mut NodeState, peer: SocketAddr, mut session: Session, partial: Partial) {
        let Partial { incarnation, is_repair, .. } = partial;
        if partial.count > MAX_CHUNKS {
            let message = format!("member at {peer} offers a zone in {} chunks: too many", partial.count);
            return state.out.report_once(Severity::Error, message);
        }
        if !partial.is_whole() && !is_repair && !state.accepts(incarnation) {
            self.partials.put(partial);
            session.todo.push_front(incarnation);
            return self.pull_next(state, peer, session);
        }
        if !partial.is_whole() {
            return self.await_chunk(state, peer, session, partial);
        }
        match partial.finish() {
            Ok(whole) => {
                let changed =
                    if is_repair { state.replica.repair(whole.state().clone()) } else { state.replica.merge(whole) };
                state.changes.push_back((changed, Some(peer)));
                self.pull_next(state, peer, session);
            }
            Err(error) => state.refuse_state(peer, &error),
        }
    }

    /// Waits for the next chunk of a state, and requests those after it.
    fn await_chunk(&mut self, state: &mut NodeState, peer: SocketAddr, mut session: Session, partial: Partial) {
        for index in partial.state.seen() + session.ahead.len() as u32..partial.count {
            if session.ahead.len() == CHUNKS_AT_ONCE {
                break;
            }
            let id = state.next_request();
            session.ahead.push_back((id, None));
            let payload = wire::encode(&Request::Chunk { transfer: partial.transfer, index });
            state.out.push(Effect::SendRequest { id, to: peer, payload });
        }
        let Some((id, early)) = session.ahead.pop_front() else { return };
        session.request = id;
        session.step = SessionStep::Chunks(partial);
        self.sessions.put(peer, session);
        if let Some(result) = early {
            self.on_response(state, id, result);
        }
    }

    fn pull(&mut self, state: &mut NodeState, peer: SocketAddr, session: Session, wants: Vec<IncarnationId>) {
        let have = |incarnation: &IncarnationId| {
            let zone = state.replica.get(*incarnation);
            (*incarnation, zone.map_or_default(|zone| zone.state().version().clone()))
        };
        let request = Request::Pull(wants.iter().map(have).collect());
        self.go_on(state, peer, session, SessionStep::Pull(wants), request);
    }

    /// Requests the next incarnations in which the peer is ahead: the metazone first, then the zones that it lists.
    fn pull_next(&mut self, state: &mut NodeState, peer: SocketAddr, mut session: Session) {
        if !state.bootstrap.is_done() && !session.initialised {
            // Neither node has zones that the other could use.
            return;
        }
        loop {
            let left = session.todo.len();
            session.todo.retain(|incarnation| state.accepts(*incarnation));
            if session.todo.len() < left {
                // More would only fill memory. Another session fetches it when the disk has caught up.
                self.postponed.insert(peer);
                session.is_partial |= state.durability.is_full();
            }
            if let Some(&incarnation) = session.todo.front() {
                if let Some(partial) = self.partials.take(incarnation) {
                    session.todo.pop_front();
                    return self.next_chunk(state, peer, session, partial);
                }
                let begun = session.todo.iter().position(|incarnation| self.partials.has(*incarnation));
                let count = begun.unwrap_or(session.todo.len()).min(MAX_WANTS);
                let wants = session.todo.drain(..count).collect();
                return self.pull(state, peer, session, wants);
            }
            if session.compared {
                return self.finish(state, peer, session);
            }
            let metazone = state.replica.metazone_id();
            let behind: Vec<&Summary> = session.theirs.iter().filter(|theirs| state.is_behind(theirs)).collect();
            if behind.iter().any(|theirs| theirs.incarnation == metazone) {
                if !state.accepts(metazone) {
                    self.postponed.insert(peer);
                    return;
                }
                session.todo.push_back(metazone);
                continue;
            }
            session.todo = behind
                .iter()
                .map(|theirs| theirs.incarnation)
                .filter(|incarnation| state.replica.wants(*incarnation))
                .collect();
            session.compared = true;
            session.repairs = self.diverged_from(state, &session.theirs);
        }
    }

    fn finish(&mut self, state: &mut NodeState, peer: SocketAddr, mut session: Session) {
        if session.is_partial {
            return;
        }
        if let Some(incarnation) = session.repairs.pop_front() {
            return self.go_on(state, peer, session, SessionStep::Repair(incarnation), Request::State { incarnation });
        }
        // The member may have lost the edit with its store.
        self.lag.take_if(|lag| lag.member == peer);
        if session.initialised && !std::mem::replace(&mut self.is_synced, true) {
            // A new node has lined up all members, in case only one of them has the cluster's zones.
            for skipped in self.sessions.shorten_queue(SMALL_CLUSTER) {
                self.peers.entry(skipped).is_roster_wanted = false;
            }
        }
        state.has_rejoined();
    }
}

impl NodeState {
    fn is_behind(&self, theirs: &Summary) -> bool {
        self.replica.get(theirs.incarnation).is_none_or(|mine| !mine.state().version().includes(&theirs.version))
    }

    fn refuse_state(&mut self, peer: SocketAddr, error: &StateError) {
        let message = format!("member at {peer} sent a zone that this node does not accept: {error}");
        self.out.report_once(Severity::Error, message);
    }
}
