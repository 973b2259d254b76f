//! Suspicions, their timeouts, and the verdict that a member is down.
//!
//! A timeout shrinks with each independent witness, as in Lifeguard. Before it ends, this node checks the member itself with
//! pings that carry the suspicion (Lifeguard's buddy system), in datagrams and over a stream. So no verdict rests on the word
//! of other nodes.
//!
//! A suspicion or verdict is private, and is never sent, unless other members answered this node while the suspect did not.

use std::net::SocketAddr;
use std::time::Duration;

use foca::{Message, State};
use grapevine_dns::clock::Now;
use rand::RngExt;

use super::member_event::MemberEventKind;
use super::member_state::MemberState;
use super::notice::{Notice, Testimony};
use super::runtime::{TimerKind, after};
use super::settings::min_suspicion;
use super::source::{Grounds, Source};
use super::suspicions::{Check, PING_PERIOD, Suspicion, TICK};
use super::{Identity, Member, Membership, Output};

/// A check has failed after this many pings without an answer. One of them also goes over a stream.
const PINGS: u32 = 4;
/// After this many, the node becomes a witness.
const PINGS_OF_WITNESS: u32 = 2;
/// The most checks at a time. Further suspects wait for their turn.
const MAX_CHECKS: usize = 64;
/// The number of witnesses after the first that bring a timeout down to its minimum.
const CONFIRMATIONS: usize = 2;

impl Membership {
    /// Suspects a live member, or adds to the present suspicion.
    pub(super) fn suspect(
        &mut self,
        addr: SocketAddr,
        incarnation: foca::Incarnation,
        grounds: Grounds,
        now: Now,
        out: &mut Vec<Output>,
    ) {
        let Some(known) = self.roster.get(addr) else { return };
        let identity = known.identity.clone();
        if known.state == MemberState::Alive || incarnation > known.incarnation {
            if incarnation > known.incarnation {
                self.apply(foca::Member::new(identity, incarnation, State::Alive), false, now, out);
            }
            self.begin_suspicion(addr, incarnation, grounds, now);
            self.arm_checks(now, out);
        }
        match (grounds, self.suspicions.get_mut(&addr)) {
            (Grounds::Suspicion(source), _) => self.publish_suspicion(addr, source.is_spread(), now, out),
            (Grounds::Verdict(_), Some(suspicion)) => suspicion.has_verdict = true,
            _ => {}
        }
    }

    fn begin_suspicion(&mut self, addr: SocketAddr, incarnation: foca::Incarnation, grounds: Grounds, now: Now) {
        self.change(addr, |member| {
            (member.state, member.incarnation, member.is_private) = (MemberState::Suspect, incarnation, true);
            (member.since, member.since_ms) = (now.mono, now.wall_ms);
        });
        // Most suspicions are refuted before every node has pinged the member. The jitter keeps the witnesses few.
        let slack = min_suspicion(self.alive_count() + 1).saturating_sub(PING_PERIOD * PINGS + TICK);
        let jitter = PING_PERIOD.mul_f64(self.rng.random());
        let delay =
            if matches!(grounds, Grounds::Suspicion(_)) { slack.saturating_sub(jitter) } else { Duration::ZERO };
        let check = Check::Waiting { until: now.mono + delay };
        self.suspicions.insert(addr, Suspicion { began: now.mono, witnesses: Vec::new(), has_verdict: false, check });
        let reporter = |source| match source {
            Source::Gossip(from) | Source::List(from) => self.name_of(from),
            Source::Itself => self.name_of(addr),
        };
        let (reason, witnesses) = match grounds {
            Grounds::Isolation => return,
            Grounds::FailedProbe => ("no answer to a probe of this node".to_owned(), vec![self.me().name.clone()]),
            Grounds::Suspicion(source) => (format!("reported by {}", reporter(source)), Vec::new()),
            Grounds::Verdict(source) => (format!("{} lists it as down", reporter(source)), Vec::new()),
        };
        self.log(addr, MemberEventKind::Suspected, reason, now).witnesses = witnesses;
    }

    /// Suspects all members, because none of them answers.
    pub(super) fn suspect_all(&mut self, now: Now, out: &mut Vec<Output>) {
        let alive = self.roster.iter().filter(|member| member.state == MemberState::Alive);
        let alive: Vec<_> = alive.map(|member| (member.identity.addr, member.incarnation)).collect();
        if !std::mem::replace(&mut self.probes.is_isolated, true) {
            let reason = "no member answers this node, so it suspects all of them".to_owned();
            out.push(self.log_notable(self.me().addr, MemberEventKind::Isolated, reason, now));
        }
        for (addr, incarnation) in alive {
            self.suspect(addr, incarnation, Grounds::Isolation, now, out);
        }
    }

    /// Hands a private suspicion to foca. From then on only a refutation ends it.
    fn publish_suspicion(&mut self, addr: SocketAddr, is_spread: bool, now: Now, out: &mut Vec<Output>) {
        if let Some(known) = self.roster.get(addr).filter(|known| known.is_private) {
            let update = foca::Member::new(known.identity.clone(), known.incarnation, State::Suspect);
            self.change(addr, |member| member.is_private = false);
            self.apply(update, is_spread, now, out);
        }
    }

    /// Tells the other members that a suspect did not answer this node.
    pub(super) fn testify(&mut self, addr: SocketAddr, now: Now, out: &mut Vec<Output>) {
        let witness = self.me().addr;
        self.publish_suspicion(addr, true, now, out);
        if self.add_witness(addr, witness)
            && let Some(known) = self.roster.get(addr)
        {
            let testimony = Testimony { suspect: known.identity.clone(), incarnation: known.incarnation, witness };
            self.spread(&Notice::Witness(testimony), now, out);
        }
    }

    pub(super) fn receive_testimony(&mut self, testimony: Testimony, now: Now, out: &mut Vec<Output>) {
        let Testimony { suspect, incarnation, witness } = &testimony;
        if !self.is_live(*witness) || suspect.is_unknown() {
            return;
        }
        let update = foca::Member::new(suspect.clone(), *incarnation, State::Suspect);
        self.learn(&update, Source::Gossip(*witness), now, out);
        let known = self.roster.get(suspect.addr);
        if known.is_some_and(|known| (&known.identity, known.incarnation) == (suspect, *incarnation))
            && self.add_witness(suspect.addr, *witness)
        {
            self.forward(&Notice::Witness(testimony), now, out);
        }
    }

    /// Returns whether the witness is new and still needed.
    fn add_witness(&mut self, suspect: SocketAddr, witness: SocketAddr) -> bool {
        let Some(Suspicion { witnesses, .. }) = self.suspicions.get_mut(&suspect) else { return false };
        let is_needed = witnesses.len() <= CONFIRMATIONS && !witnesses.contains(&witness);
        witnesses.extend(is_needed.then_some(witness));
        is_needed
    }

    pub(super) fn arm_checks(&mut self, now: Now, out: &mut Vec<Output>) {
        if !std::mem::replace(&mut self.is_check_timer_armed, true) {
            after(out, now, Duration::ZERO, TimerKind::Checks);
        }
    }

    /// Advances the checks of suspects and the rechecks of members that are down.
    pub(super) fn on_checks_timer(&mut self, lateness: Duration, now: Now, out: &mut Vec<Output>) {
        let (mut running, mut due) = (Vec::new(), Vec::new());
        for (&addr, suspicion) in &self.suspicions {
            match suspicion.check {
                Check::Running { .. } => running.push(addr),
                Check::Waiting { until } if until <= now.mono => due.push((until, addr)),
                Check::Waiting { .. } => {}
            }
        }
        due.sort_unstable();
        let free = MAX_CHECKS.saturating_sub(running.len());
        let is_crowded = due.len() > free;
        for addr in running.into_iter().chain(due.into_iter().take(free).map(|(_, addr)| addr)) {
            self.advance_check(addr, lateness > PING_PERIOD, is_crowded, now, out);
        }
        self.send_rechecks(now, out);
        self.is_check_timer_armed = !self.suspicions.is_empty() || !self.rechecks.is_empty();
        if self.is_check_timer_armed {
            after(out, now, TICK, TimerKind::Checks);
        }
    }

    fn advance_check(&mut self, addr: SocketAddr, is_late: bool, is_crowded: bool, now: Now, out: &mut Vec<Output>) {
        let Some(suspicion) = self.suspicions.get(&addr) else { return };
        // Pings from before a pause or an isolation of this node prove nothing.
        let counts = |began| !is_late && self.probes.connected_since().is_none_or(|since| since <= began);
        let (began, pings) = match suspicion.check {
            Check::Running { began, pings } if counts(began) => (began, pings),
            _ => (now.mono, 0),
        };
        let mut check = Check::Running { began, pings };
        let unanswered = check.unanswered(now.mono);
        if unanswered >= PINGS_OF_WITNESS && self.probes.was_connected_at(began) {
            self.testify(addr, now, out);
        }
        if unanswered >= PINGS && self.deadline(addr).is_some_and(|deadline| deadline <= now.mono) {
            return self.declare_down(addr, now, out);
        }
        if unanswered >= PINGS && is_crowded {
            check = Check::Waiting { until: now.mono };
        } else if unanswered == pings {
            self.ping_suspect(addr, pings % PINGS == 1, now, out);
            check = Check::Running { began, pings: pings + 1 };
        }
        self.set_check(addr, check);
    }

    pub(super) fn set_check(&mut self, addr: SocketAddr, check: Check) {
        if let Some(suspicion) = self.suspicions.get_mut(&addr) {
            suspicion.check = check;
        }
    }

    fn ping_suspect(&mut self, addr: SocketAddr, is_by_stream: bool, now: Now, out: &mut Vec<Output>) {
        let Some(known) = self.roster.get(addr) else { return };
        // The node with the verdict may not reach the member. A refutation gets there through others.
        let is_told = !known.is_private || self.suspicions.get(&addr).is_some_and(|it| it.has_verdict);
        let suspicion = is_told.then(|| foca::Member::new(known.identity.clone(), known.incarnation, State::Suspect));
        let ping = self.packet(&known.identity, Message::Ping(0), suspicion.as_slice());
        if is_by_stream && !self.uses_stream(addr, now) {
            out.push(Output::Stream { to: addr, payload: ping.clone() });
        }
        self.send(addr, ping, now, out);
    }

    /// The end of a suspicion with its present witnesses.
    fn deadline(&self, addr: SocketAddr) -> Option<Duration> {
        let (suspicion, alive) = (self.suspicions.get(&addr)?, self.alive_count());
        // Suspects cannot testify. If all members are suspects, this node is the likely cause, and waits longest.
        let possible = match alive.saturating_sub(self.suspicions.len()) {
            0 => alive.saturating_sub(1),
            unsuspected => unsuspected,
        };
        let confirmations =
            if suspicion.has_verdict { CONFIRMATIONS } else { suspicion.witnesses.len().saturating_sub(1) };
        Some(suspicion.began + self.settings.suspicion_timeout(alive + 1, possible.min(CONFIRMATIONS), confirmations))
    }

    fn declare_down(&mut self, addr: SocketAddr, now: Now, out: &mut Vec<Output>) {
        let Some(Suspicion { began, mut witnesses, .. }) = self.suspicions.remove(&addr) else { return };
        let Some(known) = self.roster.get(addr) else { return };
        let (identity, incarnation) = (known.identity.clone(), known.incarnation);
        let addresses = known.report().into_iter().flat_map(|report| report.held.iter().chain(&report.announced));
        let addresses: String = addresses.map(|address| format!("; it had {address}")).collect();
        let is_successor = |other: &&Identity| other.name == identity.name && other.is_later_than(&identity);
        let successor = self.alive().chain([self.me()]).find(is_successor).map(|it| it.addr);
        if let Some(successor) = successor {
            return self.retire(&identity, successor, now, out);
        }
        let is_private = known.is_private || self.probes.connected_since().is_none();
        self.change(addr, |member| {
            let down = Member::new(identity.clone(), incarnation, MemberState::Down, now);
            *member = Member { is_private, report: member.report.take(), ..down };
        });
        self.apply(foca::Member::new(identity.clone(), incarnation, State::Down), !is_private, now, out);
        let caveat = if is_private && self.roster.len() > 1 { ", but this node may be isolated" } else { "" };
        let reason = format!("no answer over UDP or TCP for {} s{caveat}{addresses}", (now.mono - began).as_secs());
        if !witnesses.contains(&self.me().addr) {
            witnesses.push(self.me().addr);
        }
        let witnesses = witnesses.into_iter().map(|witness| self.name_of(witness)).collect();
        let event = self.log(addr, MemberEventKind::Failed, reason, now);
        event.witnesses = witnesses;
        out.push(Output::Down { member: identity, reason: event.to_string() });
    }
}
