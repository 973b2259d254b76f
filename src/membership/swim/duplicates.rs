//! Detects two live nodes with the same address or name. The wrong one leaves the cluster until the conflict is
//! resolved.
//!
//! Each node asks for the identity of the process at its own address, and of each live member that had its name
//! earlier. The request contains a random number, which the answer repeats, so a recorded answer is useless. If
//! another process answers, this node is the wrong one: either its address leads to that process, or its name was taken
//! already. It reports the conflict, leaves the cluster, and keeps asking. It joins again once the other process has
//! been silent for a while.
//!
//! Packets are no proof of a duplicate. For foca, a later identity at an address is a restart of the same node, which
//! is almost always true. So a packet from an identity with another name does not reach foca while the known member
//! counts as alive.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use foca::{Foca, Header};
use grapevine_dns::clock::Now;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::codec::PacketCodec;
use super::notice::Notice;
use super::settings::{ANNOUNCE_PERIOD_ALONE, foca_config};
use super::{Identity, Membership, Output};

/// The number of request periods for which a duplicate must be silent before this node joins again.
const SILENT_PERIODS: u32 = 8;

/// The state of the search for nodes that claim this node's address or name.
#[derive(Debug, Default)]
pub(super) struct Duplicates {
    /// The numbers of the last two requests. The answer to the first of them may be late.
    questions: [u64; 2],
    /// While this is set, the node is not in the cluster.
    found: Option<Duplicate>,
}

/// Another live node that has this node's address, or had its name earlier.
#[derive(Debug)]
struct Duplicate {
    addr: SocketAddr,
    /// The time of its last answer.
    heard: Duration,
    /// The conflict, and how to resolve it.
    message: String,
}

impl Membership {
    /// Whether a packet is for this node, and from the latest run of a node that supports the cluster level.
    pub(super) fn admit(
        &mut self,
        from: SocketAddr,
        header: &Header<Identity>,
        now: Now,
        out: &mut Vec<Output>,
    ) -> bool {
        let src = &header.src;
        if src.addr == self.me().addr {
            // From an earlier run of this node, or from a node that uses this node's address.
            return false;
        }
        if src.level() < self.level {
            self.refused.insert(src.addr, now.mono);
            out.push(Output::Refused(src.clone()));
            return false;
        }
        if let Some(known) = self.roster.get(src.addr)
            && known.identity != *src
        {
            if known.state.is_active() && known.identity.name != src.name && known.identity.id != src.id {
                return false;
            }
            if known.identity.is_later_than(src) {
                let notice = Notice::Outdated { last: known.identity.clone() };
                self.send(from, notice.payload(), now, out);
                return false;
            }
        }
        // The sender knows a later generation at this address, but its packets arrive here.
        self.exceed(&header.dst, now, out);
        let (dst, me) = (&header.dst, self.me());
        dst.is_unknown() || (dst.addr, &dst.name) == (me.addr, &me.name)
    }

    /// If another node has this node's address or name, so that this node is not in the cluster: how to resolve it.
    pub fn duplicate(&self) -> Option<&str> {
        self.duplicates.found.as_ref().map(|other| other.message.as_str())
    }

    /// Asks for the identity of the process at this node's address, and of the members that had its name earlier.
    pub(super) fn look_for_duplicates(&mut self, now: Now, out: &mut Vec<Output>) {
        let question = self.rng.random();
        self.duplicates.questions = [self.duplicates.questions[1], question];
        let older = self.roster.active().map(|member| &member.identity).filter(|member| self.has_my_name(member));
        let other = self.duplicates.found.as_ref().map(|other| other.addr);
        let asked = older.map(|member| member.addr).chain(other).filter(|&addr| addr != self.me().addr);
        for to in std::iter::once(self.me().addr).chain(asked) {
            self.ask_identity(to, now, out);
        }
    }

    fn ask_identity(&self, to: SocketAddr, now: Now, out: &mut Vec<Output>) {
        let payload = Notice::Identify { question: self.duplicates.questions[1] }.payload();
        // This node's own address is not in the roster, and no address is after it has withdrawn.
        if self.roster.get(to).is_none() && self.stream_demand(to).is_some() {
            out.push(Output::Stream { to, payload: payload.clone() });
        }
        self.send(to, payload, now, out);
    }

    /// Handles a new member: if it had this node's name earlier, it is asked at once.
    pub(super) fn compare_name(&self, member: &Identity, now: Now, out: &mut Vec<Output>) {
        if self.has_my_name(member) {
            self.ask_identity(member.addr, now, out);
        }
    }

    /// Whether a member has this node's name and had it first.
    fn has_my_name(&self, member: &Identity) -> bool {
        member.name == self.me().name && self.me().is_later_than(member)
    }

    /// Answers with this node's identity.
    pub(super) fn identify(&self, question: u64, from: SocketAddr, now: Now, out: &mut Vec<Output>) {
        if self.duplicate().is_none() {
            let payload = Notice::Identified { question, identity: self.me().clone() }.payload();
            self.send(from, payload, now, out);
        }
    }

    /// Handles an answer: leaves the cluster if another process has this node's address or had its name first.
    pub(super) fn on_identified(&mut self, question: u64, other: Identity, now: Now, out: &mut Vec<Output>) {
        let me = self.me().clone();
        if !self.duplicates.questions.contains(&question) || other.id == me.id {
            return;
        }
        let message = if other.addr == me.addr {
            format!(
                "gossip address {} leads to another live node, {}: give this node an address of its own (--gossip, --advertise)",
                me.addr, other.name
            )
        } else if self.has_my_name(&other) {
            format!(
                "node name {} is in use by another live node, at {}: give this node a name of its own (--name)",
                me.name, other.addr
            )
        } else {
            return;
        };
        let duplicate = Duplicate { addr: other.addr, heard: now.mono, message: message.clone() };
        if self.duplicates.found.replace(duplicate).is_none() {
            self.withdraw(now, out);
            out.push(Output::Duplicate(message));
        }
    }

    /// Leaves the cluster and begins a new generation that knows no members.
    fn withdraw(&mut self, now: Now, out: &mut Vec<Output>) {
        self.say_goodbye(now, out);
        let known = self.roster.active().map(|member| member.identity.addr);
        self.saved_peers = known.chain(self.saved_peers.iter().copied()).collect();
        self.roster = Arc::default();
        self.suspicions.clear();
        self.probes.current = None;
        self.incarnation = 0;
        self.foca_count += 1;
        let me = foca::Identity::renew(self.me()).unwrap_or_else(|| self.me().clone());
        self.foca = Foca::new(me.clone(), foca_config(1), StdRng::from_seed(self.rng.random()), PacketCodec);
        out.push(Output::Renewed(me));
        self.arm_announce(now, ANNOUNCE_PERIOD_ALONE, out);
    }

    /// Whether this node may announce itself: no other node has its address or name at the moment.
    pub(super) fn may_announce(&mut self, now: Now) -> bool {
        let silence = ANNOUNCE_PERIOD_ALONE * SILENT_PERIODS;
        if self.duplicates.found.as_ref().is_some_and(|other| now.mono.saturating_sub(other.heard) >= silence) {
            self.duplicates.found = None;
        }
        self.duplicates.found.is_none()
    }

    /// Begins a new generation if others know a later one at this address. That happens when the saved state was lost
    /// and the clock went back. Without it, others would ignore this node as an old run of itself.
    pub(super) fn exceed(&mut self, last: &Identity, now: Now, out: &mut Vec<Output>) {
        let me = self.me().clone();
        if last.addr != me.addr || !last.is_later_than(&me) || last.is_unknown() {
            return;
        }
        let Some(generation) = last.generation.checked_add(1) else { return };
        self.change_identity(Identity { generation, ..me }, now, out);
    }
}
