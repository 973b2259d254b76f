//! [`Membership`] itself: its state, its inputs, and its calls into foca.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use foca::{Foca, Header, Message, NoCustomBroadcast};
use grapevine_configuration::system_tables::LOWEST_LEVEL;
use grapevine_dns::clock::Now;
use grapevine_dns::codec::encode;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::codec::{Packet, PacketCodec};
use super::duplicates::Duplicates;
use super::member_event::MemberEvent;
use super::member_state::MemberState;
use super::notice::{Notice, Payload, packet_payload};
use super::paths::Paths;
use super::probes::Probes;
use super::runtime::{Collector, FocaRequests, TimerKind, after};
use super::settings::{ANNOUNCE_PERIOD_ALONE, foca_config};
use super::source::Source;
use super::suspicions::Suspicion;
use super::{Health, Identity, Malformed, Member, Output, ProtocolTimer, Roster, Settings, VersionedReport};

/// Up to this many members, a node sends its own news to all. In a larger cluster the receivers forward it.
const SEND_TO_ALL: usize = 64;
/// The number of members that receive a node's own news in a larger cluster.
const ORIGIN_FANOUT: usize = 16;
/// The number of members that each receiver forwards it to. It then reaches 99 % of them.
const FORWARD_FANOUT: usize = 5;
/// After this time, gossip has told the other members about a new node, and they accept its report.
const AFTER_JOINING: Duration = Duration::from_secs(3);

pub(super) type Swim = Foca<Identity, PacketCodec, StdRng, NoCustomBroadcast>;

/// The membership of one node.
pub struct Membership {
    pub(super) foca: Swim,
    /// Counts the instances of foca. Timers of an earlier instance are ignored.
    pub(super) foca_count: u64,
    pub(super) settings: Settings,
    pub(super) rng: StdRng,
    /// The cluster level.
    pub(super) level: u8,
    /// Copied on write, while the node reads an earlier version.
    pub(super) roster: Arc<Roster>,
    /// This node's incarnation, which foca does not expose.
    pub(super) incarnation: foca::Incarnation,
    pub(super) report: Option<Arc<VersionedReport>>,
    pub(super) health: Health,
    pub(super) probes: Probes,
    /// The suspicions of this node, by the member's address.
    pub(super) suspicions: BTreeMap<SocketAddr, Suspicion>,
    pub(super) is_check_timer_armed: bool,
    pub(super) paths: Paths,
    pub(super) duplicates: Duplicates,
    /// The member event log, the oldest event first.
    pub(super) events: VecDeque<MemberEvent>,
    pub(super) seeds: Vec<SocketAddr>,
    /// Addresses of members in an earlier run, until the roster has newer information.
    pub(super) saved_peers: Vec<SocketAddr>,
    /// The time of the last packet of each node below the level.
    pub(super) refused: BTreeMap<SocketAddr, Duration>,
    /// Members that are down here but may be alive, each with whether to ping it over a stream too.
    pub(super) rechecks: BTreeMap<SocketAddr, bool>,
    /// The number of the announce timer that counts.
    pub(super) announce_epoch: u64,
    /// The number of announcements since a member was last alive.
    pub(super) lonely_announcements: u32,
    /// Wall time of the first start.
    pub(super) started_ms: u64,
    /// The number of live members that foca is configured for.
    configured_for: usize,
    /// Whether this node has left. Then it does nothing more.
    pub(super) left: bool,
}

impl Membership {
    /// A node that does not know any members yet. `seeds` and `saved_peers` are gossip addresses where it looks for
    /// them. They may include this node's own address.
    pub fn new(
        me: Identity,
        settings: Settings,
        seeds: Vec<SocketAddr>,
        saved_peers: Vec<SocketAddr>,
        mut rng: StdRng,
    ) -> Membership {
        Membership {
            foca: Foca::new(me, foca_config(1), StdRng::from_seed(rng.random()), PacketCodec),
            foca_count: 0,
            health: Health::new(settings.lifeguard),
            settings,
            rng,
            level: LOWEST_LEVEL,
            roster: Arc::default(),
            incarnation: 0,
            report: None,
            probes: Probes::default(),
            suspicions: BTreeMap::new(),
            is_check_timer_armed: false,
            paths: Paths::default(),
            duplicates: Duplicates::default(),
            events: VecDeque::new(),
            seeds,
            saved_peers,
            refused: BTreeMap::new(),
            rechecks: BTreeMap::new(),
            announce_epoch: 0,
            lonely_announcements: 0,
            started_ms: 0,
            configured_for: 0,
            left: false,
        }
    }

    /// Announces this node to seeds and saved peers, and repeats that until a member is alive.
    pub fn start(&mut self, now: Now, out: &mut Vec<Output>) {
        self.started_ms = now.wall_ms;
        self.announce(now, out);
    }

    /// Handles a datagram from the socket address `from`.
    pub fn receive(
        &mut self,
        from: SocketAddr,
        payload: &[u8],
        now: Now,
        out: &mut Vec<Output>,
    ) -> Result<(), Malformed> {
        if self.left {
            return Ok(());
        }
        let result = match Payload::parse(payload)? {
            Payload::Swim(_) if self.duplicate().is_some() => Ok(()),
            Payload::Swim(packet) => self.receive_packet(from, Packet::parse(packet)?, now, out),
            Payload::Notice(notice) => self.receive_notice(from, notice, now, out),
        };
        self.follow_size(now, out);
        result
    }

    /// Handles a timer that is due.
    pub fn timer(&mut self, mut timer: ProtocolTimer, now: Now, out: &mut Vec<Output>) {
        if self.left {
            return;
        }
        if let Some(delay) = self.stalled(&timer, now) {
            timer.postponed = true;
            out.push(Output::After { delay, timer });
            return;
        }
        match timer.kind {
            TimerKind::Announce { epoch } if epoch == self.announce_epoch => self.announce(now, out),
            TimerKind::Foca { instance, timer } if instance == self.foca_count => self.on_foca_timer(timer, now, out),
            TimerKind::Announce { .. } | TimerKind::Foca { .. } => {}
            TimerKind::Nack { origin, probe } => self.on_nack_timer(origin, probe, now, out),
            TimerKind::Checks => self.on_checks_timer(now.mono.saturating_sub(timer.due), now, out),
            TimerKind::PathTest { member, number } => self.on_path_timer(member, number, now, out),
            TimerKind::SpreadReport => self.spread_report(now, out),
        }
        self.follow_size(now, out);
    }

    /// All known members except this node.
    pub fn roster(&self) -> &Arc<Roster> {
        &self.roster
    }

    /// Members that are alive, without this node.
    pub fn alive(&self) -> impl Iterator<Item = &Identity> {
        self.roster.active().map(|member| &member.identity)
    }

    /// The number of members that are alive, without this node.
    pub fn alive_count(&self) -> usize {
        self.roster.active_count()
    }

    /// The identity of this node's present run.
    pub fn me(&self) -> &Identity {
        self.foca.identity()
    }

    /// This node's own health.
    pub fn health(&self) -> Health {
        self.health
    }

    /// Applies the updates of a packet to the roster, and passes its message to foca.
    fn receive_packet(
        &mut self,
        from: SocketAddr,
        packet: Packet,
        now: Now,
        out: &mut Vec<Output>,
    ) -> Result<(), Malformed> {
        let Packet { mut header, updates } = packet;
        if !self.admit(from, &header, now, out) {
            return Ok(());
        }
        let sender = header.src.addr;
        self.learn_from_header(&header, now, out);
        let is_live = self.is_live(sender);
        let source = if header.message == Message::Feed { Source::List(sender) } else { Source::Gossip(sender) };
        for update in updates {
            // A member that is down here has outdated information, but its suspicion of this node needs a refutation.
            if is_live || update.id() == self.me() {
                self.learn(&update, source, now, out);
            }
        }
        if header.message == Message::TurnUndead {
            if header.dst == *self.me() {
                self.renew(now, out);
            }
        } else if !self.is_live(sender) {
            self.answer_gone_member(&header, now, out);
        } else {
            self.watch_probes(&header, now, out);
            // The sender may know an earlier run of this node, or only its address.
            header.dst = self.me().clone();
            return self.pass_to_foca(&header, now, out);
        }
        Ok(())
    }

    pub(super) fn pass_to_foca(
        &mut self,
        header: &Header<Identity>,
        now: Now,
        out: &mut Vec<Output>,
    ) -> Result<(), Malformed> {
        let bytes = encode(header);
        let (result, _) = self.with_foca(now, out, |foca, runtime| foca.handle_data(&bytes, runtime));
        result.map_err(|error| Malformed(error.to_string()))
    }

    fn receive_notice(
        &mut self,
        from: SocketAddr,
        notice: Notice,
        now: Now,
        out: &mut Vec<Output>,
    ) -> Result<(), Malformed> {
        match notice {
            Notice::Goodbye(identity) => self.receive_goodbye(&identity, now, out),
            Notice::Identify { question } => self.identify(question, from, now, out),
            Notice::Identified { question, identity } => self.on_identified(question, identity, now, out),
            Notice::Outdated { last } => self.exceed(&last, now, out),
            Notice::Nack { probe } => self.receive_nack(probe, now),
            Notice::Witness(testimony) => self.receive_testimony(testimony, now, out),
            Notice::Report(report) => return self.receive_report(report, now, out),
            Notice::Echo(echo) => self.receive_echo(from, echo, now, out),
        }
        Ok(())
    }

    pub(super) fn is_live(&self, addr: SocketAddr) -> bool {
        self.roster.get(addr).is_some_and(|member| member.state.is_active())
    }

    /// The name of the member at an address, or else the address.
    pub(super) fn name_of(&self, addr: SocketAddr) -> String {
        let me = Some(self.me()).filter(|me| me.addr == addr);
        let identity = me.or_else(|| self.roster.get(addr).map(|member| &member.identity));
        identity.map_or_else(|| addr.to_string(), |identity| identity.name.clone())
    }

    /// Changes the member at an address.
    pub(super) fn change(&mut self, addr: SocketAddr, change: impl FnOnce(&mut Member)) {
        if let Some(mut member) = self.roster.get(addr).cloned() {
            change(&mut member);
            Arc::make_mut(&mut self.roster).put(member);
        }
    }

    /// This node as the others list it.
    pub(super) fn as_member(&self) -> Member {
        let started = Now { mono: Default::default(), wall_ms: self.started_ms };
        let member = Member::new(self.me().clone(), self.incarnation, MemberState::Alive, started);
        Member { report: self.report.clone(), ..member }
    }

    /// A packet in foca's format that foca does not send itself.
    pub(super) fn packet(
        &self,
        to: &Identity,
        message: Message<Identity>,
        updates: &[foca::Member<Identity>],
    ) -> Vec<u8> {
        let header = Header { src: self.me().clone(), src_incarnation: self.incarnation, dst: to.clone(), message };
        packet_payload(&header, updates)
    }

    /// Sends a notice on its way to all members.
    pub(super) fn spread(&mut self, notice: &Notice, now: Now, out: &mut Vec<Output>) {
        let count = if self.alive_count() <= SEND_TO_ALL { SEND_TO_ALL } else { ORIGIN_FANOUT };
        self.send_to_some(count, notice, now, out);
    }

    /// Forwards a notice that was news to this node.
    pub(super) fn forward(&mut self, notice: &Notice, now: Now, out: &mut Vec<Output>) {
        if self.alive_count() > SEND_TO_ALL {
            self.send_to_some(FORWARD_FANOUT, notice, now, out);
        }
    }

    pub(super) fn send_to_some(&mut self, count: usize, notice: &Notice, now: Now, out: &mut Vec<Output>) {
        let payload = notice.payload();
        for to in self.roster.sample(&mut self.rng, count) {
            self.send(to, payload.clone(), now, out);
        }
    }

    /// Passes an update to foca, which gossips it if `is_spread`.
    pub(super) fn apply(&mut self, update: foca::Member<Identity>, is_spread: bool, now: Now, out: &mut Vec<Output>) {
        let gone = (update.state() == foca::State::Down).then(|| update.id().clone());
        let (result, _) = self.with_foca(now, out, |foca, runtime| {
            foca.apply_many(std::iter::once(update), is_spread, &mut *runtime)?;
            // In foca a member that is down never returns without a new generation.
            gone.map_or(Ok(()), |gone| foca.handle_timer(foca::Timer::RemoveDown(gone), runtime))
        });
        if let Err(error) = result {
            tracing::debug!(%error, "update");
        }
    }

    /// Calls foca and executes its requests. Returns them too.
    pub(super) fn with_foca<R>(
        &mut self,
        now: Now,
        out: &mut Vec<Output>,
        call: impl FnOnce(&mut Swim, &mut Collector<'_>) -> R,
    ) -> (R, FocaRequests) {
        let generation = self.me().generation;
        let requests = FocaRequests::default();
        let mut runtime = Collector { out, now, health: self.health, instance: self.foca_count, requests };
        let result = call(&mut self.foca, &mut runtime);
        let requests = runtime.requests;
        for (to, payload) in &requests.sent {
            self.send(*to, payload.clone(), now, out);
        }
        if self.me().generation != generation {
            self.incarnation = 0;
            self.probes.current = None;
            out.push(Output::Renewed(self.me().clone()));
        }
        (result, requests)
    }

    /// Adapts the settings to the number of live members.
    pub(super) fn follow_size(&mut self, now: Now, out: &mut Vec<Output>) {
        let alive = self.alive_count();
        let before = std::mem::replace(&mut self.configured_for, alive);
        if alive == before {
            return;
        }
        if alive == 0 {
            self.probes.current = None;
            // Only probes lower the score, and there are none now.
            self.health = Health::new(self.settings.lifeguard);
            // The present timer is set for longer than a node that is alone should wait.
            self.arm_announce(now, ANNOUNCE_PERIOD_ALONE, out);
        } else if before == 0 {
            self.lonely_announcements = 0;
            after(out, now, AFTER_JOINING, TimerKind::SpreadReport);
        }
        if let Err(error) = self.foca.set_config(foca_config(alive + 1)) {
            tracing::debug!(%error, "settings");
        }
    }
}
