//! Chooses the member that is asked for a promise to stay. Each promise binds a member, so one at a time is asked.

use std::net::{IpAddr, SocketAddr};

/// How often a promise is renewed.
const RENEW_MS: u64 = 1000;
/// If the last promise is this old, other members are asked.
const OVERDUE_MS: u64 = 1750;
/// The time between requests to members that report the route, and to the others.
const LIKELY_MS: u64 = 250;
const UNLIKELY_MS: u64 = 1000;

/// A live member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Candidate {
    /// Its gossip address.
    pub gossip: SocketAddr,
    /// The addresses that it announces without a problem, by its last report. `None` if it has none.
    pub offers: Option<Vec<IpAddr>>,
    /// All addresses that it announces.
    pub announced: Vec<IpAddr>,
    /// The addresses that it has withdrawn only for a hold-down. It returns when nobody promises to announce them.
    pub held_down: Vec<IpAddr>,
}

/// The search for one route. Times are in milliseconds, and never go back.
#[derive(Clone, Debug, Default)]
pub(super) struct Successor {
    /// The member of the last promise, with the time of the request.
    last: Option<(SocketAddr, u64)>,
    next_ms: u64,
    turn: usize,
}

impl Successor {
    /// The member to ask now, if any.
    pub(super) fn next(&mut self, addresses: &[IpAddr], members: &[Candidate], now_ms: u64) -> Option<SocketAddr> {
        match self.last {
            _ if now_ms < self.next_ms => return None,
            Some((_, asked_ms)) if now_ms < asked_ms + RENEW_MS => return None,
            Some((member, asked_ms)) if now_ms < asked_ms + OVERDUE_MS => {
                self.next_ms = asked_ms + OVERDUE_MS;
                return Some(member);
            }
            _ => {}
        }
        let has_all = |offers: &Vec<IpAddr>| addresses.iter().all(|address| offers.contains(address));
        let healthy = Vec::from_iter(members.iter().filter(|it| it.offers.as_ref().is_none_or(has_all)));
        let impaired = Vec::from_iter(members.iter().filter(|it| has_all(&it.announced)));
        let likely = [healthy, impaired].into_iter().find(|members| !members.is_empty());
        // A report can be late.
        let (asked, pause_ms) = likely.map_or_else(|| (members.iter().collect(), UNLIKELY_MS), |it| (it, LIKELY_MS));
        let member = asked.get(self.turn.checked_rem(asked.len())?)?;
        (self.turn, self.next_ms) = (self.turn.wrapping_add(1), now_ms + pause_ms);
        Some(member.gossip)
    }

    /// Whether a member other than the last one reports that it can serve the addresses.
    pub(super) fn has_alternative(&self, addresses: &[IpAddr], members: &[Candidate]) -> bool {
        let mut others = members.iter().filter(|member| self.last.is_none_or(|(last, _)| member.gossip != last));
        others.any(|member| {
            let can_serve =
                |it| member.held_down.contains(it) || member.offers.iter().flatten().any(|offer| offer == it);
            addresses.iter().all(can_serve)
        })
    }

    /// A member has promised to stay, in reply to a request at this time.
    pub(super) fn note_promise(&mut self, member: SocketAddr, asked_ms: u64) {
        self.last = self.last.filter(|(_, last_ms)| *last_ms > asked_ms).or(Some((member, asked_ms)));
    }
}
