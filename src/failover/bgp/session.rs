//! One side of a session with a router: the state machine of RFC 4271 §8 for a node that connects itself and only announces.

use std::collections::BTreeMap;

use grapevine_configuration::service_address::Community;
use ipnet::IpNet;

use super::message::{self, Message, Open};
use super::notification::Notification;
use super::path_watch::PathEvent;
use super::update::{self, Attributes, Demotion, NextHops};

/// The hold times that are offered by default, in seconds: the next one after each refusal.
const HOLD_TIMES_S: [u16; 4] = [9, 30, 90, 180];
/// How long a connection attempt may take. Later retransmissions of a SYN would be too far apart.
const CONNECT_MS: u64 = 3500;
/// How long the router may take to send its OPEN.
const GREETING_MS: u64 = 10_000;
/// The pause before the next attempt. It doubles with each failure.
const PAUSE_MS: u64 = 1000;
/// The most doublings while the router is unreachable, and while it refuses the session.
const DOUBLINGS_IF_DOWN: u32 = 1;
const DOUBLINGS_IF_REFUSED: u32 = 3;
/// A session that lasted this long was no failure.
const STABLE_MS: u64 = 60_000;

/// The settings that last as long as a session.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SessionSettings {
    /// This node's AS number.
    pub own_asn: u32,
    /// Its BGP identifier.
    pub router_id: u32,
    /// The router's AS number.
    pub neighbour_asn: u32,
    /// The hold time in seconds, if the operator has chosen one.
    pub hold_s: Option<u16>,
    /// Whether the session runs over IPv6, and offers RFC 8950.
    pub is_v6: bool,
}

/// The routes for a router, with their attributes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Advertisement {
    /// The prefixes, each with its demotion.
    pub prefixes: BTreeMap<IpNet, Option<Demotion>>,
    /// Their next hops.
    pub next_hops: NextHops,
    /// Whether routers prefer other nodes.
    pub is_backup: bool,
    /// Their communities.
    pub communities: Vec<Community>,
}

/// The reason why this node ends a session for good (RFC 4486).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SessionEnd {
    /// The node stops.
    Shutdown,
    /// The neighbour was removed from the configuration.
    Removed,
    /// A new session with other settings follows.
    Reconfigured,
}

/// Something that happened to the session.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SessionEvent {
    /// Time has passed. This comes every some ten milliseconds.
    Tick,
    /// The connection is open.
    Connected,
    /// The connection has ended or could not be opened, for this reason.
    Disconnected(String),
    /// The router has sent these bytes.
    Received(Vec<u8>),
    /// The routes to announce.
    Routes(Advertisement),
    /// BFD has found or lost the router.
    Path(PathEvent),
    /// The session ends for good.
    End(SessionEnd),
}

/// Something to be done.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SessionEffect {
    /// Open a connection to the router.
    Connect,
    /// Send these bytes.
    Send(Vec<u8>),
    /// Close the connection, after everything is sent.
    Close,
}

/// This node's side of a session. Times are in milliseconds from any beginning, and never go back.
#[derive(Clone, Debug)]
pub struct Session {
    own: Open,
    settings: SessionSettings,
    phase: Phase,
    received: Vec<u8>,
    wanted: Advertisement,
    /// The last UPDATE for each prefix.
    announced: BTreeMap<IpNet, Vec<u8>>,
    heard_ms: u64,
    next_sign_ms: u64,
    failures: u32,
    problem: Option<String>,
    /// The last NOTIFICATION of an attempt. Routers close connections for a while after one.
    refusal: Option<String>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Phase {
    /// Without a connection until this moment.
    Pausing(u64),
    /// Waits for the connection until this moment.
    Connecting(u64),
    /// Has greeted, and waits for the answer until this moment.
    Greeting(u64),
    /// Has accepted the router's greeting, and waits for its consent.
    Agreeing(Open),
    Established {
        router: Open,
        since_ms: u64,
    },
    Stopped,
}

impl Session {
    /// A session that begins at once.
    pub fn new(settings: SessionSettings, now_ms: u64) -> Session {
        let own = Open {
            asn: settings.own_asn,
            hold_s: settings.hold_s.unwrap_or(HOLD_TIMES_S[0]),
            router_id: settings.router_id,
            takes_v4: true,
            takes_v6: true,
            has_long_numbers: true,
            has_extended_next_hop: settings.is_v6,
        };
        Session {
            own,
            settings,
            phase: Phase::Pausing(now_ms),
            received: Vec::new(),
            wanted: Advertisement::default(),
            announced: BTreeMap::new(),
            heard_ms: now_ms,
            next_sign_ms: now_ms,
            failures: 0,
            problem: None,
            refusal: None,
        }
    }

    /// Handles an event. Returns the effects in the order in which they are to be executed.
    pub fn handle(&mut self, event: SessionEvent, now_ms: u64) -> Vec<SessionEffect> {
        let mut effects = Vec::new();
        match event {
            SessionEvent::Tick => self.look_at_time(now_ms, &mut effects),
            SessionEvent::Connected if matches!(self.phase, Phase::Connecting(_)) => {
                self.phase = Phase::Greeting(now_ms + GREETING_MS);
                effects.push(SessionEffect::Send(self.own.encode()));
            }
            SessionEvent::Disconnected(reason) if self.is_connected() => {
                let earlier = self.refusal.as_ref().map(|refusal| format!("; before that: {refusal}"));
                self.fail(reason + &earlier.unwrap_or_default(), DOUBLINGS_IF_DOWN, now_ms, &mut effects);
            }
            SessionEvent::Received(bytes) if self.is_connected() => {
                self.received.extend(bytes);
                self.read(now_ms, &mut effects);
            }
            SessionEvent::Connected | SessionEvent::Disconnected(_) | SessionEvent::Received(_) => {}
            SessionEvent::Routes(routes) if routes == self.wanted => {}
            SessionEvent::Routes(routes) => {
                self.wanted = routes;
                self.announce(&mut effects);
            }
            SessionEvent::Path(PathEvent::Down) if matches!(self.phase, Phase::Established { .. }) => {
                self.refuse(Notification::PATH_DOWN, "BFD has detected a failure of the path", now_ms, &mut effects);
            }
            SessionEvent::Path(PathEvent::Up) if matches!(self.phase, Phase::Pausing(_)) => {
                self.phase = Phase::Pausing(now_ms)
            }
            SessionEvent::Path(_) => {}
            SessionEvent::End(end) => self.end(end, &mut effects),
        }
        effects
    }

    fn end(&mut self, end: SessionEnd, effects: &mut Vec<SessionEffect>) {
        let (notification, reason) = match end {
            SessionEnd::Shutdown => (Notification::SHUTDOWN, "this node stops"),
            SessionEnd::Removed => (Notification::DECONFIGURED, "the neighbour was removed from the configuration"),
            SessionEnd::Reconfigured => (Notification::RECONFIGURED, "the settings of the session have changed"),
        };
        if self.is_connected() {
            effects.extend([SessionEffect::Send(message::notify(&notification)), SessionEffect::Close]);
        }
        (self.phase, self.problem) = (Phase::Stopped, Some(reason.to_owned()));
        self.announced.clear();
    }

    /// When the session was established, if it is.
    pub fn since_ms(&self) -> Option<u64> {
        if let Phase::Established { since_ms, .. } = self.phase { Some(since_ms) } else { None }
    }

    /// The negotiated hold time in seconds, if the session is established.
    pub fn hold_s(&self) -> Option<u16> {
        let Phase::Established { router, .. } = &self.phase else { return None };
        Some(router.hold_s.min(self.own.hold_s))
    }

    /// The prefixes that the router has received.
    pub fn announced(&self) -> impl Iterator<Item = IpNet> {
        self.announced.keys().copied()
    }

    /// Why there is no session.
    pub fn problem(&self) -> Option<&str> {
        self.problem.as_deref()
    }

    /// The prefixes that the established session cannot carry, each with the reason.
    pub fn left_out(&self) -> Vec<(IpNet, String)> {
        let Phase::Established { router, .. } = &self.phase else { return Vec::new() };
        let explain = |prefix: IpNet| {
            let family = if prefix.addr().is_ipv4() { "IPv4" } else { "IPv6" };
            let reason = match takes(router, prefix) {
                false => format!("the router takes no {family} routes in this session"),
                true if prefix.addr().is_ipv4() => {
                    "this machine has no IPv4 next hop, and the router has not enabled extended next hops (RFC 8950)"
                        .to_owned()
                }
                true => {
                    "this machine has no IPv6 next hop; give it an address, or set the neighbour's next-hop".to_owned()
                }
            };
            (prefix, format!("{prefix} is not announced to it, because {reason}"))
        };
        let missing = self.wanted.prefixes.keys().filter(|prefix| !self.announced.contains_key(prefix));
        missing.copied().map(explain).collect()
    }

    fn is_connected(&self) -> bool {
        !matches!(self.phase, Phase::Pausing(_) | Phase::Stopped)
    }

    fn look_at_time(&mut self, now_ms: u64, effects: &mut Vec<SessionEffect>) {
        match &self.phase {
            Phase::Pausing(until_ms) if now_ms >= *until_ms => {
                self.phase = Phase::Connecting(now_ms + CONNECT_MS);
                effects.push(SessionEffect::Connect);
            }
            Phase::Connecting(until_ms) if now_ms >= *until_ms => {
                let reason = "it does not answer: it may want another password, or a firewall is in between";
                self.fail(reason.to_owned(), 0, now_ms, effects);
            }
            Phase::Greeting(until_ms) if now_ms >= *until_ms => {
                self.refuse(Notification::SILENCE, "it does not greet", now_ms, effects);
            }
            Phase::Agreeing(router) | Phase::Established { router, .. } => {
                let hold_ms = self.hold_ms(router);
                if hold_ms == 0 {
                    return;
                }
                if now_ms >= self.heard_ms + hold_ms {
                    let reason = format!("nothing was heard from it for {} s", hold_ms / 1000);
                    self.refuse(Notification::SILENCE, &reason, now_ms, effects);
                } else if now_ms >= self.next_sign_ms {
                    self.next_sign_ms = now_ms + hold_ms / 3;
                    effects.push(SessionEffect::Send(message::keep_alive()));
                }
            }
            _ => {}
        }
    }

    fn read(&mut self, now_ms: u64, effects: &mut Vec<SessionEffect>) {
        let mut start = 0;
        while self.is_connected() {
            match message::read(&self.received[start..]) {
                Ok(Some((message, length))) => {
                    start += length;
                    self.heard_ms = now_ms;
                    self.take(message, now_ms, effects);
                }
                Ok(None) => break,
                Err(reason) => {
                    let text = format!("this node does not understand it: {reason}");
                    self.refuse(reason, &text, now_ms, effects);
                }
            }
        }
        self.received.drain(..start.min(self.received.len()));
    }

    fn take(&mut self, message: Message, now_ms: u64, effects: &mut Vec<SessionEffect>) {
        match (message, &self.phase) {
            (Message::Notification(reason), _) => {
                if reason == Notification::BAD_HOLD_TIME && self.settings.hold_s.is_none() {
                    let longer = HOLD_TIMES_S.into_iter().find(|hold_s| *hold_s > self.own.hold_s);
                    self.failures = if longer.is_some() { 0 } else { self.failures };
                    self.own.hold_s = longer.unwrap_or(self.own.hold_s);
                }
                self.fail(format!("the router refuses: {reason}"), DOUBLINGS_IF_REFUSED, now_ms, effects);
            }
            (Message::Open(router), Phase::Greeting(_)) => {
                if let Some((reason, text)) = self.objection(&router) {
                    return self.refuse(reason, &text, now_ms, effects);
                }
                self.next_sign_ms = now_ms + self.hold_ms(&router) / 3;
                self.phase = Phase::Agreeing(router);
                effects.push(SessionEffect::Send(message::keep_alive()));
            }
            (Message::KeepAlive, Phase::Agreeing(router)) => {
                self.phase = Phase::Established { router: router.clone(), since_ms: now_ms };
                (self.problem, self.refusal) = (None, None);
                self.announce(effects);
            }
            (Message::RouteRefresh, Phase::Established { .. }) => {
                self.announced.clear();
                self.announce(effects);
            }
            (Message::KeepAlive | Message::Update, Phase::Established { .. }) => {}
            _ => self.refuse(Notification::OUT_OF_ORDER, "it sent a message at the wrong moment", now_ms, effects),
        }
    }

    /// Why there can be no session with a router that greets so.
    fn objection(&self, router: &Open) -> Option<(Notification, String)> {
        let (own, expected) = (self.own.asn, self.settings.neighbour_asn);
        if router.asn != expected {
            let text = format!("it is in AS {}, and not in {expected} as bgp.neighbours says", router.asn);
            return Some((Notification::BAD_AS, text));
        }
        if matches!(router.hold_s, 1 | 2) {
            return Some((Notification::BAD_HOLD_TIME, "its hold time is below 3 s".to_owned()));
        }
        let is_taken = own == expected && router.router_id == self.own.router_id;
        (router.router_id == 0 || is_taken).then(|| {
            (Notification::BAD_ROUTER_ID, "it has no router id, or that of this node; see bgp.router-id".to_owned())
        })
    }

    /// Tells the router what it does not know yet.
    fn announce(&mut self, effects: &mut Vec<SessionEffect>) {
        let Phase::Established { router, .. } = &self.phase else { return };
        let message = |(&prefix, &demotion): (&IpNet, &Option<Demotion>)| {
            let with = Attributes {
                own_asn: self.own.asn,
                is_internal: self.own.asn == self.settings.neighbour_asn,
                has_long_numbers: router.has_long_numbers,
                has_extended_next_hop: router.has_extended_next_hop && self.own.has_extended_next_hop,
                next_hops: self.wanted.next_hops,
                is_backup: self.wanted.is_backup,
                demotion,
                communities: &self.wanted.communities,
            };
            Some((prefix, update::announce(prefix, with).filter(|_| takes(router, prefix))?))
        };
        let messages: BTreeMap<IpNet, Vec<u8>> = self.wanted.prefixes.iter().filter_map(message).collect();
        // A covering prefix is announced before the routes that it replaces are withdrawn.
        let changed = messages.iter().filter(|(prefix, message)| self.announced.get(prefix) != Some(message));
        effects.extend(changed.map(|(_, message)| SessionEffect::Send(message.clone())));
        let gone = self.announced.keys().filter(|prefix| !messages.contains_key(prefix));
        effects.extend(gone.map(|prefix| SessionEffect::Send(update::withdraw(*prefix))));
        self.announced = messages;
    }

    /// The time without a message after which the session ends. 0 for never.
    fn hold_ms(&self, router: &Open) -> u64 {
        u64::from(router.hold_s.min(self.own.hold_s)) * 1000
    }

    /// Ends the session, and tells the router why.
    fn refuse(&mut self, reason: Notification, text: &str, now_ms: u64, effects: &mut Vec<SessionEffect>) {
        effects.push(SessionEffect::Send(message::notify(&reason)));
        self.fail(text.to_owned(), DOUBLINGS_IF_REFUSED, now_ms, effects);
    }

    fn fail(&mut self, reason: String, doublings: u32, now_ms: u64, effects: &mut Vec<SessionEffect>) {
        let was_stable = self.since_ms().is_some_and(|since_ms| now_ms >= since_ms + STABLE_MS);
        self.failures = if was_stable { 0 } else { self.failures.saturating_add(1) };
        let pause_ms = PAUSE_MS << self.failures.saturating_sub(1).min(doublings);
        if doublings == DOUBLINGS_IF_REFUSED && self.since_ms().is_none() {
            self.refusal = Some(reason.clone());
        }
        self.phase = Phase::Pausing(now_ms + pause_ms);
        self.problem = Some(reason);
        self.received.clear();
        self.announced.clear();
        effects.push(SessionEffect::Close);
    }
}

fn takes(router: &Open, prefix: IpNet) -> bool {
    if prefix.addr().is_ipv4() { router.takes_v4 } else { router.takes_v6 }
}

#[cfg(test)]
mod tests;
