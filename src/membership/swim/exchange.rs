//! Anti-entropy of the roster: it brings a new node all members, and repairs what gossip has missed.
//!
//! Private suspicions and verdicts are never exported. The verdicts of other nodes are imported as suspicions.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use foca::State;
use grapevine_dns::clock::Now;
use serde::{Deserialize, Serialize};

use super::member_state::MemberState;
use super::roster::{FORGOTTEN, SHOW_GONE};
use super::source::Source;
use super::{Identity, Malformed, Member, Membership, Output, RosterDigest, VersionedReport};

/// The most records that are accepted from a roster. No cluster on one gossip network is as large.
const MAX_RECORDS: usize = 10_000;
/// A node has imported its first rosters within this time of its start.
const JOINING_MS: u64 = 10_000;

/// A member in an exchange of rosters.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MemberRecord {
    /// The identity of its latest run.
    pub identity: Identity,
    /// The number of its refutations (SWIM's incarnation).
    pub incarnation: u16,
    /// Its state, as far as the sender knows.
    pub state: MemberState,
    /// The time of the last change of its state, in milliseconds since 1970.
    pub since_ms: u64,
}

/// A member with its report.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MemberEntry {
    /// The member.
    pub record: MemberRecord,
    /// Its latest report, if the sender has one.
    pub report: Option<Arc<VersionedReport>>,
}

impl MemberEntry {
    /// The member as other nodes may know it.
    fn of(member: &Member) -> Option<MemberEntry> {
        let state = match (member.state, member.is_private) {
            (MemberState::Down, true) => return None,
            (MemberState::Suspect, true) => MemberState::Alive,
            (state, _) => state,
        };
        let Member { identity, incarnation, since_ms, report, .. } = member.clone();
        Some(MemberEntry { record: MemberRecord { identity, incarnation, state, since_ms }, report })
    }
}

impl Membership {
    /// The digest of the roster, with this node included.
    pub fn digest(&self) -> RosterDigest {
        let mut digest = self.roster.digest().clone();
        digest.toggle(&self.as_member());
        digest
    }

    /// This node, and the members in all parts of the roster that differ from another node's.
    pub fn export(&self, theirs: &RosterDigest) -> Vec<MemberEntry> {
        let ours = self.digest();
        if ours == *theirs || self.duplicate().is_some() {
            return Vec::new();
        }
        let others = self.roster.iter().filter(|member| ours.differs_at(theirs, member));
        MemberEntry::of(&self.as_member()).into_iter().chain(others.filter_map(MemberEntry::of)).collect()
    }

    /// Adds the entries of another node, which lists itself first. Invalid reports are skipped.
    pub fn import(&mut self, entries: Vec<MemberEntry>, now: Now, out: &mut Vec<Output>) -> Result<(), Malformed> {
        let Some(from) = entries.first().map(|entry| entry.record.identity.addr) else { return Ok(()) };
        if self.left || self.duplicate().is_some() {
            return Ok(());
        }
        let mut result = Ok(());
        for MemberEntry { record, report } in entries.into_iter().take(MAX_RECORDS) {
            if !record.identity.is_unknown() {
                self.import_record(&record, from, now, out);
            }
            if let Some(Err(error)) = report.map(|report| self.store_report(report, now, out)) {
                result = Err(error);
            }
        }
        self.follow_size(now, out);
        result
    }

    fn is_joining(&self, now: Now) -> bool {
        now.wall_ms.abs_diff(self.started_ms) < JOINING_MS
    }

    fn import_record(&mut self, record: &MemberRecord, from: SocketAddr, now: Now, out: &mut Vec<Output>) {
        let addr = record.identity.addr;
        if self.roster.get(addr).is_some() || record.state.is_active() {
            return self.merge_record(record, from, now, out);
        }
        // All nodes drop a member that is gone at the same time, or their digests would differ.
        let age = Duration::from_millis(now.wall_ms.saturating_sub(record.since_ms));
        if age < SHOW_GONE {
            self.merge_record(record, from, now, out);
            self.change(addr, |member| member.prior_age = age);
        } else if record.since_ms == FORGOTTEN && self.is_joining(now) {
            self.merge_record(record, from, now, out);
        } else if record.state == MemberState::Left {
            self.drop_saved_peer(addr, out);
        }
    }

    fn merge_record(&mut self, record: &MemberRecord, from: SocketAddr, now: Now, out: &mut Vec<Output>) {
        let MemberRecord { identity, incarnation, state, since_ms } = record;
        let known = self.roster.get(identity.addr);
        let is_forgotten = *state == MemberState::Left && *since_ms == FORGOTTEN;
        let state = match state {
            MemberState::Alive => State::Alive,
            MemberState::Suspect => State::Suspect,
            MemberState::Down => State::Down,
            // An operator can forget a member on an isolated node.
            MemberState::Left if identity.addr == self.me().addr || is_forgotten && self.is_live(identity.addr) => {
                State::Down
            }
            MemberState::Left => {
                let is_news = |known: &Member| {
                    let is_same = known.identity == *identity;
                    identity.is_later_than(&known.identity)
                        || is_same && (known.state != MemberState::Left || is_forgotten && !known.is_forgotten())
                };
                if known.is_none_or(is_news) {
                    self.set_left(identity, *since_ms, now, out);
                }
                return;
            }
        };
        self.learn(&foca::Member::new(identity.clone(), *incarnation, state), Source::List(from), now, out);
        let is_earlier =
            |known: &Member| (&known.identity, known.state) == (identity, record.state) && *since_ms < known.since_ms;
        // Only a new node has missed the beginning of a live member. A time before its start comes from a wrong clock.
        let is_missed = !record.state.is_active() || self.is_joining(now);
        if is_missed && *since_ms >= identity.generation && self.roster.get(identity.addr).is_some_and(is_earlier) {
            self.change(identity.addr, |member| member.since_ms = *since_ms);
        }
    }
}
