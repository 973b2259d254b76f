//! Membership with its timers, behind a handle that a second thread can drive.
//!
//! One step of a node can take seconds, for example an edit with a million records. SWIM must go on meanwhile, or the
//! other members declare the node down. So the shell may pass datagrams and time to [`SharedMembership`] at any moment.
//! The rest of the node reads a [`MembersSnapshot`], which changes only when a step begins or calls into membership. Then it
//! also receives the events that it missed.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::access::Revocations;
use grapevine_configuration::system_tables::LEVEL;
use grapevine_dns::clock::Now;
use grapevine_membership::swim::{Identity, Malformed, Membership, Output, ProtocolTimer, Roster};
use parking_lot::Mutex;

use super::Effect;
use super::wire::{self, Datagram, Extension, MAX_RUMOUR, MemberQuestion};
use crate::inquiry::{Inquiry, Reply};

/// Ids of inquiries with this bit are not the node's, which counts from 1.
const WITHOUT_NODE: u64 = 1 << 63;

/// A handle of a node's membership. The lock is held for one datagram or timer at a time.
#[derive(Clone)]
pub struct SharedMembership(Arc<Mutex<Protocol>>);

struct Protocol {
    membership: Membership,
    /// By due time, then by order of arrival.
    timers: BTreeMap<(Duration, u64), ProtocolTimer>,
    timer_count: u64,
    /// The latest time that any caller has passed. The time of a long step is outdated at its end.
    now: Now,
    /// Changes of members that the node has not received yet.
    events: Vec<Output>,
}

/// The members at one moment.
#[derive(Clone, Debug)]
pub(super) struct MembersSnapshot {
    roster: Option<Arc<Roster>>,
    me: Identity,
    duplicate: Option<String>,
}

impl SharedMembership {
    pub(super) fn new(membership: Membership, now: Now) -> (SharedMembership, MembersSnapshot) {
        let snapshot = MembersSnapshot::of(&membership);
        let protocol = Protocol { membership, timers: BTreeMap::new(), timer_count: 0, now, events: Vec::new() };
        (SharedMembership(Arc::new(Mutex::new(protocol))), snapshot)
    }

    /// Handles a datagram about membership. Returns `None` for any other, which is for [`super::Node::handle`].
    pub fn receive(&self, from: SocketAddr, datagram: &[u8], now: Now) -> Option<Vec<Effect>> {
        let (datagram, mut effects) = (wire::parse_datagram(datagram).ok()?, Vec::new());
        let received =
            self.call(now, &mut effects, |membership, now, out| deliver(membership, from, &datagram, now, out))?;
        effects.extend(received.err().map(|_| Effect::Malformed));
        Some(effects)
    }

    /// The revocations in a datagram, and the effect that confirms them. They must not wait for a long step either.
    pub fn revocations_in(&self, datagram: &[u8]) -> Option<(Revocations, Effect)> {
        let Ok(Datagram::Question(question)) = wire::parse_datagram(datagram) else { return None };
        let MemberQuestion::Ask { from: to, id, inquiry: Inquiry::Revoke(revocations) } = question else { return None };
        let answer = MemberQuestion::Answer { from: self.address(), id, reply: Some(Reply::Revoked) };
        Some((revocations, Effect::SendDatagram { to, payload: wire::question_datagram(&answer) }))
    }

    /// The effect that sends an inquiry without the node. `None` if it does not fit into a datagram.
    pub fn ask(&self, to: SocketAddr, number: u32, inquiry: Inquiry) -> Option<Effect> {
        let id = WITHOUT_NODE | u64::from(number);
        let payload = wire::question_datagram(&MemberQuestion::Ask { from: self.address(), id, inquiry });
        (payload.len() <= MAX_RUMOUR).then_some(Effect::SendDatagram { to, payload })
    }

    /// The answer to such an inquiry in a datagram, with its number.
    pub fn answer_in(datagram: &[u8]) -> Option<(u32, Reply)> {
        let Ok(Datagram::Question(MemberQuestion::Answer { id, reply, .. })) = wire::parse_datagram(datagram) else {
            return None;
        };
        Some((u32::try_from(id ^ WITHOUT_NODE).ok()?, reply?))
    }

    fn address(&self) -> SocketAddr {
        self.0.lock().membership.me().addr
    }

    /// Handles the timers that are due.
    pub fn tick(&self, now: Now) -> Vec<Effect> {
        let (mut protocol, mut effects) = (self.0.lock(), Vec::new());
        while let Some(due) = protocol.timers.first_entry().filter(|first| first.key().0 <= now.mono) {
            let timer = due.remove();
            protocol.call(now, &mut effects, |membership, now, out| membership.timer(timer, now, out));
        }
        effects
    }

    /// Sends the datagrams among the effects over streams if their paths need that, and marks each request to a member
    /// with the highest level that both support.
    pub(super) fn route(&self, effects: &mut [Effect], now: Now) {
        let membership = &self.0.lock().membership;
        for effect in effects {
            if let Effect::SendDatagram { to, payload } = effect
                && !wire::is_about_membership(payload)
                && membership.uses_stream(*to, now)
            {
                *effect = by_stream(membership, *to, std::mem::take(payload));
            } else if let Effect::SendRequest { to, payload, .. } = effect
                && let Some(member) = membership.roster().get(*to)
            {
                payload[0] = member.identity.level().min(LEVEL);
            }
        }
    }

    /// The hash of the roster with all reports.
    pub(super) fn roster_hash(&self) -> u64 {
        self.read(|membership| membership.digest().total())
    }

    /// Reads the present state of membership.
    pub fn read<T>(&self, read: impl FnOnce(&Membership) -> T) -> T {
        read(&self.0.lock().membership)
    }

    /// The time at which the next timer is due.
    pub(super) fn next_deadline(&self) -> Option<Duration> {
        self.0.lock().timers.keys().next().map(|(due, _)| *due)
    }

    /// Calls into membership. The datagrams to send are added to `effects`.
    pub fn call<T>(
        &self,
        now: Now,
        effects: &mut Vec<Effect>,
        call: impl FnOnce(&mut Membership, Now, &mut Vec<Output>) -> T,
    ) -> T {
        self.0.lock().call(now, effects, call)
    }

    /// Updates a snapshot, and returns the events that lead to it.
    pub(super) fn catch_up(&self, snapshot: &mut MembersSnapshot) -> Vec<Output> {
        let mut protocol = self.0.lock();
        *snapshot = MembersSnapshot::of(&protocol.membership);
        std::mem::take(&mut protocol.events)
    }
}

/// Passes a datagram to membership. Returns `None` if it is for another part of the node.
pub(super) fn deliver(
    membership: &mut Membership,
    from: SocketAddr,
    datagram: &Datagram<'_>,
    now: Now,
    out: &mut Vec<Output>,
) -> Option<Result<(), Malformed>> {
    match datagram {
        Datagram::Membership(payload) => Some(membership.receive(from, payload, now, out)),
        Datagram::Extension(Extension::Tunnel { from, demand, datagram }) => {
            if let Some(demand) = demand {
                membership.note_demand(*from, *demand, now);
            }
            let Ok(Datagram::Membership(payload)) = wire::parse_datagram(datagram) else { return None };
            Some(membership.receive_by_stream(*from, payload, now, out))
        }
        _ => None,
    }
}

fn by_stream(membership: &Membership, to: SocketAddr, datagram: Vec<u8>) -> Effect {
    let tunnel = Extension::Tunnel { from: membership.me().addr, demand: membership.stream_demand(to), datagram };
    Effect::SendByStream { to, payload: wire::extension_datagram(&tunnel) }
}

impl Protocol {
    fn call<T>(
        &mut self,
        now: Now,
        effects: &mut Vec<Effect>,
        call: impl FnOnce(&mut Membership, Now, &mut Vec<Output>) -> T,
    ) -> T {
        if now.mono >= self.now.mono {
            self.now = now;
        }
        let mut outputs = Vec::new();
        let result = call(&mut self.membership, self.now, &mut outputs);
        for output in outputs {
            match output {
                Output::Send { to, payload } => {
                    effects.push(Effect::SendDatagram { to, payload: wire::membership_datagram(&payload) });
                }
                Output::Stream { to, payload } => {
                    effects.push(by_stream(&self.membership, to, wire::membership_datagram(&payload)));
                }
                Output::Multicast => effects.push(Effect::Multicast),
                Output::After { delay, timer } => {
                    self.timer_count += 1;
                    self.timers.insert((self.now.mono + delay, self.timer_count), timer);
                }
                event => self.events.push(event),
            }
        }
        result
    }
}

impl MembersSnapshot {
    fn of(membership: &Membership) -> MembersSnapshot {
        MembersSnapshot {
            roster: Some(Arc::clone(membership.roster())),
            me: membership.me().clone(),
            duplicate: membership.duplicate().map(str::to_owned),
        }
    }

    /// Releases the roster until the next [`SharedMembership::catch_up`], so that membership changes it without a copy.
    pub(super) fn release(&mut self) {
        self.roster = None;
    }

    /// All known members except this node.
    pub(super) fn roster(&self) -> &Roster {
        self.roster.as_deref().expect("the roster is only released during a call into membership")
    }

    /// The live members except this node.
    pub(super) fn alive(&self) -> impl Iterator<Item = &Identity> {
        self.roster().active().map(|member| &member.identity)
    }

    /// The number of live members except this node.
    pub(super) fn alive_count(&self) -> usize {
        self.roster().active_count()
    }

    /// A hash of the live members and of this node.
    pub(super) fn live_hash(&self) -> u64 {
        self.roster().live_hash(&self.me)
    }

    /// The identity of this node's present run.
    pub(super) fn me(&self) -> &Identity {
        &self.me
    }

    /// How to resolve the conflict, if another node has this node's address or name.
    pub(super) fn duplicate(&self) -> Option<&str> {
        self.duplicate.as_deref()
    }
}
