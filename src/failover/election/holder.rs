//! The state machine of one node in one network.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::choice::{Candidate, homes, order};
use super::others::{Hardware, OtherMachines, Sighting};
use super::{AddressPart, Claim, Fitness, Heartbeat};

/// The time between two heartbeats of a node that holds an address, and of one that does not, in milliseconds.
const BEAT_MS: u32 = 100;
const QUIET_BEAT_MS: u32 = 500;
/// A node is absent after this many heartbeats that did not come, and a moment for those that are late.
const MISSED: u64 = 3;
const LATE_MS: u64 = 50;
/// How long a node listens before it takes an address for the first time.
const LISTEN_MS: u64 = 1000;
/// How much later the second candidate takes an address than the first one, in case that one is absent too.
const STEP_MS: u64 = 300;
/// How long an address is announced again and again: the kernel of the machine that had it can still answer for it.
const ANNOUNCE_MS: u64 = 3000;
const ANNOUNCE_EVERY_MS: u64 = 250;
/// How often it is announced after that, for machines that missed all that.
const REMIND_EVERY_MS: u64 = 2000;
/// How long a node keeps an address after another one has taken it over, for queries that are on their way.
const OVERLAP_MS: u64 = 500;
/// How long to wait for the node that is to take an address over.
const HANDOVER_MS: u64 = 1500;
/// How long a node must have been fit until it gets its addresses back. It doubles with each time that it was lost.
const SETTLED_MS: u64 = 60_000;
const MOST_DOUBLINGS: u32 = 5;
/// If the node has not run for this long, nothing that it did not hear in that time counts.
const PAUSE_MS: u64 = 200;
/// How long the losses of a node are remembered.
const FORGET_MS: u64 = 3_600_000;

/// Something that happened to the node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum HolderEvent {
    /// Time has passed. This comes every some ten milliseconds.
    Tick,
    /// A heartbeat of another node in this network has arrived.
    Heard(Heartbeat),
    /// The addresses that this node can hold.
    Addresses(BTreeSet<IpAddr>),
    /// The node's fitness has changed.
    Fitness(Fitness),
    /// Whether the node gives up the addresses that no other node takes.
    Forced(bool),
    /// The addresses at which the node fails its self-check. It holds them only if no other node takes part.
    Failing(BTreeSet<IpAddr>),
    /// Another machine in this network says that it has an address.
    Seen(Sighting),
    /// The addresses that this machine has set and announced. On a busy machine, that can be long after [`HolderEffect::Take`].
    OnMachine(BTreeSet<IpAddr>),
}

/// Something to be done.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum HolderEffect {
    /// Set the address on this machine, and announce it.
    Take(IpAddr),
    /// Announce the address again.
    Announce(IpAddr),
    /// Remove the address.
    Release(IpAddr),
    /// Send this to all nodes of the network.
    Send(Heartbeat),
    /// Ask the network whether another machine has the address.
    Probe(IpAddr),
    /// Announce the address, and tell the other machine that has it which node this is.
    Defend(IpAddr),
    /// Report that a machine outside the cluster has the address too.
    Found(IpAddr, Hardware),
    /// Report that this machine does not have it any more.
    Lost(IpAddr, Hardware),
}

/// One node in one network. Times are in milliseconds from any beginning, and never go back.
#[derive(Clone, Debug)]
pub struct Holder {
    name: String,
    fitness: Fitness,
    is_forced: bool,
    failing: BTreeSet<IpAddr>,
    fit_since_ms: u64,
    addresses: BTreeMap<IpAddr, Own>,
    /// The addresses that the machine has.
    on_machine: BTreeSet<IpAddr>,
    peers: BTreeMap<String, Neighbour>,
    /// Until then the node only listens.
    listens_until_ms: u64,
    next_beat_ms: u64,
    last_event_ms: u64,
}

/// An address as this node sees it.
#[derive(Clone, Debug, Default)]
struct Own {
    part: AddressPart,
    /// True from a handover to this node until its machine has set the address.
    is_arriving: bool,
    /// The greatest term of any holder.
    term: u64,
    /// When this node took it, or began to hand it over.
    since_ms: u64,
    /// When the other node had it.
    taken_over_ms: Option<u64>,
    /// Since when nobody holds it, as far as this node knows.
    orphaned_ms: Option<u64>,
    announce_until_ms: u64,
    next_announcement_ms: u64,
    others: OtherMachines,
}

#[derive(Clone, Debug)]
struct Neighbour {
    last: Heartbeat,
    heard_ms: u64,
    /// How often it was lost, and when for the last time.
    losses: u32,
    lost_ms: u64,
    is_present: bool,
}

impl Neighbour {
    fn is_silent(&self, now_ms: u64) -> bool {
        now_ms > self.heard_ms + MISSED * u64::from(self.last.next_ms) + LATE_MS
    }

    fn part(&self, address: IpAddr) -> Option<&AddressPart> {
        self.last.parts.iter().find(|(known, _)| *known == address).map(|(_, part)| part)
    }

    fn load(&self) -> usize {
        self.last.parts.iter().filter(|(_, part)| part.claim().is_some()).count()
    }

    /// Whether the neighbour has been fit for so long that it gets its addresses back.
    fn is_settled(&self, now_ms: u64) -> bool {
        let fit_for_ms = self.last.fit_for_ms + (now_ms - self.heard_ms);
        let doublings = self.losses.saturating_sub(1).min(MOST_DOUBLINGS);
        self.last.fitness == Fitness::Fit && fit_for_ms >= SETTLED_MS << doublings
    }
}

impl Own {
    /// The part that heartbeats state. The previous holder removes the address soon after it hears a claim, so the claim waits until
    /// this machine has the address.
    fn stated_part(&self) -> AddressPart {
        if self.is_arriving { AddressPart::Ready } else { self.part.clone() }
    }

    /// Whether the node holds the address, and no other member can still have it.
    fn is_settled(&self, now_ms: u64) -> bool {
        matches!(self.part, AddressPart::Holds(_)) && now_ms >= self.announce_until_ms
    }

    /// Announces the address for some time. The first announcement is due now.
    fn announce(&mut self, now_ms: u64) {
        (self.announce_until_ms, self.next_announcement_ms) = (now_ms + ANNOUNCE_MS, now_ms);
    }
}

impl Holder {
    /// A node that holds nothing yet.
    pub fn new(name: String, now_ms: u64) -> Holder {
        Holder {
            name,
            fitness: Fitness::Fit,
            is_forced: false,
            failing: BTreeSet::new(),
            fit_since_ms: now_ms,
            addresses: BTreeMap::new(),
            on_machine: BTreeSet::new(),
            peers: BTreeMap::new(),
            listens_until_ms: now_ms + LISTEN_MS,
            next_beat_ms: now_ms,
            last_event_ms: now_ms,
        }
    }

    /// Handles an event. Returns the effects in the order in which they are to be executed.
    pub fn handle(&mut self, event: HolderEvent, now_ms: u64) -> Vec<HolderEffect> {
        let mut effects = Vec::new();
        self.notice_pause(now_ms);
        match event {
            HolderEvent::Tick => {}
            HolderEvent::Heard(heartbeat) => self.hear(heartbeat, now_ms),
            HolderEvent::Addresses(addresses) => self.set_addresses(&addresses, now_ms, &mut effects),
            HolderEvent::Fitness(fitness) => self.set_fitness(fitness, now_ms),
            HolderEvent::Forced(is_forced) => self.is_forced = is_forced,
            HolderEvent::Failing(addresses) => self.failing = addresses,
            HolderEvent::Seen(sighting) => self.see(sighting, now_ms, &mut effects),
            HolderEvent::OnMachine(addresses) => self.on_machine = addresses,
        }
        self.notice_absent(now_ms);
        for address in self.addresses.keys().copied().collect::<Vec<_>>() {
            let before = self.addresses[&address].stated_part();
            self.decide(address, now_ms, &mut effects);
            if self.on_machine.contains(&address) {
                self.own(address).is_arriving = false;
            }
            if self.addresses[&address].stated_part() != before {
                self.next_beat_ms = now_ms;
            }
        }
        if now_ms >= self.next_beat_ms && !self.addresses.is_empty() {
            let heartbeat = self.heartbeat(now_ms);
            self.next_beat_ms = now_ms + u64::from(heartbeat.next_ms);
            effects.push(HolderEffect::Send(heartbeat));
        }
        effects
    }

    /// The addresses that this node holds.
    pub fn held(&self) -> impl Iterator<Item = IpAddr> {
        self.addresses.iter().filter(|(_, own)| own.part.claim().is_some()).map(|(address, _)| *address)
    }

    /// Whether another node could take this node's addresses.
    pub fn has_successor(&self) -> bool {
        self.addresses.keys().any(|address| self.successor(*address).is_some())
    }

    /// The other nodes that it hears.
    pub fn heard(&self) -> impl Iterator<Item = &str> {
        self.present().map(|(name, _)| name)
    }

    /// All addresses in which this node takes part, each with the node that would take it next.
    pub fn successors(&self) -> impl Iterator<Item = (IpAddr, Option<&str>)> {
        self.addresses.keys().map(|address| (*address, self.successor(*address).map(|next| next.name)))
    }

    fn set_addresses(&mut self, addresses: &BTreeSet<IpAddr>, now_ms: u64, effects: &mut Vec<HolderEffect>) {
        let removed = self.addresses.extract_if(.., |address, _| !addresses.contains(address));
        let held = removed.filter(|(_, own)| own.part.claim().is_some());
        effects.extend(held.map(|(address, _)| HolderEffect::Release(address)));
        for address in addresses {
            if !self.addresses.contains_key(address) {
                self.addresses.insert(*address, Own::default());
                self.listens_until_ms = self.listens_until_ms.max(now_ms + LISTEN_MS);
            }
        }
        self.next_beat_ms = now_ms;
    }

    fn set_fitness(&mut self, fitness: Fitness, now_ms: u64) {
        if fitness != self.fitness {
            self.fitness = fitness;
            self.fit_since_ms = now_ms;
            self.next_beat_ms = now_ms;
        }
    }

    fn hear(&mut self, heartbeat: Heartbeat, now_ms: u64) {
        if heartbeat.node == self.name {
            return;
        }
        for (address, part) in &heartbeat.parts {
            if let (Some(own), Some(claim)) = (self.addresses.get_mut(address), part.claim()) {
                own.term = own.term.max(claim.term);
            }
        }
        let (losses, lost_ms) = match self.peers.get(&heartbeat.node) {
            // A node that is not fit any more counts as lost.
            Some(known) if known.last.fitness == Fitness::Fit && heartbeat.fitness == Fitness::Unfit => {
                (known.losses + 1, now_ms)
            }
            Some(known) if now_ms < known.lost_ms + FORGET_MS => (known.losses, known.lost_ms),
            _ => (0, 0),
        };
        let name = heartbeat.node.clone();
        if self.peers.get(&name).is_none_or(|known| !known.is_present) {
            // A cut may have ended. The other side can have announced the address in the meantime.
            self.addresses.values_mut().filter(|own| own.part.claim().is_some()).for_each(|own| own.announce(now_ms));
        }
        self.peers.insert(name, Neighbour { last: heartbeat, heard_ms: now_ms, losses, lost_ms, is_present: true });
    }

    /// Another machine has an address. While addresses change hands, that can be a member.
    fn see(&mut self, sighting: Sighting, now_ms: u64, effects: &mut Vec<HolderEffect>) {
        let Some(own) = self.addresses.get_mut(&sighting.address).filter(|own| own.is_settled(now_ms)) else { return };
        let announced_ms = own.next_announcement_ms.saturating_sub(REMIND_EVERY_MS);
        own.others.see(sighting, now_ms, announced_ms, effects);
        if effects.contains(&HolderEffect::Defend(sighting.address)) {
            own.next_announcement_ms = now_ms + REMIND_EVERY_MS;
        }
    }

    /// The machine may have been too busy to run this node, or a user may have stopped it for a moment. The others were
    /// not silent in that time.
    fn notice_pause(&mut self, now_ms: u64) {
        let pause_ms = now_ms - self.last_event_ms;
        self.last_event_ms = now_ms;
        if pause_ms < PAUSE_MS {
            return;
        }
        self.peers.values_mut().filter(|peer| peer.is_present).for_each(|peer| peer.heard_ms += pause_ms);
        self.addresses.values_mut().for_each(|own| own.orphaned_ms = None);
        self.listens_until_ms = self.listens_until_ms.max(now_ms + 2 * u64::from(BEAT_MS));
    }

    fn notice_absent(&mut self, now_ms: u64) {
        for peer in self.peers.values_mut() {
            if peer.is_present && peer.is_silent(now_ms) {
                (peer.is_present, peer.losses, peer.lost_ms) = (false, peer.losses + 1, now_ms);
            }
        }
        self.peers.retain(|_, peer| peer.is_present || now_ms < peer.lost_ms + FORGET_MS);
    }

    fn present(&self) -> impl Iterator<Item = (&str, &Neighbour)> {
        self.peers.iter().filter(|(_, peer)| peer.is_present).map(|(name, peer)| (&name[..], peer))
    }

    fn as_candidate(&self) -> Candidate<'_> {
        Candidate { name: &self.name, fitness: self.fitness, load: self.held().count() }
    }

    /// The other nodes that could hold the address.
    fn others(&self, address: IpAddr) -> impl Iterator<Item = Candidate<'_>> {
        let takes_part = move |(_, peer): &(&str, &Neighbour)| peer.part(address).is_some();
        let candidate =
            |(name, peer): (_, &Neighbour)| Candidate { name, fitness: peer.last.fitness, load: peer.load() };
        self.present().filter(takes_part).map(candidate).filter(|peer| peer.fitness != Fitness::Stopping)
    }

    /// The node that would take the address from its holder.
    fn successor(&self, address: IpAddr) -> Option<Candidate<'_>> {
        let holds = self.addresses.get(&address).is_some_and(|own| own.part.claim().is_some());
        let own = Some(self.as_candidate())
            .filter(|own| !holds && own.fitness != Fitness::Stopping && !self.declines(address));
        let is_free = |peer: &Candidate<'_>| {
            let part = self.peers.get(peer.name).and_then(|peer| peer.part(address));
            part.is_some_and(|part| part.claim().is_none())
        };
        self.others(address).filter(is_free).chain(own).min_by_key(|candidate| order(address, candidate))
    }

    /// Decides about one address.
    fn decide(&mut self, address: IpAddr, now_ms: u64, effects: &mut Vec<HolderEffect>) {
        let rival = |(name, peer): (&str, &Neighbour)| match peer.part(address)? {
            AddressPart::Holds(claim) => Some((*claim, name.to_owned())),
            _ => None,
        };
        let rival = self.present().filter_map(rival).max();
        match self.addresses[&address].part.clone() {
            AddressPart::Ready if self.stands_back(address) => self.own(address).orphaned_ms = None,
            AddressPart::Ready => self.decide_to_take(address, now_ms, effects),
            AddressPart::Holds(_) if self.is_forced && self.better_holder(address, now_ms).is_none() => {
                self.release(address, effects);
            }
            AddressPart::Holds(claim) => match rival {
                Some(rival) if rival > (claim, self.name.clone()) => {
                    // The other one has to know that clients may have this machine's MAC address.
                    effects.push(HolderEffect::Send(self.heartbeat(now_ms)));
                    self.release(address, effects);
                }
                rival => {
                    let taken_ms = self.addresses[&address].since_ms;
                    let heard_others = self.present().any(|(_, peer)| peer.heard_ms > taken_ms);
                    let (target, own) = (self.better_holder(address, now_ms), self.own(address));
                    if rival.is_some() && now_ms >= own.announce_until_ms {
                        // It will release the address. Clients may have its MAC address.
                        own.announce(now_ms);
                    } else if rival.is_some() {
                        own.announce_until_ms = now_ms + ANNOUNCE_MS;
                    } else if heard_others && !claim.heard_others {
                        own.part = AddressPart::Holds(Claim { heard_others, ..claim });
                    }
                    if let Some(target) = target {
                        own.part = AddressPart::HandsOver(claim, target);
                        own.since_ms = now_ms;
                    }
                    self.announce(address, now_ms, effects);
                    if rival.is_some() && effects.last() == Some(&HolderEffect::Announce(address)) {
                        // A rival that gets no heartbeats would take this node for a foreign machine.
                        effects.push(HolderEffect::Defend(address));
                    }
                    let own = self.own(address);
                    if own.is_settled(now_ms) {
                        own.others.watch(address, now_ms, effects);
                    }
                }
            },
            AddressPart::HandsOver(claim, target) => {
                let own = self.own(address);
                let has_rival = rival.is_some_and(|(taken, _)| taken.term > claim.term);
                if has_rival && now_ms >= *own.taken_over_ms.get_or_insert(now_ms) + OVERLAP_MS {
                    self.release(address, effects);
                } else if !has_rival && now_ms >= own.since_ms + HANDOVER_MS {
                    // It does not take it. Another one is chosen if this one is gone.
                    own.part = AddressPart::Holds(claim);
                    own.taken_over_ms = None;
                    if let Some(peer) = self.peers.get_mut(&target) {
                        (peer.is_present, peer.losses, peer.lost_ms) = (false, peer.losses + 1, now_ms);
                    }
                }
            }
        }
    }

    /// Whether no node must hand the address over to this one, or wait for it to take the address.
    fn declines(&self, address: IpAddr) -> bool {
        self.fitness == Fitness::Drained || self.failing.contains(&address)
    }

    /// Whether the node does not take the address even if it has no holder.
    fn stands_back(&self, address: IpAddr) -> bool {
        self.fitness == Fitness::Drained || self.declines(address) && self.others(address).next().is_some()
    }

    fn own(&mut self, address: IpAddr) -> &mut Own {
        self.addresses.get_mut(&address).expect("it is one of the node's addresses")
    }

    fn announce(&mut self, address: IpAddr, now_ms: u64, effects: &mut Vec<HolderEffect>) {
        let own = self.own(address);
        if now_ms >= own.next_announcement_ms {
            let is_new = now_ms < own.announce_until_ms;
            own.next_announcement_ms = now_ms + if is_new { ANNOUNCE_EVERY_MS } else { REMIND_EVERY_MS };
            effects.push(HolderEffect::Announce(address));
        }
    }

    fn release(&mut self, address: IpAddr, effects: &mut Vec<HolderEffect>) {
        let own = self.own(address);
        *own = Own { term: own.term, ..Own::default() };
        effects.push(HolderEffect::Release(address));
    }

    /// Takes the address if its holder hands it over to this node, or if nobody holds it and no better node takes it.
    fn decide_to_take(&mut self, address: IpAddr, now_ms: u64, effects: &mut Vec<HolderEffect>) {
        let holders = self.present().filter_map(|(_, peer)| peer.part(address).filter(|part| part.claim().is_some()));
        let holders: Vec<&AddressPart> = holders.collect();
        let is_handed_over =
            holders.iter().any(|part| matches!(part, AddressPart::HandsOver(_, to) if *to == self.name));
        let is_held = !holders.is_empty();
        let mine = order(address, &self.as_candidate());
        let before_me = self.others(address).filter(|other| order(address, other) < mine).count() as u64;
        let (listens, is_stopping) = (now_ms < self.listens_until_ms, self.fitness == Fitness::Stopping);
        let own = self.own(address);
        if is_held {
            own.orphaned_ms = None;
        }
        let takes = is_handed_over
            || !is_held
                && !listens
                && !is_stopping
                && now_ms >= *own.orphaned_ms.get_or_insert(now_ms) + before_me * STEP_MS;
        if takes {
            own.term += 1;
            // A node that is cut off notices the silence of the others one by one, and cannot know yet whether it is.
            let claim = Claim { heard_others: is_handed_over, term: own.term };
            (own.part, own.since_ms, own.orphaned_ms) = (AddressPart::Holds(claim), now_ms, None);
            own.is_arriving = is_handed_over;
            own.announce(now_ms);
            // Taking it announces it.
            own.next_announcement_ms += ANNOUNCE_EVERY_MS;
            effects.push(HolderEffect::Take(address));
        }
    }

    /// The node that should have an address of this one: a fitter one, or the one that it belongs to.
    fn better_holder(&self, address: IpAddr, now_ms: u64) -> Option<String> {
        let fitness = if self.declines(address) { self.fitness.max(Fitness::Drained) } else { self.fitness };
        if fitness != Fitness::Fit {
            let best = self.others(address).min_by_key(|other| order(address, other))?;
            return (best.fitness < fitness).then(|| best.name.to_owned());
        }
        if now_ms < self.addresses[&address].since_ms + SETTLED_MS {
            return None;
        }
        let is_settled = |name: &&str| *name == self.name || self.peers[*name].is_settled(now_ms);
        let others = self.present().map(|(name, _)| name).filter(is_settled);
        let nodes: Vec<&str> = others.chain([&self.name[..]]).collect();
        let addresses: Vec<IpAddr> = self.addresses.keys().copied().collect();
        let home = *homes(&addresses, &nodes).get(&address)?;
        let takes_part = self.peers.get(home)?.part(address).is_some_and(|part| part.claim().is_none());
        takes_part.then(|| home.to_owned())
    }

    pub(super) fn heartbeat(&self, now_ms: u64) -> Heartbeat {
        let is_busy = self.held().next().is_some();
        let parts = self.addresses.iter().map(|(address, own)| (*address, own.stated_part()));
        let parts = parts.filter(|(address, part)| !self.declines(*address) || part.claim().is_some());
        Heartbeat {
            node: self.name.clone(),
            fitness: self.fitness,
            fit_for_ms: if self.fitness == Fitness::Fit { now_ms - self.fit_since_ms } else { 0 },
            next_ms: if is_busy { BEAT_MS } else { QUIET_BEAT_MS },
            parts: parts.collect(),
        }
    }
}
