//! Decides for all routes of a node whether they are announced, and answers the requests of other nodes to stay.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use grapevine_configuration::service_address::{Impairment, Role};
use ipnet::IpNet;

use super::presence::{Obstacle, Presence, RouteFacts, Standing};
use super::route_check::Reached;
use super::successor::{Candidate, Successor};
use super::update::Demotion;
use crate::election::NodeCondition;

/// The problem of a node that is fit again, and waits before it announces a route.
pub const HOLD_DOWN: &str = "it is in hold-down after a failure";

/// How long a route that has moved to other sites stays announced, until those announce it.
const MOVE_MS: u64 = 3000;

/// The inputs of the decisions.
#[derive(Clone, Copy, Debug)]
pub struct Situation<'a> {
    /// The node's role for each service address.
    pub roles: &'a BTreeMap<IpAddr, Role>,
    /// Its condition.
    pub condition: &'a NodeCondition,
    /// The addresses that its sessions carry.
    pub sent: &'a BTreeSet<IpAddr>,
    /// The other live members.
    pub members: &'a [Candidate],
    /// Whether an established session allows route probes.
    pub can_probe: bool,
}

/// Something to be done.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AnnouncerEffect {
    /// Ask this member for a promise to announce these addresses, which this node serves with this impairment.
    Ask(SocketAddr, Vec<IpAddr>, Impairment),
    /// Send a probe to this address through the routers.
    Probe(IpAddr),
}

/// The decision about one route.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RouteOffer {
    /// The service addresses in it.
    pub addresses: Vec<IpAddr>,
    /// Its state.
    pub standing: Standing,
    /// Why routers should avoid it.
    pub demotion: Option<Demotion>,
    /// Whether the withdrawal may still be reverted, because no probe has found another route.
    pub is_verifying: bool,
    /// Why the node withdraws it, or wants to.
    pub problem: Option<String>,
}

/// The routes of one node. Times are in milliseconds, and never go back.
#[derive(Clone, Debug, Default)]
pub struct Announcer {
    routes: BTreeMap<IpNet, Route>,
    /// The routes that have moved to other sites, each with its end.
    moved: BTreeMap<IpNet, (RouteOffer, u64)>,
    /// The addresses that pass the self-check.
    answering: BTreeSet<IpAddr>,
    virtual_ips: BTreeSet<IpAddr>,
}

#[derive(Clone, Debug)]
struct Route {
    addresses: Vec<IpAddr>,
    presence: Presence,
    successor: Successor,
    reason: Option<String>,
}

impl Announcer {
    /// Follows the situation and the time. Call it several times a second.
    pub fn update(&mut self, situation: Situation<'_>, now_ms: u64) -> Vec<AnnouncerEffect> {
        let Situation { roles, condition, members, .. } = situation;
        self.answering = roles.keys().copied().filter(|it| condition.answers_at(*it) == Some(true)).collect();
        self.virtual_ips = roles.iter().filter(|(_, role)| role.is_virtual_ip()).map(|(address, _)| *address).collect();
        self.follow_roles(situation, now_ms);
        let mut effects = Vec::new();
        for route in self.routes.values_mut() {
            let (facts, reason) = situation.facts(&route.addresses);
            route.reason = reason;
            route.presence.update(facts, route.successor.has_alternative(&route.addresses, members), now_ms);
            if route.presence.needs_promise(now_ms)
                && let Some(member) = route.successor.next(&route.addresses, members, now_ms)
            {
                effects.push(AnnouncerEffect::Ask(member, route.addresses.clone(), route.presence.impairment()));
            }
            if route.presence.takes_probe(now_ms) {
                effects.push(AnnouncerEffect::Probe(route.addresses[0]));
            }
        }
        effects
    }

    /// Adds and removes routes. A new prefix continues the route that had its addresses, or waits for their self-checks.
    fn follow_roles(&mut self, situation: Situation<'_>, now_ms: u64) {
        let mut wanted = BTreeMap::<IpNet, Vec<IpAddr>>::new();
        for (address, role) in situation.roles {
            if let Role::Anycast(prefix) = role {
                wanted.entry(*prefix).or_default().push(*address);
            }
        }
        let before = std::mem::take(&mut self.routes);
        for (prefix, addresses) in wanted {
            let former = before.values().filter(|route| route.addresses.iter().any(|it| addresses.contains(it)));
            let is_checked = addresses.iter().all(|address| situation.condition.answers_at(*address).is_some());
            let (mut presence, successor) = match former.clone().min_by_key(|route| route.presence.standing()) {
                Some(route) => (route.presence.clone(), route.successor.clone()),
                None if is_checked => {
                    let (facts, has_members) = (situation.facts(&addresses).0, !situation.members.is_empty());
                    (Presence::new(facts, has_members, now_ms), Successor::default())
                }
                None => continue,
            };
            former.for_each(|route| presence.inherit(&route.presence));
            self.routes.insert(prefix, Route { addresses, presence, successor, reason: None });
        }
        for (prefix, route) in before.into_iter().filter(|(_, route)| route.presence.standing() != Standing::Withdrawn)
        {
            let problem = match situation.roles.get(&route.addresses[0]) {
                Some(Role::Excluded(reason)) => Some(reason.clone()),
                Some(Role::RemoteVirtualIp(node)) => {
                    Some(format!("the address is in a LAN of {node}, and so a virtual IP"))
                }
                _ => None,
            };
            if problem.is_some() {
                let standing = Standing::Leaving;
                let offer =
                    RouteOffer { standing, demotion: Some(Demotion::LastResort), problem, ..route.offer(now_ms) };
                self.moved.insert(prefix, (offer, now_ms + MOVE_MS));
            }
        }
        self.moved.retain(|_, (_, until_ms)| now_ms < *until_ms);
    }

    /// Answers a member that asks whether this node keeps announcing these addresses. A yes binds it.
    pub fn promise(&mut self, addresses: &[IpAddr], to: Impairment, now_ms: u64) -> bool {
        // The member may not know yet that an address is a virtual IP.
        let asked: Vec<&IpAddr> = addresses.iter().filter(|address| !self.virtual_ips.contains(address)).collect();
        let stays = |address: &&IpAddr| {
            let route = self.routes.values().find(|route| route.addresses.contains(address));
            self.answering.contains(address) && route.is_some_and(|route| route.presence.can_promise(to, now_ms))
        };
        if asked.is_empty() || !asked.iter().all(stays) {
            return false;
        }
        let bound = self.routes.values_mut().filter(|route| route.addresses.iter().any(|it| asked.contains(&it)));
        bound.for_each(|route| route.presence.promise(now_ms));
        true
    }

    /// A member has promised to announce these addresses, in reply to a request at this time.
    pub fn note_promise(&mut self, member: SocketAddr, addresses: &[IpAddr], asked_ms: u64) {
        for route in self.routes.values_mut().filter(|route| route.addresses.iter().all(|it| addresses.contains(it))) {
            route.presence.cover(asked_ms);
            route.successor.note_promise(member, asked_ms);
        }
    }

    /// A probe to this address has arrived somewhere.
    pub fn note_probe(&mut self, address: IpAddr, reached: Reached, now_ms: u64) {
        if let Some(route) = self.routes.values_mut().find(|route| route.addresses.contains(&address)) {
            route.presence.note_probe(reached, now_ms);
        }
    }

    /// Whether a promise keeps the node from withdrawing some route.
    pub fn is_bound(&self, now_ms: u64) -> bool {
        self.routes.values().any(|route| route.presence.is_bound(now_ms))
    }

    /// The present decisions.
    pub fn offers(&self, now_ms: u64) -> BTreeMap<IpNet, RouteOffer> {
        let moved = self.moved.iter().map(|(prefix, (offer, _))| (*prefix, offer.clone()));
        moved.chain(self.routes.iter().map(|(prefix, route)| (*prefix, route.offer(now_ms)))).collect()
    }
}

impl Route {
    fn offer(&self, now_ms: u64) -> RouteOffer {
        let standing = self.presence.standing();
        let hold_down = || (standing != Standing::Announced).then(|| HOLD_DOWN.to_owned());
        let obstacle = match self.presence.obstacle(now_ms) {
            None => "",
            Some(Obstacle::Promised) => "; it has promised another node to stay for some seconds",
            Some(Obstacle::LastNode) => "; no other node has promised to announce the route",
            Some(Obstacle::NoOtherRoute) => {
                "; another node announces the route, but this site did not reach it: check the routers' filters"
            }
        };
        RouteOffer {
            addresses: self.addresses.clone(),
            standing,
            demotion: self.presence.demotion(),
            is_verifying: self.presence.is_verifying(),
            problem: self.reason.clone().or_else(hold_down).map(|reason| reason + obstacle),
        }
    }
}

impl Situation<'_> {
    /// The facts about the route with these addresses, and the reason if the node is not fit for it.
    fn facts(&self, addresses: &[IpAddr]) -> (RouteFacts, Option<String>) {
        let (fitness, reason) = self.condition.for_addresses(addresses);
        let facts = RouteFacts {
            fitness,
            impairment: self.condition.impairment(addresses),
            is_forced: self.condition.is_forced(),
            drains: self.condition.drains,
            is_probed: self.can_probe
                && addresses.iter().any(|address| self.condition.answers_at(*address) == Some(true)),
            is_sent: addresses.iter().any(|address| self.sent.contains(address)),
        };
        (facts, reason)
    }
}
