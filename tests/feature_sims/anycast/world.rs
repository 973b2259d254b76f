//! The sites, the network between them, and the faults.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use grapevine_configuration::service_address::{
    AddressKind, Drain, Impairment, NodeLans, Role, ServicePlan, SiteLimit,
};
use grapevine_failover::bgp::{AnnouncerEffect, Candidate, HOLD_DOWN, Reached, Situation};
use grapevine_failover::election::{UpstreamTest, unresolved};
use grapevine_membership::readiness::ReadinessFacts;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::oracle::Oracle;
use super::site::{Faults, Site};
use grapevine_sim::report::Report;

const STEP_MS: u64 = 100;
/// The longest delay of a message.
const DELAY_MS: u64 = 400;
const TROUBLE_MS: std::ops::Range<u64> = 6000..120_000;
/// Then every node has found its faults, and has asked the others.
const QUIET_MS: u64 = 50_000;

const V4: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 53));
const V6: IpAddr = IpAddr::V6(Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 0x53));
/// Two addresses of a covering prefix.
const COVERED: [IpAddr; 2] = [IpAddr::V4(Ipv4Addr::new(203, 0, 113, 1)), IpAddr::V4(Ipv4Addr::new(203, 0, 113, 2))];
/// An address in the LAN of the first site.
pub(super) const VIRTUAL_IP: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 0, 0, 53));

/// A message on its way to a site.
enum Message {
    Request { from: usize, addresses: Vec<IpAddr>, impairment: Impairment, asked_ms: u64 },
    Promise { from: usize, addresses: Vec<IpAddr>, asked_ms: u64 },
    ProbeResult(IpAddr, Reached),
}

pub(super) struct World {
    pub(super) now_ms: u64,
    pub(super) plan: ServicePlan,
    pub(super) sites: Vec<Site>,
    /// Whether routers filter routes in this run.
    pub(super) has_filters: bool,
    pub(super) report: Report,
    is_traced: bool,
    rng: StdRng,
    /// Each with its arrival and its receiver.
    messages: Vec<(u64, usize, Message)>,
}

/// Runs one history. An error names what went wrong.
pub(crate) fn run(seed: u64) -> Result<Report, String> {
    let (mut world, mut oracle) = (World::new(seed), Oracle::default());
    while world.now_ms < TROUBLE_MS.end + QUIET_MS {
        world.now_ms += STEP_MS;
        if world.now_ms == TROUBLE_MS.end {
            world.sites.iter_mut().for_each(|it| (it.faults.is_router_down, it.faults.is_cut_off) = (false, false));
        }
        if TROUBLE_MS.contains(&world.now_ms) && world.rng.random_range(0..30) == 0 {
            world.cause_trouble(&mut oracle);
        }
        world.deliver();
        for index in (0..world.sites.len()).filter(|index| world.sites[*index].runs(world.now_ms)).collect::<Vec<_>>() {
            world.run_node(index);
        }
        oracle.check(&mut world).map_err(|error| format!("seed {seed}: at {} ms, {error}", world.now_ms))?;
    }
    Ok(world.report)
}

fn gossip(index: usize) -> SocketAddr {
    ([10, index as u8, 0, 1], 7946).into()
}

impl World {
    fn new(seed: u64) -> World {
        let mut rng = StdRng::seed_from_u64(seed);
        let count = rng.random_range(2..=5);
        let site = |index| {
            let (lacks_ipv6, prefers_own, upstreams) = (rng.random(), rng.random(), rng.random_range(0..2));
            Site::new(format!("s{index}"), Faults { lacks_ipv6, prefers_own, upstreams, ..Faults::default() })
        };
        let sites = (0..count).map(site).collect();
        let limit = SiteLimit { address: V6, sites: ["s0", "s1"].map(str::to_owned).into() };
        let plan = ServicePlan {
            addresses: vec![V4, V6, COVERED[0], COVERED[1], VIRTUAL_IP],
            limits: Vec::from_iter(rng.random::<bool>().then_some(limit)),
            prefixes: vec!["203.0.113.0/24".parse().expect("a prefix")],
        };
        World {
            now_ms: 0,
            plan,
            sites,
            has_filters: seed % 4 == 3,
            report: Report::default(),
            is_traced: std::env::var_os("GRAPEVINE_SIM_SEED").is_some(),
            rng,
            messages: Vec::new(),
        }
    }

    fn cause_trouble(&mut self, oracle: &mut Oracle) {
        let (index, rng, now_ms) = (self.rng.random_range(0..self.sites.len()), &mut self.rng, self.now_ms);
        let (site, back_ms) = (&mut self.sites[index], now_ms + rng.random_range(100..20_000));
        let (faults, condition) = (&mut site.faults, &mut site.condition);
        let (what, takes_routes) = match rng.random_range(0..14) {
            0 => {
                site.restart(back_ms);
                ("crashes", true)
            }
            1 if now_ms >= faults.lost_until_ms => {
                faults.lost_until_ms = back_ms;
                oracle.excuse(index);
                ("machines that hung", true)
            }
            2 => (toggle(&mut faults.is_router_down, "router outages"), true),
            3 => (toggle(&mut faults.is_cut_off, "losses of gossip"), false),
            4 => (toggle(&mut faults.is_disk_full, "full disks"), false),
            5 => (toggle(&mut faults.are_upstreams_dead, "dead upstreams"), false),
            6 | 7 => {
                faults.broken.insert(self.plan.addresses[rng.random_range(0..4)]);
                ("failed self-checks", false)
            }
            8 => {
                let force = rng.random_range(0..5) == 0;
                (condition.drain, condition.drains) =
                    (Some(Drain { persist: rng.random(), force }), condition.drains + 1);
                ("drains", false)
            }
            9 => {
                condition.drain_file = condition.drain_file.is_none().then(|| "drain".to_owned());
                ("drain files", false)
            }
            10 | 11 if self.has_filters => (toggle(&mut faults.is_filtered, "filters"), false),
            _ => {
                (faults.broken, faults.is_disk_full, faults.are_upstreams_dead) = Default::default();
                (condition.drain, condition.drain_file) = (None, None);
                ("repairs", false)
            }
        };
        self.report.count(what);
        if self.is_traced {
            println!("{now_ms}: {what} at s{index}: {:?}", self.sites[index].faults);
        }
        if takes_routes {
            oracle.note_loss(now_ms);
        }
    }

    fn send(&mut self, to: usize, message: Message) {
        self.messages.push((self.now_ms + self.rng.random_range(1..DELAY_MS), to, message));
    }

    fn deliver(&mut self) {
        let now_ms = self.now_ms;
        for (_, to, message) in self.messages.extract_if(.., |(at_ms, ..)| *at_ms <= now_ms).collect::<Vec<_>>() {
            let is_connected = |from: usize| [from, to].iter().all(|index| self.sites[*index].is_connected(now_ms));
            match message {
                Message::Request { from, addresses, impairment, asked_ms } if is_connected(from) => {
                    let stays = self.sites[to].announcer.promise(&addresses, impairment, now_ms);
                    let reply = stays.then_some(Message::Promise { from: to, addresses, asked_ms });
                    reply.into_iter().for_each(|reply| self.send(from, reply));
                }
                Message::Promise { from, addresses, asked_ms } if is_connected(from) => {
                    self.sites[to].announcer.note_promise(gossip(from), &addresses, asked_ms);
                }
                Message::ProbeResult(address, reached) if self.sites[to].runs(now_ms) => {
                    self.sites[to].announcer.note_probe(address, reached, now_ms);
                }
                _ => {}
            }
        }
    }

    /// The sites that a node is in contact with.
    fn contacts(&self, index: usize) -> Vec<usize> {
        let is_connected = |index: &usize| self.sites[*index].is_connected(self.now_ms);
        (0..self.sites.len()).filter(|other| *other != index && is_connected(other) && is_connected(&index)).collect()
    }

    /// One step of a node, as the daemon makes it.
    fn run_node(&mut self, index: usize) {
        let (now_ms, contacts) = (self.now_ms, self.contacts(index));
        self.follow_condition(index, &contacts);
        let roles = self.roles(index, &contacts);
        let candidate = |&other: &usize| {
            let site = &self.sites[other];
            let is_offered =
                |it: &IpAddr| site.announces(*it, now_ms) && site.offer(*it).is_some_and(|it| it.problem.is_none());
            let is_held_down = |it: &IpAddr| site.offer(*it).is_some_and(|it| it.problem.as_deref() == Some(HOLD_DOWN));
            let addresses = self.plan.addresses.iter().copied();
            let (offers, held_down) =
                (addresses.clone().filter(is_offered).collect(), addresses.filter(is_held_down).collect());
            let announced = self.plan.addresses.iter().copied().filter(|it| site.announces(*it, now_ms)).collect();
            Candidate { gossip: gossip(other), offers: Some(offers), announced, held_down }
        };
        let members: Vec<Candidate> = contacts.iter().map(candidate).collect();
        let site = &mut self.sites[index];
        let sent: BTreeSet<IpAddr> = roles.keys().copied().filter(|address| site.announces(*address, now_ms)).collect();
        let can_probe = !site.faults.is_router_down;
        let situation =
            Situation { roles: &roles, condition: &site.condition, sent: &sent, members: &members, can_probe };
        let effects = site.announcer.update(situation, now_ms);
        let before = std::mem::replace(&mut site.offers, site.announcer.offers(now_ms));
        for (prefix, offer) in
            site.offers.iter().filter(|(prefix, offer)| self.is_traced && before.get(prefix) != Some(offer))
        {
            println!("{now_ms}: s{index}, {prefix}: {:?} {:?}", offer.standing, offer.problem);
        }
        for effect in effects {
            match effect {
                AnnouncerEffect::Ask(member, addresses, impairment) => {
                    let to = contacts.iter().copied().find(|other| gossip(*other) == member);
                    to.into_iter().for_each(|to| {
                        self.send(
                            to,
                            Message::Request {
                                from: index,
                                addresses: addresses.clone(),
                                impairment,
                                asked_ms: now_ms,
                            },
                        )
                    });
                }
                AnnouncerEffect::Probe(address) => {
                    self.route(index, address)
                        .into_iter()
                        .for_each(|it| self.send(index, Message::ProbeResult(address, it)));
                }
            }
        }
    }

    fn follow_condition(&mut self, index: usize, contacts: &[usize]) {
        let own = &self.sites[index].faults;
        let test = |other: &usize| {
            let (is_in_contact, other) = (contacts.contains(other), &self.sites[*other].faults);
            let has_passed = is_in_contact.then_some(!other.are_upstreams_dead);
            UpstreamTest { is_relay: other.upstreams == own.upstreams, has_passed }
        };
        let tests: Vec<UpstreamTest> =
            (0..self.sites.len()).filter(|it| *it != index && own.are_upstreams_dead).map(|it| test(&it)).collect();
        let (has_members, is_disk_full) = (!contacts.is_empty(), own.is_disk_full);
        let site = &mut self.sites[index];
        let uptime_ms = self.now_ms - site.started_ms;
        // A write fails only once an edit has arrived.
        let has_compared = has_members && uptime_ms >= 1000;
        let fault = (is_disk_full && has_compared).then(|| "the disk is full".to_owned());
        let is_current = has_compared && !is_disk_full;
        let facts = ReadinessFacts { fault, has_members, is_isolated: !has_members, is_current, ..Default::default() };
        site.has_caught_up |= is_current;
        site.condition.outdated = site.readiness.decide(facts, Duration::from_millis(uptime_ms)).reason;
        site.condition.unresolved = unresolved(&tests);
        for address in self.plan.addresses.iter().filter(|_| self.now_ms.is_multiple_of(500)) {
            let result = if site.faults.broken.contains(address) { Err("no answer".to_owned()) } else { Ok(()) };
            site.condition.checks.entry(*address).or_default().note(result);
        }
    }

    fn roles(&mut self, index: usize, contacts: &[usize]) -> BTreeMap<IpAddr, Role> {
        let in_lan = |index| Vec::from_iter((index == 0).then_some(VIRTUAL_IP));
        let report = |&other: &usize| NodeLans {
            name: self.sites[other].name.clone(),
            known: Some(self.plan.addresses.clone()),
            in_lan: in_lan(other),
            announced: Vec::new(),
        };
        let nodes: Vec<NodeLans> = contacts.iter().chain([&index]).map(report).collect();
        let (site, plan) = (&mut self.sites[index], &self.plan);
        let role = |&address: &IpAddr| {
            let inferred = AddressKind::infer(address, &nodes, false).expect("all have reported");
            let kind = site.kinds.entry(address).or_insert(inferred);
            (address, plan.role(address, &site.name, Some(kind), in_lan(index).contains(&address), true))
        };
        plan.addresses.iter().map(role).collect()
    }

    /// Where the router of a site sends a probe. `None` if it has no route, or nobody answers.
    fn route(&self, index: usize, address: IpAddr) -> Option<Reached> {
        let (site, now_ms) = (&self.sites[index], self.now_ms);
        let is_usual = |it: &&Site| it.offer(address).is_some_and(|offer| offer.demotion.is_none());
        let others = self.sites.iter().filter(|other| other.name != site.name && other.is_reached(address, now_ms));
        let best = others.max_by_key(|other| (is_usual(other), !other.faults.broken.contains(&address)));
        match best {
            _ if !site.has_session(address, now_ms) => None,
            _ if site.is_reached(address, now_ms) && (site.faults.prefers_own || !best.iter().any(is_usual)) => {
                Some(Reached::Here)
            }
            Some(other) if !other.faults.broken.contains(&address) => Some(Reached::Elsewhere),
            _ => None,
        }
    }
}

fn toggle(flag: &mut bool, name: &'static str) -> &'static str {
    *flag = !*flag;
    name
}
