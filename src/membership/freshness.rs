//! Decides which datagrams a process accepts: only those that were sealed for it, and each only once.
//!
//! Every process has a random number. A datagram contains the numbers of its sender and of its receiver, like the
//! verification tag of SCTP (RFC 9260, section 8.5). So a recorded datagram is useless at every other node, and after a
//! restart also at the node that it was made for. A process that does not know the number of its peer yet receives it
//! in an introduction, and then sends the datagram again. While a process runs, a sliding window for each sender
//! rejects repeated datagrams, as in IPsec (RFC 4303, section 3.4.3).
//!
//! The module is pure: no sockets, no clocks, no cryptography. The simulator runs the same code.

use std::collections::{HashMap, VecDeque};
use std::net::SocketAddr;

/// The most bytes of a payload, so that it fits one sealed datagram.
pub const MAX_PAYLOAD: usize = 1318;

/// The number of later datagrams that may arrive before an earlier one. No path reorders more.
const WIDTH: u64 = 128;

/// The number of processes whose windows and numbers are kept. The windows that were used least recently are dropped
/// first.
const MAX_PROCESSES: usize = 4096;

/// The number of datagrams that are kept to be sent again after an introduction. An introduction takes one round trip.
const MAX_RECENT: usize = 128;

/// The head of a datagram, sealed together with its payload.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DatagramHead {
    /// The number of the process that sent it.
    pub sender: u64,
    /// The number of the process that it is for, or 0 if the sender does not know it.
    pub receiver: u64,
    /// Counts the sender's datagrams, from 1.
    pub counter: u64,
    /// In an introduction, which has no payload: the counter of the datagram that it answers. Otherwise 0.
    pub introduces: u64,
}

/// The action for a received datagram.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// It is new and for this process.
    Accept,
    /// It is for another process, or its sender does not know this one: send an introduction with this head.
    Introduce(DatagramHead),
    /// It was an introduction: send this payload again.
    Resend(SocketAddr, Vec<u8>),
    /// Drop it. It was seen before, or it is an introduction that is not needed any more.
    Drop,
}

/// The numbers of other processes, and the datagrams that were received from them.
#[derive(Debug)]
pub struct Freshness {
    process: u64,
    counter: u64,
    /// The number of the process at each address.
    receivers: HashMap<SocketAddr, u64>,
    windows: HashMap<u64, Window>,
    /// Counts accepted datagrams, to find the window that was used least recently.
    clock: u64,
    /// The last datagrams that were sent, in order, without gaps in their counters.
    recent: VecDeque<SentDatagram>,
}

/// A datagram that was sent.
#[derive(Debug)]
struct SentDatagram {
    to: SocketAddr,
    /// `None` if it must not be sent again: it was an introduction, or was sent again before.
    payload: Option<Vec<u8>>,
}

#[derive(Debug, Default)]
struct Window {
    /// The highest counter seen.
    highest: u64,
    /// Bit `i` stands for the counter `highest - i`.
    seen: u128,
    used: u64,
}

impl Freshness {
    /// The state of a new process. `process` must be random, and not 0.
    pub fn new(process: u64) -> Freshness {
        Freshness {
            process,
            counter: 0,
            receivers: HashMap::new(),
            windows: HashMap::new(),
            clock: 0,
            recent: VecDeque::new(),
        }
    }

    /// The head of a datagram to `to` with this payload.
    pub fn head(&mut self, to: SocketAddr, payload: &[u8]) -> DatagramHead {
        self.next(to, Some(payload.to_vec()))
    }

    /// The head for sending the payload of a [`Verdict::Resend`].
    pub fn head_again(&mut self, to: SocketAddr) -> DatagramHead {
        self.next(to, None)
    }

    fn next(&mut self, to: SocketAddr, payload: Option<Vec<u8>>) -> DatagramHead {
        self.counter += 1;
        self.recent.push_back(SentDatagram { to, payload });
        if self.recent.len() > MAX_RECENT {
            self.recent.pop_front();
        }
        let receiver = self.receivers.get(&to).copied().unwrap_or(0);
        DatagramHead { sender: self.process, receiver, counter: self.counter, introduces: 0 }
    }

    /// Decides about an authentic datagram from `from`.
    pub fn check(&mut self, from: SocketAddr, head: DatagramHead) -> Verdict {
        if head.receiver != self.process {
            if head.introduces != 0 {
                return Verdict::Drop;
            }
            let introduction = self.next(from, None);
            return Verdict::Introduce(DatagramHead {
                receiver: head.sender,
                introduces: head.counter,
                ..introduction
            });
        }
        if !self.is_new(head) {
            return Verdict::Drop;
        }
        if head.introduces == 0 {
            self.learn(from, head.sender);
            return Verdict::Accept;
        }
        let first = self.counter - self.recent.len() as u64 + 1;
        let index = head.introduces.checked_sub(first).and_then(|index| usize::try_from(index).ok());
        let Some(sent) = index.and_then(|index| self.recent.get_mut(index)) else { return Verdict::Drop };
        // Not `from`: a node with several addresses may answer from another one. An outsider who sends a recorded
        // datagram to a third node can cause a wrong number here. That costs the next datagram one round trip and
        // nothing else.
        let (to, payload) = (sent.to, sent.payload.take());
        self.learn(to, head.sender);
        payload.map_or(Verdict::Drop, |payload| Verdict::Resend(to, payload))
    }

    fn learn(&mut self, addr: SocketAddr, process: u64) {
        if self.receivers.len() >= MAX_PROCESSES && !self.receivers.contains_key(&addr) {
            // A dropped number costs one introduction.
            self.receivers.clear();
        }
        self.receivers.insert(addr, process);
    }

    /// Whether this datagram was not seen before. Records that it was seen.
    fn is_new(&mut self, head: DatagramHead) -> bool {
        self.clock += 1;
        if self.windows.len() >= MAX_PROCESSES && !self.windows.contains_key(&head.sender) {
            let oldest = self.windows.iter().min_by_key(|(_, window)| window.used).map(|(&sender, _)| sender);
            oldest.and_then(|sender| self.windows.remove(&sender));
        }
        let window = self.windows.entry(head.sender).or_default();
        window.used = self.clock;
        window.accept(head.counter)
    }
}

impl Window {
    fn accept(&mut self, counter: u64) -> bool {
        if counter > self.highest {
            let ahead = counter - self.highest;
            self.seen = if ahead < WIDTH { self.seen << ahead } else { 0 };
            self.highest = counter;
        }
        let behind = self.highest - counter;
        // Counters begin at 1.
        if behind >= WIDTH || counter == 0 || self.seen >> behind & 1 == 1 {
            return false;
        }
        self.seen |= 1 << behind;
        true
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    fn addr(last: u8) -> SocketAddr {
        SocketAddr::from(([10, 0, 0, last], 7946))
    }

    fn head(sender: u64, counter: u64) -> DatagramHead {
        DatagramHead { sender, receiver: 1, counter, introduces: 0 }
    }

    /// Sends a payload and all answers until there is nothing more to send. Returns the accepted payloads.
    fn exchange(a: (&mut Freshness, u8), b: (&mut Freshness, u8), payload: &[u8]) -> Vec<Vec<u8>> {
        let (a, at_a, b, at_b) = (a.0, addr(a.1), b.0, addr(b.1));
        let mut accepted = Vec::new();
        let mut next = Some((a.head(at_b, payload), payload.to_vec()));
        while let Some((head, payload)) = next.take() {
            match b.check(at_a, head) {
                Verdict::Accept => accepted.push(payload),
                Verdict::Introduce(introduction) => match a.check(at_b, introduction) {
                    Verdict::Resend(to, payload) => next = Some((a.head_again(to), payload)),
                    verdict => assert_eq!(verdict, Verdict::Drop),
                },
                verdict => panic!("{verdict:?}"),
            }
        }
        accepted
    }

    #[test]
    fn unknown_peers_introduce_themselves_and_lose_nothing() {
        let (mut a, mut b) = (Freshness::new(7), Freshness::new(8));
        assert_eq!(exchange((&mut a, 1), (&mut b, 2), b"x"), [b"x"]);
        assert_eq!(a.head(addr(2), b"").receiver, 8);
        assert_eq!(b.head(addr(1), b"").receiver, 7, "who is accepted is known");
        let mut restarted = Freshness::new(9);
        assert_eq!(exchange((&mut a, 1), (&mut restarted, 2), b"y"), [b"y"]);
        assert_eq!(a.head(addr(2), b"").receiver, 9);
    }

    #[test]
    fn a_recording_is_taken_by_no_other_process_and_by_its_own_only_once() {
        let (mut a, mut b, mut c) = (Freshness::new(7), Freshness::new(8), Freshness::new(9));
        exchange((&mut a, 1), (&mut b, 2), b"x");
        let recorded = a.head(addr(2), b"y");
        assert_eq!(b.check(addr(1), recorded), Verdict::Accept);
        assert_eq!(b.check(addr(1), recorded), Verdict::Drop);
        let Verdict::Introduce(introduction) = c.check(addr(1), recorded) else {
            panic!("it was not for this process")
        };
        assert_eq!(b.check(addr(3), introduction), Verdict::Drop, "an introduction is never answered");
        // For one round trip, the sender has a wrong number for that address.
        assert_eq!(a.check(addr(3), introduction), Verdict::Resend(addr(2), b"y".to_vec()));
        assert_eq!(a.head(addr(2), b"").receiver, 9);
        assert_eq!(exchange((&mut a, 1), (&mut b, 2), b"z"), [b"z"]);
        assert_eq!(a.head(addr(2), b"").receiver, 8);
    }

    #[test]
    fn a_datagram_is_sent_again_at_most_once() {
        let mut a = Freshness::new(7);
        let first = a.head(addr(2), b"x");
        let Verdict::Introduce(introduction) = Freshness::new(8).check(addr(1), first) else { panic!("a new peer") };
        assert_eq!(a.check(addr(2), introduction), Verdict::Resend(addr(2), b"x".to_vec()));
        let again = a.head_again(addr(2));
        let Verdict::Introduce(introduction) = Freshness::new(9).check(addr(1), again) else { panic!("another one") };
        assert_eq!(a.check(addr(2), introduction), Verdict::Drop);
    }

    #[test]
    fn each_counter_is_accepted_once_and_old_ones_never() {
        let mut freshness = Freshness::new(1);
        let mut accept = |sender, counter| freshness.is_new(head(sender, counter));
        assert!(accept(1, 1) && accept(1, 3) && accept(1, 2));
        assert!(!accept(1, 1) && !accept(1, 2) && !accept(1, 3));
        assert!(accept(1, 1000));
        assert!(accept(1, 1000 - WIDTH + 1) && !accept(1, 1000 - WIDTH));
        assert!(!accept(1, 0));
        assert!(accept(2, 1), "senders do not disturb each other");
        assert!(accept(1, u64::MAX) && !accept(1, u64::MAX));
    }

    #[test]
    fn what_is_remembered_is_bounded_and_the_busy_senders_stay() {
        let mut freshness = Freshness::new(1);
        for sender in 0..3 * MAX_PROCESSES as u64 {
            let from = SocketAddr::from((std::net::Ipv4Addr::from(sender as u32), 1));
            assert_eq!(freshness.check(from, head(sender + 10, 1)), Verdict::Accept);
            assert_eq!(freshness.check(addr(7), head(7, sender + 1)), Verdict::Accept);
            freshness.head(from, b"x");
        }
        assert_eq!(freshness.windows.len(), MAX_PROCESSES);
        assert!(freshness.receivers.len() <= MAX_PROCESSES);
        assert_eq!(freshness.recent.len(), MAX_RECENT);
        assert_eq!(freshness.check(addr(7), head(7, 3 * MAX_PROCESSES as u64)), Verdict::Drop);
    }

    proptest! {
        #[test]
        fn nothing_is_accepted_twice(counters in proptest::collection::vec(0u64..400, 0..600)) {
            let mut freshness = Freshness::new(1);
            let mut accepted = BTreeSet::new();
            for counter in counters {
                let newest = accepted.last().copied().unwrap_or(0);
                let expected = counter > 0 && !accepted.contains(&counter) && counter + WIDTH > newest.max(counter);
                prop_assert_eq!(freshness.is_new(head(9, counter)), expected);
                if expected {
                    accepted.insert(counter);
                }
            }
        }
    }
}
