//! Response rate limiting: if a network gets too many responses over UDP, where source addresses can be forged, most
//! are withheld.
//!
//! Responses are counted for each client network, whatever it asks, as in Knot 3.4. So an attacker gains nothing by
//! varying names. Withheld responses are dropped, but one in `slip` is sent empty and truncated, so that an honest
//! client repeats its query over TCP. A client with a valid cookie is not limited at all (`answer` does that).
//!
//! An amplification attack through this server queries for large responses. So each network has a second account for
//! those, whose limit is on by default. Beyond it, nothing is dropped: a response loses its optional records, or
//! the client is told to use TCP.
//!
//! An account is one word: the time at which all responses so far would be due at the allowed rate (the virtual
//! scheduling algorithm, GCRA, of ITU-T I.371). Up to a second's worth of responses can be sent at once. Withheld
//! responses count too, until the window is full, so a flood must pause before it is served again. The accounts are in
//! a table of fixed size, with one cache line for each hash. In a full line, a new account replaces the one that would
//! be idle first. Nothing is allocated or locked.

use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use grapevine_answering::answer::Limited;
use grapevine_dns::zone::skip_name;
use ipnet::IpNet;
use siphasher::sip::SipHasher13;
use tokio::time::Instant;

use super::frames::HEADER;

/// The lines of the table, a power of two. With eight accounts in each line, the table has 65,536 networks in half a
/// mebibyte.
const LINES: usize = 8192;
/// Accounts in a cache line of 64 bytes.
const ACCOUNTS: usize = 8;
/// The bits of an account for the time in microseconds since the start. They are enough for nine years.
const TIME_BITS: u32 = 48;
const TIME_MASK: u64 = (1 << TIME_BITS) - 1;
const SECOND_US: u64 = 1_000_000;
/// A longer response is large. Before EDNS no client accepted more, and it is many times as long as its query.
const LARGE: usize = 512;

/// The limits on responses over UDP.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RateLimit {
    /// Responses per second to one network, or 0 for no limit. A rate that is too low slows down large resolvers, which
    /// then use TCP.
    pub rate: u32,
    /// Large responses per second to one network, or 0 for no limit.
    pub large_rate: u32,
    /// One in this many withheld responses is sent truncated: 0 for none, 1 for all.
    pub slip: u32,
    /// How long a flood is remembered. After it ends, its network must wait this long.
    pub window: Duration,
    /// The length of an IPv4 network's prefix.
    pub ipv4_prefix: u8,
    /// The length of an IPv6 network's prefix.
    pub ipv6_prefix: u8,
    /// Networks that are never limited.
    pub exempt: Vec<IpNet>,
}

/// The accounts of all networks. The UDP threads share it.
#[derive(Debug)]
pub(super) struct RateLimiter {
    pub(super) limit: RateLimit,
    lines: Box<[CacheLine]>,
    /// With a random key, so that nobody can choose networks that share a line.
    hash: SipHasher13,
    started: Instant,
    /// The microseconds for one response at the allowed rate, or 0 for no limit.
    cost_us: u64,
    /// The same for a large response.
    large_cost_us: u64,
    withheld: AtomicU64,
}

#[derive(Debug, Default)]
#[repr(align(64))]
struct CacheLine([AtomicU64; ACCOUNTS]);

impl RateLimiter {
    /// A limiter without accounts. `key` should be random.
    pub(super) fn new(limit: RateLimit, key: &[u8; 16]) -> RateLimiter {
        RateLimiter {
            cost_us: cost_us(limit.rate),
            large_cost_us: cost_us(limit.large_rate),
            lines: (0..LINES).map(|_| CacheLine::default()).collect(),
            hash: SipHasher13::new_with_key(key),
            started: Instant::now(),
            withheld: AtomicU64::new(0),
            limit,
        }
    }

    /// The time for [`RateLimiter::charge`]. One value is enough for a batch.
    pub(super) fn now_us(&self) -> u64 {
        self.started.elapsed().as_micros() as u64
    }

    /// Counts a response to a client's network. Returns the action if there were too many.
    pub(super) fn charge(&self, client: IpAddr, now_us: u64) -> Option<Limited> {
        if self.cost_us == 0 || self.is_exempt(client) {
            return None;
        }
        let hash = self.hash.hash(&self.network(client.to_canonical()).to_be_bytes());
        if !self.is_exceeded(hash, self.cost_us, now_us) {
            return None;
        }
        let count = self.withheld.fetch_add(1, Ordering::Relaxed);
        let slips = self.limit.slip > 0 && (count + 1).is_multiple_of(self.limit.slip.into());
        Some(if slips { Limited::Slip } else { Limited::Drop })
    }

    /// Counts a [large](is_large) response to a client's network. Returns whether there were too many.
    #[cold]
    pub(super) fn charge_large(&self, client: IpAddr, now_us: u64) -> bool {
        if self.large_cost_us == 0 || self.is_exempt(client) {
            return false;
        }
        let hash = self.hash.hash(&self.network(client.to_canonical()).to_be_bytes());
        // Other bits select another line and tag than those of the network's first account.
        self.is_exceeded(!hash, self.large_cost_us, now_us)
    }

    fn is_exempt(&self, client: IpAddr) -> bool {
        self.limit.exempt.iter().any(|net| net.contains(&client.to_canonical()))
    }

    /// Counts a response in the account with this hash.
    fn is_exceeded(&self, hash: u64, cost_us: u64, now_us: u64) -> bool {
        let tag = hash & !TIME_MASK;
        let CacheLine(accounts) = &self.lines[hash as usize % LINES];
        let load = |account: &AtomicU64| account.load(Ordering::Relaxed);
        let own = accounts.iter().find(|account| load(account) & !TIME_MASK == tag);
        let soonest_idle = || accounts.iter().min_by_key(|account| load(account) & TIME_MASK);
        let Some(account) = own.or_else(soonest_idle) else { return false };
        let due = |seen: u64| if seen & !TIME_MASK == tag { (seen & TIME_MASK).max(now_us) } else { now_us };
        let latest = now_us + SECOND_US + self.limit.window.as_micros() as u64;
        let charged = |seen| tag | (due(seen) + cost_us).min(latest) & TIME_MASK;
        let seen = account.update(Ordering::Relaxed, Ordering::Relaxed, charged);
        due(seen) + cost_us > now_us + SECOND_US
    }

    /// The client's network as a number. Both families share one range, because a client never has an IPv4-mapped
    /// address here.
    fn network(&self, client: IpAddr) -> u128 {
        let keep = |bits: u32| u128::MAX.checked_shl(128 - bits).unwrap_or(0);
        match client {
            IpAddr::V4(ip) => ip.to_ipv6_mapped().to_bits() & keep(96 + u32::from(self.limit.ipv4_prefix.min(32))),
            IpAddr::V6(ip) => ip.to_bits() & keep(self.limit.ipv6_prefix.min(128).into()),
        }
    }
}

/// Whether a response counts as large. A signed denial always does: any random name yields one, with at least six times
/// the bytes of its query. It is authoritative, and has no answer and at least the SOA, an NSEC record and their signatures.
#[inline]
pub(super) fn is_large(response: &[u8]) -> bool {
    response.len() > LARGE || matches!(response, [_, _, flags, _, _, _, 0, 0, 0, 4..=u8::MAX, ..] if flags & 0x04 != 0)
}

/// The same query with an EDNS buffer size that permits no large response. `None` if no OPT record follows its question.
pub(super) fn with_small_buffer(query: &[u8]) -> Option<Vec<u8>> {
    let (mut query, after_question) = (query.to_vec(), skip_name(query, HEADER)? + 4);
    let [0, 0, 41, high, low, ..] = query.get_mut(after_question..)? else { return None };
    [*high, *low] = (LARGE as u16).to_be_bytes();
    Some(query)
}

/// The microseconds for one response at this rate, or 0 for no limit.
fn cost_us(rate: u32) -> u64 {
    SECOND_US.checked_div(rate.into()).map_or(0, |cost| cost.max(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limiter(change: impl FnOnce(&mut RateLimit)) -> RateLimiter {
        let window = Duration::from_secs(5);
        let mut limit = RateLimit {
            rate: 10,
            large_rate: 5,
            slip: 0,
            window,
            ipv4_prefix: 24,
            ipv6_prefix: 56,
            exempt: Vec::new(),
        };
        change(&mut limit);
        RateLimiter::new(limit, &[3; 16])
    }

    fn passed(limiter: &RateLimiter, client: &str, now_us: u64, times: usize) -> usize {
        let client = client.parse().expect("an address");
        (0..times).filter(|_| limiter.charge(client, now_us).is_none()).count()
    }

    #[test]
    fn a_second_s_worth_passes_at_once_and_then_the_rate() {
        let limiter = limiter(|_| {});
        assert_eq!(passed(&limiter, "192.0.2.1", 0, 10), 10);
        assert_eq!(passed(&limiter, "192.0.2.1", 100_000, 1), 1);
        for tenth in 1..50 {
            assert_eq!(passed(&limiter, "192.0.2.1", SECOND_US + tenth * 100_000, 1), 1, "{tenth}");
        }
    }

    #[test]
    fn a_flood_is_withheld_until_it_has_paused_for_the_window() {
        let limiter = limiter(|_| {});
        assert_eq!(passed(&limiter, "192.0.2.1", 0, 10_000), 10);
        assert_eq!(passed(&limiter, "192.0.2.1", 5 * SECOND_US - 1, 1), 0);
        let later = limiter.limit.window.as_micros() as u64 + 2 * SECOND_US;
        assert_eq!(passed(&limiter, "192.0.2.1", later, 10_000), 10);
    }

    #[test]
    fn large_responses_are_counted_by_network_in_an_account_of_their_own() {
        let limiter = limiter(|_| {});
        let large =
            |client: &str| (0..20).filter(|_| !limiter.charge_large(client.parse().expect("an address"), 0)).count();
        assert_eq!(["192.0.2.1", "192.0.2.9", "192.0.3.1"].map(large), [5, 0, 5]);
        assert_eq!(passed(&limiter, "192.0.2.1", 0, 20), 10);
    }

    #[test]
    fn networks_are_counted_whole_and_apart() {
        let limiter = limiter(|_| {});
        assert_eq!(passed(&limiter, "192.0.2.1", 0, 10), 10);
        assert_eq!(passed(&limiter, "192.0.2.254", 0, 1), 0, "the same /24");
        assert_eq!(passed(&limiter, "::ffff:192.0.2.3", 0, 1), 0, "seen through a socket for both families");
        assert_eq!(passed(&limiter, "192.0.3.1", 0, 1), 1);
        assert_eq!(passed(&limiter, "2001:db8::1", 0, 10), 10);
        assert_eq!(passed(&limiter, "2001:db8:0:ff::1", 0, 1), 0, "the same /56");
        assert_eq!(passed(&limiter, "2001:db8:0:100::1", 0, 1), 1);
    }

    #[test]
    fn exempt_networks_are_never_limited() {
        let limiter = limiter(|limit| limit.exempt = vec!["192.0.2.0/25".parse().expect("a network")]);
        assert_eq!(passed(&limiter, "192.0.2.1", 0, 1000), 1000);
        assert_eq!(passed(&limiter, "192.0.2.200", 0, 1000), 10);
    }

    #[test]
    fn every_nth_response_slips() {
        let client = "192.0.2.1".parse().expect("an address");
        for (slip, slipped) in [(0, 0), (1, 90), (2, 45), (3, 30)] {
            let limiter = limiter(|limit| limit.slip = slip);
            let verdicts = (0..100).filter_map(|_| limiter.charge(client, 0));
            assert_eq!(verdicts.filter(|&verdict| verdict == Limited::Slip).count(), slipped, "slip {slip}");
        }
    }

    #[test]
    fn more_networks_than_accounts_do_not_free_one_that_floods() {
        let limiter = limiter(|_| {});
        assert_eq!(passed(&limiter, "192.0.2.1", 0, 1000), 10);
        for network in 0..(2 * LINES * ACCOUNTS) as u32 {
            let client = std::net::Ipv4Addr::from(0x0a00_0000 | network << 8);
            assert_eq!(limiter.charge(client.into(), 0), None, "{client}");
        }
        assert_eq!(passed(&limiter, "192.0.2.1", 0, 1), 0);
    }

    #[test]
    fn prefixes_of_any_length_are_networks() {
        let limiter = limiter(|limit| (limit.ipv4_prefix, limit.ipv6_prefix) = (0, 0));
        assert_eq!(passed(&limiter, "192.0.2.1", 0, 10), 10);
        assert_eq!(passed(&limiter, "203.0.113.1", 0, 1), 0);
        assert_eq!(passed(&limiter, "2001:db8::1", 0, 10), 10, "the other family has its own account");
        assert_eq!(passed(&limiter, "fe80::1", 0, 1), 0);
    }
}
