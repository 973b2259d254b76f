//! Passes events to the parts of a node, and the results of one part to the others.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::system_tables::{DIGEST_LEVEL, LEVEL};
use grapevine_dns::clock::Now;
use grapevine_dns::zone::{Name, Zone, ZoneSet};
use grapevine_membership::readiness::{Readiness, ReadinessState};
use grapevine_membership::report::WriteFailure;
use grapevine_membership::swim::{Identity, MemberEventKind, Output};
use grapevine_replication::{Changed, Replica, StoredState, Write};

use super::authorship::{repeat_edits, repeat_in_metazone};
use super::bootstrap::CHECK_PERIOD;
use super::edits::Edits;
use super::inquiries::Inquiries;
use super::old_forms::ScannedVersions;
use super::outbox::Timer;
use super::shared_membership::deliver;
use super::state::NodeState;
use super::sync::Synchronisation;
use super::upkeep::TableUpkeep;
use super::versions::Versions;
use super::wire::{self, Datagram, Extension, Request, Response};
use super::{
    Applied, Command, Effect, Event, InboundId, NodeConfig, PersistId, RequestId, Severity, SharedMembership, Ticket,
};

/// The usual [`NodeConfig::waiting_bytes`]: some seconds of fast large edits.
pub const WAITING_BYTES: usize = 32 << 20;

/// The daemon without I/O. See the [module](super).
pub struct Node {
    pub(super) state: NodeState,
    pub(super) edits: Edits,
    upkeep: TableUpkeep,
    pub(super) scanned: ScannedVersions,
    pub(super) sync: Synchronisation,
    versions: Versions,
    inquiries: Inquiries,
    pub(super) readiness: Readiness,
    is_started: bool,
    /// The zones whose withdrawal of verdicts is not stored yet. Until it is, no member may fetch them.
    withdrawing: Vec<Name>,
    /// The inputs of the last review of the level.
    level_input: (bool, bool, u64, usize),
    /// The version of the metazone in the last [`Effect::UnstoredMetazone`].
    unstored_metazone: Option<[u8; 8]>,
}

impl Node {
    /// Creates a node from the contents of its store. The first event starts it.
    pub fn new(config: NodeConfig, saved: StoredState, now: Now) -> Node {
        Node {
            edits: Edits::new(&saved.file_baselines),
            state: NodeState::new(config, saved, now),
            upkeep: TableUpkeep::default(),
            scanned: Default::default(),
            sync: Synchronisation::new(now.mono),
            versions: Versions::default(),
            inquiries: Inquiries::default(),
            readiness: Readiness { state: ReadinessState::Joining, reason: None, is_alone: true },
            is_started: false,
            withdrawing: Vec::new(),
            level_input: Default::default(),
            unstored_metazone: None,
        }
    }

    /// Makes a node that has to join a cluster wait for [`Event::SettingsApplied`] before it is ready. Returns whether it has to.
    pub fn await_settings(&mut self) -> bool {
        self.state.bootstrap.await_settings()
    }

    /// Handles one event and returns the effects in order.
    pub fn handle(&mut self, event: Event, now: Now) -> Vec<Effect> {
        self.state.out.set_now(now);
        self.state.replica.set_clock(now.wall_ms);
        if !self.is_started {
            self.is_started = true;
            self.start();
        }
        // Another thread may have driven membership since the last step.
        self.state.follow_membership();
        self.pass_on();
        self.dispatch(event);
        self.pass_on();
        if self.state.swim.next_deadline().is_some_and(|due| due <= now.mono) {
            self.state.tick_membership();
            self.pass_on();
        }
        while let Some(timer) = self.state.out.next_due() {
            self.on_timer(timer);
            self.pass_on();
        }
        self.review_readiness();
        self.review_level_if_changed();
        self.sync.announce_soon(&mut self.state);
        self.report_unstored_metazone();
        let mut effects = self.state.out.take();
        self.state.swim.route(&mut effects, now);
        effects
    }

    /// The latest time for the next [`Event::Tick`], in [`Now::mono`].
    pub fn next_deadline(&self) -> Option<Duration> {
        self.state.out.next_deadline().into_iter().chain(self.state.swim.next_deadline()).min()
    }

    /// The handle with which another thread keeps membership running during a long step.
    pub fn membership(&self) -> SharedMembership {
        self.state.swim.clone()
    }

    /// The zones to serve. Some of them may not be on disk yet.
    pub fn served(&self) -> Arc<ZoneSet> {
        self.state.served()
    }

    /// The replicated state of all zones.
    pub fn replica(&self) -> &Replica {
        &self.state.replica
    }

    /// The approximate memory of all writes that the disk has not stored.
    #[cfg(any(test, feature = "testing"))]
    pub fn waiting_bytes(&self) -> usize {
        self.state.durability.waiting_bytes()
    }

    fn start(&mut self) {
        let state = &mut self.state;
        // The stored zones are served before anything else is asked of the disk.
        state.publish();
        state.persist_facts();
        let unrecorded = state.replica.record_start();
        state.persist(unrecorded);
        state.follow_level();
        state.with_membership(|membership, now, out| membership.start(now, out));
        let withdrawals = state.withdraw_verdicts();
        self.withdrawing = withdrawals.iter().map(Command::zone).collect();
        // Before any sync: a member that was upgraded earlier has deleted the facts that identify this node's legacy records.
        for command in state.convert_aliases(|_| true).into_iter().chain(withdrawals) {
            self.edits.enqueue(state, None, command);
        }
        self.make_wanted();
        self.sync.start(&mut self.state);
        if !self.state.bootstrap.is_done() {
            self.state.arm_bootstrap();
        }
    }

    /// A new cluster gets its level at once, so that it has it after a failure.
    fn review_level_if_changed(&mut self) {
        let state = &self.state;
        if state.level() < LEVEL {
            let input = (
                state.bootstrap.is_done(),
                state.is_rejoining(),
                state.membership.live_hash(),
                state.facts.peers.len(),
            );
            if std::mem::replace(&mut self.level_input, input) != input {
                self.review_level();
                self.pass_on();
            }
        }
    }

    /// A revocation must not wait for a disk that refuses the metazone.
    fn report_unstored_metazone(&mut self) {
        if !self.state.durability.refuses_metazone() {
            return;
        }
        let metazone = self.state.replica.metazone_snapshot();
        if self.unstored_metazone.replace(metazone.version()) != Some(metazone.version()) {
            self.state.out.push(Effect::UnstoredMetazone(Arc::clone(metazone)));
        }
    }

    fn dispatch(&mut self, event: Event) {
        let state = &mut self.state;
        match event {
            Event::Tick => {}
            Event::Datagram { from, payload } => self.on_datagram(from, &payload),
            Event::Request { inbound, payload } => self.on_request(inbound, &payload),
            Event::Response { id, result } => self.on_response(id, result),
            Event::Inquire { ticket, to, inquiry } => self.inquiries.ask(state, ticket, to, inquiry),
            Event::Reply { inbound, reply } => self.inquiries.reply(state, inbound, reply),
            Event::Command { ticket, command: Command::Forget { member } } => state.forget(ticket, &member),
            Event::Command { ticket, command: Command::NewCluster } => self.start_new_cluster(ticket),
            Event::Command { ticket, command } => {
                self.confirm_actor();
                self.edits.enqueue(&mut self.state, Some(ticket), command);
            }
            Event::Persisted { id, result } => self.on_persisted(id, result),
            Event::FindVersion { ticket, zone, wanted } => self.versions.find(state, ticket, zone, wanted),
            Event::VersionRead { id, result } => self.versions.on_read(state, id, result),
            Event::FilesPreview(files) => state.serve_provisionally(&files),
            Event::Files(files) => {
                if state.serve_files(files) {
                    self.end_bootstrap();
                }
            }
            Event::Seeds { addresses, are_all } => {
                state.bootstrap.note_seeds(are_all);
                state.with_membership(|membership, _, out| membership.set_seeds(addresses, out));
            }
            Event::Discovered(addr) => state.with_membership(|membership, _, out| membership.discovered(addr, out)),
            Event::Moved(addr) => {
                state.config.gossip = addr;
                state.with_membership(|membership, now, out| membership.move_to(addr, now, out));
            }
            Event::AbsenceTimeout(timeout) => state.absence_timeout = timeout,
            Event::AddressProblem(problem) => state.address_problem = problem,
            Event::SettingsApplied => state.end_wait_for_settings(),
            Event::Report(report) => self.set_report(*report),
            Event::Leave => {
                self.edits.review_waits(state, true);
                state.with_membership(|membership, now, out| membership.leave(now, out));
            }
        }
    }

    fn on_timer(&mut self, timer: Timer) {
        let state = &mut self.state;
        match timer {
            Timer::AntiEntropy => {
                self.sync.on_anti_entropy_timer(state);
                for command in self.upkeep.due(state, &mut self.edits) {
                    self.edits.enqueue(state, None, command);
                }
                self.review_level();
                self.convert_old_forms();
            }
            Timer::Announce => self.sync.on_announce_timer(state),
            Timer::Census => self.sync.on_census_timer(state),
            Timer::RetryWrites => state.durability.retry(&mut state.out),
            Timer::Bootstrap => self.on_bootstrap_timer(),
            Timer::Confirm(id) => self.edits.on_confirm_timer(state, id),
            Timer::FindVersion(id) => self.versions.search_again(state, id),
        }
    }

    /// Passes on what the last step has changed, until no part has anything to tell the others.
    fn pass_on(&mut self) {
        loop {
            if let Some(output) = self.state.member_events.pop_front() {
                self.on_member_event(output);
            } else if let Some((changed, from)) = self.state.changes.pop_front() {
                self.on_changed(changed, from);
            } else if !self.sync.is_synced() || !self.end_bootstrap() {
                self.state.replica.computes_digests = self.state.level() >= DIGEST_LEVEL;
                return;
            }
        }
    }

    /// The replica has changed: stores and serves the change, sends new batches to other members, and makes the edits
    /// that follow from it. `from` is the member that it came from.
    fn on_changed(&mut self, changed: Changed, from: Option<SocketAddr>) {
        let state = &mut self.state;
        changed.alarms.into_iter().for_each(|alarm| state.out.report_once(Severity::Error, alarm));
        changed.ambiguous.into_iter().for_each(|(zone, serial)| state.report_ambiguous(zone, serial));
        let points = changed.points.into_iter().map(|(zone, (serial, version))| (zone, serial, version));
        self.sync.note_published(points);
        let mut writes = changed.writes;
        if changed.revived {
            // As the present actor this node may have edited that incarnation before.
            state.facts.actor = None;
            writes.push(Write::Facts(state.facts.clone()));
        }
        state.persist(writes);
        if changed.publish {
            state.follow_level();
            state.publish();
        }
        if from.is_some() && !changed.news.is_empty() {
            state.out.push(Effect::Merged { batches: changed.news.len() as u64 });
        }
        let established = if from.is_none() { state.establish(&changed.news) } else { None };
        self.sync.push(state, changed.news, from);
        let lost = changed.lost.into_iter().map(repeat_edits);
        for command in
            established.into_iter().chain(lost).chain(changed.lost_in_metazone.into_iter().map(repeat_in_metazone))
        {
            self.edits.enqueue(state, None, command);
        }
        self.edits.reply_to_members(state);
        self.edits.review_rivals(state);
        if changed.incomplete
            && let Some(from) = from
        {
            self.sync.ask(state, from);
        }
        self.make_wanted();
    }

    /// Makes the edits that the replica needs from this node.
    fn make_wanted(&mut self) {
        if self.state.bootstrap.is_done() {
            for command in self.state.save_missed_edits() {
                self.edits.enqueue(&mut self.state, None, command);
            }
            for wanted in self.state.replica.take_wanted() {
                self.edits.make_wanted(&mut self.state, wanted);
            }
        }
    }

    fn on_persisted(&mut self, id: PersistId, result: Result<(), WriteFailure>) {
        let state = &mut self.state;
        let was_full = state.durability.is_full();
        let has_caught_up = state.durability.on_written(id, &result, &mut state.out);
        if let Some(mut committed) = self.edits.on_written(state, id, result) {
            if let Some(changed) = committed.changed.take() {
                self.on_changed(changed, None);
            }
            self.edits.answer(&mut self.state, committed);
        }
        let state = &mut self.state;
        self.withdrawing.retain(|zone| state.replica.is_staged(zone));
        if has_caught_up {
            let snapshot = state.snapshot();
            state.durability.catch_up(snapshot, &mut state.out);
            self.edits.reply_to_members(state);
        }
        if has_caught_up || was_full && !state.durability.is_full() {
            self.sync.fetch_postponed(state);
        }
        self.edits.stage_waiting(state);
    }

    fn on_datagram(&mut self, from: SocketAddr, payload: &[u8]) {
        let state = &mut self.state;
        self.sync.note_contact(state);
        match wire::parse_datagram(payload) {
            Ok(datagram @ (Datagram::Membership(_) | Datagram::Extension(Extension::Tunnel { .. }))) => {
                match (
                    state.with_membership(|membership, now, out| deliver(membership, from, &datagram, now, out)),
                    datagram,
                ) {
                    (Some(Ok(())), _) => {}
                    (None, Datagram::Extension(Extension::Tunnel { from, datagram, .. })) => {
                        self.on_zone_datagram(from, wire::parse_datagram(&datagram));
                    }
                    _ => state.out.push(Effect::Malformed),
                }
            }
            other => self.on_zone_datagram(from, other),
        }
    }

    fn on_zone_datagram(&mut self, from: SocketAddr, datagram: Result<Datagram<'_>, wire::WireError>) {
        let state = &mut self.state;
        match datagram {
            Ok(Datagram::Membership(_) | Datagram::Extension(Extension::Tunnel { .. })) => {
                state.out.push(Effect::Malformed)
            }
            Ok(Datagram::Gossip(gossip)) => self.sync.on_gossip(state, gossip, Vec::new()),
            Ok(Datagram::Extension(Extension::Rumour(gossip, short))) => self.sync.on_gossip(state, gossip, short),
            Ok(Datagram::Extension(Extension::Census(census))) => self.sync.on_census(state, census),
            Ok(Datagram::Extension(Extension::Vote { from, level })) => self.on_vote(from, level),
            Ok(Datagram::Extension(Extension::Unreached { from, peers })) => state.on_unreached(from, peers),
            Ok(Datagram::Confirmation(message)) => {
                if let Some(from) = self.edits.on_confirmation(state, message) {
                    self.sync.ask_urgently(state, from);
                }
            }
            Ok(Datagram::Question(question)) => self.inquiries.on_question(state, question),
            Err(error) => state.not_understood(from, &error),
        }
    }

    /// Answers a request of a peer.
    fn on_request(&mut self, inbound: InboundId, payload: &[u8]) {
        let state = &mut self.state;
        let response = match wire::decode::<Request>(payload) {
            _ if !state.admits_request(payload) => Response::Gone,
            Ok(Request::Roster(_)) => Response::Gone,
            Ok(Request::Members(digest)) => Response::Members(state.swim.read(|membership| membership.export(&digest))),
            Ok(Request::Summaries { .. }) if state.bootstrap.is_returning() || !self.withdrawing.is_empty() => {
                Response::Gone
            }
            Ok(Request::Summaries { root }) => state.summaries(root),
            Ok(Request::Pull(wants)) => self.sync.pulled(state, &wants),
            Ok(Request::State { incarnation }) => self.sync.whole_state(state, incarnation),
            Ok(Request::Chunk { transfer, index }) => self.sync.chunk(transfer, index),
            Ok(Request::Inquiry(inquiry)) => return state.out.push(Effect::Inquiry { inbound, inquiry }),
            Ok(Request::Version { zone, wanted, known }) => {
                return self.versions.find_for_member(state, inbound, zone, wanted, known);
            }
            Err(_) => {
                // The first byte of the answer tells a node of another release which protocol is spoken here.
                state.out.push(Effect::Malformed);
                Response::Gone
            }
        };
        state.out.push(Effect::Respond { inbound, payload: wire::encode(&response) });
    }

    fn on_response(&mut self, id: RequestId, result: Result<Vec<u8>, String>) {
        let state = &mut self.state;
        let Some(result) = self.inquiries.take_response(state, id, result) else { return };
        let Some(result) = self.versions.take_response(state, id, result) else { return };
        self.sync.on_response(state, id, result);
        self.confirm_actor();
    }

    fn on_member_event(&mut self, event: Output) {
        let state = &mut self.state;
        match event {
            Output::Up(Identity { name, addr, .. }) => {
                state.out.report(Severity::Info, format!("member {name} at {addr} is up"));
                self.sync.on_up(state, addr);
            }
            Output::Down { member: Identity { name, addr, .. }, reason } => {
                state.out.report(Severity::Warn, format!("member {name} at {addr} is down: {reason}"));
                self.sync.on_gone(addr);
                self.edits.review_waits(state, false);
            }
            Output::Left(Identity { name, addr, .. }) => {
                state.out.report(Severity::Info, format!("member {name} at {addr} left"));
                self.sync.on_gone(addr);
                self.edits.review_waits(state, false);
            }
            Output::Refused(identity) => state.refuse(&identity),
            Output::Renewed(Identity { generation, .. }) => {
                state.facts.generation = generation;
                state.persist_facts();
            }
            Output::Duplicate(message) => {
                self.sync.forget_peers();
                let message = format!("{message}. Until then it is not part of the cluster, but still answers queries");
                state.out.report(Severity::Error, message);
                self.edits.review_waits(state, false);
            }
            Output::Notable(event) => {
                let severity = if event.kind == MemberEventKind::UdpRestored { Severity::Info } else { Severity::Warn };
                state.out.report(severity, format!("{} {}: {event}", event.kind, event.member));
            }
            Output::DuplicateGone => {
                let message = "no other node has this node's address or name any more: this node joins the cluster";
                state.out.report(Severity::Info, message.to_owned());
            }
            // `with_membership` has executed these.
            Output::Send { .. } | Output::Stream { .. } | Output::Multicast | Output::After { .. } => {}
            Output::Removed(_) => {}
        }
    }

    /// Starts a cluster from the zone files because an operator says so.
    fn start_new_cluster(&mut self, ticket: Ticket) {
        let result = self.state.check_new_cluster(self.sync.peers()).map(|()| {
            self.state.out.report(Severity::Info, "this node starts a new cluster from its zone files".to_owned());
            self.end_bootstrap();
            Applied { changed: true, is_served: true, ..Applied::default() }
        });
        self.state.out.push(Effect::Done { ticket, result });
    }

    /// Ends the bootstrap if the zone files are read, and imports the zones that the cluster lacks.
    fn end_bootstrap(&mut self) -> bool {
        let Some(unknown) = self.state.end_bootstrap(!self.sync.is_synced()) else { return false };
        if !unknown.is_empty() {
            self.edits.enqueue(&mut self.state, None, Command::Import(unknown));
        }
        self.make_wanted();
        self.edits.stage_waiting(&mut self.state);
        self.state.publish();
        true
    }

    fn on_bootstrap_timer(&mut self) {
        let state = &mut self.state;
        if !state.bootstrap.is_done() {
            if state.may_start_cluster(self.sync.peers()) {
                self.end_bootstrap();
            }
            self.edits.refuse_early(&mut self.state);
            return;
        }
        // The disk may have refused the import.
        let pending: Vec<Zone> = state.bootstrap.provisional().map(|zone| Zone::clone(zone)).collect();
        if !pending.is_empty() {
            state.out.arm(CHECK_PERIOD, Timer::Bootstrap);
            if !self.edits.has_import() && !state.replica.is_metazone_staged() {
                self.edits.enqueue(state, None, Command::Import(pending));
            }
        }
    }
}
