//! Detects paths that drop all datagrams or large ones, and sends the datagrams for such members over a stream.
//!
//! A test sends three echo requests: a small datagram, one of the largest size, and one over a stream. If only the stream or
//! the small one returns, the path has a fault. A node that finds one with every member takes it for its own.

use std::net::SocketAddr;
use std::time::Duration;

use grapevine_dns::clock::Now;
use rand::RngExt;

use super::member_event::MemberEventKind;
use super::notice::{Echo, EchoKind, Notice};
use super::paths::{Fault, PathTest, StreamDemand};
use super::runtime::{TimerKind, after};
use super::settings::PROBE_PERIOD;
use super::{MAX_PAYLOAD, Malformed, Membership, Output};

/// One in this many probes also sends a large datagram. At rest nothing else would notice that those are dropped.
const TEST_ONE_IN: u32 = 5;
/// The padding that makes an echo as large as any datagram.
const PADDING: usize = MAX_PAYLOAD - 18;
/// A fault is reported after this many tests in a row have found it. Random loss seldom repeats itself so often.
const REPEATS: u32 = 4;
/// A test ends after this many rounds without any echo. The member is down then, not the path.
const SILENT_ROUNDS: u32 = 3;
/// The pause between tests of a known fault, for every eight of them.
const RETEST: Duration = Duration::from_secs(5);
/// The most paths that are tested at a time.
const MAX_TESTS: usize = 256;
/// A fault on the paths to this many members, and on no other, is this node's own.
const OWN_FAULT: usize = 3;
/// For how long a member gets streams after it has asked for them.
const DEMAND_TIME: Duration = Duration::from_secs(10);

impl Membership {
    /// Whether datagrams for a member go over a stream.
    pub fn uses_stream(&self, to: SocketAddr, now: Now) -> bool {
        let is_wanted = self.stream_demand(to).is_some() || self.paths.demand_of(to, now).is_some();
        is_wanted && self.roster.get(to).is_some()
    }

    /// This node's demand in a message to a member.
    pub fn stream_demand(&self, to: SocketAddr) -> Option<StreamDemand> {
        let has_fault = self.paths.tests.get(&to).is_some_and(|test| test.fault.is_some());
        if self.paths.is_own_fault { Some(StreamDemand::Host) } else { has_fault.then_some(StreamDemand::Path) }
    }

    /// Sends a datagram, and a copy over a stream if the path needs it. A stream stalls on a lossy path, and probes must not.
    pub(super) fn send(&self, to: SocketAddr, payload: Vec<u8>, now: Now, out: &mut Vec<Output>) {
        if self.paths.stream_from == Some(to) || self.uses_stream(to, now) {
            out.push(Output::Stream { to, payload: payload.clone() });
        }
        out.push(Output::Send { to, payload });
    }

    /// Notes the demand in a message that came over a stream.
    pub fn note_demand(&mut self, from: SocketAddr, demand: StreamDemand, now: Now) {
        if self.roster.get(from).is_some() {
            self.paths.demands.insert(from, (demand, now.mono + DEMAND_TIME));
        }
        // That member reports the fault itself.
        if demand == StreamDemand::Host && !self.paths.is_own_fault {
            self.paths.tests.remove(&from);
        }
    }

    /// Like [`Membership::receive`], for a message that came over a stream. The replies take the same way.
    pub fn receive_by_stream(
        &mut self,
        from: SocketAddr,
        payload: &[u8],
        now: Now,
        out: &mut Vec<Output>,
    ) -> Result<(), Malformed> {
        self.paths.stream_from = Some(from);
        let result = self.receive(from, payload, now, out);
        self.paths.stream_from = None;
        result
    }

    /// Tests the path to a member that has missed datagrams.
    pub fn test_path(&mut self, member: SocketAddr, now: Now, out: &mut Vec<Output>) {
        self.begin_test(member, &[EchoKind::Small, EchoKind::Large, EchoKind::Stream], now, out);
    }

    /// Sends a large datagram along with some of the probes.
    pub(super) fn test_path_in_turn(&mut self, member: SocketAddr, now: Now, out: &mut Vec<Output>) {
        self.paths.probes = self.paths.probes.wrapping_add(1);
        if self.paths.probes.is_multiple_of(TEST_ONE_IN) {
            self.paths.demands.retain(|_, (_, until)| now.mono < *until);
            self.begin_test(member, &[EchoKind::Large], now, out);
        }
    }

    fn begin_test(&mut self, member: SocketAddr, kinds: &[EchoKind], now: Now, out: &mut Vec<Output>) {
        let paths = &self.paths;
        let is_explained = match paths.is_own_fault {
            true => paths.tests.len() >= OWN_FAULT,
            false => paths.demand_of(member, now) == Some(StreamDemand::Host),
        };
        let has_room = paths.tests.len() < MAX_TESTS && !paths.tests.contains_key(&member);
        if has_room && !is_explained && !self.left && self.roster.get(member).is_some() {
            self.send_echoes(member, PathTest::default(), kinds, PROBE_PERIOD, now, out);
        }
    }

    fn send_echoes(
        &mut self,
        member: SocketAddr,
        test: PathTest,
        kinds: &[EchoKind],
        time: Duration,
        now: Now,
        out: &mut Vec<Output>,
    ) {
        let number = self.rng.random();
        self.paths.tests.insert(member, PathTest { number, has_small: false, has_stream: false, ..test });
        for &kind in kinds {
            let padding = vec![0; if kind == EchoKind::Large { PADDING } else { 0 }];
            self.send_echo(member, Echo { number, kind, is_reply: false, padding }, out);
        }
        after(out, now, time, TimerKind::PathTest { member, number });
    }

    fn send_echo(&self, to: SocketAddr, echo: Echo, out: &mut Vec<Output>) {
        let (kind, payload) = (echo.kind, Notice::Echo(echo).payload());
        out.push(if kind == EchoKind::Stream { Output::Stream { to, payload } } else { Output::Send { to, payload } });
    }

    pub(super) fn receive_echo(&mut self, from: SocketAddr, echo: Echo, now: Now, out: &mut Vec<Output>) {
        if !echo.is_reply {
            if echo.padding.len() <= PADDING {
                self.send_echo(from, Echo { is_reply: true, ..echo }, out);
            }
            return;
        }
        let tested = self.paths.tests.iter_mut().find(|(_, test)| test.number == echo.number);
        let Some((&member, test)) = tested else { return };
        match echo.kind {
            EchoKind::Small => test.has_small = true,
            EchoKind::Stream => test.has_stream = true,
            EchoKind::Large => {
                (self.paths.faults_in_a_row, self.paths.is_own_fault) = (0, false);
                if self.paths.tests.remove(&member).is_some_and(|test| test.is_reported) {
                    let reason = "datagrams arrive again".to_owned();
                    out.push(self.log_notable(member, MemberEventKind::UdpRestored, reason, now));
                }
            }
        }
    }

    /// Evaluates a test whose large echo has not returned, and repeats it.
    pub(super) fn on_path_timer(&mut self, member: SocketAddr, number: u64, now: Now, out: &mut Vec<Output>) {
        let due = self.paths.tests.extract_if(member..=member, |_, test| test.number == number).next();
        let Some((_, mut test)) = due else { return };
        test.silent_rounds = if test.has_stream { 0 } else { test.silent_rounds + 1 };
        if test.silent_rounds > SILENT_ROUNDS || !self.is_live(member) {
            return;
        }
        let is_new = test.has_stream && test.fault.is_none();
        if test.has_stream {
            let found = if test.has_small { Fault::LargeDropped } else { Fault::AllDropped };
            let repeats =
                test.fault.filter(|(fault, _)| *fault == found).map_or(1, |(_, repeats)| repeats.saturating_add(1));
            test.fault = Some((found, repeats));
            if repeats >= REPEATS && !std::mem::replace(&mut test.is_reported, true) {
                let reason = format!("{} are dropped", found.datagrams());
                out.push(self.log_notable(member, MemberEventKind::TcpFallback, reason, now));
            }
        }
        let time = match test.is_reported {
            true => RETEST * (1 + self.paths.tests.len() as u32 / 8),
            false => self.health.stretch(PROBE_PERIOD),
        };
        self.send_echoes(member, test, &[EchoKind::Small, EchoKind::Large, EchoKind::Stream], time, now, out);
        if is_new {
            self.compare_with_other_paths(now, out);
        }
    }

    /// Finds out whether a new fault is this node's own.
    fn compare_with_other_paths(&mut self, now: Now, out: &mut Vec<Output>) {
        self.paths.faults_in_a_row += 1;
        self.paths.is_own_fault = self.paths.faults_in_a_row >= OWN_FAULT.min(self.alive_count());
        if self.paths.faults_in_a_row == 1 {
            for other in self.roster.sample(&mut self.rng, OWN_FAULT) {
                self.test_path(other, now, out);
            }
        }
    }

    /// The warnings about paths that drop datagrams, each with the remedy.
    pub fn path_warnings(&self) -> Vec<String> {
        let warning = |fault: Fault| {
            let is_affected = |test: &PathTest| test.is_reported && test.fault.is_some_and(|(found, _)| found == fault);
            let members = self.paths.tests.iter().filter(|(_, test)| is_affected(test));
            let names: Vec<String> = members.map(|(addr, _)| self.name_of(*addr)).collect();
            let peers = match names.len() {
                0 => return None,
                _ if self.paths.is_own_fault && self.alive_count() > 1 => "the other members".to_owned(),
                1..=OWN_FAULT => names.join(", "),
                count => format!("{} and {} other members", names[0], count - 1),
            };
            let remedy = match fault {
                Fault::AllDropped => {
                    format!("allow UDP on the gossip port ({}) in both directions", self.me().addr.port())
                }
                Fault::LargeDropped => "check the MTU of the path, and allow IP fragments".to_owned(),
            };
            Some(format!(
                "{} between {} and {peers} are dropped, so gossip uses TCP; {remedy}",
                fault.datagrams(),
                self.me().name
            ))
        };
        [Fault::AllDropped, Fault::LargeDropped].into_iter().filter_map(warning).collect()
    }
}
