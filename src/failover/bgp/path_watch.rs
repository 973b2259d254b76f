//! One side of a BFD session in asynchronous mode (RFC 5880). It detects a dead router, and lets the router detect a dead node.

use grapevine_configuration::service_address::BfdTimers;

/// The least time between packets while the session is not up (RFC 5880 §6.8.3).
const SLOW_US: u32 = 1_000_000;
const LENGTH: usize = 24;
/// Parts of the interval, in percent: packets of many nodes shall not come together (RFC 5880 §6.8.7).
const JITTER: [u64; 5] = [97, 81, 90, 76, 86];

/// The states, as they are sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    AdminDown,
    Down,
    Init,
    Up,
}

/// The flags beside the state.
mod flag {
    pub(super) const POLL: u8 = 0x20;
    pub(super) const FINAL: u8 = 0x10;
    pub(super) const HAS_PASSWORD: u8 = 0x04;
    pub(super) const MULTIPOINT: u8 = 0x01;
}

/// A change of the path.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PathEvent {
    /// Both sides hear each other.
    Up,
    /// The path has failed. An administrative shutdown is no failure (RFC 5882 §4.2).
    Down,
}

/// This node's side of the watch over one path.
#[derive(Clone, Debug)]
pub struct PathWatch {
    own_id: u32,
    other_id: u32,
    state: State,
    timers: BfdTimers,
    /// The interval that the router has confirmed. It still counts during a poll sequence (RFC 5880 §6.8.3).
    confirmed_us: u32,
    /// Whether the router's last packet had the state AdminDown.
    is_shut_down: bool,
    /// How the other side sends and wants to be sent, in microseconds.
    other_sends_us: u32,
    other_wants_us: u32,
    other_multiplier: u8,
    heard_ms: u64,
    next_ms: u64,
    sent: usize,
    /// Whether the router has to confirm new timers.
    is_polling: bool,
    diagnosis: u8,
}

impl PathWatch {
    /// A watch that begins now. Its number differs from those of this machine's other watches, and is not 0.
    pub fn new(own_id: u32, timers: BfdTimers, now_ms: u64) -> PathWatch {
        PathWatch {
            own_id,
            other_id: 0,
            state: State::Down,
            timers,
            confirmed_us: timers.interval_ms * 1000,
            is_shut_down: false,
            other_sends_us: 0,
            other_wants_us: 1,
            other_multiplier: 0,
            heard_ms: now_ms,
            next_ms: now_ms,
            sent: 0,
            is_polling: false,
            diagnosis: 0,
        }
    }

    /// Whether both sides hear each other.
    pub fn is_up(&self) -> bool {
        self.state == State::Up
    }

    /// Whether an administrator has shut the session down on the router.
    pub fn is_shut_down(&self) -> bool {
        self.is_shut_down
    }

    /// Changes the timers, without ending the session.
    pub fn set_timers(&mut self, timers: BfdTimers) {
        if std::mem::replace(&mut self.timers, timers) != timers {
            (self.is_polling, self.next_ms) = (self.is_up(), 0);
        }
    }

    /// Returns the packet that is due now, if any, and whether the path has just been lost.
    pub fn tick(&mut self, now_ms: u64) -> (Option<[u8; LENGTH]>, Option<PathEvent>) {
        let mut event = None;
        if !self.is_polling {
            self.confirmed_us = self.interval_us();
        }
        let expected_us = self.interval_us().max(self.confirmed_us).max(self.other_sends_us);
        let detection_us = u64::from(self.other_multiplier) * u64::from(expected_us);
        if self.other_id != 0 && now_ms > self.heard_ms + detection_us / 1000 {
            event = (self.state == State::Up).then_some(PathEvent::Down);
            if self.state != State::Down {
                (self.state, self.diagnosis) = (State::Down, 1);
            }
            (self.other_id, self.other_wants_us) = (0, 1);
        }
        // A router that requires an interval of 0 wants no periodic packets (RFC 5880 §6.8.7).
        if now_ms < self.next_ms || self.other_wants_us == 0 {
            return (None, event);
        }
        let own_us = if self.is_up() { self.interval_us().min(self.confirmed_us) } else { self.own_pace_us() };
        let interval_ms = u64::from(own_us.max(self.other_wants_us)) / 1000;
        self.next_ms = now_ms + interval_ms * JITTER[self.sent % JITTER.len()] / 100;
        self.sent += 1;
        (Some(self.packet(if self.is_polling { flag::POLL } else { 0 })), event)
    }

    /// Reads a packet of the router. Returns an answer that is due at once, and a change of the path.
    pub fn receive(&mut self, packet: &[u8], now_ms: u64) -> (Option<[u8; LENGTH]>, Option<PathEvent>) {
        let nothing = (None, None);
        let Some((head, _)) = packet.split_first_chunk::<LENGTH>() else { return nothing };
        let word = |at: usize| u32::from_be_bytes([head[at], head[at + 1], head[at + 2], head[at + 3]]);
        let (flags, other_id, own_id) = (head[1] & 0x3f, word(4), word(8));
        let state = [State::AdminDown, State::Down, State::Init, State::Up][usize::from(head[1] >> 6)];
        let is_broken = head[0] >> 5 != 1
            || !(LENGTH..=packet.len()).contains(&head[3].into())
            || head[2] == 0
            || flags & (flag::MULTIPOINT | flag::HAS_PASSWORD) != 0
            || other_id == 0;
        let is_for_this = own_id == self.own_id || own_id == 0 && matches!(state, State::Down | State::AdminDown);
        if is_broken || !is_for_this {
            return nothing;
        }
        (self.other_id, self.other_multiplier, self.heard_ms) = (other_id, head[2], now_ms);
        if word(16) < self.other_wants_us {
            self.next_ms = now_ms;
        }
        (self.other_sends_us, self.other_wants_us) = (word(12), word(16));
        self.is_shut_down = state == State::AdminDown;
        if flags & flag::FINAL != 0 {
            self.is_polling = false;
        }
        let before = self.state;
        self.state = match (before, state) {
            (_, State::AdminDown) | (State::Up, State::Down) => State::Down,
            (State::Down, State::Down) => State::Init,
            (State::Down, State::Init) | (State::Init, State::Init | State::Up) => State::Up,
            (same, _) => same,
        };
        if self.state != before {
            // The other side learns it at once.
            self.next_ms = now_ms;
        }
        let event = match (before == State::Up, self.state == State::Up) {
            (false, true) => {
                (self.is_polling, self.diagnosis) = (true, 0);
                Some(PathEvent::Up)
            }
            (true, false) => {
                self.diagnosis = 3;
                (!self.is_shut_down).then_some(PathEvent::Down)
            }
            _ => None,
        };
        ((flags & flag::POLL != 0).then(|| self.packet(flag::FINAL)), event)
    }

    /// The last packet of a node that stops: the path is not broken.
    pub fn end(&mut self) -> [u8; LENGTH] {
        (self.state, self.diagnosis) = (State::AdminDown, 7);
        self.packet(0)
    }

    fn interval_us(&self) -> u32 {
        self.timers.interval_ms * 1000
    }

    fn own_pace_us(&self) -> u32 {
        if self.is_up() { self.interval_us() } else { self.interval_us().max(SLOW_US) }
    }

    fn packet(&self, flags: u8) -> [u8; LENGTH] {
        let mut packet = [0; LENGTH];
        packet[..4].copy_from_slice(&[
            1 << 5 | self.diagnosis,
            (self.state as u8) << 6 | flags,
            self.timers.multiplier,
            LENGTH as u8,
        ]);
        for (at, word) in [(4, self.own_id), (8, self.other_id), (12, self.own_pace_us()), (16, self.interval_us())] {
            packet[at..at + 4].copy_from_slice(&word.to_be_bytes());
        }
        packet
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pair() -> [PathWatch; 2] {
        [1, 2].map(|id| PathWatch::new(id, BfdTimers::default(), 0))
    }

    /// Two sides, whose packets are lost while `is_cut`. Returns what each has noticed, with the times.
    fn run(sides: &mut [PathWatch; 2], times: std::ops::Range<u64>, is_cut: bool) -> Vec<(usize, PathEvent, u64)> {
        let mut noticed = Vec::new();
        for now_ms in times {
            for side in 0..2 {
                let (mut packet, event) = sides[side].tick(now_ms);
                noticed.extend(event.map(|event| (side, event, now_ms)));
                let mut to = 1 - side;
                while let Some(sent) = packet.filter(|_| !is_cut) {
                    let (answer, event) = sides[to].receive(&sent, now_ms);
                    noticed.extend(event.map(|event| (to, event, now_ms)));
                    (packet, to) = (answer, 1 - to);
                }
            }
        }
        noticed
    }

    #[test]
    fn both_sides_notice_a_cut_within_a_second_and_find_each_other_again() {
        let mut sides = pair();
        let found = run(&mut sides, 0..5000, false);
        assert!(found.len() == 2 && found.iter().all(|(_, event, _)| *event == PathEvent::Up), "{found:?}");
        let lost = run(&mut sides, 5000..7000, true);
        assert!(
            lost.len() == 2 && lost.iter().all(|(_, event, at)| *event == PathEvent::Down && *at < 5700),
            "{lost:?}"
        );
        assert_eq!(run(&mut sides, 7000..12_000, false).len(), 2);
        assert!(sides.iter().all(PathWatch::is_up));
    }

    #[test]
    fn an_administrative_shutdown_is_no_failure_of_the_path() {
        let mut sides = pair();
        run(&mut sides, 0..5000, false);
        let last = sides[1].end();
        assert_eq!(sides[0].receive(&last, 5000).1, None);
        assert!(!sides[0].is_up() && sides[0].is_shut_down());
        assert_eq!(run(&mut sides, 5000..9000, true), []);
    }

    #[test]
    fn new_timers_apply_without_a_failure() {
        let (mut sides, mut now_ms) = (pair(), 5000);
        run(&mut sides, 0..now_ms, false);
        for interval_ms in [3000, 50] {
            sides.iter_mut().for_each(|side| side.set_timers(BfdTimers { interval_ms, multiplier: 3 }));
            assert_eq!(run(&mut sides, now_ms..now_ms + 20_000, false), []);
            now_ms += 20_000;
        }
        assert_eq!(run(&mut sides, now_ms..now_ms + 160, true).len(), 2);
    }

    #[test]
    fn damaged_or_misaddressed_packets_change_nothing() {
        let mut sides = pair();
        run(&mut sides, 0..5000, false);
        let [own, other] = &mut sides;
        let good = other.packet(0);
        own.heard_ms = 0;
        for (at, value) in [(0, 0), (1, 0xc1), (1, 0xc4), (2, 0), (3, 23), (11, 9)] {
            let mut bad = good;
            bad[at] = value;
            assert_eq!((own.receive(&bad, 5000), own.heard_ms), ((None, None), 0), "byte {at}");
        }
        assert_eq!((own.receive(&good[..23], 5000), own.heard_ms), ((None, None), 0));
        own.receive(&good, 5000);
        assert_eq!(own.heard_ms, 5000);
    }
}
