//! Executes the anycast routing decisions: requests promises from members, sends probes, and drives the BGP sessions.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use grapevine_configuration::service_address::Role;
use grapevine_failover::address_holder::{AnycastHandle, AnycastOrders, RouteProbe};
use grapevine_failover::bgp::{AnnouncerEffect, COVER_MS, Candidate, RouteOffer, Situation};
use grapevine_failover::route_announcer::{Offers, RouteAnnouncer, RouterLinks};
use grapevine_io::host::wall_ms;
use grapevine_io::netlink::{self, route_to};
use grapevine_io::ports::publish;
use grapevine_node::inquiry::{KeepAnnouncing, KeepAnnouncingFor, MemberRequest};
use ipnet::IpNet;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::members::Members;
use super::part::ServicePart;

/// How long routers may take to remove a withdrawn route. Until then the node counts as serving it.
const AFTERGLOW: Duration = Duration::from_millis(300);
/// How long a node that stops waits for another one's promise, after its own promises have ended.
const STOPPING_TIME: Duration = Duration::from_secs(3);
/// The maximum number of open requests for a promise: four members for each service address.
const MAX_ASKED: usize = 128;

/// A request for a promise: the member, and the addresses.
type Request = (SocketAddr, Vec<IpAddr>);

pub(super) struct Anycast<'p> {
    part: &'p ServicePart,
    machine: AnycastHandle,
    to_sessions: watch::Sender<Option<Offers>>,
    offers: BTreeMap<IpNet, RouteOffer>,
    asked: BTreeSet<Request>,
    replies: JoinSet<Request>,
    /// The addresses that the node serves: since when on the wall clock, and when it last did.
    served: BTreeMap<IpAddr, (u64, Instant)>,
    /// The end of the wait for promises, while the node stops.
    stop_at: Option<Instant>,
}

impl Anycast<'_> {
    pub(super) fn start(part: &ServicePart, machine: AnycastHandle) -> io::Result<Anycast<'_>> {
        Ok(Anycast {
            part,
            machine,
            to_sessions: RouteAnnouncer::start(part.name.clone(), part.routes.clone())?,
            offers: BTreeMap::new(),
            asked: BTreeSet::new(),
            replies: JoinSet::new(),
            served: BTreeMap::new(),
            stop_at: None,
        })
    }

    /// Makes the decisions, and executes them. The virtual IPs `on_trial` are put on the loopback interface too.
    pub(super) fn update(&mut self, roles: &BTreeMap<IpAddr, Role>, members: &Members, on_trial: &[IpAddr]) {
        while let Some(reply) = self.replies.try_join_next() {
            if let Ok(request) = reply {
                self.asked.remove(&request);
            }
        }
        while let Ok((address, reached)) = self.machine.reached.try_recv() {
            self.part.routes.with(|announcer, now_ms| announcer.note_probe(address, reached, now_ms));
        }
        let (condition, links) = (self.part.handle.condition.borrow().clone(), self.part.routes.links.borrow().clone());
        let sent = self.part.routes.announced();
        let situation = Situation {
            roles,
            condition: &condition,
            sent: &sent,
            members: &members.live,
            can_probe: !links.probed.is_empty(),
        };
        let (effects, offers, is_bound) = self.part.routes.with(|announcer, now_ms| {
            (announcer.update(situation, now_ms), announcer.offers(now_ms), announcer.is_bound(now_ms))
        });
        self.offers = offers;
        for effect in effects {
            match effect {
                AnnouncerEffect::Ask(member, addresses, impairment) => {
                    // Without its report, a member is not known to announce a covering prefix.
                    if members.live.iter().any(|it| it.gossip == member && it.offers.is_some()) {
                        self.ask((member, addresses.clone()), KeepAnnouncingFor(addresses, impairment));
                    } else if self.offers.contains_key(&addresses[0].into()) {
                        self.ask((member, addresses.clone()), KeepAnnouncing(addresses));
                    }
                }
                AnnouncerEffect::Probe(address) => self.probe(address, members, &links),
            }
        }
        self.note_served(&sent);
        // Withdrawn addresses stay on the machine: packets can be on their way, and the self-check needs them.
        let anycast = roles.iter().filter(|(_, role)| matches!(role, Role::Anycast(_))).map(|(address, _)| *address);
        let addresses =
            anycast.chain(self.served.keys().chain(on_trial).copied()).collect::<BTreeSet<_>>().into_iter().collect();
        publish(&self.machine.orders, AnycastOrders { addresses, unnumbered: links.unnumbered });
        let offers = self.for_sessions(roles);
        let has_left = condition.is_stopping && self.may_stop(is_bound, members);
        let has_ended = has_left || self.to_sessions.borrow().is_none();
        publish(&self.to_sessions, (!has_ended).then_some(offers));
    }

    /// The routes that have an address on the machine.
    fn for_sessions(&self, roles: &BTreeMap<IpAddr, Role>) -> Offers {
        let (loopback, mut routes) = (self.machine.loopback.borrow(), self.offers.clone());
        routes.retain(|_, offer| offer.addresses.iter().any(|address| loopback.set.contains(address)));
        Offers { routes, shared: roles.keys().chain(&self.part.static_anycast).copied().collect() }
    }

    fn may_stop(&mut self, is_bound: bool, members: &Members) -> bool {
        let stop_at = self.stop_at.filter(|_| !is_bound).unwrap_or_else(|| Instant::now() + STOPPING_TIME);
        self.stop_at = Some(stop_at);
        self.served.is_empty() || members.live.is_empty() || Instant::now() >= stop_at
    }

    fn note_served(&mut self, sent: &BTreeSet<IpAddr>) {
        let verified = self.offers.values().filter(|offer| offer.is_verifying).flat_map(|offer| &offer.addresses);
        let verified: Vec<IpAddr> = verified.copied().filter(|address| self.served.contains_key(address)).collect();
        for address in sent.iter().chain(&verified) {
            self.served.entry(*address).or_insert_with(|| (wall_ms(), Instant::now())).1 = Instant::now();
        }
        self.served.retain(|_, (_, last)| last.elapsed() < AFTERGLOW);
    }

    fn ask(&mut self, request: Request, inquiry: impl MemberRequest<Response = bool> + 'static) {
        if self.asked.len() >= MAX_ASKED || !self.asked.insert(request.clone()) {
            return;
        }
        let (inquiries, routes) = (self.part.cluster.members.clone(), self.part.routes.clone());
        let asked_ms = routes.now_ms();
        self.replies.spawn(async move {
            let (member, addresses) = &request;
            if inquiries.ask(*member, inquiry, Duration::from_millis(COVER_MS)).await == Ok(true) {
                routes.with(|announcer, _| announcer.note_promise(*member, addresses, asked_ms));
            }
            request
        });
    }

    /// A missing answer proves something only on a path that is known to work: the gossip path. In the other address family, the
    /// source is an address of the same interface.
    fn probe(&self, address: IpAddr, members: &Members, links: &RouterLinks) {
        let announces = |it: &&Candidate| it.offers.as_ref().is_none_or(|offers| offers.contains(&address));
        let member = members.live.iter().find(announces).or(members.live.first());
        let egress = member.and_then(|member| route_to(member.gossip.ip()));
        let Some(link) = egress.map(|egress| egress.link).filter(|link| links.probed.contains(link)) else { return };
        let is_of_family = |source: &IpAddr| source.is_ipv4() == address.is_ipv4();
        let on_link = || netlink::links().ok()?.iter().find(|it| it.index == link)?.lasting().find(is_of_family);
        if let Some(source) = members.own_address.filter(is_of_family).or_else(on_link) {
            let to = SocketAddr::new(address, self.part.dns_port);
            let _ = self.machine.probes.try_send(RouteProbe { to, source, link });
        }
    }

    /// The Unix time in milliseconds at which the node began to serve an address.
    pub(super) fn since_ms(&self, address: IpAddr) -> Option<u64> {
        self.served.get(&address).map(|(since_ms, _)| *since_ms)
    }

    /// Why the node does not serve an address, or would rather not.
    pub(super) fn problem(&self, address: IpAddr, prefix: IpNet) -> Option<String> {
        let failure = self.machine.loopback.borrow().failures.get(&address).cloned();
        let offer = self.offers.get(&prefix);
        let unsent = || {
            offer
                .filter(|_| !self.served.contains_key(&address))
                .map(|_| "no router accepts it from this node".to_owned())
        };
        failure.or_else(|| offer?.problem.clone()).or_else(unsent)
    }
}
