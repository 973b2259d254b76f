//! [`Membership`] itself: foca, and the features around it that foca leaves to its users.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use foca::{Foca, NoCustomBroadcast};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::codec::{Packet, PacketCodec};
use super::duplicates::Duplicates;
use super::notice::{Notice, Payload};
use super::roster::MemberChange;
use super::roster::to_foca;
use super::runtime::{Collector, TimerKind};
use super::{Health, Identity, Malformed, Member, MemberRecord, Output, ProtocolTimer, Roster, Settings};
use crate::vocabulary::{MemberState, Now};

/// The most records that are accepted from a roster. No cluster on one gossip network is as large.
const MAX_RECORDS: usize = 10_000;

/// The number of members that receive a good-bye directly, and that each of them forwards it to. The others learn of it
/// from them.
const GOODBYE_FANOUT: usize = 32;

/// The id in the good-bye of a member that a person told the cluster to forget. No process has it, so older versions
/// ignore the message.
const NO_PROCESS: u64 = 0;

/// The membership of one node.
pub struct Membership {
    pub(super) foca: Foca<Identity, PacketCodec, StdRng, NoCustomBroadcast>,
    pub(super) settings: Settings,
    pub(super) config: foca::Config,
    pub(super) rng: StdRng,
    /// Copied on write, while the node reads an earlier version.
    pub(super) roster: Arc<Roster>,
    /// Counts the instances of foca. Timers of an earlier instance are ignored.
    pub(super) foca_count: u64,
    pub(super) duplicates: Duplicates,
    /// foca's state of each member at the last update of the roster, in foca's order.
    followed: Vec<Belief>,
    health: Health,
    /// The member that the current probe went to, until it answers.
    unanswered: Option<Identity>,
    /// Suspicions of this run with a lower incarnation than this are refuted.
    refuted: u16,
    pub(super) seeds: Vec<SocketAddr>,
    /// Addresses of members in an earlier run, until the roster has newer information.
    pub(super) saved_peers: Vec<SocketAddr>,
    /// The number of the announce timer that counts.
    pub(super) announce_epoch: u64,
    /// Runs that are known to have ended on purpose. Used while foca is told about them.
    goodbyes: BTreeSet<(SocketAddr, u64)>,
    /// Wall time of the first start.
    started_ms: u64,
    pub(super) alive: usize,
    /// Whether this node has left. Then it does nothing more.
    left: bool,
}

/// foca's state of one run of a member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Belief {
    addr: SocketAddr,
    generation: u64,
    id: u64,
    state: foca::State,
    incarnation: foca::Incarnation,
}

impl Belief {
    fn of(member: &foca::Member<Identity>) -> Belief {
        let Identity { addr, generation, id, .. } = *member.id();
        Belief { addr, generation, id, state: member.state(), incarnation: member.incarnation() }
    }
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
        let config = settings.config(1);
        let foca = Foca::new(me, config.clone(), StdRng::from_seed(rng.random()), PacketCodec);
        Membership {
            foca,
            settings,
            config,
            rng,
            roster: Arc::default(),
            foca_count: 0,
            duplicates: Duplicates::default(),
            followed: Vec::new(),
            health: Health::default(),
            unanswered: None,
            refuted: 0,
            seeds,
            saved_peers,
            announce_epoch: 0,
            goodbyes: BTreeSet::new(),
            started_ms: 0,
            alive: 0,
            left: false,
        }
    }

    /// Begins: announces this node to seeds and saved peers, and repeats that until a member is alive.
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
        match Payload::parse(payload)? {
            Payload::Swim(_) if self.duplicate().is_some() => {}
            Payload::Swim(packet) => self.receive_packet(from, packet, now, out)?,
            Payload::Notice(notice) => self.receive_notice(from, notice, now, out),
        }
        self.follow_foca(now, out);
        Ok(())
    }

    /// Handles a timer that is due.
    pub fn timer(&mut self, mut timer: ProtocolTimer, now: Now, out: &mut Vec<Output>) {
        if self.left {
            return;
        }
        if let Some(delay) = self.stalled(&timer, now) {
            timer.put_off = true;
            out.push(Output::After { delay, timer });
            return;
        }
        match timer.kind {
            TimerKind::Announce { epoch } if epoch == self.announce_epoch => self.announce(now, out),
            TimerKind::Announce { .. } => {}
            TimerKind::Foca { instance, .. } if instance != self.foca_count => {}
            TimerKind::Foca { timer, .. } => {
                if matches!(timer, foca::Timer::ProbeRandomMember(_)) && self.unanswered.take().is_some() {
                    self.health.probe_missed();
                }
                // These errors mean that a probe cycle was interrupted, as after a pause of the process. foca recovers
                // by itself.
                if let Err(error) = self.with_foca(now, out, |foca, runtime| foca.handle_timer(timer, runtime)) {
                    tracing::debug!(%error, "timer");
                }
            }
        }
        self.follow_foca(now, out);
    }

    /// Adds the roster of another member to this node's own.
    pub fn import(&mut self, roster: Vec<MemberRecord>, now: Now, out: &mut Vec<Output>) {
        if self.left || self.duplicate().is_some() {
            return;
        }
        let me = self.me().clone();
        let mut records = roster;
        records.truncate(MAX_RECORDS);
        // Other members send news about this node's own address directly to it, in notices and packets.
        records.retain(|record| record.identity.addr != me.addr && !record.identity.is_unknown());
        for record in records.iter().filter(|record| record.state == MemberState::Left) {
            self.goodbyes.insert((record.identity.addr, record.identity.generation));
        }
        // foca searches all members for each of these records.
        let updates: Vec<_> = records
            .iter()
            .filter(|record| !self.roster.knows(record))
            .map(|record| foca::Member::new(record.identity.clone(), record.incarnation, to_foca(record.state)))
            .collect();
        self.apply(updates, now, out);
        self.follow_foca(now, out);
        for record in &records {
            Arc::make_mut(&mut self.roster).backdate(record);
        }
    }

    /// The whole roster for another member to import, with this node included.
    pub fn export(&self) -> Vec<MemberRecord> {
        if self.duplicate().is_some() {
            return Vec::new();
        }
        self.roster.export(self.me(), self.started_ms)
    }

    /// Replaces the seeds, such as when their names resolve to other addresses. A node that is alone tries new ones at
    /// once.
    pub fn set_seeds(&mut self, seeds: Vec<SocketAddr>, now: Now, out: &mut Vec<Output>) {
        let news = seeds.iter().any(|seed| !self.seeds.contains(seed));
        self.seeds = seeds;
        if news && self.alive == 0 && !self.left {
            self.announce(now, out);
        }
    }

    /// Sends a good-bye to other members. From then on this node answers nothing.
    pub fn leave(&mut self, now: Now, out: &mut Vec<Output>) {
        if self.left {
            return;
        }
        self.left = true;
        self.say_goodbye(now, out);
    }

    pub(super) fn say_goodbye(&mut self, now: Now, out: &mut Vec<Output>) {
        self.spread_goodbye(&self.me().clone(), out);
        if let Err(error) = self.with_foca(now, out, |foca, runtime| foca.leave_cluster(runtime)) {
            tracing::debug!(%error, "leave");
        }
    }

    /// Ends the search for a member that is away, on all nodes: nobody misses it any more. Returns whether there is one
    /// of this name.
    pub fn forget(&mut self, name: &str, now: Now, out: &mut Vec<Output>) -> bool {
        let is_gone =
            |member: &&Member| member.identity.name == name && !member.state.is_active() && !member.is_forgotten();
        let gone: Vec<Identity> = self.roster.iter().filter(is_gone).map(|member| member.identity.clone()).collect();
        for identity in &gone {
            self.receive_farewell(&Identity { id: NO_PROCESS, ..identity.clone() }, now, out);
        }
        !gone.is_empty()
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
        self.alive
    }

    /// The identity of this node's present run.
    pub fn me(&self) -> &Identity {
        self.foca.identity()
    }

    /// This node's own health.
    pub fn health(&self) -> Health {
        self.health
    }

    fn receive_packet(
        &mut self,
        from: SocketAddr,
        bytes: &[u8],
        now: Now,
        out: &mut Vec<Output>,
    ) -> Result<(), Malformed> {
        let packet = Packet::parse(bytes)?;
        if !self.admit(from, &packet.header, now, out) {
            return Ok(());
        }
        self.watch(&packet);
        let addressed = self.readdress(&packet, bytes);
        let bytes = addressed.as_deref().unwrap_or(bytes);
        self.with_foca(now, out, |foca, runtime| foca.handle_data(bytes, runtime))
            .map_err(|error| Malformed(error.to_string()))
    }

    fn receive_notice(&mut self, from: SocketAddr, notice: Notice, now: Now, out: &mut Vec<Output>) {
        match notice {
            Notice::Goodbye(identity) if identity.id == NO_PROCESS => self.receive_farewell(&identity, now, out),
            Notice::Goodbye(identity) => self.receive_goodbye(identity, now, out),
            Notice::Identify { question } => self.identify(question, from, out),
            Notice::Identified { question, identity } => self.on_identified(question, identity, now, out),
            Notice::Outdated { last } => self.exceed(&last, now, out),
        }
    }

    /// Marks a member as forgotten, and forwards that if it was news. Nodes that know it only as failed, also those of
    /// older versions, first get its good-bye.
    fn receive_farewell(&mut self, farewell: &Identity, now: Now, out: &mut Vec<Output>) {
        let is_meant = |known: &&Member| {
            known.identity.generation == farewell.generation && !known.state.is_active() && !known.is_forgotten()
        };
        let Some(known) = self.roster.get(farewell.addr).filter(is_meant) else { return };
        self.receive_goodbye(known.identity.clone(), now, out);
        self.follow_foca(now, out);
        Arc::make_mut(&mut self.roster).forget(farewell.addr);
        self.spread_goodbye(farewell, out);
    }

    /// Marks a member as having left on purpose. A node forwards the good-bye if it was news to it.
    fn receive_goodbye(&mut self, identity: Identity, now: Now, out: &mut Vec<Output>) {
        let news = |known: &Member| known.identity == identity && known.state != MemberState::Left;
        if !self.roster.get(identity.addr).is_some_and(news) {
            return;
        }
        self.goodbyes.insert((identity.addr, identity.generation));
        self.spread_goodbye(&identity, out);
        self.apply(vec![foca::Member::down(identity)], now, out);
    }

    fn spread_goodbye(&mut self, identity: &Identity, out: &mut Vec<Output>) {
        let addresses = self.roster.active().map(|member| member.identity.addr);
        let mut hearers: Vec<SocketAddr> = addresses.filter(|&addr| addr != identity.addr).collect();
        self.choose(&mut hearers, GOODBYE_FANOUT);
        let payload = Notice::Goodbye(identity.clone()).payload();
        out.extend(hearers.into_iter().map(|to| Output::Send { to, payload: payload.clone() }));
    }

    /// Keeps `count` of the items, chosen at random.
    pub(super) fn choose<T>(&mut self, items: &mut Vec<T>, count: usize) {
        for place in 0..count.min(items.len()) {
            let chosen = self.rng.random_range(place..items.len());
            items.swap(place, chosen);
        }
        items.truncate(count);
    }

    /// Looks in a packet for signs of this node's own health: answers to its probes, and suspicions of it.
    fn watch(&mut self, packet: &Packet) {
        let header = &packet.header;
        let answered = match &header.message {
            foca::Message::Ack(_) => Some(&header.src),
            foca::Message::ForwardedAck { origin, .. } => Some(origin),
            _ => None,
        };
        if answered.is_some() && answered == self.unanswered.as_ref() {
            self.unanswered = None;
            self.health.probe_answered();
        }
        let me = self.foca.identity();
        let suspected = packet
            .updates
            .iter()
            .filter(|update| update.id() == me && update.state() == foca::State::Suspect)
            .map(|update| update.incarnation())
            .max();
        if let Some(incarnation) = suspected
            && incarnation >= self.refuted
        {
            self.refuted = incarnation.saturating_add(1);
            self.health.suspected();
        }
    }

    /// Detects that this process was stopped for a while. Answers may then be waiting in the socket although the timers
    /// that judge them are due. Returns how long to postpone the timer; each timer is postponed once.
    fn stalled(&mut self, timer: &ProtocolTimer, now: Now) -> Option<std::time::Duration> {
        let lateness = now.mono.saturating_sub(timer.due);
        if timer.put_off || lateness <= self.settings.probe_rtt {
            return None;
        }
        match &timer.kind {
            TimerKind::Foca { timer: foca::Timer::SendIndirectProbe { .. }, .. } => Some(self.settings.probe_rtt),
            TimerKind::Foca { timer: foca::Timer::ProbeRandomMember(_), .. } => {
                self.health.timer_late();
                Some(self.settings.probe_period)
            }
            TimerKind::Foca { timer: foca::Timer::ChangeSuspectToDown { .. }, .. } => Some(self.settings.probe_period),
            _ => None,
        }
    }

    pub(super) fn apply(&mut self, updates: Vec<foca::Member<Identity>>, now: Now, out: &mut Vec<Output>) {
        let applied = self.with_foca(now, out, |foca, runtime| foca.apply_many(updates.into_iter(), true, runtime));
        if let Err(error) = applied {
            tracing::warn!(%error, "members could not be encoded for gossip");
        }
    }

    /// Calls foca and collects its requests.
    pub(super) fn with_foca<R>(
        &mut self,
        now: Now,
        out: &mut Vec<Output>,
        call: impl FnOnce(&mut Foca<Identity, PacketCodec, StdRng, NoCustomBroadcast>, &mut Collector<'_>) -> R,
    ) -> R {
        let generation = self.foca.identity().generation;
        let mut runtime = Collector { out, now, health: self.health, instance: self.foca_count, probed: None };
        let result = call(&mut self.foca, &mut runtime);
        if let Some(probed) = runtime.probed {
            self.unanswered = Some(probed);
        }
        if self.foca.identity().generation != generation {
            self.refuted = 0;
        }
        result
    }

    /// Updates the roster and the settings from foca's present state.
    fn follow_foca(&mut self, now: Now, out: &mut Vec<Output>) {
        let me = self.foca.identity();
        let (mut changes, mut count) = (Vec::new(), 0);
        for member in self.foca.iter_membership_state().filter(|member| member.id().addr != me.addr) {
            let identity = member.id();
            let left = self.goodbyes.contains(&(identity.addr, identity.generation));
            let belief = Belief::of(member);
            // After most messages, most members are unchanged and in the same place.
            let is_known = self.followed.get(count) == Some(&belief);
            match self.followed.get_mut(count) {
                Some(place) => *place = belief,
                None => self.followed.push(belief),
            }
            count += 1;
            if left || !is_known {
                let roster = Arc::make_mut(&mut self.roster);
                changes.extend(roster.observe(identity, member.state(), member.incarnation(), left, now));
            }
        }
        self.followed.truncate(count);
        self.goodbyes.clear();
        for change in changes {
            match change {
                MemberChange::Up(identity) => {
                    self.saved_peers.retain(|&addr| addr != identity.addr);
                    self.compare_name(&identity, out);
                    out.push(Output::Up(identity));
                }
                MemberChange::Down(identity) => out.push(Output::Down(identity)),
                MemberChange::Left(identity) => {
                    self.saved_peers.retain(|&addr| addr != identity.addr);
                    out.push(Output::Left(identity));
                }
            }
        }
        self.follow_size(now, out);
    }

    /// Adapts the settings to the number of live members.
    fn follow_size(&mut self, now: Now, out: &mut Vec<Output>) {
        let alive = self.foca.num_members();
        if alive == self.alive {
            return;
        }
        if alive == 0 {
            out.push(Output::Idle);
            // The present timer is set for longer than a node that is alone should wait.
            self.arm_announce(now, self.settings.announce_period_alone, out);
        }
        self.alive = alive;
        self.config = self.settings.config(alive + 1);
        if let Err(error) = self.foca.set_config(self.config.clone()) {
            tracing::warn!(%error, "settings stay as they were for a cluster of another size");
        }
    }
}
