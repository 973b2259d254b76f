//! All members that this node knows, each with its state and its report.
//!
//! A change takes logarithmic time. It also updates the list of live members and the digests, so that no packet needs a pass
//! over the roster.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::clock::Now;
use grapevine_dns::codec::encode;
use rand::Rng;
use rand::seq::IndexedRandom;
use serde::{Deserialize, Serialize};

use super::member_state::MemberState;
use super::versioned_report::hash;
use super::{Identity, VersionedReport};
use crate::report::NodeReport;

/// How long a member that left or failed is listed. It is also contacted for that long.
pub(super) const SHOW_GONE: Duration = Duration::from_hours(30 * 24);

/// The `since_ms` of a forgotten member. Of two times, the earlier one counts, so it spreads with the rosters.
pub(super) const FORGOTTEN: u64 = 0;

/// The number of parts of a [`RosterDigest`]. One difference among 2,000 members costs the transfer of about 60.
const BUCKETS: usize = 32;

/// One member of the roster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Member {
    /// The identity of its latest run.
    pub identity: Identity,
    /// Its state, as far as this node knows.
    pub state: MemberState,
    /// The time of the last change of its state, in milliseconds since 1970. 0 if it is forgotten.
    pub since_ms: u64,
    /// The same time by the monotonic clock.
    pub since: Duration,
    /// Its age at that time, if the change happened before this node knew the member.
    pub(super) prior_age: Duration,
    /// The number of its refutations.
    pub(super) incarnation: foca::Incarnation,
    /// Whether the suspicion or verdict stays on this node, which may itself be the cause.
    pub(super) is_private: bool,
    pub(super) report: Option<Arc<VersionedReport>>,
}

impl Member {
    /// A member that enters this state now.
    pub(super) fn new(identity: Identity, incarnation: foca::Incarnation, state: MemberState, now: Now) -> Member {
        Member {
            identity,
            state,
            since_ms: now.wall_ms,
            since: now.mono,
            prior_age: Duration::ZERO,
            incarnation,
            is_private: false,
            report: None,
        }
    }

    /// Whether an operator told the cluster to forget it.
    pub fn is_forgotten(&self) -> bool {
        self.state == MemberState::Left && self.since_ms == FORGOTTEN
    }

    /// Its latest report.
    pub fn report(&self) -> Option<&Arc<NodeReport>> {
        self.report.as_ref()?.content()
    }
}

/// A summary of a roster. Two nodes exchange only the parts in which theirs differ.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct RosterDigest {
    /// Over the live members with their reports, by bucket.
    live: [u64; BUCKETS],
    /// Over the members that failed or left.
    gone: u64,
}

impl RosterDigest {
    /// The hash of all parts.
    pub fn total(&self) -> u64 {
        self.live.iter().fold(self.gone, |total, part| total ^ part)
    }

    /// Adds a member, or removes one that was added.
    pub(super) fn toggle(&mut self, member: &Member) {
        let run = run_hash(&member.identity);
        match member.state {
            MemberState::Alive | MemberState::Suspect => {
                // With 0 for no report, the total would equal that of a roster in which the member is down.
                self.live[bucket(member.identity.addr)] ^= run ^ member.report.as_ref().map_or(1, |it| it.hash());
            }
            MemberState::Down if !member.is_private => self.gone ^= run,
            MemberState::Left if !member.is_forgotten() => self.gone ^= run.rotate_left(1),
            MemberState::Down | MemberState::Left => {}
        }
    }

    /// Whether the part with this member differs from that of another digest.
    pub(super) fn differs_at(&self, other: &RosterDigest, member: &Member) -> bool {
        let bucket = bucket(member.identity.addr);
        // No part has the forgotten members. A node that restarts needs them, to refuse outdated news.
        member.is_forgotten()
            || self.live[bucket] != other.live[bucket]
            || !member.state.is_active() && self.gone != other.gone
    }
}

fn run_hash(identity: &Identity) -> u64 {
    hash(&encode(identity))
}

fn bucket(addr: SocketAddr) -> usize {
    (hash(&encode(&addr)) % BUCKETS as u64) as usize
}

/// All known members except this node, by address.
#[derive(Clone, Debug, Default)]
pub struct Roster {
    /// Each with its index in `live`, if it is there.
    members: BTreeMap<SocketAddr, (Member, usize)>,
    /// The addresses of the live members, in no order.
    live: Vec<SocketAddr>,
    /// The latest address of each name.
    addresses: BTreeMap<String, SocketAddr>,
    digest: RosterDigest,
    /// Over the identities of the live members.
    live_runs: u64,
}

impl Roster {
    /// All known members except this node, by address.
    pub fn iter(&self) -> impl Iterator<Item = &Member> {
        self.members.values().map(|(member, _)| member)
    }

    /// The member at an address.
    pub fn get(&self, addr: SocketAddr) -> Option<&Member> {
        self.members.get(&addr).map(|(member, _)| member)
    }

    /// Members that are alive, by address.
    pub fn active(&self) -> impl Iterator<Item = &Member> {
        self.iter().filter(|member| member.state.is_active())
    }

    /// The number of members that are alive.
    pub fn active_count(&self) -> usize {
        self.live.len()
    }

    /// The addresses of up to `count` live members, chosen at random.
    pub fn sample(&self, rng: &mut impl Rng, count: usize) -> Vec<SocketAddr> {
        self.live.sample(rng, count).copied().collect()
    }

    /// The number of known members.
    pub fn len(&self) -> usize {
        self.members.len()
    }

    /// Whether no member is known.
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// A hash of the live members and of this node. It is equal on nodes that find the same runs alive.
    pub fn live_hash(&self, me: &Identity) -> u64 {
        self.live_runs ^ run_hash(me)
    }

    /// The digest without this node.
    pub(super) fn digest(&self) -> &RosterDigest {
        &self.digest
    }

    /// The address of the latest run with a name.
    pub(super) fn address_of(&self, name: &str) -> Option<SocketAddr> {
        self.addresses.get(name).copied()
    }

    /// Adds a member, or replaces the one at its address.
    pub(super) fn put(&mut self, member: Member) {
        let addr = member.identity.addr;
        self.remove(addr);
        self.digest.toggle(&member);
        let index = self.live.len();
        if member.state.is_active() {
            self.live.push(addr);
            self.live_runs ^= run_hash(&member.identity);
        }
        let latest = self.address_of(&member.identity.name).and_then(|other| self.get(other));
        if latest.is_none_or(|other| member.identity.is_later_than(&other.identity)) {
            self.addresses.insert(member.identity.name.clone(), addr);
        }
        self.members.insert(addr, (member, index));
    }

    pub(super) fn remove(&mut self, addr: SocketAddr) {
        let Some((member, index)) = self.members.remove(&addr) else { return };
        self.digest.toggle(&member);
        if self.address_of(&member.identity.name) == Some(addr) {
            self.addresses.remove(&member.identity.name);
        }
        if member.state.is_active() {
            self.live.swap_remove(index);
            self.live_runs ^= run_hash(&member.identity);
            if let Some((_, moved)) = self.live.get(index).and_then(|moved| self.members.get_mut(moved)) {
                *moved = index;
            }
        }
    }

    /// Removes members that left or failed long ago.
    pub(super) fn forget_long_gone(roster: &mut Arc<Roster>, now: Now) {
        if roster.len() == roster.active_count() {
            return;
        }
        let is_expired = |member: &&Member| {
            !member.state.is_active() && now.mono.saturating_sub(member.since) + member.prior_age >= SHOW_GONE
        };
        let expired: Vec<SocketAddr> = roster.iter().filter(is_expired).map(|member| member.identity.addr).collect();
        for addr in expired {
            Arc::make_mut(roster).remove(addr);
        }
    }
}
