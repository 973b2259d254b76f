//! Follows foca's probe cycle, and adds Lifeguard's nacks and a fallback probe over a stream.
//!
//! foca gossips a suspicion after every probe without an ack. A probe that succeeded in another way, or that failed while no
//! member answered this node, must not have that effect. So foca then receives an ack that this module makes.

use std::net::SocketAddr;
use std::time::Duration;

use foca::{Header, Message, ProbeNumber, Timer};
use grapevine_dns::clock::Now;

use super::codec::Packet;
use super::notice::{Notice, Payload};
use super::probes::Probe;
use super::runtime::{TimerKind, after};
use super::settings::{PROBE_PERIOD, PROBE_RTT};
use super::source::Grounds;
use super::{Identity, Membership, Output, ProtocolTimer};

/// A node that has had no answer from any member for this long suspects all of them. One by one, it would need nine seconds
/// for each.
const ISOLATION: Duration = Duration::from_secs(10);

impl Membership {
    pub(super) fn on_foca_timer(&mut self, timer: Timer<Identity>, now: Now, out: &mut Vec<Output>) {
        if let Timer::ProbeRandomMember(token) = timer
            && let Some(probe) = self.probes.current.take_if(|probe| probe.token == token)
        {
            self.finish_probe(probe, now, out);
        }
        let is_indirect = matches!(&timer, Timer::SendIndirectProbe { token, .. }
            if self.probes.current.as_ref().is_some_and(|probe| probe.token == *token));
        let (result, requests) = self.with_foca(now, out, |foca, runtime| foca.handle_timer(timer, runtime));
        // These errors mean that a probe cycle was interrupted, as after a pause of the process. foca recovers by itself.
        if let Err(error) = result {
            tracing::debug!(%error, "timer");
        }
        if let Some((target, token)) = requests.probed
            && let Some(number) = requests.sent.iter().find_map(|(_, payload)| ping_number(payload))
        {
            self.test_path_in_turn(target.addr, now, out);
            self.probes.current = Some(Probe {
                target,
                number,
                token,
                began: now.mono,
                expected_nacks: 0,
                nacks: 0,
                is_answered: false,
                has_direct_ack: false,
            });
        } else if is_indirect {
            self.fall_back(requests.sent.len(), now, out);
        }
    }

    /// Notes the number of helpers of a probe without an ack, and repeats its ping over a stream.
    fn fall_back(&mut self, helpers: usize, now: Now, out: &mut Vec<Output>) {
        let Some(probe) = self.probes.current.as_mut().filter(|probe| !probe.is_answered) else { return };
        if self.settings.lifeguard {
            probe.expected_nacks = helpers;
        }
        let (target, number) = (probe.target.clone(), probe.number);
        if !self.uses_stream(target.addr, now) {
            out.push(Output::Stream { to: target.addr, payload: self.packet(&target, Message::Ping(number), &[]) });
        }
    }

    /// Looks in the message of a live member for answers to this node's probe, and for probes that it relays.
    pub(super) fn watch_probes(&mut self, header: &Header<Identity>, now: Now, out: &mut Vec<Output>) {
        let answered = match &header.message {
            Message::Ack(_) => &header.src,
            Message::ForwardedAck { origin, .. } => {
                self.on_answer(origin, now, out);
                origin
            }
            &Message::PingReq { probe_number: probe, .. } if self.settings.lifeguard => {
                let origin = header.src.addr;
                if self.probes.relayed.insert((origin, probe)) {
                    after(out, now, PROBE_RTT, TimerKind::Nack { origin, probe });
                }
                return;
            }
            Message::IndirectAck { target, probe_number } => {
                self.probes.relayed.remove(&(target.addr, *probe_number));
                return;
            }
            _ => return,
        };
        if let Some(probe) = self.probes.current.as_mut().filter(|probe| probe.target.addr == answered.addr) {
            probe.is_answered = true;
            probe.has_direct_ack |= header.message == Message::Ack(probe.number) && !self.paths.is_receiving_stream();
        }
    }

    /// Tells a member that its probe has reached this node, but not its target.
    pub(super) fn on_nack_timer(&mut self, origin: SocketAddr, probe: ProbeNumber, now: Now, out: &mut Vec<Output>) {
        if self.probes.relayed.remove(&(origin, probe)) {
            self.send(origin, Notice::Nack { probe }.payload(), now, out);
        }
    }

    pub(super) fn receive_nack(&mut self, number: ProbeNumber, now: Now) {
        if let Some(probe) = self.probes.current.as_mut().filter(|probe| probe.number == number) {
            probe.nacks += 1;
            self.probes.note_answer(now);
        }
    }

    /// Draws the conclusions from a probe at the end of its period.
    fn finish_probe(&mut self, probe: Probe, now: Now, out: &mut Vec<Output>) {
        let addr = probe.target.addr;
        if !self.roster.get(addr).is_some_and(|known| known.identity == probe.target && known.state.is_active()) {
            return;
        }
        if probe.is_answered {
            self.health.probe_answered();
            if !probe.has_direct_ack {
                self.test_path(addr, now, out);
            }
        } else {
            self.on_failed_probe(&probe, now, out);
        }
        if let Some(known) = self.roster.get(addr).filter(|_| !probe.has_direct_ack) {
            let (src_incarnation, dst) = (known.incarnation, self.me().clone());
            let ack = Header { src: probe.target, src_incarnation, dst, message: Message::Ack(probe.number) };
            if let Err(error) = self.pass_to_foca(&ack, now, out) {
                tracing::debug!(%error, "end of a probe");
            }
        }
    }

    fn on_failed_probe(&mut self, probe: &Probe, now: Now, out: &mut Vec<Output>) {
        // A nack proves that this node was connected. Plain SWIM does not ask for that.
        let is_credible = probe.nacks > 0 || !self.settings.lifeguard;
        let missing_nacks =
            if probe.expected_nacks == 0 { 1 } else { probe.expected_nacks.saturating_sub(probe.nacks) };
        self.health.probe_missed(missing_nacks);
        let addr = probe.target.addr;
        let incarnation = self.roster.get(addr).map_or(0, |known| known.incarnation);
        self.suspect(addr, incarnation, Grounds::FailedProbe, now, out);
        if is_credible {
            self.testify(addr, now, out);
        } else if self.probes.answers.is_none_or(|(_, last)| last < probe.began) {
            self.probes.answers = None;
            if now.mono >= *self.probes.silent_since.get_or_insert(probe.began) + ISOLATION {
                self.suspect_all(now, out);
            }
        }
    }

    /// Detects that this process was stopped for a while. Answers may then be waiting in the socket although the timers
    /// that judge them are due. Returns how long to postpone the timer; each timer is postponed once.
    pub(super) fn stalled(&mut self, timer: &ProtocolTimer, now: Now) -> Option<Duration> {
        let lateness = now.mono.saturating_sub(timer.due);
        if timer.postponed || lateness <= PROBE_RTT || !self.settings.lifeguard {
            return None;
        }
        match &timer.kind {
            TimerKind::Foca { timer: Timer::SendIndirectProbe { .. }, .. } => Some(PROBE_RTT),
            TimerKind::Foca { timer: Timer::ProbeRandomMember(_), .. } => {
                self.health.worsen();
                Some(PROBE_PERIOD)
            }
            TimerKind::PathTest { .. } => Some(PROBE_PERIOD),
            _ => None,
        }
    }
}

fn ping_number(payload: &[u8]) -> Option<ProbeNumber> {
    let Ok(Payload::Swim(packet)) = Payload::parse(payload) else { return None };
    match Packet::parse(packet).ok()?.header.message {
        Message::Ping(number) => Some(number),
        _ => None,
    }
}
