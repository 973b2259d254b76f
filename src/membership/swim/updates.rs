//! Decides which updates about members this node believes, and from whom.
//!
//! The order of updates is that of SWIM, with two exceptions. Another node's verdict is only a suspicion here, as in
//! memberlist. And a member that is down returns with a higher incarnation, or when it answers this node.

use std::sync::Arc;

use foca::{Header, Message, State};
use grapevine_dns::clock::Now;

use super::member_event::MemberEventKind;
use super::member_state::MemberState;
use super::source::{Grounds, Source};
use super::suspicions::{Check, TICK};
use super::{Identity, Member, Membership, Output};

impl Membership {
    /// Applies an update if it is news.
    pub(super) fn learn(&mut self, update: &foca::Member<Identity>, source: Source, now: Now, out: &mut Vec<Output>) {
        let (identity, incarnation, addr) = (update.id(), update.incarnation(), update.id().addr);
        if addr == self.me().addr {
            return self.learn_about_me(update, source, now, out);
        }
        if (identity.id, &identity.name) == (self.me().id, &self.me().name) {
            // This node at a former address.
            return;
        }
        // A node below the level is listed only as down, so that it holds up the next level until it is removed.
        if identity.level() < self.level && (update.state() != State::Down || self.is_live(addr)) {
            return;
        }
        let Some(known) = self.roster.get(addr).filter(|known| !identity.is_later_than(&known.identity)) else {
            return self.learn_of_run(update, source, now, out);
        };
        if known.identity != *identity || known.state == MemberState::Left {
            return;
        }
        let (is_newer, is_older) = (incarnation > known.incarnation, incarnation < known.incarnation);
        match (known.state, update.state()) {
            // Another node knows better than one that was isolated.
            (MemberState::Down, State::Alive) if is_newer || known.is_private && source != Source::Itself => {
                self.set_alive(identity, incarnation.max(known.incarnation), source, now, out);
            }
            (MemberState::Down, State::Down) if known.is_private => self.change(addr, |it| it.is_private = false),
            (MemberState::Down, State::Alive) if source != Source::Itself => self.recheck(addr, false, now, out),
            (MemberState::Down, _) => {}
            _ if is_older => {}
            (_, State::Alive) if is_newer => self.set_alive(identity, incarnation, source, now, out),
            (_, State::Alive) => {}
            (_, State::Down) if source == Source::Gossip(addr) => self.receive_goodbye(identity, now, out),
            (_, State::Suspect) => self.suspect(addr, incarnation, Grounds::Suspicion(source), now, out),
            (_, State::Down) => self.suspect(addr, incarnation, Grounds::Verdict(source), now, out),
        }
    }

    /// Applies the first update about a run of a member.
    fn learn_of_run(&mut self, update: &foca::Member<Identity>, source: Source, now: Now, out: &mut Vec<Output>) {
        let (identity, incarnation) = (update.id(), update.incarnation());
        if update.state() == State::Down && !self.is_live(identity.addr) {
            Arc::make_mut(&mut self.roster).put(Member::new(identity.clone(), incarnation, MemberState::Down, now));
            return self.recheck(identity.addr, true, now, out);
        }
        self.set_alive(identity, incarnation, source, now, out);
        if update.state() != State::Alive {
            self.learn(update, source, now, out);
        }
    }

    /// Applies what a packet proves about its sender.
    pub(super) fn learn_from_header(&mut self, header: &Header<Identity>, now: Now, out: &mut Vec<Output>) {
        let alive = foca::Member::new(header.src.clone(), header.src_incarnation, State::Alive);
        self.learn(&alive, Source::Itself, now, out);
        if matches!(header.message, Message::Ack(_) | Message::Feed) {
            self.on_answer(&header.src, now, out);
        }
    }

    /// Handles an answer of a member, which proves that the path works in both directions.
    pub(super) fn on_answer(&mut self, identity: &Identity, now: Now, out: &mut Vec<Output>) {
        self.probes.note_answer(now);
        let Some(known) = self.roster.get(identity.addr).filter(|known| known.identity == *identity) else { return };
        let (incarnation, is_private) = (known.incarnation, known.is_private);
        match known.state {
            // The suspect has answered without a refutation, so the pings so far prove nothing.
            MemberState::Suspect if !is_private => {
                self.set_check(identity.addr, Check::Waiting { until: now.mono + TICK })
            }
            MemberState::Suspect => self.set_alive(identity, incarnation, Source::Itself, now, out),
            MemberState::Down => {
                self.set_alive(identity, incarnation, Source::Itself, now, out);
                if !is_private {
                    // Its refutation convinces the other members.
                    let suspicion = foca::Member::new(identity.clone(), incarnation, State::Suspect);
                    self.send(identity.addr, self.packet(identity, Message::Gossip, &[suspicion]), now, out);
                }
            }
            MemberState::Alive | MemberState::Left => {}
        }
    }

    /// Records that a member is alive: it is new, it has restarted or returned, or it has refuted a suspicion.
    pub(super) fn set_alive(
        &mut self,
        identity: &Identity,
        incarnation: foca::Incarnation,
        source: Source,
        now: Now,
        out: &mut Vec<Output>,
    ) {
        let addr = identity.addr;
        let known = self.roster.get(addr).cloned();
        let former_address = self.roster.address_of(&identity.name).filter(|former| *former != addr);
        let namesake = former_address.and_then(|former| self.roster.get(former)).cloned();
        let same_run = known.as_ref().filter(|known| known.identity == *identity);
        let same_process = known.as_ref().filter(|known| known.identity.id == identity.id);
        if known.as_ref().is_some_and(|known| known.identity.name != identity.name && !known.is_forgotten()) {
            self.log(addr, MemberEventKind::Forgotten, format!("{} has its address now", identity.name), now);
        }
        let mut member = Member::new(identity.clone(), incarnation, MemberState::Alive, now);
        member.report = same_process.and_then(|known| known.report.clone());
        if let Some(known) = same_run.filter(|known| known.state == MemberState::Alive) {
            (member.since, member.since_ms) = (known.since, known.since_ms);
        }
        Arc::make_mut(&mut self.roster).put(member);
        self.suspicions.remove(&addr);
        self.rechecks.remove(&addr);
        let is_news = same_run.is_none_or(|known| incarnation > known.incarnation);
        let update = foca::Member::new(identity.clone(), incarnation, State::Alive);
        self.apply(update, is_news && source.is_spread(), now, out);

        let reason = match source {
            Source::Itself => "it contacted this node".to_owned(),
            Source::Gossip(from) | Source::List(from) => format!("reported by {}", self.name_of(from)),
        };
        let same_name = known.as_ref().filter(|known| known.identity.name == identity.name && !known.is_forgotten());
        let has_moved = |former: &Member| {
            let has_restarted_elsewhere = !former.state.is_active() && same_name.is_none();
            identity.is_later_than(&former.identity) && (has_restarted_elsewhere || former.identity.id == identity.id)
        };
        let event = match (same_process.map(|known| known.state), namesake) {
            (_, Some(former)) if has_moved(&former) => {
                self.retire(&former.identity, addr, now, out);
                None
            }
            (Some(MemberState::Alive), _) => None,
            (Some(MemberState::Suspect), _) => Some((MemberEventKind::Refuted, reason)),
            (Some(_), _) => Some((MemberEventKind::Returned, reason)),
            (None, _) if same_name.is_some() => Some((MemberEventKind::Restarted, reason)),
            (None, Some(other)) if other.state.is_active() => Some((
                MemberEventKind::Joined,
                format!("at {addr}, while its name is still in use at {}", other.identity.addr),
            )),
            (None, _) => Some((MemberEventKind::Joined, reason)),
        };
        if let Some((kind, reason)) = event {
            self.log(addr, kind, reason, now);
        }
        if same_run.is_none_or(|known| !known.state.is_active()) {
            self.saved_peers.retain(|&saved| saved != addr);
            self.compare_name(identity, now, out);
            out.push(Output::Up(identity.clone()));
        }
    }

    /// Refutes a suspicion of this node.
    fn learn_about_me(&mut self, update: &foca::Member<Identity>, source: Source, now: Now, out: &mut Vec<Output>) {
        let (Source::Gossip(from) | Source::List(from)) = source else { return };
        if update.id() != self.me() || update.state() == State::Alive {
            return;
        }
        if update.incarnation() >= self.incarnation {
            self.health.worsen();
            // After the highest incarnation foca begins a new generation.
            self.incarnation = update.incarnation().saturating_add(1);
            self.apply(foca::Member::new(self.me().clone(), update.incarnation(), State::Suspect), true, now, out);
            let reason = format!("this node was suspected, as reported by {}", self.name_of(from));
            self.log(self.me().addr, MemberEventKind::Refuted, reason, now);
        }
    }

    /// Begins a new generation. A member that has left returns in no other way.
    pub(super) fn renew(&mut self, now: Now, out: &mut Vec<Output>) {
        self.apply(foca::Member::down(self.me().clone()), true, now, out);
    }
}
